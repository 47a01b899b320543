/* shop.hpp - the handlers that test_shop.cc tests. */
#ifndef SHOP_HPP
#define SHOP_HPP

#include <lambdainvoke/lambdainvoke.hpp>

inline std::string greet(std::string_view)
{
    return R"({"hello":"world"})";
}

inline void log_event(std::string_view event, lambdainvoke::context &context)
{
    context.log(event);
}

inline void ship(const lambdainvoke::record &order, lambdainvoke::context &context)
{
    const char *carrier = std::getenv("CARRIER");
    if (order.value().substr(0, 1) != "{")
        throw std::invalid_argument("an order must be a JSON object");
    context.log(std::string("shipped by ") + (carrier ? carrier : "post"));
}

#endif
