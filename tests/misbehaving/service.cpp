// SPDX-License-Identifier: Apache-2.0
//
// A service whose work misbehaves: misbehaving_service pool|election HOLDER
// The variable FAULT says how. work.py does the same for the other ways.
#include "leasehold/leasehold.hpp"
#include "leasehold/worker/family.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <thread>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

using plain = caf::event_based_actor;

void note(const assignment& job, const char* what) {
  std::chrono::duration<double> now
    = std::chrono::steady_clock::now().time_since_epoch();
  std::ofstream{"journal", std::ios::app} << job.tok.holder_id() << ' ' << what
                                          << ' ' << std::fixed << now.count()
                                          << '\n';
}

void misbehave(plain* self, const assignment& job, const std::string& fault) {
  if (fault == "fails" || fault == "fails-later") {
    std::this_thread::sleep_for(fault == "fails" ? 0s : 2s);
    note(job, "ends");
    finish(self, job, failed("as ordered"));
  } else if (fault == "ignores-stop") {
    note(job, "is deaf");
    std::this_thread::sleep_for(1h);
  } else if (fault == "loses-child") {
    spawn_worker_child(
      self, job, [](plain* me) { me->quit(fail(ec::work_failed, "no disk")); });
    // A down message can come while the child still counts as running.
    job.control->family().after_children(
      [to = caf::actor{self}] { post_anon(to, 0); });
  }
}

caf::behavior work(plain* self, const assignment& job,
                   const std::string& fault) {
  note(job, "begins");
  post(self, true).send(caf::actor{self});
  return {[=](bool) {
            if (std::filesystem::exists("go"))
              misbehave(self, job, fault);
            else
              post(self, true).delay(20ms).send(caf::actor{self});
          },
          [=](int) {
            note(job, "ends");
            finish(self, job, succeeded());
          }};
}

} // namespace

int main(int argc, char** argv) try {
  const auto* fault = std::getenv("FAULT"); // NOLINT(*-mt-unsafe)
  if (argc != 3 || fault == nullptr)
    throw std::invalid_argument{"Usage: see misbehaving/service.cpp"};
  lease_system sys;
  lease_service_options terms;
  terms.lease.holder_id = argv[2];
  terms.lease.ttl = 8s;
  lease_service service{sys, terms};
  auto limit = std::string_view{fault} == "hangs-limited" ? 4s : 0s;
  if (std::string_view{argv[1]} == "pool") {
    pool_options options;
    options.work_ids = {"w"};
    options.work = worker_from(work, std::string{fault});
    options.timing.grace = 1s;
    options.failures.time_limit = limit;
    options.fleet.name = "p";
    options.fleet.share = fleet::share_mode::move;
    options.fleet.weight = terms.lease.holder_id == "a" ? 100 : 1;
    service.add_pool(options);
  } else {
    leader_options options;
    options.work = worker_from(work, std::string{fault});
    options.grace = 1s;
    options.progress_within = limit;
    service.add_election("w", options);
  }
  // This line stays in the buffer until the process ends.
  std::cout << "the service has started\n";
  std::ofstream{terms.lease.holder_id + ".up"} << '\n';
  return service.run();

} catch (const std::exception& error) {

  std::cerr << error.what() << '\n';
  return 64;
}
