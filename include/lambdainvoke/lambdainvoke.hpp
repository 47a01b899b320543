/* lambdainvoke.hpp - a header-only C++17 wrapper. It has a movable engine, takes any callable as a handler, and throws
 * exceptions.
 *
 *     lambdainvoke::engine engine;
 *     engine.function("double", [](std::string_view n) { return std::to_string(2 * std::stol(std::string(n))); });
 *     engine.invoke("double", "21");                  // "42"
 *     auto event = engine.send("double", "21");       // asynchronous; it runs when the clock advances
 *     engine.advance(std::chrono::minutes(3));
 *
 * An engine on a storage is a durable job queue, which the guide job-queue.md describes:
 *
 *     lambdainvoke::engine jobs(lambdainvoke::sqlite("jobs.db"));
 *     jobs.function("mail", send_mail);
 *     jobs.configure("mail", lambdainvoke::event_config().retries(25).max_age(72h).backoff(1s, 1h));
 *     jobs.start(4);
 *     jobs.send("mail", "{}", lambdainvoke::send_options().after(10min));
 *
 * engine.get() returns the li_engine, for the rest of the C API. */
#ifndef LAMBDAINVOKE_LAMBDAINVOKE_HPP
#define LAMBDAINVOKE_LAMBDAINVOKE_HPP

#include <lambdainvoke/lambdainvoke.h>

#if __has_include(<lambdainvoke/sqlite.h>)
#include <lambdainvoke/sqlite.h>
#endif
#if __has_include(<lambdainvoke/postgres.h>)
#include <lambdainvoke/postgres.h>
#endif

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

#include <cxxabi.h>

namespace lambdainvoke
{

/* A call to the library failed. status() is an LI_E_* code, and what() is the message. */
class error : public std::runtime_error
{
  public:
    explicit error(li_status status, const li_error *detail = nullptr)
        : std::runtime_error(detail && detail->text[0] ? detail->text : li_strerror(status)), status_(status),
          detail_(detail ? detail->detail : 0)
    {
    }
    error(li_status status, const std::string &message, int32_t detail = 0)
        : std::runtime_error(message), status_(status), detail_(detail)
    {
    }
    li_status status() const noexcept
    {
        return status_;
    }
    int32_t detail() const noexcept
    {
        return detail_;
    } /* LI_DETAIL_… */

  private:
    li_status status_;
    int32_t detail_;
};

/* The handler failed. what() is the error document that the caller receives. */
class function_error : public std::runtime_error
{
  public:
    using std::runtime_error::runtime_error;
};

inline void check(li_status status, const li_error *detail = nullptr)
{
    if (status != LI_OK)
        throw error(status, detail);
}

/* Returns an event's ID as context::request_id and `lambdainvoke failed` show it. */
inline std::string to_string(const li_id &id)
{
    char text[LI_ID_TEXT_SIZE];
    li_id_format(&id, text);
    return text;
}

/* The reverse of to_string. */
inline li_id parse_id(std::string_view text)
{
    li_id id;
    if (li_id_parse(text.data(), text.size(), &id) != LI_OK)
        throw error(LI_E_INVALID, "an event's ID must be a UUID, but is \"" + std::string(text) + "\"");
    return id;
}

/* A handler throws this to fail, and to have its event retried after this delay (li_invocation_retry_after). */
class retry_after : public std::runtime_error
{
  public:
    retry_after(std::chrono::milliseconds wait, const std::string &message) : std::runtime_error(message), delay_(wait)
    {
    }
    std::chrono::milliseconds delay() const noexcept
    {
        return delay_;
    }

