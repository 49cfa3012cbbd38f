// SPDX-License-Identifier: Apache-2.0
//
// Orders that expire after 3 s unless they are paid, and that reserve stock
// meanwhile. shop.hpp has the two entities. demo.py runs both roles:
//
//   orders serve URL NAME    runs orders and stocks until TERM or INT
//   orders buy URL COUNT     places orders, pays half, and checks the stock
#include "leasehold/network/peers.hpp"

#include "shop.hpp"

#include <atomic>
#include <iostream>
#include <optional>
#include <thread>

namespace {

constexpr int items = 100;
constexpr int customers = 20;

/// Asks until there is a reply. All requests of the shop are safe to repeat.
template <class Reply, class Request>
Reply ask(const region_actor& type, int id, const Request& what) {
  caf::scoped_actor self{type->home_system()};
  std::optional<Reply> got;
  while (!got)
    post(self, what)
      .request(entity(type, std::to_string(id)), caf::infinite)
      .receive([&](const Reply& x) { got = x; },
               [](const caf::error&) { std::this_thread::sleep_for(100ms); });
  return *got;
}

int count_of(int id) {
  return 1 + id % 7;
}

void place_all(const region_actor& orders, int total) {
  std::atomic<int> next = 0;
  std::vector<std::jthread> all(customers);
  for (auto& customer : all)
    customer = std::jthread{[&] {
      for (auto id = next++; id < total; id = next++) {
        ask<std::string>(orders, id,
                         place_order{std::to_string(id % items), count_of(id)});
        std::this_thread::sleep_for(200ms);
        if (id / items % 2 == 0)
          ask<std::string>(orders, id, pay_order{});
      }
    }};
}

/// Waits until each order is paid or expired, and checks the stock. get_status
/// changes nothing, so an order that expires proves that its alarm has fired.
bool check_all(const region_actor& orders, const region_actor& stocks,
               int total) {
  std::map<std::string, int> ended;
  std::map<int, int> sold;
  for (int id = 0; id < total;) {
    auto status = ask<std::string>(orders, id, get_status{});
    if (status == "open" || status == "booking") {
      std::this_thread::sleep_for(100ms);
      continue;
    }
    ++ended[status];
    sold[id % items] += status == "paid" ? count_of(id) : 0;
    ++id;
  }
  auto wrong = std::ranges::count_if(sold, [&](auto& x) {
    return ask<int>(stocks, x.first, get_status{}) != x.second;
  });
  std::cout << ended["paid"] << " orders are paid and " << ended["expired"]
            << " expired; the stock of " << wrong << " items is wrong\n";
  return wrong == 0 && ended["paid"] + ended["expired"] == total;
}

} // namespace

int main(int argc, char** argv) try {
  std::string role = argc == 4 ? argv[1] : "";
  if (role != "serve" && role != "buy")
    throw std::runtime_error{"usage: orders serve URL NAME | buy URL COUNT"};
  auto serves = role == "serve";

  peer_system<caf::id_block::shop> sys;
  lease_options options{.holder_id = serves ? argv[3] : "client", .ttl = 2s};
  options.peers = *open_peers(sys, {.listen = serves ? "127.0.0.1:0" : ""});
  lease_service service{sys, {.url = argv[2], .lease = options}};
  auto add = [&](const char* type, const worker_factory& make) {
    return service.add_entities(
      {.type = type, .make = serves ? make : nullptr, .shards = 6, .idle = 1s});
  };
  auto orders = add("order", worker_from(order));
  auto stocks = add("stock", worker_from(stock));
  if (serves || !stocks)
    return service.run();
  place_all(orders, std::stoi(argv[3]));
  std::cout << "all orders are placed" << std::endl;
  return check_all(orders, stocks, std::stoi(argv[3])) ? 0 : 1;

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
