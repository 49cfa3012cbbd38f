// SPDX-License-Identifier: Apache-2.0
//
// Tests the worker in virtual time, without a database. `expect` stands for the
// assertions of your test framework.
#include "leasehold/test_kit.hpp"

#include "worker.hpp"

void expect(bool holds, const char* what) {
  if (!holds)
    throw std::runtime_error{what};
  std::printf("ok: %s\n", what);
}

int main() try {
  test_kit<caf::id_block::billing> kit;
  auto work = worker_from(bill, 30);

  auto& first = kit.start("eu", work, "a");
  kit.advance(1250ms);
  kit.lose("eu");
  expect(first.error == ec::fenced, "a loss ends the worker");
  expect(kit.state("eu") == "10", "a loss keeps the last checkpoint");

  auto& second = kit.start("eu", work, "b");
  kit.advance(350ms);
  kit.stop(second);
  expect(kit.state("eu") == "13", "a stop saves the state");

  auto& third = kit.start("eu", work, "c");
  kit.take_store_away();
  kit.advance(10s);
  kit.bring_store_back();
  kit.await(third);
  expect(third.exit == exit_mode::retired, "a short outage does no harm");

} catch (const std::exception& why) {

  std::printf("FAILED: %s\n", why.what());
  return 1;
}
