/* lambdainvoke.hpp - a header-only C++17 wrapper. It has a movable engine, takes any callable as a handler, and throws
 * exceptions.
 *
 *     lambdainvoke::engine engine;
 *     engine.function("double", [](std::string_view n) { return std::to_string(2 * std::stol(std::string(n))); });
 *     engine.invoke("double", "21");                  // "42"
 *     auto event = engine.send("double", "21");       // asynchronous; it runs when the clock advances
 *     engine.advance(std::chrono::minutes(3));
 *
 * open_jobs returns an engine that is a durable job queue, which the guide job-queue.md describes:
 *
 *     auto jobs = lambdainvoke::open_jobs(li_part_sqlite(), "jobs.db", li_logger_stderr());
 *     jobs.function("mail", send_mail);
 *     jobs.start(4);
 *     jobs.send("mail", "{}", lambdainvoke::send_options().after(10min));
 *
 * engine.consume() reads Kafka, RabbitMQ or SQS, which the guide consume.md describes.
 *
 * engine.get() returns the li_engine, for the rest of the C API. */
#ifndef LAMBDAINVOKE_LAMBDAINVOKE_HPP
#define LAMBDAINVOKE_LAMBDAINVOKE_HPP

#include <lambdainvoke/consume.hpp>
#include <lambdainvoke/lambdainvoke.h>

#if __has_include(<lambdainvoke/sqlite.h>)
#include <lambdainvoke/sqlite.h>
#endif
#if __has_include(<lambdainvoke/postgres.h>)
#include <lambdainvoke/postgres.h>
#endif

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <functional>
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

/* A handler throws this to run again after the delay, without using up an attempt (li_invocation_snooze). */
class snooze : public std::runtime_error
{
  public:
    explicit snooze(std::chrono::milliseconds wait) : std::runtime_error("only a queued event can snooze"), delay_(wait)
    {
    }
    std::chrono::milliseconds delay() const noexcept
    {
        return delay_;
    }

  private:
    std::chrono::milliseconds delay_;
};

namespace internal
{

/* A negative duration would become centuries as an unsigned number. */
inline uint64_t forward_ns(const char *caller, std::chrono::nanoseconds time)
{
    if (time.count() < 0)
        throw error(LI_E_INVALID, std::string(caller) + " needs a duration of 0 or more, but got " +
                                      std::to_string(time.count()) + " ns");
    return static_cast<uint64_t>(time.count());
}

} // namespace internal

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
    /* Whether the engine is being stopped, so that a long handler should end early. */
    bool is_stopping() const
    {
        return li_engine_is_stopping(li_invocation_get_engine(invocation_)) != 0;
    }
    /* Whether the job was cancelled or has timed out, so that a long handler should throw. */
    bool is_cancelled() const
    {
        return li_invocation_is_cancelled(invocation_) != 0;
    }
    void log(std::string_view line) const
    {
        check(li_invocation_log(invocation_, line.data(), line.size()));
    }
    /* On a virtual clock, adds this time to the duration of the invocation. */
    void simulate(std::chrono::nanoseconds time) const
    {
        li_invocation_simulate(invocation_, internal::forward_ns("simulate()", time));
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

/* Returns the text as a JSON string. */
inline std::string quoted(std::string_view text)
{
    static const char digits[] = "0123456789abcdef";
    std::string json = "\"";
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte < 0x20 || c == '"' || c == '\\')
            json += { '\\', 'u', '0', '0', digits[byte / 16], digits[byte % 16] };
        else
            json += c;
    }
    return json + '"';
}

inline std::chrono::system_clock::time_point date(uint64_t unix_ms) noexcept
{
    return std::chrono::system_clock::time_point(std::chrono::milliseconds(static_cast<int64_t>(unix_ms)));
}

