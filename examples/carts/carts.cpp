// SPDX-License-Identifier: Apache-2.0
//
// The program of docs/guides/cpp/entities.md. Its store is in the variable
// LEASEHOLD_STORE.
//
//   carts --leasehold.listen=127.0.0.1:0    serves until TERM or INT
//   carts TYPE ID TEXT                      prints an entity's reply to TEXT
#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"

#include <iostream>

using namespace leasehold;
using namespace std::chrono_literals;

caf::behavior price(caf::event_based_actor* self, const assignment& job) {
  auto cents = std::make_shared<int>(std::stoi(job.found.state.value_or("0")));
  return {[=](const std::string& new_price) {
            *cents = std::stoi(new_price);
            return store_then(self, job, std::to_string(*cents), *cents);
          },
          [=](caf::get_atom) { return *cents; }};
}

caf::behavior cart(caf::event_based_actor* self, const assignment& job) {
  auto sum = std::make_shared<int>(std::stoi(job.found.state.value_or("0")));
  return {[=](const std::string& item) {
    auto promise = self->make_response_promise<int>();
    post(self, caf::get_atom_v)
      .request(entity(job, "price", item), caf::infinite)
      .then(
        [=](int cents) {
          *sum += cents;
          store_then(self, job, promise, std::to_string(*sum), *sum);
        },
        [=](const caf::error& why) mutable { promise.deliver(why); });
    return promise;
  }};
}

caf::behavior session(caf::event_based_actor* self, const assignment& job) {
  auto views = std::make_shared<int>(std::stoi(job.found.state.value_or("0")));
  return {[=](const std::string& /*page*/) {
            ++*views;
            set_entity_alarm(job, 3s);
            return store_then(self, job, std::to_string(*views), *views);
          },
          [=](entity_alarm) { return delete_entity(self, job); }};
}

int serve(lease_service& service) {
  service.add_entities({.type = "price", .make = worker_from(price)});
  service.add_entities({.type = "cart", .make = worker_from(cart)});
  service.add_entities({.type = "session", .make = worker_from(session)});
  return service.run();
}

int main(int argc, char** argv) try {
  peer_system sys{argc, argv};
  lease_service service{sys, {.lease = {.peers = *open_peers(sys)}}};
  const auto& words = sys.arguments();
  if (words.empty())
    return serve(service);
  if (words.size() != 3)
    throw std::runtime_error{"usage: carts [TYPE ID TEXT]"};
  auto type = service.add_entities({.type = words[0]});
  if (!type)
    return 1;
  caf::scoped_actor self{sys};
  post(self, words[2])
    .request(entity(type, words[1]), caf::infinite)
    .receive([](int reply) { std::cout << reply << '\n'; },
             [](caf::error& why) { throw std::runtime_error{render(why)}; });

} catch (const std::exception& why) {

  std::cerr << why.what() << '\n';
  return 1;
}