  private:
    std::chrono::milliseconds delay_;
};

/* A handler throws this to fail for good (li_invocation_no_retry). */
class no_retry : public std::runtime_error
{
  public:
    using std::runtime_error::runtime_error;
};

/* The optional second parameter of a handler. It is valid while the handler runs. */
class context
{
  public:
    explicit context(li_invocation *invocation) noexcept : invocation_(invocation)
    {
    }
    std::string_view request_id() const
    {
        return li_invocation_get_request_id(invocation_);
    }
    uint32_t attempt() const
    {
        return li_invocation_get_attempt(invocation_);
    }
    std::chrono::milliseconds remaining() const
    {
        return std::chrono::milliseconds(li_invocation_remaining_ms(invocation_));
    }
    void log(std::string_view line) const
    {
        check(li_invocation_log(invocation_, line.data(), line.size()));
    }
    /* On a virtual clock, adds this time to the duration of the invocation. */
    void simulate(std::chrono::nanoseconds time) const
    {
        li_invocation_simulate(invocation_, static_cast<uint64_t>(time.count()));
    }
    li_invocation *get() const noexcept
    {
        return invocation_;
    }

  private:
    li_invocation *invocation_;
};

namespace internal
{

/* A duration in the past counts as none. */
inline uint64_t milliseconds(std::chrono::milliseconds time) noexcept
{
    return time.count() > 0 ? static_cast<uint64_t>(time.count()) : 0;
}

inline li_slice slice(const std::optional<std::string> &text) noexcept
{
    return text ? li_slice{ text->data(), text->size() } : li_slice{ nullptr, 0 };
}

template <class Receiver>
li_status receive(void *self, const li_record *record, li_destination_done done, void *user, li_error *)
{
    try {
        (*static_cast<Receiver *>(self))(std::string_view(record->body.ptr, record->body.len));
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) {
        throw;
#endif
    } catch (...) {
        return LI_E_BUSY; /* which is retryable */
    }
    done(user, LI_OK);
    return LI_OK;
}

struct clock_end {
    void operator()(li_clock *clock) const noexcept
    {
        li_clock_free(clock);
    }
};

struct engine_end {
    void operator()(li_engine *engine) const noexcept
    {
        if (li_engine_free(engine) == LI_E_BUSY) {
            li_engine_stop(engine, UINT64_MAX, nullptr, nullptr);
            li_engine_free(engine);
        }
    }
};

template <class Handler> auto call(Handler &handler, std::string_view payload, context &around)
{
    if constexpr (std::is_invocable_v<Handler &, std::string_view, context &>)
        return handler(payload, around);
    else
        return handler(payload);
}

/* The exception's class becomes the error type. */
inline void fail(li_invocation *invocation, const std::exception &failure)
{
    int status = 0;
    std::unique_ptr<char, decltype(&std::free)> name(
        abi::__cxa_demangle(typeid(failure).name(), nullptr, nullptr, &status), &std::free);
    li_invocation_fail(invocation, name ? name.get() : "std::exception", failure.what());
}

template <class Handler> int32_t run(li_invocation *invocation, void *, void *user)
{
    try {
        auto &handler = *static_cast<Handler *>(user);
        size_t len = 0;
        const char *payload = li_invocation_get_payload(invocation, &len);
        context around(invocation);
        if constexpr (std::is_void_v<decltype(call(handler, {}, around))>) {
            call(handler, { payload, len }, around);
            return LI_DONE;
        } else {
            const auto &result = call(handler, { payload, len }, around);
            const std::string_view answer(result);
            return li_invocation_respond(invocation, answer.data(), answer.size()) == LI_OK ? LI_DONE : LI_FAILED;
        }
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) { /* pthread_cancel: swallowing it would abort the process */
        throw;
#endif
    } catch (const retry_after &failure) {
        li_invocation_retry_after(invocation, milliseconds(failure.delay())); /* refused if there are no retries */
        fail(invocation, failure);
    } catch (const no_retry &failure) {
        li_invocation_no_retry(invocation);
        fail(invocation, failure);
    } catch (const std::exception &failure) {
        fail(invocation, failure);
    } catch (...) {
        li_invocation_fail(invocation, "exception", "the handler threw an exception that is not a std::exception");
    }
    return LI_FAILED;
}

} // namespace internal

/* The queue and the store of an engine. They are closed if no engine takes them. */
class storage
{
  public:
    /* In memory: events end with the process. */
    storage() noexcept = default;

