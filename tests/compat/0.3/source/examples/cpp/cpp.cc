// cpp.cc - the engine from C++: a lambda as handler, a handler of AWS's C++ runtime, time under control.
#include <lambdainvoke/lambdainvoke.hpp>

#include "aws/lambda-runtime/runtime.h"

#include <iostream>

aws::lambda_runtime::invocation_response greet(const aws::lambda_runtime::invocation_request &request); // greet.cc

int main()
{
    lambdainvoke::engine engine;
    aws::lambda_runtime::runtime runtime(engine.get());
    int calls = 0;

    engine.function("double", [](std::string_view n) { return std::to_string(2 * std::stol(std::string(n))); });
    engine.function("flaky", [&calls](std::string_view) {
        if (++calls < 3)
            throw std::runtime_error("not yet");
        return "\"at last\"";
    });
    std::cout << "double(21) = " << engine.invoke("double", "21") << "\n";
    if (runtime.register_handler("greet", greet) != LI_OK)
        return 1;
    std::cout << "greet(\"Ada\") = " << engine.invoke("greet", "\"Ada\"") << "\n";
    try {
        engine.invoke("greet", "7");
    } catch (const lambdainvoke::function_error &error) {
        std::cout << "greet(7) = " << error.what() << "\n";
    }
    const li_id id = engine.send("flaky");
    engine.advance(std::chrono::minutes(3));
    const li_outcome o = engine.outcome(id);
    for (uint32_t i = 0; i < o.n_attempts; i++)
        std::cout << "attempt " << i + 1 << " at " << (o.attempts[i].start_ms - o.accepted_ms) / 1000 << " s\n";
    return o.state == LI_EVENT_SUCCEEDED && o.n_attempts == 3 ? 0 : 1;
}
