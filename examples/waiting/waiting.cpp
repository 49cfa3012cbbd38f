// SPDX-License-Identifier: Apache-2.0
//
// Three ways in which the wait for a held lease ends: by a timeout, by a stop
// token, and with the lease. A scoped_lease releases at the end of its scope.
#include "leasehold/blocking.hpp"

#include <future>
#include <iostream>

using namespace leasehold::blocking;
using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  const auto* url = argc > 1 ? argv[1] : "sqlite:leases.db";
  client ann{
    url,
    {.holder_id = "ann", .schema = leasehold::backend::schema_policy::apply}};
  client bob{url, {.holder_id = "bob"}};
  auto show_holder = [&] {
    auto holder = bob.holder_of("backup").value();
    std::cout << "held by " << holder.value_or("nobody") << '\n';
  };
  auto wait_in_background = [&](std::stop_token stop) {
    return std::async(std::launch::async, [&bob, stop] {
      return bob.acquire("backup", {.wait = true, .poll = 100ms, .stop = stop});
    });
  };

  std::future<result<held_lease>> patient;
  {
    scoped_lease lease{ann.acquire("backup").value()};
    show_holder();

    auto hurried = bob.acquire("backup", {.wait = true, .timeout = 200ms});
    std::cout << "bob waits with a timeout: " << to_string(hurried.why().code)
              << '\n';

    std::stop_source shutdown;
    auto waiter = wait_in_background(shutdown.get_token());
    shutdown.request_stop();
    auto ended = waiter.get();
    std::cout << "bob waits and is stopped: " << to_string(ended.why().code)
              << '\n';

    patient = wait_in_background({});
    std::cout << "bob waits again, and ann leaves her scope\n";
  }
  {
    scoped_lease lease{patient.get().value()};
    std::cout << "bob gets it: " << lease.found().holder_id << " has "
              << to_string(lease.found().exit) << '\n';
    show_holder();
  }
  show_holder();

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
