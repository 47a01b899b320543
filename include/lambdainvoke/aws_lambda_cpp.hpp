/* aws_lambda_cpp.hpp - runs the handlers and programs of aws-lambda-cpp, AWS's C++ runtime, in an engine. It needs that
 * library's headers, and links with it. The guide testing-cpp.md shows both forms. */
#ifndef LAMBDAINVOKE_AWS_LAMBDA_CPP_HPP
#define LAMBDAINVOKE_AWS_LAMBDA_CPP_HPP

#include <lambdainvoke/lambdainvoke.hpp>

#include <aws/lambda-runtime/runtime.h>

namespace lambdainvoke
{

/* A handler as run_handler takes it: a function or a lambda from invocation_request to invocation_response. */
template <class Handler> struct aws_handler {
    explicit aws_handler(Handler callable) : handler(std::move(callable))
    {
    }
    Handler handler;
};

/* A whole program, as a callable without parameters that calls its renamed main. Compile the program with run_handler
 * defined as run_in_lambdainvoke. Each invocation then runs main, whose run_handler serves that one invocation. */
template <class Main> struct aws_program {
    explicit aws_program(Main callable) : program(std::move(callable))
    {
    }
    Main program;
};

namespace internal
{

/* The deadline is on the system's clock, because get_time_remaining compares it with that. */
inline ::aws::lambda_runtime::invocation_request aws_request_of(li_invocation *invocation)
{
    ::aws::lambda_runtime::invocation_request request;
    li_slice client_context = { nullptr, 0 };
    client_context.ptr = li_invocation_get_client_context(invocation, &client_context.len);
    request.payload = payload_of(invocation);
    request.request_id = li_invocation_get_request_id(invocation);
    request.xray_trace_id = li_invocation_get_trace(invocation);
    request.client_context = text_of(client_context);
    request.function_arn = li_invocation_get_invoked_arn(invocation);
    request.deadline = std::chrono::system_clock::now() + context(invocation).remaining();
    return request;
}

template <class Handler> int32_t run_aws_handler(li_invocation *invocation, Handler &handler)
{
    const ::aws::lambda_runtime::invocation_response response = handler(aws_request_of(invocation));
    const std::string &body = response.get_payload();
    if (response.is_success())
        return respond(invocation, body);
    if (li_invocation_fail_document(invocation, body.data(), body.size(), 0) != LI_OK) /* it is not JSON */
        li_invocation_fail(invocation, "Error", body.c_str());
    return LI_FAILED;
}

template <class Handler> struct form<aws_handler<Handler>> {
    static int32_t run(li_invocation *invocation, aws_handler<Handler> &wrapped, const shared_lifetime &)
    {
        return internal::run_aws_handler(invocation, wrapped.handler);
    }
};

struct aws_program_run {
    li_invocation *invocation;
    std::optional<int32_t> verdict;
};
inline thread_local aws_program_run *running_aws_program = nullptr;

template <class Main> struct form<aws_program<Main>> {
    static int32_t run(li_invocation *invocation, aws_program<Main> &wrapped, const shared_lifetime &)
    {
        aws_program_run own = { invocation, std::nullopt };
        aws_program_run *outer = std::exchange(running_aws_program, &own);
        const auto failure = internal::caught([&] { wrapped.program(); });
        running_aws_program = outer;
        if (failure)
            std::rethrow_exception(failure);
        if (!own.verdict)
            throw error(LI_E_STATE, "main has returned without a call of run_handler, defined as run_in_lambdainvoke");
        return *own.verdict;
    }
};

} // namespace internal

} // namespace lambdainvoke

namespace aws::lambda_runtime
{

/* Takes the place of run_handler in an aws_program. An exception fails the invocation, and main goes on to clean up. */
inline void run_in_lambdainvoke(const std::function<invocation_response(const invocation_request &)> &handler)
{
    namespace ours = lambdainvoke::internal;
    ours::aws_program_run *own = ours::running_aws_program;
    if (!own)
        throw lambdainvoke::error(LI_E_MISUSE, "pass this main to engine::function as an aws_program");
    own->verdict = ours::guard(own->invocation, [&] { return ours::run_aws_handler(own->invocation, handler); });
}

} // namespace aws::lambda_runtime

#endif
