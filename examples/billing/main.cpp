// SPDX-License-Identifier: Apache-2.0
//
// The program that grows in docs/guides/cpp: a pool that sends invoices, and a
// leader that sends reminders. It runs until TERM or INT. If the file `regions`
// exists, the pool takes its units from there.
//
//   billing --leasehold.store=sqlite:leases.db [--invoices=1000]
#include "leasehold/network/options.hpp"

#include "worker.hpp"

#include <atomic>
#include <csignal>
#include <fstream>
#include <thread>

struct config : lease_config<caf::id_block::billing> {
  config() {
    opt_group{custom_options_, "global"}.add(total, "invoices", "per region");
  }

  int total = 1000;
};

std::atomic<bool> must_stop = false;

void caf_main(caf::actor_system& sys, const config& cfg) try {
  for (auto number : {SIGTERM, SIGINT})
    std::signal(number, [](int) { must_stop = true; });

  enable_node_urls();

  auto log = log_events();
  auto lease = *open_lease(sys, {.observer = log});
  pool_options options;
  options.lease = lease;
  options.work_ids = {"eu", "us"};
  options.work = worker_from(bill, cfg.total);
  options.observer = log;
  options.fleet.observer = log;
  options.outlives_units = true;
  options.skips_retired = true;

  options.fleet.name = "billing";
  options.fleet.share = fleet::share_mode::move;
  options.failures.max_backoff = 10min;
  options.progress_within = 1min;

  auto pool = *spawn_pool(sys, options);
  post_anon(pool, run_pool{});

  leader_options election;
  election.lease = lease;
  election.work = worker_from(remind);
  election.observer = log;
  election.policy.repeat = [](auto&&...) { return 1s; };
  auto leader = *spawn_leader(sys, election);
  post_anon(leader, elect{.name = "reminders", .wait = true});

  while (!must_stop) {
    if (std::ifstream file{"regions"}) {
      replace_work_ids list;
      for (std::string region; file >> region;)
        list.work_ids.push_back(region);
      post_anon(work_list_of(pool), list);
    }
    std::this_thread::sleep_for(100ms);
  }
  caf::scoped_actor self{sys};

  self->send_exit(leader, caf::exit_reason::user_shutdown);
  self->wait_for(leader);

  self->send_exit(pool, caf::exit_reason::user_shutdown);
  self->wait_for(pool);
  self->send_exit(lease, caf::exit_reason::user_shutdown);

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  std::_Exit(1); // CAF 0.17 ignores what caf_main returns.
}

CAF_MAIN()
