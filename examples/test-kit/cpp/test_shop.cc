/* test_shop.cc - six ordinary tests with GoogleTest. */
#include "shop.hpp"
#include <gtest/gtest.h>
#include <lambdainvoke/test.hpp>

struct Shop : testing::Test {
    lambdainvoke::test app;
};

TEST_F(Shop, DirectCall)
{
    app.function("greet", greet);
    EXPECT_EQ(app.invoke("greet"), R"({"hello":"world"})");
}

TEST_F(Shop, ApiGateway)
{
    app.function("greet", greet).on_http("GET /hello");
    EXPECT_EQ(app.http("GET", "/hello").body, R"({"hello":"world"})") << app.report();
}

TEST_F(Shop, BatchWithDeadLetter)
{
    const auto orders = app.add_queue("orders", lambdainvoke::queue_options().dead_letter("dead", 3));
    app.function("ship", lambdainvoke::each_record(ship)).on_queue(orders);
    orders.send(R"({"id":7})");
    orders.send("no JSON");
    app.settle();
    EXPECT_EQ(app.queue("dead").messages(), std::vector<std::string>{ "no JSON" }) << app.report();
}

TEST_F(Shop, Upload)
{
    app.function("resize", log_event).on_upload("photos");
    app.upload("photos", "cat.jpg");
    app.settle();
    EXPECT_NE(app.logs("resize").find("cat.jpg"), std::string::npos) << app.report();
}

TEST_F(Shop, Schedule)
{
    app.function("report", log_event).on_schedule("cron(0 3 * * ? *)");
    app.advance(std::chrono::hours(48));
    EXPECT_EQ(app.runs("report"), 2) << app.report();
}

TEST_F(Shop, Template)
{
    app.load("template.yaml");
    app.function("Ship", lambdainvoke::each_record(ship));
    app.queue("Orders").send(R"({"id":7})");
    app.settle();
    EXPECT_EQ(app.logs("Ship"), "shipped by rail\n") << app.report();
}
