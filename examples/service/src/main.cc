/* main.cc - the shop in production, on the SQLite file shop.db. It takes an order from each line of its input, and stops
 * at the end of that. Mails wait until the folder "outgoing" exists, also through a restart. */
#include "shop.hpp"

#include <fstream>
#include <iostream>

static void write_mail(std::string_view id, std::string_view text)
{
    const std::string path = "outgoing/" + std::string(id);
    std::ofstream file(path);
    file << text << '\n';
    file.close();
    if (!file)
        throw std::runtime_error("cannot write " + path);
}

int main()
try {
    auto shop = lambdainvoke::open_jobs(li_part_sqlite(), "shop.db", li_logger_stderr());
    wire_shop(shop, write_mail);
    shop.start(4);

    const auto orders = shop.queue("orders");
    for (std::string line; std::getline(std::cin >> std::ws, line);)
        orders.send(line);
    return shop.shutdown() ? 0 : 1;
} catch (const std::exception &failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
