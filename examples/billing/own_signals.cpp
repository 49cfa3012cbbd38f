// SPDX-License-Identifier: Apache-2.0
//
// A service in `caf_main`, in an application that handles signals itself.
#include "worker.hpp"

#include <atomic>
#include <csignal>
#include <thread>

std::atomic<bool> must_stop = false;

struct config : lease_config<caf::id_block::billing> {};

void caf_main(caf::actor_system& sys, const config&) {
  std::signal(SIGTERM, [](int) { must_stop = true; });
  lease_service service{sys};
  pool_options options;
  options.work_ids = {"eu", "us"};
  options.work = worker_from(bill, 100'000);
  service.add_pool(options);
  service.start();
  while (!must_stop && service.is_running())
    std::this_thread::sleep_for(100ms);
  if (auto code = service.stop())
    std::_Exit(code); // CAF 0.17 ignores what caf_main returns.
}

CAF_MAIN()