template <class Receiver>
li_status receive(void *self, const li_record *sent, li_destination_done done, void *user, li_error *)
{
    try {
        (*static_cast<Receiver *>(self))(std::string_view(sent->body.ptr, sent->body.len));
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) {
        throw;
#endif
    } catch (const std::exception &failure) {
        if (sent->error)
            std::snprintf(sent->error, sent->error_size, "%s", failure.what());
        return LI_E_BUSY; /* which is retryable */
    } catch (...) {
        return LI_E_BUSY;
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

template <class Handler, class Payload> auto call(Handler &handler, Payload payload, context &around)
{
    if constexpr (std::is_invocable_v<Handler &, Payload, context &>)
        return handler(payload, around);
    else
        return handler(payload);
}

/* The class of the exception that is being handled becomes the error type. typeid would not compile with -fno-rtti. */
inline void fail(li_invocation *invocation, const std::exception &failure)
{
    int status = 0;
    std::unique_ptr<char, decltype(&std::free)> name(
        abi::__cxa_demangle(abi::__cxa_current_exception_type()->name(), nullptr, nullptr, &status), &std::free);
    li_invocation_fail(invocation, name ? name.get() : "std::exception", failure.what());
}

/* Returns the verdict of the work, or turns its exception into a failure. */
template <class Work> int32_t guard(li_invocation *invocation, Work work)
{
    try {
        return work();
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) { /* pthread_cancel: swallowing it would abort the process */
        throw;
#endif
    } catch (const snooze &wish) {
        if (li_invocation_snooze(invocation, milliseconds(wish.delay())) == LI_OK)
            return LI_DONE;
        fail(invocation, wish);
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

template <class Handler> int32_t run(li_invocation *invocation, void *, void *user)
{
    return internal::guard(invocation, [&]() -> int32_t {
        auto &handler = *static_cast<Handler *>(user);
        size_t len = 0;
        const char *payload = li_invocation_get_payload(invocation, &len);
        const std::string_view event(payload, len);
        context around(invocation);
        if constexpr (std::is_void_v<decltype(call(handler, event, around))>) {
            call(handler, event, around);
            return LI_DONE;
        } else {
            const auto &result = call(handler, event, around);
            const std::string_view answer(result);
            return li_invocation_respond(invocation, answer.data(), answer.size()) == LI_OK ? LI_DONE : LI_FAILED;
        }
    });
}

/* Owner is an each_record or a consumer. */
template <class Owner> int32_t run_record(li_invocation *invocation, const li_batch_record *plain, void *user)
{
    auto &handler = static_cast<Owner *>(user)->handler;
    context around(invocation);
    static_assert(
        std::is_invocable_v<decltype(handler), const record &> ||
            std::is_invocable_v<decltype(handler), const record &, context &>,
        "a record's handler must take (const lambdainvoke::record &), and optionally lambdainvoke::context &");
    static_assert(std::is_void_v<decltype(internal::call(handler, record(plain), around))>,
                  "a record's handler must return void; throw an exception to fail the record");
    return internal::guard(invocation, [&]() -> int32_t {
        internal::call(handler, record(plain), around);
        return LI_DONE;
    });
}

template <class Handler> li_handler entry_of(const Handler &) noexcept
{
    static_assert(
        std::is_invocable_v<Handler &, std::string_view> || std::is_invocable_v<Handler &, std::string_view, context &>,
        "a handler must take (std::string_view payload) or (std::string_view payload, lambdainvoke::context &)");
    return &run<Handler>;
}

template <class Handler> li_handler entry_of(const each_record<Handler> &) noexcept
{
    return [](li_invocation *invocation, void *, void *user) {
        return li_batch_each(invocation, &run_record<each_record<Handler>>, user);
    };
}

/* The user of li_consume. */
template <class Handler> struct consumer {
    Handler handler;
    dead_letter_receiver on_dead_letter;
    li_engine *owner;
};

template <class Consumer> li_status receive_dead_letter(void *user, const li_batch_record *plain, const char *why)
{
    try {
        static_cast<Consumer *>(user)->on_dead_letter(record(plain), why);
    } catch (const std::exception &failure) {
        char line[1024];
        std::snprintf(line, sizeof line, "the dead-letter callback has failed: %s", failure.what());
        li_part_log(static_cast<Consumer *>(user)->owner, LI_LOG_WARN, line);
        return LI_E_IO;
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) {
        throw;
#endif
    } catch (...) {
        return LI_E_IO;
    }
    return LI_OK;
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

/* Receives the warnings of a job queue. It is li_logger_stderr(), another li_logger that outlives the engine, or a
 * callable that takes a line. The callable gets what li_logger_stderr would print. It may be called by several threads
 * at once, and must not call the engine. An exception that it throws is ignored. */
class warning_sink
{
  public:
    warning_sink(const li_logger *borrowed = nullptr) noexcept : borrowed_(borrowed)
    {
    }
    template <class Receiver, class = std::enable_if_t<std::is_invocable_v<Receiver &, std::string_view>>>
    warning_sink(Receiver receiver) : owned_(new callable{ std::move(receiver), {} })
    {
        static const li_logger_ops ops = { sizeof(li_logger_ops), 1, int{ LI_LOGGER_NO_HANDLERS } | LI_LOGGER_FAILURES,
                                           "c++", &forward };
        owned_->plain = { &ops, owned_.get() };
    }
    const li_logger *get() const noexcept
    {
        return owned_ ? &owned_->plain : borrowed_;
    }

  private:
    struct callable {
        std::function<void(std::string_view)> receive;
        li_logger plain;
    };

    static void forward(void *self, int32_t level, const char *text, size_t text_len)
    {
        try {
            if (level <= LI_LOG_WARN)
                static_cast<callable *>(self)->receive({ text, text_len });
#ifdef __GLIBCXX__
        } catch (abi::__forced_unwind &) {
            throw;
#endif
        } catch (...) { /* it must not unwind through the library, and there is no other place to report it */
            return;
        }
    }

    const li_logger *borrowed_ = nullptr;
    std::unique_ptr<callable> owned_;
};

/* For event_config::retries, engine::limit and event_config::max_age. */
inline constexpr int64_t unlimited = LI_UNLIMITED;
inline constexpr std::chrono::seconds unlimited_age{ LI_UNLIMITED };

/* How a function's events are retried, and where their results go. li_event_config has the rules. A value that is not
 * set is the engine's default: that of jobs.h after open_jobs, and otherwise Lambda's 2 retries within 6 hours. */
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
    /* Makes this send replace the payload and time of the job that has its unique_key (LI_INVOKE_REPLACE). */
    send_options &replace() noexcept
    {
        options_.flags |= LI_INVOKE_REPLACE;
        return *this;
    }
    send_options &idempotency_key(std::string key)
    {
        idempotency_key_ = std::move(key);
        return *this;
    }
    /* Makes engine::send set this variable: true if a key was taken, so that nothing was queued. */
    send_options &report_duplicate(bool &is_duplicate) noexcept
    {
        is_duplicate_ = &is_duplicate;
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
    friend class engine;
    bool *is_duplicate_ = nullptr;
    li_invoke_options options_ = LI_INVOKE_OPTIONS_INIT;
    std::optional<std::string> unique_key_;
    std::optional<std::string> idempotency_key_;
};

/* One event of engine::send_batch. */
struct batch_entry {
    std::string function;
    std::string payload = "{}";
    send_options options = {};
};

/* The payload and the time zone of a recurring job, and the name by which it is changed or removed. */
class schedule_options
{
  public:
    /* JSON (default: {}). */
    schedule_options &payload(std::string json)
    {
        payload_ = std::move(json);
        return *this;
    }
    /* For cron(), such as "Europe/Berlin" (default: UTC). */
    schedule_options &timezone(std::string name)
    {
        timezone_ = std::move(name);
        return *this;
    }
    /* Needed only if a function has several schedules (default: the function's name). */
    schedule_options &id(std::string name)
    {
        id_ = std::move(name);
        return *this;
    }

  private:
    friend class engine;
    std::string payload_ = "{}";
    std::optional<std::string> timezone_;
    std::optional<std::string> id_;
};

/* With PostgreSQL, waiting includes the events that other processes run, and may be a few seconds old. The other
 * numbers are those of this engine, since it was opened. */
struct job_counts {
    uint64_t waiting;
    uint64_t running;
    uint64_t succeeded;
    uint64_t failed; /* for good; cancelled and purged events count too */
};

/* A copy of an li_retried_job. */
struct retried_job {
    li_id id;
    li_id new_id;
    bool is_replaced;
    std::optional<error> failure; /* why it stays among the failed jobs */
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

enum class job_state {
    due = LI_JOB_DUE,
    scheduled = LI_JOB_SCHEDULED,
    retrying = LI_JOB_RETRYING,
    running = LI_JOB_RUNNING,
    failed = LI_JOB_FAILED
};

/* A copy of an li_job_counts. */
struct function_jobs {
    std::string function;
    uint64_t due;
    uint64_t scheduled;
    uint64_t retrying;
    uint64_t running;
    uint64_t failed;
    std::optional<std::chrono::system_clock::time_point> oldest_due_at;
    bool is_paused;
};

/* A copy of an li_job. */
struct job_info {
    li_id id;
    std::string function;
    job_state state;
    std::string payload; /* in a page, only its beginning */
    uint64_t payload_size;
    std::string unique_key;
    uint32_t attempts;
    std::string error_type;
    std::string error_message;
    std::chrono::system_clock::time_point accepted_at;
    std::optional<std::chrono::system_clock::time_point> due_at;
    std::optional<std::chrono::system_clock::time_point> failed_at;
};

struct job_page {
    std::vector<job_info> jobs;
    std::string next; /* the cursor of the next page; empty after the last */
};

namespace internal
{

inline std::optional<std::chrono::system_clock::time_point> date_if_set(uint64_t unix_ms) noexcept
{
    if (unix_ms == 0)
        return std::nullopt;
    return date(unix_ms);
}

inline function_jobs copy_of(const li_job_counts &counts)
{
    return { counts.function,
             counts.due,
             counts.scheduled,
             counts.retrying,
             counts.running,
             counts.failed,
             date_if_set(counts.oldest_due_ms),
             counts.is_paused != 0 };
}

inline job_info copy_of(const li_job &job)
{
    return { job.id,
             job.function,
             static_cast<job_state>(job.state),
             std::string(job.payload.ptr, job.payload.len),
             job.payload_len,
             std::string(job.unique_key.ptr, job.unique_key.len),
             job.attempts,
             job.error_type,
             job.error_message,
             date(job.accepted_ms),
             date_if_set(job.due_ms),
             date_if_set(job.failed_ms) };
}

/* Calls list with a visitor, its user and an li_error, and returns copies of what was visited. */
template <class Item, class List> auto collect(List list)
{
    struct collection {
        std::vector<decltype(copy_of(std::declval<Item>()))> copies;
        bool is_out_of_memory;
    } all{ {}, false };
    const auto visit = [](void *user, const Item *item) noexcept {
        try {
            static_cast<collection *>(user)->copies.push_back(copy_of(*item));
        } catch (const std::bad_alloc &) {
            static_cast<collection *>(user)->is_out_of_memory = true;
        }
    };
    li_error detail = LI_ERROR_INIT;
    check(list(+visit, &all, &detail), &detail);
    if (all.is_out_of_memory)
        throw std::bad_alloc();
    return std::move(all.copies);
}

} // namespace internal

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

    /* Creates an engine on this storage, with Lambda's retries and timeout. open_jobs has defaults that suit a job queue
     * better. It keeps the last 10,000 failed events. It has the system clock, unless options.clock is set, and runs
     * nothing until you call start() or run(). */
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
        engine_.swap(other.engine_); /* the engine must be freed before its clock and its logger */
        clock_.swap(other.clock_);
        std::swap(logger_, other.logger_);
        std::swap(timeout_ms_, other.timeout_ms_);
        return *this;
    }

    /* Registers a callable that takes the payload, and optionally a context &. It returns the response as JSON, and an
     * exception that it throws becomes a function error. For the batches of a mapping, pass each_record(callable). */
    template <class Handler> void function(const std::string &name, Handler handler)
    {
        function(name, std::move(handler), function_spec());
    }

    /* The default settings of a function. The timeout is one hour after open_jobs, and otherwise 3 seconds. */
    li_function_spec function_spec() const noexcept
    {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;
        spec.timeout_ms = timeout_ms_.value_or(spec.timeout_ms);
        return spec;
    }

    /* Registers a callable with other settings. Begin with function_spec(). */
    template <class Handler> void function(const std::string &name, Handler handler, li_function_spec spec)
    {
        li_error detail = LI_ERROR_INIT;
        spec.name = { name.data(), name.size() };
        spec.handler = internal::entry_of(handler);
        spec.user = new Handler(std::move(handler));
        spec.release = [](void *user) { delete static_cast<Handler *>(user); };
        check(li_function_register(get(), &spec, nullptr, &detail), &detail);
    }

    /* Registers a callable with a timeout. */
    template <class Handler> void function(const std::string &name, Handler handler, std::chrono::milliseconds timeout)
    {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;
        spec.timeout_ms = static_cast<uint32_t>(std::min<uint64_t>(internal::milliseconds(timeout), UINT32_MAX));
        function(name, std::move(handler), spec);
    }

    /* Consumes a topic or queue (li_consume), and returns the mapping. The handler takes a const record &, and
     * optionally a context &. Several workers call it at once. An exception fails only that record. */
    template <class Handler>
    li_mapping *consume(const li_part *part, const std::string &where, const std::string &name, Handler handler,
                        const consume_options &options = {})
    {
        using consumer = internal::consumer<Handler>;
        li_consume_options plain = options.get();
        li_error detail = LI_ERROR_INIT;
        li_mapping *mapping = nullptr;
        plain.user = new consumer{ std::move(handler), options.on_dead_letter_, get() };
        plain.release = [](void *user) { delete static_cast<consumer *>(user); };
        if (options.on_dead_letter_)
            plain.on_dead_letter = &internal::receive_dead_letter<consumer>;
        check(li_consume(get(), part, where.c_str(), name.c_str(), &internal::run_record<consumer>, &plain, &mapping,
                         &detail),
              &detail);
        return mapping;
    }

    /* Consumes a local queue, topic or stream. */
    template <class Handler>
    li_mapping *consume(const std::string &name, Handler handler, const consume_options &options = {})
    {
        return consume(nullptr, "", name, std::move(handler), options);
    }

    /* The health check (li_engine_check_backends). Returns the reason if a backend or a consumer is failing. */
    [[nodiscard]] std::optional<error> outage() const
    {
        li_error detail = LI_ERROR_INIT;
        const li_status status = li_engine_check_backends(get(), &detail);
        if (status == LI_OK)
            return std::nullopt;
        if (!detail.subject[0])
            return error(status, &detail);
        return error(status, std::string(detail.subject) + ": " + detail.text, detail.detail);
    }

    /* Replaces the function's retry settings and destinations. */
    void configure(std::string_view name, const event_config &config)
    {
        const li_event_config plain = config.get();
        li_error detail = LI_ERROR_INIT;
        check(li_event_config_put(get(), name.data(), name.size(), nullptr, 0, &plain, nullptr, &detail), &detail);
    }

    /* Limits how many of a function's events run at once, in all processes together. The limit is stored, and stays
     * until you pass lambdainvoke::unlimited. */
    void limit(std::string_view name, int64_t at_once)
    {
        li_error detail = LI_ERROR_INIT;
        if (at_once < 1) /* a reserved concurrency of 0 would make the events fail */
            throw error(LI_E_INVALID, "the limit must be at least 1, but is " + std::to_string(at_once) +
                                          "; to start no events, call pause");
        const int64_t reserved = at_once == unlimited ? LI_UNRESERVED : at_once;
        check(li_function_set_concurrency(get(), name.data(), name.size(), reserved, &detail), &detail);
    }

    /* When workers are scarce, the due jobs of a higher priority start first (default: 0). It applies to this process,
     * and is not stored. */
    void priority(const std::string &name, int32_t level)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_jobs_set_priority(get(), name.c_str(), level, &detail), &detail);
    }

    /* Starts at most so many of a function's jobs in any period, or any number after lambdainvoke::unlimited. It applies
     * to this process, and is not stored. */
    void rate_limit(const std::string &name, int64_t starts, std::chrono::milliseconds period)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_jobs_set_rate_limit(get(), name.c_str(), starts, internal::milliseconds(period), &detail), &detail);
    }

    /* A paused function accepts events, but no process starts them. The pause is stored. */
    void pause(std::string_view name)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_function_pause(get(), name.data(), name.size(), &detail), &detail);
    }
    void resume(std::string_view name)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_function_resume(get(), name.data(), name.size(), &detail), &detail);
    }

    /* Creates or changes a recurring job, such as "rate(5 minutes)" or "cron(0 3 * * ? *)". Call it at each start. The
     * schedule is stored, and stays until you call unschedule. */
    void schedule(std::string_view name, std::string_view expression, const schedule_options &options = {})
    {
        const std::string_view id = options.id_ ? std::string_view(*options.id_) : name;
        std::string json = "{\"expression\":" + internal::quoted(expression);
        json += ",\"input\":" + internal::quoted(options.payload_);
        if (options.timezone_)
            json += ",\"timezone\":" + internal::quoted(*options.timezone_);
        json += "}";

        li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
        li_error detail = LI_ERROR_INIT;
        spec.kind = li_z("schedule");
        spec.id = { id.data(), id.size() };
        spec.function = { name.data(), name.size() };
        spec.options = { json.data(), json.size() };
        check(li_trigger_put(get(), &spec, nullptr, &detail), &detail);
    }

    /* Removes a recurring job by its ID. Returns false if there is none. */
    bool unschedule(std::string_view id)
    {
        li_error detail = LI_ERROR_INIT;
        const li_status status = li_trigger_remove(get(), id.data(), id.size(), &detail);
        if (status != LI_E_NOT_FOUND)
            check(status, &detail);
        return status == LI_OK;
    }

