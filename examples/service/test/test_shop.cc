/* test_shop.cc - tests the wiring of production with the same defaults, on a virtual clock. */
#include "../src/shop.hpp"

#include <gtest/gtest.h>
#include <lambdainvoke/test.hpp>
#include <map>

using namespace std::chrono_literals;

struct Shop : testing::Test {
    std::map<std::string, std::string> mails;
    bool is_mail_down = false;

    void wire(lambdainvoke::test &shop)
    {
        mails.clear();
        shop.start_at(std::chrono::system_clock::from_time_t(
            1767225600)); // at midnight, so that no test meets the reminder by chance
        shop.use_job_defaults();
        wire_shop(shop, [this](std::string_view id, std::string_view text) {
            if (is_mail_down)
                throw std::runtime_error("the mail server is down");
            mails.emplace(id, text);
        });
    }
};

TEST_F(Shop, AMailOutlastsAnOutage)
{
    lambdainvoke::test shop;
    wire(shop);
    is_mail_down = true;
    shop.queue("orders").send("ann@example.com lamp");
    shop.advance(1h);
    is_mail_down = false;
    shop.settle();
    ASSERT_EQ(mails.size(), 1u) << shop.report();
    EXPECT_EQ(mails.begin()->second, "ann@example.com lamp");
}

TEST_F(Shop, ABadOrderBecomesADeadLetter)
{
    lambdainvoke::test shop;
    wire(shop);
    shop.queue("orders").send("lamp");
    shop.settle();
    EXPECT_EQ(shop.queue("orders-dead").messages(), std::vector<std::string>{ "lamp" }) << shop.report();
    EXPECT_TRUE(mails.empty());
}

TEST_F(Shop, TheStaffIsRemindedEachDay)
{
    lambdainvoke::test shop;
    wire(shop);
    shop.advance(7 * 24h);
    EXPECT_EQ(mails.size(), 7u) << shop.report();
}

TEST_F(Shop, NoFaultLosesOrRepeatsAMail)
{
    lambdainvoke::test::explore([this](lambdainvoke::test &shop) {
        wire(shop);
        shop.queue("orders").send("ann@example.com lamp");
        shop.settle();
        return mails.size() == 1 && shop.failed().empty();
    });
}
