// SPDX-License-Identifier: Apache-2.0
//
// The program that grows in docs/guides/cpp: a pool that sends invoices, and a
// leader that sends reminders. It runs until TERM or INT. The pool takes its
// units from the file `regions`.
//
//   echo eu us >regions && billing --leasehold.store=sqlite:leases.db
#include "leasehold/network/options.hpp"

#include "worker.hpp"

#include <fstream>
#include <iterator>

std::vector<std::string> read_regions() {
  std::ifstream file{"regions"};
  if (!file)
    throw std::runtime_error{"cannot open the file regions"};
  return {std::istream_iterator<std::string>{file}, {}};
}

int main(int argc, char** argv) {
  lease_system<caf::id_block::billing> sys{argc, argv};
  enable_node_urls();
  lease_service service{sys};
  pool_options options;
  options.work = worker_from(bill, 100'000);
  options.fleet.name = "billing";
  options.fleet.share = fleet::share_mode::move;
  options.failures.max_backoff = 10min;
  options.progress_within = 1min;
  service.add_pool(options, read_regions);
  leader_options election;
  election.work = worker_from(remind);
  service.add_election("reminders", election);
  return service.run();
}