#ifdef LAMBDAINVOKE_SQLITE_H
    /* Turns the rows of an outbox table in another SQLite database into events (li_sqlite_outbox_attach). */
    void outbox(std::string_view path)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_sqlite_outbox_attach(get(), path.data(), path.size(), &detail), &detail);
    }

    /* Lets `lambdainvoke jobs` reach this queue while the program runs. It starts a thread (li_sqlite_control_listen). */
    void listen()
    {
        li_error detail = LI_ERROR_INIT;
        check(li_sqlite_control_listen(get(), &detail), &detail);
    }
#endif

    /* Turns off recursive loop detection for a function. Without this, a chain of events in which each handler sends
     * the next one fails when it reaches the function for the 17th time. */
    void allow_recursion(std::string_view name)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_function_set_recursion(get(), name.data(), name.size(), LI_RECURSION_ALLOW, &detail), &detail);
    }

    /* Registers a callable that takes an invocation record as JSON, under a name for on_success and on_failure. If it
     * throws, the record is sent again: for ten days after open_jobs and test_jobs, and otherwise twice. It must not
     * call the engine. */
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
        const li_event_request request = request_of(name, payload, plain);
        li_error detail = LI_ERROR_INIT;
        size_t n_queued = 0;
        li_id id;
        const li_status status = li_invoke_events(get(), &request, 1, &id, &n_queued, &detail);
        if (status == LI_E_JSON)
            throw error(status,
                        std::string(detail.text) + "; to send other payloads, register \"" + std::string(name) +
                            "\" with the flag LI_FUNCTION_RAW",
                        detail.detail);
        check(status, &detail);
        if (options.is_duplicate_)
            *options.is_duplicate_ = n_queued == 0;
        return id;
    }

    /* Queues all these events or none, in one transaction. Returns how many are new; the others were duplicates. */
    size_t send_batch(const std::vector<batch_entry> &jobs)
    {
        std::vector<li_invoke_options> options(jobs.size());
        std::vector<li_event_request> requests(jobs.size());
        for (size_t i = 0; i < jobs.size(); i++) {
            if (jobs[i].options.is_duplicate_)
                throw error(LI_E_INVALID, "report_duplicate works only with send; use the result of send_batch");
            options[i] = jobs[i].options.get();
            requests[i] = request_of(jobs[i].function, jobs[i].payload, options[i]);
        }
        li_error detail = LI_ERROR_INIT;
        size_t n_queued = 0;
        if (!jobs.empty())
            check(li_invoke_events(get(), requests.data(), requests.size(), nullptr, &n_queued, &detail), &detail);
        return n_queued;
    }

    /* Counts the events of one function, or of all. */
    job_counts counts(std::string_view name = {}) const
    {
        li_metrics metrics = LI_METRICS_INIT;
        const li_status status = li_metrics_get(get(), name.empty() ? nullptr : name.data(), name.size(), &metrics);
        if (status == LI_E_NOT_FOUND)
            throw error(status, "function \"" + std::string(name) + "\" not found");
        check(status);
        return { metrics.pending, metrics.leased, metrics.succeeded, metrics.delivered + metrics.dropped };
    }

    /* Counts the jobs of each function by state, in order of name, or those of one. */
    std::vector<function_jobs> count_jobs(const std::string &name = {}) const
    {
        return internal::collect<li_job_counts>([&](li_job_counts_visitor each, void *user, li_error *detail) {
            return li_jobs_count(get(), name.empty() ? nullptr : name.c_str(), each, user, detail);
        });
    }

    /* Returns a page of a function's jobs in one state. For the next page, pass its member `next` as the cursor. */
    job_page list_jobs(const std::string &name, job_state state, const std::string &cursor = {},
                       size_t most = 100) const
    {
        char next[LI_JOBS_CURSOR_SIZE] = "";
        cursor.copy(next, sizeof next - 1);
        auto jobs = internal::collect<li_job>([&](li_job_visitor each, void *user, li_error *detail) {
            return li_jobs_list(get(), name.c_str(), static_cast<int32_t>(state), next, most, each, user, detail);
        });
        return { std::move(jobs), next };
    }

    /* Returns a job that waits, runs or has failed for good, with its whole payload. */
    job_info get_job(const li_id &id) const
    {
        auto found = internal::collect<li_job>([&](li_job_visitor each, void *user, li_error *detail) {
            return li_job_get(get(), &id, each, user, detail);
        });
        return std::move(found.at(0));
    }

    /* Makes a waiting job due now, ahead of the other jobs of its function. */
    void run_now(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_job_run_now(get(), &id, &detail), &detail);
    }

    /* Cancels a job that waits or runs (li_job_cancel). Returns true if it was running. */
    bool cancel_job(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        int32_t was_running = 0;
        check(li_job_cancel(get(), &id, &was_running, &detail), &detail);
        return was_running != 0;
    }

    /* Removes an event that waits, and throws if it runs. */
    void cancel(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_event_cancel(get(), &id, &detail), &detail);
    }

    /* Calls visit with each event that has failed for good, of one function or of all, newest first. Only one payload is
     * in memory at a time. visit takes a const failed_event &, may call the engine, and may return false to stop. */
    template <class Visitor> void each_failed(Visitor visit, std::string_view name = {}) const
    {
        struct listing {
            Visitor &visit;
            std::exception_ptr failure;
        } list{ visit, nullptr };
        const auto next = [](void *user, const li_failed_event *event) noexcept -> int32_t {
            auto &to = *static_cast<listing *>(user);
            try {
                if constexpr (std::is_void_v<std::invoke_result_t<Visitor &, failed_event>>) {
                    to.visit(copy_of(*event));
                    return 0;
                } else {
                    return !to.visit(copy_of(*event));
                }
            } catch (...) {
                to.failure = std::current_exception();
                return 1;
            }
        };
        li_error detail = LI_ERROR_INIT;
        check(li_event_each_failed(get(), name.empty() ? nullptr : name.data(), name.size(), next, &list, &detail),
              &detail);
        if (list.failure)
            std::rethrow_exception(list.failure);
    }

    /* Returns the same events with all their payloads, which can take up to failed.bytes of memory. */
    std::vector<failed_event> failed(std::string_view name = {}) const
    {
        std::vector<failed_event> events;
        each_failed([&](failed_event event) { events.push_back(std::move(event)); }, name);
        return events;
    }

    /* Sends a failed event again, and returns the new event's ID. */
    li_id redrive(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        li_id again;
        check(li_event_redrive(get(), &id, &again, &detail), &detail);
        return again;
    }

    /* Sends the failed jobs of one function or of all again, oldest first, and of each unique key only the newest.
     * Returns the result of each; see li_jobs_retry_all. */
    std::vector<retried_job> retry_all(const std::string &name = {})
    {
        struct listing {
            std::vector<retried_job> jobs;
            std::exception_ptr failure;
        } list;
        const auto next = [](void *user, const li_retried_job *job) noexcept {
            auto &to = *static_cast<listing *>(user);
            try {
                to.jobs.push_back({ job->id, job->new_id, job->is_replaced != 0, std::nullopt });
                if (job->error)
                    to.jobs.back().failure.emplace(job->error->status, job->error);
            } catch (...) {
                to.failure = std::current_exception();
            }
        };
        li_error detail = LI_ERROR_INIT;
        check(li_jobs_retry_all(get(), name.empty() ? nullptr : name.c_str(), next, &list, &detail), &detail);
        if (list.failure)
            std::rethrow_exception(list.failure);
        return std::move(list.jobs);
    }

    /* Deletes a failed event. */
    void discard(const li_id &id)
    {
        li_error detail = LI_ERROR_INIT;
        check(li_event_discard(get(), &id, &detail), &detail);
    }

    /* Returns the outcome of an event, without its invocation record. With PostgreSQL, call it in the process that sent
     * the event, because other processes may not know the ID. */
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

    /* The engine's date. Use it for send_options::at in code that is also tested on a virtual clock. */
    std::chrono::system_clock::time_point now() const
    {
        return internal::date(li_engine_now_ms(get()));
    }

    /* Advances the virtual clock, and runs everything that becomes due on the way. */
    void advance(std::chrono::nanoseconds time)
    {
        const li_status status = li_clock_advance(clock(), internal::forward_ns("advance()", time), nullptr);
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
    friend engine open_jobs(const li_part *, const std::string &, warning_sink, const li_engine_options &);
    friend engine test_jobs(warning_sink);

    engine(const li_part *part, const std::string &where, warning_sink warnings, const li_engine_options &options)
        : logger_(std::move(warnings)), timeout_ms_(LI_JOBS_TIMEOUT_MS)
    {
        li_error detail = LI_ERROR_INIT;
        li_engine *opened = nullptr;
        if (where.find('\0') != where.npos)
            throw error(LI_E_INVALID, "the location of a job queue must not contain NUL");
        check(li_jobs_open(&opened, part, where.c_str(), logger_.get(), &options, &detail), &detail);
        engine_.reset(opened);
    }

    static li_event_request request_of(std::string_view name, std::string_view payload,
                                       const li_invoke_options &options) noexcept
    {
        return { sizeof(li_event_request), { name.data(), name.size() }, { payload.data(), payload.size() }, &options };
    }

    static failed_event copy_of(const li_failed_event &event)
    {
        return { event.id,         event.function,      std::string(event.payload.ptr, event.payload.len),
                 event.error_type, event.error_message, internal::date(event.failed_ms),
                 event.attempts };
    }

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

    /* The logger, and the virtual clock if this object created it, are destroyed after the engine. */
    warning_sink logger_;
    std::optional<uint32_t> timeout_ms_;
    std::unique_ptr<li_clock, internal::clock_end> clock_;
    std::unique_ptr<li_engine, internal::engine_end> engine_;
};

/* Opens or creates a job queue with the defaults of jobs.h. It runs nothing until you call start() or run().
 *   part   li_part_sqlite() with a path, li_part_postgres() with a URI, or nullptr with "" for jobs in memory */
inline engine open_jobs(const li_part *part, const std::string &where, warning_sink warnings = {},
                        const li_engine_options &options = LI_ENGINE_OPTIONS_INIT)
{
    return engine(part, where, std::move(warnings), options);
}

/* Creates a job queue for a test: it has the same defaults, is in memory, and has a virtual clock. */
inline engine test_jobs(warning_sink warnings = {})
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    check(li_clock_virtual_new(nullptr, nullptr, &options.clock));
    std::unique_ptr<li_clock, internal::clock_end> clock(options.clock);
    engine jobs(nullptr, "", std::move(warnings), options);
    jobs.clock_ = std::move(clock);
    return jobs;
}

} // namespace lambdainvoke

#endif
