/* durable.hpp - durable functions in C++. durable.h has the rules. */
#ifndef LAMBDAINVOKE_DURABLE_HPP
#define LAMBDAINVOKE_DURABLE_HPP

#include <lambdainvoke/handler.hpp>

#include <functional>

namespace lambdainvoke
{

/* A step, a callback or a chained invoke has failed for good. what() is the error as JSON, with ErrorType and
 * ErrorMessage. If the handler does not catch it, the execution ends with that error. */
class durable_error : public std::runtime_error
{
  public:
    using std::runtime_error::runtime_error;
};

namespace internal
{

/* It is no std::exception, so that a handler's own catch lets it pass. */
struct suspension {};

template <class Work> std::optional<std::string> result_of(Work &work)
{
    if constexpr (std::is_void_v<decltype(work())>) {
        work();
        return std::nullopt;
    } else {
        return std::string(work());
    }
}

} // namespace internal

/* The second parameter of a durable handler. An operation that has to wait leaves the handler by an exception. The handler
 * later runs again from its beginning, and completed operations return their stored results. It must therefore make the
 * same calls each time, and keep its side effects inside steps. */
class durable_context : public context
{
  public:
    explicit durable_context(li_invocation *invocation) : context(invocation), durable_(li_durable_of(invocation))
    {
        if (!durable_)
            throw error(LI_E_INVALID, "the function is not durable; give it a DurableConfig in its template");
    }
    durable_context(const durable_context &) = delete;
    durable_context &operator=(const durable_context &) = delete;
    ~durable_context() = default;

    /* Runs a callable once, and stores the text that it returns, if any. An exception fails the step. The callable must
     * not use this object's operations. */
    template <class Work> std::string step(const std::string &name, Work work)
    {
        const auto body = [](li_durable *inner, void *user) -> int32_t {
            const auto failure = internal::caught([&] {
                if (const auto result = internal::result_of(*static_cast<Work *>(user)))
                    check(li_durable_give(inner, result->data(), result->size()));
            });
            if (!failure)
                return LI_DONE;
            internal::describe(failure,
                               [&](const char *type, const char *text) { li_durable_fail(inner, type, text); });
            return LI_FAILED;
        };
        return operate([&](li_slice *result) { return li_durable_step(durable_, name.c_str(), body, &work, result); });
    }

    /* Retries the following steps so many times (default: 0). The wait doubles with each retry. */
    void retry_steps(uint32_t retries, std::chrono::seconds first_wait)
    {
        static const li_retry_policy standard = { nullptr, nullptr };
        limits_.max_retries = retries;
        limits_.backoff_ms = internal::milliseconds(first_wait);
        limits_.max_age_ms = INT64_MAX;
        li_durable_set_retry(durable_, &standard, &limits_);
    }

    /* Suspends the execution for 1 second to 366 days. */
    void wait(const std::string &name, std::chrono::nanoseconds time)
    {
        operate(
            [&](li_slice *) { return li_durable_wait(durable_, name.c_str(), internal::forward_ns("wait()", time)); });
    }

    /* Suspends the execution until engine::complete_callback is called, and returns its result. announce gets the ID for
     * that call, and may be called more than once. 0 means no timeout. */
    std::string callback(const std::string &name, const std::function<void(const std::string &id)> &announce,
                         std::chrono::seconds timeout = {})
    {
        li_durable_callback_options options = LI_DURABLE_CALLBACK_OPTIONS_INIT;
        options.timeout_s = internal::milliseconds(timeout) / 1000;
        return operate([&](li_slice *result) {
            int32_t verdict = LI_FAILED;
            const auto create = [&](auto created, void *user) {
                options.created = created;
                options.user = user;
                verdict = li_durable_callback(durable_, name.c_str(), &options, result);
            };
            internal::visit<char>(create, [&](const char &id) { announce(&id); });
            return verdict;
        });
    }