    /* Takes a queue and a store that have been opened, for example by li_part_open. */
    storage(li_queue queue, li_store store) noexcept : queue_(queue), store_(store)
    {
    }
    storage(storage &&other) noexcept : queue_(std::exchange(other.queue_, {})), store_(std::exchange(other.store_, {}))
    {
    }
    storage &operator=(storage &&other) noexcept
    {
        std::swap(queue_, other.queue_);
        std::swap(store_, other.store_);
        return *this;
    }
    ~storage()
    {
        if (queue_.ops && queue_.ops->free)
            queue_.ops->free(queue_.self);
        if (store_.ops && store_.ops->free)
            store_.ops->free(store_.self);
    }

  private:
    friend class engine;
    li_queue queue_{};
    li_store store_{};
};

#ifdef LAMBDAINVOKE_SQLITE_H
/* Opens or creates an SQLite file. Link with lambdainvoke-sqlite. */
inline storage sqlite(const std::string &path, li_sqlite_options options = LI_SQLITE_OPTIONS_INIT)
{
    li_error detail = LI_ERROR_INIT;
    li_queue queue;
    li_store store;
    options.path = { path.data(), path.size() };
    check(li_sqlite_open(&options, &queue, &store, &detail), &detail);
    return { queue, store };
}
#endif

#ifdef LAMBDAINVOKE_POSTGRES_H
/* Connects to a database by a URI of li_part_postgres. Link with lambdainvoke-postgres. */
inline storage postgres(const std::string &uri)
{
    const li_part *part = li_part_postgres();
    li_error detail = LI_ERROR_INIT;
    li_queue queue;
    li_store store;
    if (uri.rfind("postgres", 0) != 0) /* the message leaves the text out, because it may hold a password */
        throw error(LI_E_INVALID, "the database must be given as a URI, such as postgresql://USER@HOST/DATABASE");
    check(li_part_open(&part, 1, uri.data(), uri.size(), nullptr, &queue, &store, &detail), &detail);
    return { queue, store };
}
#endif

/* For event_config::retries and event_config::max_age. */
inline constexpr int64_t unlimited = LI_UNLIMITED;
inline constexpr std::chrono::seconds unlimited_age{ LI_UNLIMITED };

/* How a function's events are retried, and where their results go. li_event_config has the rules and the defaults,
 * which are Lambda's 2 retries within 6 hours. */
class event_config
{
  public:
    event_config &retries(int64_t most) noexcept
    {
        config_.max_retries = most;
        return *this;
    }
    event_config &max_age(std::chrono::seconds age) noexcept
    {
        config_.max_age_s = age.count();
        return *this;
    }
    /* The wait before the first retry, which doubles with each further one, up to the cap. */
    event_config &backoff(std::chrono::milliseconds first, std::chrono::milliseconds cap) noexcept
    {
        config_.backoff_ms = first.count();
        config_.backoff_max_ms = cap.count();
        return *this;
    }
    event_config &jitter(int percent) noexcept
    {
        config_.jitter_percent = percent;
        return *this;
    }
    /* These take an ARN, or a name that was given to engine::destination. */
    event_config &on_success(std::string target)
    {
        on_success_ = std::move(target);
        return *this;
    }
    event_config &on_failure(std::string target)
    {
        on_failure_ = std::move(target);
        return *this;
    }

    /* The result points into this object. */
    li_event_config get() const noexcept
    {
        li_event_config config = config_;
        config.on_success = internal::slice(on_success_);
        config.on_failure = internal::slice(on_failure_);
        return config;
    }

