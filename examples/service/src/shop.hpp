/* shop.hpp - the wiring of a shop, for both its test and production: a consumer of orders, mail jobs, and a schedule. */
#ifndef SHOP_HPP
#define SHOP_HPP

#include "order.hpp"

/* Sends a mail, or throws. A job can run twice, so two calls with the same ID must give one mail. */
using mailer = std::function<void(std::string_view id, std::string_view text)>;

inline void wire_shop(lambdainvoke::engine &shop, const mailer &send_mail)
{
    namespace li = lambdainvoke;

    li_function_spec takes_text = shop.function_spec();
    takes_text.flags |= LI_FUNCTION_RAW;
    const auto mail = [send_mail](std::string_view text, li::context &job) { send_mail(job.request_id(), text); };
    shop.function("mail", mail, takes_text);

    shop.function("remind", [](std::string_view, li::context &job) {
        const auto once = li::send_options().idempotency_key(std::string(job.request_id()));
        job.send("mail", "staff@example.com count the stock", once);
    });
    shop.schedule("remind", "cron(0 6 * * ? *)");

    /* These queues are inside the engine. With two more arguments, consume reads Kafka, RabbitMQ or SQS. */
    shop.add_queue("orders");
    shop.add_queue("orders-dead");
    const auto accept_and_confirm = [](const li::record &order, li::context &context) {
        accept_order(order, context);
        context.send("mail", order.value(), li::send_options().idempotency_key(order.id()));
    };
    const auto options = li::consume_options().dead_letters("orders-dead").timeout(std::chrono::seconds(30));
    shop.consume("orders", accept_and_confirm, options);
}

#endif