    /* Invokes another function, and suspends the execution until that has responded. */
    std::string invoke(const std::string &name, const std::string &function, std::string_view payload = "{}")
    {
        return operate([&](li_slice *result) {
            return li_durable_invoke(durable_, name.c_str(), function.c_str(), internal::slice_of(payload), result);
        });
    }

  private:
    template <class> friend struct internal::form;

    /* After a suspension, no further operation runs, even if the handler has swallowed it with catch (...). */
    template <class Operation> std::string operate(Operation operation)
    {
        if (is_suspended_)
            throw internal::suspension();
        if (std::exchange(is_operating_, true))
            throw error(LI_E_MISUSE, "a step must not use another durable operation; call that after the step");
        li_slice result = { nullptr, 0 };
        int32_t verdict = LI_FAILED;
        const auto failure = internal::caught([&] { verdict = operation(&result); });
        is_operating_ = false;
        if (failure)
            std::rethrow_exception(failure);
        is_suspended_ = verdict == LI_PENDING;
        if (is_suspended_)
            throw internal::suspension();
        if (verdict == LI_DONE)
            return internal::text_of(result);
        result.ptr = li_durable_get_error(durable_, &result.len);
        throw durable_error(internal::text_of(result));
    }

    li_durable *durable_;
    li_retry_limits limits_ = LI_RETRY_LIMITS_INIT;
    bool is_suspended_ = false;
    bool is_operating_ = false;
};

/* A handler that takes (std::string_view payload, lambdainvoke::durable_context &), and makes its function durable.
 * Register an engine's first one before the engine runs any event. */
template <class Handler> struct durable {
    explicit durable(Handler callable) : handler(std::move(callable))
    {
    }
    Handler handler;
};

namespace internal
{

template <class Handler> struct needs<durable<Handler>> {
    static void prepare(li_engine *owner, li_function_spec &spec)
    {
        li_durable_metrics metrics = LI_DURABLE_METRICS_INIT;
        const bool is_enabled = li_durable_metrics_get(owner, &metrics) == LI_OK;
        if (!is_enabled)
            checked(li_durable_add, owner);
        spec.flags |= LI_FUNCTION_DURABLE;
    }
};

template <class Handler> struct form<durable<Handler>> {
    static int32_t run(li_invocation *invocation, durable<Handler> &wrapped, const shared_lifetime &)
    {
        durable_context around(invocation);
        std::optional<std::string> response;
        auto work = [&] { return wrapped.handler(payload_of(invocation), around); };
        const auto failure = internal::caught([&] { response = internal::result_of(work); });
        if (around.is_suspended_)
            return LI_PENDING;
        if (!failure)
            return respond(invocation, response.value_or("null"));
        try {
            std::rethrow_exception(failure);
        } catch (const durable_error &document) {
            li_invocation_fail_document(invocation, document.what(), LI_Z, 0);
            return LI_FAILED;
        }
    }
};

} // namespace internal

/* A durable execution. It is a handle, which is valid as long as its engine. */
class durable_execution
{
  public:
    durable_execution(li_engine *owner, std::string execution_arn) : owner_(owner), arn_(std::move(execution_arn))
    {
    }
    std::string arn() const
    {
        return arn_;
    }
    /* AWS's name, such as "RUNNING", "SUCCEEDED" or "FAILED". */
    std::string status() const
    {
        return read([](const li_durable_info &info) { return li_durable_status_name(info.status); });
    }
    /* The handler's response, or "" unless the execution has succeeded. */
    std::string result() const
    {
        return read([](const li_durable_info &info) { return internal::text_of(info.result); });
    }
    /* The error as JSON, or "". */
    std::string failure() const
    {
        return read([](const li_durable_info &info) { return internal::text_of(info.error); });
    }

  private:
    template <class Reader> std::string read(Reader reader) const
    {
        std::string text;
        internal::visit<li_durable_info>(
            [&](auto each, void *user) { internal::checked(li_durable_get, owner_, arn_.c_str(), LI_Z, each, user); },
            [&](const li_durable_info &info) { text = reader(info); });
        return text;
    }

    li_engine *owner_;
    std::string arn_;
};

} // namespace lambdainvoke

#endif
