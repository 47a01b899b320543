/* handler.hpp - the forms of a handler in C++, and how the engine calls them. */
#ifndef LAMBDAINVOKE_HANDLER_HPP
#define LAMBDAINVOKE_HANDLER_HPP

#include <lambdainvoke/consume.hpp>
#include <lambdainvoke/errors.hpp>

#include <atomic>
#include <cstdio>
#include <type_traits>
#include <utility>

namespace lambdainvoke
{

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

} // namespace lambdainvoke

#endif
