// cpp.cc - the engine from C++: lambdas as handlers, a trigger, a queue with dead letters, and a virtual clock.
#include <lambdainvoke/lambdainvoke.hpp>

#include <iostream>

int main()
{
    lambdainvoke::engine engine;
    int calls = 0;

    engine.function("double", [](std::string_view n) { return std::to_string(2 * std::stol(std::string(n))); });
    std::cout << "double(21) = " << engine.invoke("double", "21") << "\n";

    const auto orders = engine.add_queue("orders", lambdainvoke::queue_options().dead_letter("dead", 3));
    const auto ship = [](const lambdainvoke::record &order) {
        const int count = std::stoi(order.value());
        std::cout << "shipping " << count << "\n";
    };
    engine.function("ship", lambdainvoke::each_record(ship)).on_queue(orders);
    engine.function("import", [&](std::string_view) { orders.send("7"); }).on_upload("inbox");
    engine.upload("inbox", "order.txt");
    orders.send("no number");

    engine.function("flaky", [&calls](std::string_view) {
        if (++calls < 3)
            throw std::runtime_error("not yet");
        return "\"at last\"";
    });
    const li_id id = engine.send("flaky");
    engine.advance(std::chrono::minutes(3));
    std::cout << "dead letter: " << engine.queue("dead").messages().at(0) << "\n";
    const li_outcome o = engine.outcome(id);
    for (uint32_t i = 0; i < o.n_attempts; i++)
        std::cout << "attempt " << i + 1 << " at " << (o.attempts[i].start_ms - o.accepted_ms) / 1000 << " s\n";
    return o.state == LI_EVENT_SUCCEEDED && o.n_attempts == 3 ? 0 : 1;
}
