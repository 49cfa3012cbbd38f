// SPDX-License-Identifier: Apache-2.0
//
// A scheduler that must run only once in a fleet. Two candidates stand for
// election. One leads, and when it shuts down, the other takes over.
#include "leasehold/blocking.hpp"

#include <condition_variable>
#include <future>
#include <iostream>
#include <thread>

using namespace leasehold::blocking;
using namespace std::chrono_literals;

namespace {

// Leads for one term. A service would call `elect` in a loop until `stop`.
void stand(std::stop_token stop, client& leases, std::promise<void> leading) {
  auto was_elected = false;
  auto schedule = [&](work_context& job) {
    was_elected = true;
    std::cout << job.token().holder_id() << " starts scheduling\n";
    leading.set_value();
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable_any timer;
    // The stop token ends the wait at once on a stop or a lost lease.
    while (!timer.wait_for(lock, job.stop_token(), 1h,
                           [&] { return job.stop_requested(); }))
      std::cout << "the hourly jobs are due\n";
    std::cout << job.token().holder_id() << " steps down\n";
    return stopped();
  };
  auto term = leases.elect("scheduler", schedule,
                           {.wait = true, .poll = 100ms, .stop = stop});
  if (!was_elected)
    leading.set_exception(std::make_exception_ptr(error{term.why()}));
}

} // namespace

int main(int argc, char** argv) try {
  const auto* url = argc > 1 ? argv[1] : "sqlite:leases.db";
  auto schema = leasehold::backend::schema_policy::apply;
  client a{url, {.holder_id = "node-a", .schema = schema}};
  client b{url, {.holder_id = "node-b"}};
  std::promise<void> a_leads, b_leads;
  auto until_a_leads = a_leads.get_future();
  auto until_b_leads = b_leads.get_future();

  std::jthread first{stand, std::ref(a), std::move(a_leads)};
  until_a_leads.get();
  std::jthread second{stand, std::ref(b), std::move(b_leads)};
  auto leader = b.leader("scheduler").value();
  std::cout << "node-b waits; the leader is " << leader.holder_id << '\n';

  first.request_stop();
  until_b_leads.get();
  leader = a.leader("scheduler").value();
  std::cout << "the leader is now " << leader.holder_id << '\n';

  // The destructor of the thread `second` makes node-b step down.
} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
