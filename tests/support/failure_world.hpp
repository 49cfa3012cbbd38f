// SPDX-License-Identifier: Apache-2.0
//
// A fleet with the unit "w", for tests of its failures.
#pragma once

#include "support/fleet_world.hpp"

namespace leasehold::test {

using namespace std::chrono_literals;

/// The store's clock starts at 08:00 UTC.
struct failure_world : fleet_world {
  failure_world() {
    next.fleet.name = "p";
    next.timing.backoff = 10s;
  }

  void join_all(std::string_view holders) {
    for (auto name : holders)
      join(std::string{name});
    advance(3s);
  }

  /// Waits for the next run, and returns the whole seconds that this took; 100
  /// if no run starts.
  int await_start() {
    int waited = 0;
    for (auto before = starts; starts == before && waited < 100; ++waited)
      advance(1001ms);
    return waited;
  }

  int fail_and_await() {
    tell("w", failed("no"));
    return await_start();
  }

  std::string holder() {
    return jobs.at("w").tok.holder_id();
  }

  std::string condition() {
    return to_string(report_of("w").condition);
  }

  fleet::trigger_report trigger() {
    return fleet::trigger(admin, {"w"}, waiting).value();
  }
};

} // namespace leasehold::test
