// SPDX-License-Identifier: Apache-2.0
//
// A CAF application with an actor and a message type of its own. Each unit of
// work is an actor that talks to it. Builds with CAF 0.17.6 and 1.1.
//
//   caf-application [--leasehold.ttl=5s ...] [URL]
#include "leasehold/leasehold.hpp"

#include <iostream>

using namespace leasehold;

struct order {
  std::string region;
  int quantity = 0;
};

template <class Inspector>
auto inspect(Inspector& f, order& x) {
  return fields(f, x, field("region", x.region), field("quantity", x.quantity));
}

// leasehold's own block has the IDs from 700 to 949.
CAF_BEGIN_TYPE_ID_BLOCK(shop, caf::first_custom_type_id)
  CAF_ADD_TYPE_ID(shop, (order))
CAF_END_TYPE_ID_BLOCK(shop)

// Knows nothing of leases. Takes orders, and says how much a region has.
caf::behavior warehouse() {
  auto stock = std::make_shared<std::map<std::string, int>>();
  return {[stock](const order& x) { return (*stock)[x.region] += x.quantity; },
          [stock](const std::string& region) { return (*stock)[region]; }};
}

// One actor per run, which ends if its lease is lost.
void restock(caf::event_based_actor* self, const assignment& job,
             const caf::actor& depot) {
  if (job.found.exit == exit_mode::retired)
    return finish(self, job, retired());
  post(self, order{job.tok.work_id(), 100})
    .request(depot, caf::infinite)
    .then([self, job](int) { finish(self, job, retired()); });
}

int main(int argc, char** argv) try {
  lease_system<caf::id_block::shop> sys{argc, argv};
  auto depot = sys.spawn(warehouse);
  auto url = sys.arguments().empty() ? "sqlite:leases.db" : sys.arguments()[0];
  pool_options options;
  options.lease = *open_lease(sys, url, "node-a");
  options.work_ids = {"eu", "us"};
  options.work = worker_from(restock, depot);
  options.observer = log_events();
  auto ended = run_to_end(sys, options);
  caf::anon_send_exit(options.lease, caf::exit_reason::user_shutdown);
  if (!ended)
    throw std::runtime_error{render(ended.error())};
  std::cout << ended->retired << " units retired\n";

  caf::scoped_actor self{sys};
  for (const auto& region : options.work_ids)
    post(self, region)
      .request(depot, caf::infinite)
      .receive(
        [&](int n) { std::cout << region << " has " << n << " in stock\n"; },
        [](const caf::error& why) { throw std::runtime_error{render(why)}; });

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
