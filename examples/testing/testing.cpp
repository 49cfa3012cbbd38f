// SPDX-License-Identifier: Apache-2.0
//
// Tests a worker that needs 100 minutes, in milliseconds and without a
// database. `expect` stands for the assertions of your test framework.
#include "leasehold/test_kit.hpp"

#include <iostream>

using namespace leasehold;
using namespace std::chrono_literals;

// The worker under test: one invoice a minute.
caf::behavior bill(caf::event_based_actor* self, const assignment& job,
                   int total) {
  auto go_on = [self](int done) {
    post(self, done + 1).delay(1min).send(caf::actor{self});
  };
  go_on(std::stoi(job.found.state.value_or("0")));
  return {[=](int invoice) {
    if (invoice == total)
      return finish(self, job, retired(std::to_string(invoice)));
    checkpoint(self, job, std::to_string(invoice)).then([=](confirmation) {
      go_on(invoice);
    });
  }};
}

void expect(bool holds, const std::string& what) {
  if (!holds)
    throw std::runtime_error{"FAILED: " + what};
  std::cout << "ok: " << what << '\n';
}

void test_takeover() {
  test_kit kit;
  auto& first = kit.start("eu", worker_from(bill, 100));
  kit.run_until([&] { return kit.state("eu") == "60"; });
  kit.lose("eu");
  expect(first.error == ec::fenced, "a loss ends the worker");

  auto& second = kit.start("eu", worker_from(bill, 100), "b");
  kit.advance(40min);
  expect(second.exit == exit_mode::retired, "its successor does the rest");
}

void test_outage() {
  test_kit kit;
  kit.set_state("eu", "7");
  auto& job = kit.start("eu", worker_from(bill, 100));
  kit.take_store_away();
  kit.advance(20s);
  kit.bring_store_back();
  kit.advance(40s);
  expect(kit.state("eu") == "8", "a short outage does no harm");

  kit.take_store_away();
  kit.await(job);
  expect(job.error == ec::lease_window_exhausted, "a long one ends the worker");
}

int main() try {
  test_takeover();
  test_outage();

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
