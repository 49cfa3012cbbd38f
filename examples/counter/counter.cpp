// SPDX-License-Identifier: Apache-2.0
//
// Server and client of counters that are entities. Run both in one directory:
//
//   counter         serves counters until TERM or INT
//   counter NAME    adds 1 to that counter, wherever it runs, and prints it
#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"

#include <iostream>

using namespace leasehold;

caf::behavior counter(caf::event_based_actor* self, const assignment& job) {
  return {[=, sum = std::stoi(job.found.state.value_or("0"))](int x) mutable {
    sum += x;
    return store_then(self, job, std::to_string(sum), sum);
  }};
}

int main(int argc, char** argv) try {
  peer_system sys;
  lease_options me{.holder_id = argc == 1 ? "server" : "client"};
  me.peers = *open_peers(sys, {.listen = argc == 1 ? "127.0.0.1:0" : ""});
  lease_service service{sys, {"sqlite:leases.db", me}};
  auto make = argc == 1 ? worker_from(counter) : nullptr;
  auto counters = service.add_entities({"counter", {}, make});
  if (argc == 1 || !counters)
    return service.run();
  caf::scoped_actor self{sys};
  post(self, 1)
    .request(entity(counters, argv[1]), caf::infinite)
    .receive([](int sum) { std::cout << sum << '\n'; },
             [](caf::error& why) { throw std::runtime_error{render(why)}; });

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