  private:
    li_event_config config_ = LI_EVENT_CONFIG_INIT;
    std::optional<std::string> on_success_;
    std::optional<std::string> on_failure_;
};

/* When an event is due, and which key keeps it from being queued twice. li_event_submit has the rules. */
class send_options
{
  public:
    send_options &after(std::chrono::milliseconds delay) noexcept
    {
        options_.delay_ms = internal::milliseconds(delay);
        return *this;
    }
    send_options &at(std::chrono::system_clock::time_point time) noexcept
    {
        options_.not_before_ms =
            internal::milliseconds(std::chrono::ceil<std::chrono::milliseconds>(time.time_since_epoch()));
        return *this;
    }
    send_options &unique_key(std::string key)
    {
        unique_key_ = std::move(key);
        return *this;
    }
    send_options &idempotency_key(std::string key)
    {
        idempotency_key_ = std::move(key);
        return *this;
    }

    /* The result points into this object. */
    li_invoke_options get() const noexcept
    {
        li_invoke_options options = options_;
        options.unique_key = internal::slice(unique_key_);
        options.idempotency_key = internal::slice(idempotency_key_);
        return options;
    }

  private:
    li_invoke_options options_ = LI_INVOKE_OPTIONS_INIT;
    std::optional<std::string> unique_key_;
    std::optional<std::string> idempotency_key_;
};

/* A copy of an li_failed_event. */
struct failed_event {
    li_id id;
    std::string function;
    std::string payload;
    std::string error_type;
    std::string error_message;
    std::chrono::system_clock::time_point failed_at;
    uint32_t attempts;
};

class engine
{
  public:
    /* Creates an engine on a virtual clock, which moves only in advance(). */
    engine() : engine(default_options())
    {
    }

    /* Creates an engine on the system clock, with this number of worker threads. */
    explicit engine(uint32_t workers) : engine(default_options(), workers)
    {
    }

    /* The same two with options, such as a region, a logger or a persistent queue. Begin with LI_ENGINE_OPTIONS_INIT.
     * If options.clock is set, the engine runs on that clock, which must outlive it. */
    explicit engine(li_engine_options options)
    {
        li_clock *clock = nullptr;
        if (!options.clock) {
            check(li_clock_virtual_new(options.allocator, nullptr, &clock));
            clock_.reset(options.clock = clock);
        }
        make(options);
    }

    engine(const li_engine_options &options, uint32_t workers)
    {
        make(options);
        start(workers);
    }

    /* Creates a job queue on this storage. It keeps the last 10,000 failed events. It has the system clock, unless
     * options.clock is set, and runs nothing until you call start() or run(). */
    explicit engine(storage events, li_engine_options options = LI_ENGINE_OPTIONS_INIT)
    {
        options.queue = std::exchange(events.queue_, {});
        options.store = std::exchange(events.store_, {});
        make(options);
        set("failed.events", 10000);
        set("async.throttle_wake", 2);
    }

    /* Waits for running handlers, which may still use this object. That is why it does not leave the engine to
     * std::unique_ptr, which in libc++ is already null while its deleter runs. */
    ~engine()
    {
        if (!engine_)
            return;
        engine_.get_deleter()(get());
        static_cast<void>(engine_.release());
    }

    engine(engine &&) = default;
    engine &operator=(engine &&other) noexcept
    {
        engine_.swap(other.engine_); /* the engine must be freed before its clock */
        clock_.swap(other.clock_);
        return *this;
    }

    /* Registers a callable that takes the payload, and optionally a context &. It returns the response as JSON, and an
     * exception that it throws becomes a function error. spec has the function's other settings. */
    template <class Handler>
    void function(const std::string &name, Handler handler, li_function_spec spec = LI_FUNCTION_SPEC_INIT)
    {
        static_assert(
            std::is_invocable_v<Handler &, std::string_view> ||
                std::is_invocable_v<Handler &, std::string_view, context &>,
            "a handler must take (std::string_view payload) or (std::string_view payload, lambdainvoke::context &)");
        li_error detail = LI_ERROR_INIT;
        spec.name = { name.data(), name.size() };
        spec.handler = &internal::run<Handler>;
        spec.user = new Handler(std::move(handler));
        spec.release = [](void *user) { delete static_cast<Handler *>(user); };
        check(li_function_register(get(), &spec, nullptr, &detail), &detail);
    }

