/* backends.hpp - storage, loggers, destinations and retry policies in C++. */
#ifndef LAMBDAINVOKE_BACKENDS_HPP
#define LAMBDAINVOKE_BACKENDS_HPP

#include <lambdainvoke/errors.hpp>

#if __has_include(<lambdainvoke/sqlite.h>)
#include <lambdainvoke/sqlite.h>
#endif
#if __has_include(<lambdainvoke/postgres.h>)
#include <lambdainvoke/postgres.h>
#endif

#include <cstdio>
#include <functional>
#include <type_traits>
#include <utility>
#if defined __cpp_impl_coroutine && __has_include(<coroutine>)
#include <coroutine>
#endif

namespace lambdainvoke
{

namespace internal
{

template <class Result, class = void> struct is_lazy_coroutine : std::false_type {};
#ifdef __cpp_lib_coroutine
template <class Result> using promise_of = typename std::coroutine_traits<Result, std::string_view>::promise_type;
template <class Result>
struct is_lazy_coroutine<Result, std::void_t<promise_of<Result>>>
    : std::negation<
          std::is_same<decltype(std::declval<promise_of<Result> &>().initial_suspend()), std::suspend_never>> {};
#endif

/* Throws if the record was not delivered. */
template <class Receiver> void deliver(Receiver &receiver, std::string_view body)
{
    using result = std::invoke_result_t<Receiver &, std::string_view>;
    static_assert(!is_lazy_coroutine<result>::value,
                  "nothing would start this coroutine; a destination must deliver its record before it returns");
    if constexpr (std::is_same_v<result, bool>) {
        if (!receiver(std::string_view(body)))
            throw std::runtime_error("the destination has returned false");
    } else {
        receiver(std::string_view(body));
    }
}

inline li_status refuse_record(const li_record *sent, li_status status, const char *why) noexcept
{
    if (sent->error)
        std::snprintf(sent->error, sent->error_size, "%s", why);
    return status;
}

template <class Receiver>
li_status receive(void *self, const li_record *sent, li_destination_done done, void *user, li_error *)
{
    try {
        internal::deliver(*static_cast<Receiver *>(self), std::string_view(sent->body.ptr, sent->body.len));
#ifdef __GLIBCXX__
    } catch (abi::__forced_unwind &) {
        throw;
#endif
    } catch (const no_retry &failure) {
        return refuse_record(sent, LI_E_INVALID, failure.what());
    } catch (const std::exception &failure) {
        return refuse_record(sent, LI_E_BUSY, failure.what()); /* which is retryable */
    } catch (...) {
        return refuse_record(sent, LI_E_BUSY, "the destination has thrown something that is no std::exception");
    }
    done(user, LI_OK);
    return LI_OK;
}

template <class Receiver> void add_destination(li_engine *owner, std::string_view name, Receiver receiver)
{
    static const li_destination_ops ops = {
        sizeof(li_destination_ops), 1,
        LI_DESTINATION_CALLBACK,    "c++",
        &receive<Receiver>,         [](void *self) { delete static_cast<Receiver *>(self); }
    };
    const li_destination added = { &ops, new Receiver(std::move(receiver)) };
    checked(li_destination_add, owner, name.data(), name.size(), &added);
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

/* What a retry_policy knows about an event whose handler has failed. */
struct failed_attempt {
    uint32_t failures;             /* including this one */
    uint32_t max_retries;          /* the function's setting, which the policy need not obey */
    std::chrono::milliseconds age; /* since the event was first due */
    uint64_t random;               /* from the engine's seeded generator, for jitter */
};

namespace internal
{

template <class Policy>
li_status ask_policy(void *self, const li_retry_limits *limits, int32_t fault, uint32_t failures, uint64_t age_ms,
                     uint64_t random, int32_t *verdict, uint64_t *wait_ms)
{
    if (fault != LI_FAULT_FUNCTION)
        return li_retry_next(limits, fault, failures, age_ms, verdict, wait_ms);
    const failed_attempt attempt = { failures, limits->max_retries, std::chrono::milliseconds(age_ms), random };
    std::optional<std::chrono::milliseconds> wait;
    if (internal::caught([&] { wait = (*static_cast<Policy *>(self))(attempt); }))
        return LI_E_IO;
    *verdict = wait ? LI_VERDICT_RETRY : LI_VERDICT_EXHAUSTED;
    *wait_ms = wait ? milliseconds(*wait) : 0;
    return LI_OK;
}

} // namespace internal

/* Makes a callable into li_engine_options.retry, for one engine. It takes a const failed_attempt &, and returns the wait
 * before the next attempt, or std::nullopt to give up. Several workers may call it at once, and it must not call the
 * engine. Lambda's policy decides after a throttle, and after an exception. The maximum age still applies. */
template <class Policy> [[nodiscard]] li_retry_policy retry_policy(Policy policy)
{
    static const li_retry_policy_ops ops = { sizeof(li_retry_policy_ops),
                                             1,
                                             0,
                                             "c++",
                                             &internal::ask_policy<Policy>,
                                             [](void *self) { delete static_cast<Policy *>(self); } };
    return { &ops, new Policy(std::move(policy)) };
}

} // namespace lambdainvoke

#endif
