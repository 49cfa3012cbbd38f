// SPDX-License-Identifier: Apache-2.0
//
// One program in two roles, started and killed by demo.py:
//
//   nodes serve URL ADDRESS     has the database and serves it
//   nodes work ADDRESS NAME     has no database, and counts
#include "leasehold/backend/open.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/lease_config.hpp"
#include "leasehold/network/connect.hpp"
#include "leasehold/network/node.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/worker.hpp"

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <memory>
#include <sstream>
#include <string>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

constexpr int last_number = 100;

void serve(caf::actor_system& sys, const char* url, const char* address) {
  backend::store_source source{url};
  source.apply_schema().or_throw();
  node_options options;
  options.listen = address;
  node server{sys, spawn_backend(sys, source.open()), options};
  std::printf("serving on %s\n", server.address().c_str());
  // Serve until standard input ends.
  std::getchar();
}

// Adds up the numbers from 1 to 100. The checkpoint is "COUNT SUM", so a step
// that was repeated or skipped would show in the sum.
caf::behavior counter(caf::event_based_actor* self, const assignment& job) {
  int start = 0;
  int start_sum = 0;
  std::istringstream{job.found.state.value_or("0 0")} >> start >> start_sum;
  std::printf("%s starts at %d (predecessor: %s)\n", job.tok.work_id().c_str(),
              start, to_string(job.found.exit).c_str());
  auto step = [self](int count, int sum) {
    post(self, count, sum).delay(30ms).send(caf::actor{self});
  };
  step(start, start_sum);
  return {[=](int count, int sum) {
    if (count == last_number) {
      std::printf("%s is done: count %d, sum %d\n", job.tok.work_id().c_str(),
                  count, sum);
      return finish(self, job, retired());
    }
    auto next = count + 1;
    checkpoint(self, job,
               std::to_string(next) + ' ' + std::to_string(sum + next))
      .then(
        [=](confirmation) {
          if (next % 20 == 0)
            std::printf("%s is at %d\n", job.tok.work_id().c_str(), next);
          step(next, sum + next);
        },
        // The node is away: try again. A lost lease ends this actor by itself.
        [=](const caf::error&) { step(count, sum); });
  }};
}

void work(caf::actor_system& sys, const char* address, const char* name) {
  lease_options who;
  who.holder_id = name;
  who.ttl = 3s;
  auto store = *connect(sys, {address});
  auto lease = *spawn_lease(sys, store, who);
  pool_options options;
  options.lease = lease;
  options.work_ids = {"eu", "us"};
  options.max_held = 1;
  options.work = worker_from(counter);
  auto pool = *spawn_pool(sys, options);
  caf::scoped_actor self{sys};
  post(self, run_pool{})
    .request(pool, caf::infinite)
    .receive([](const pool_result&) {},
             [](const caf::error& why) { std::puts(render(why).c_str()); });
  caf::anon_send_exit(pool, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
}

} // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::string role = argc == 4 ? argv[1] : "";
  if (role != "serve" && role != "work") {
    std::fputs("usage: nodes serve URL ADDRESS | nodes work ADDRESS NAME\n",
               stderr);
    return EXIT_FAILURE;
  }
  lease_config<> cfg;
  caf::actor_system sys{cfg};
  (role == "serve" ? serve : work)(sys, argv[2], argv[3]);

} catch (const std::exception& error) {

  std::fprintf(stderr, "%s\n", error.what());
  return EXIT_FAILURE;
}