    /* The same with a timeout (default: 3 seconds). */
    template <class Handler> void function(const std::string &name, Handler handler, std::chrono::milliseconds timeout)
    {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;
        spec.timeout_ms = static_cast<uint32_t>(std::min<uint64_t>(internal::milliseconds(timeout), UINT32_MAX));
        function(name, std::move(handler), spec);
    }

    /* Replaces the function's retry settings and destinations. */
    void configure(std::string_view name, const event_config &config)
    {
        const li_event_config plain = config.get();
        li_error detail = LI_ERROR_INIT;
        check(li_event_config_put(get(), name.data(), name.size(), nullptr, 0, &plain, nullptr, &detail), &detail);
    }

    /* Turns off recursive loop detection for a function. Without this, a chain of events in which each handler sends
     * the next one fails when it reaches the function for the 17th time. */
    void allow_recursion(std::string_view name)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_function_set_recursion(get(), name.data(), name.size(), LI_RECURSION_ALLOW, &detail), &detail);
    }

    /* Registers a callable that takes an invocation record as JSON, under a name for on_success and on_failure. If it
     * throws, the delivery is tried again as the setting delivery.attempts says. It must not call the engine. */
    template <class Receiver> void destination(std::string_view name, Receiver receiver)
    {
        static const li_destination_ops ops = { sizeof(li_destination_ops),
                                                1,
                                                0,
                                                "c++",
                                                &internal::receive<Receiver>,
                                                [](void *self) { delete static_cast<Receiver *>(self); } };
        const li_destination added = { &ops, new Receiver(std::move(receiver)) };
        li_error detail = LI_ERROR_INIT;
        check(li_destination_add(get(), name.data(), name.size(), &added, &detail), &detail);
    }

    /* Changes a setting of lambdainvoke-limits(7). */
    void set(const std::string &name, int64_t value)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_config_set(get(), name.c_str(), value, &detail), &detail);
    }

    /* Starts worker threads. */
    void start(uint32_t workers)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_engine_start(get(), workers, &detail), &detail);
    }

    /* Stops the workers, and waits this long for running handlers. Returns false if some still run. The destructor
     * waits for them without a limit. */
    bool stop(std::chrono::milliseconds patience)
    {
        const li_status status = li_engine_stop(get(), internal::milliseconds(patience), nullptr, nullptr);
        if (status != LI_E_TIMEOUT)
            check(status);
        return status == LI_OK;
    }

    /* For an event loop of your own, instead of start(): call run() once, and then whenever fd() is readable. */
    int fd()
    {
        const int32_t descriptor = li_engine_fd(get());
        if (descriptor < 0)
            throw error(descriptor);
        return descriptor;
    }
    void run()
    {
        const li_status status = li_engine_run_until_idle(get(), nullptr);
        if (status == LI_E_STATE)
            throw error(status,
                        "run() cannot be used while worker threads run the events; use either start() or run()");
        if (status == LI_E_MISUSE)
            throw error(status, "run() must not be called from a handler or a callback, or by two threads at once");
        check(status);
    }

    /* Invokes synchronously and returns the response. Throws function_error if the handler fails. */
    std::string invoke(std::string_view name, std::string_view payload = "{}")
    {
        struct result : li_invoke_result {
            result() : li_invoke_result(LI_INVOKE_RESULT_INIT)
            {
            }
            result(const result &) = delete;
            result &operator=(const result &) = delete;
            ~result()
            {
                li_invoke_result_fini(this);
            }
        } answer;
        li_error detail = LI_ERROR_INIT;
        check(li_invoke(get(), name.data(), name.size(), payload.data(), payload.size(), nullptr, &answer, &detail),
              &detail);
        std::string text(answer.payload ? answer.payload : "", answer.payload_len);
        if (answer.function_error != LI_FUNCTION_ERROR_NONE)
            throw function_error(text);
        return text;
    }

    /* Queues an event, and returns its ID when it is stored. For a duplicate, that is the first event's ID. */
    li_id send(std::string_view name, std::string_view payload = "{}", const send_options &options = send_options())
    {
        const li_invoke_options plain = options.get();
        li_error detail = LI_ERROR_INIT;
        li_id id;
        const li_status status =
            li_invoke_event(get(), name.data(), name.size(), payload.data(), payload.size(), &plain, &id, &detail);
        if (status == LI_E_JSON)
            throw error(status,
                        std::string(detail.text) + "; to send other payloads, register \"" + std::string(name) +
                            "\" with the flag LI_FUNCTION_RAW",
                        detail.detail);
        check(status, &detail);
        return id;
    }

    /* Removes an event that waits. */
    void cancel(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_event_cancel(get(), &id, &detail), &detail);
    }

    /* Returns the events that have failed for good, of one function or of all, newest first. */
    std::vector<failed_event> failed(std::string_view name = {}) const
    {
        struct listing {
            std::vector<failed_event> events;
            std::exception_ptr failure;
        } list;
        const auto add = [](void *user, const li_failed_event *event) noexcept -> int32_t {
            auto &to = *static_cast<listing *>(user);
            const std::chrono::milliseconds failed_ms(static_cast<int64_t>(event->failed_ms));
            try {
                to.events.push_back({ event->id, event->function, std::string(event->payload.ptr, event->payload.len),
                                      event->error_type, event->error_message,
                                      std::chrono::system_clock::time_point(failed_ms), event->attempts });
            } catch (...) {
                to.failure = std::current_exception();
            }
            return to.failure != nullptr;
        };
        li_error detail = LI_ERROR_INIT;
        check(li_event_each_failed(get(), name.empty() ? nullptr : name.data(), name.size(), add, &list, &detail),
              &detail);
        if (list.failure)
            std::rethrow_exception(list.failure);
        return std::move(list.events);
    }

    /* Sends a failed event again, and returns the new event's ID. */
    li_id redrive(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        li_id again;
        check(li_event_redrive(get(), &id, &again, &detail), &detail);
        return again;
    }

    /* Deletes a failed event. */
    void discard(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_event_discard(get(), &id, &detail), &detail);
    }

    /* Returns the outcome of an event, without its invocation record. */
    li_outcome outcome(const li_id &id) const
    {
        li_outcome outcome = LI_OUTCOME_INIT;
        const li_status status = li_event_outcome(get(), &id, &outcome);
        if (status == LI_E_NOT_FOUND)
            throw error(status,
                        "event " + lambdainvoke::to_string(id) + " is unknown, or its outcome is no longer stored");
        check(status);
        li_outcome_fini(&outcome);
        return outcome;
    }

    /* Advances the virtual clock, and runs everything that becomes due on the way. */
    void advance(std::chrono::nanoseconds time)
    {
        const li_status status = li_clock_advance(clock(), static_cast<uint64_t>(time.count()), nullptr);
        if (status == LI_E_NOTSUP)
            throw error(status, "advance() needs a virtual clock; pass one in li_engine_options.clock, or call run()");
        check(status);
    }

    li_engine *get() const noexcept
    {
        return engine_.get();
    }
    li_clock *clock() const noexcept
    {
        return engine_ ? li_engine_get_clock(get()) : nullptr;
    }

  private:
    static li_engine_options default_options() noexcept
    {
        return LI_ENGINE_OPTIONS_INIT;
    }

    void make(const li_engine_options &options)
    {
        li_error detail = LI_ERROR_INIT;
        li_engine *made = nullptr;
        check(li_engine_new(&made, &options, &detail), &detail);
        engine_.reset(made);
    }

    /* the virtual clock, if this object created it; destroyed after the engine */
    std::unique_ptr<li_clock, internal::clock_end> clock_;
    std::unique_ptr<li_engine, internal::engine_end> engine_;
};

} // namespace lambdainvoke

#endif
