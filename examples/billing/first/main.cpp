// SPDX-License-Identifier: Apache-2.0
//
// The first program of docs/guides/cpp/first-worker.md.
#include "leasehold/leasehold.hpp"

#include <cstdio>
#include <thread>

using namespace leasehold;

void send_invoice(const assignment& job, std::size_t n) {
  std::this_thread::sleep_for(std::chrono::milliseconds{100});
  std::fprintf(stderr, "%s: invoice %zu\n", job.tok.work_id().c_str(), n + 1);
}

int main(int argc, char** argv) {
  lease_system sys{argc, argv};
  auto work = worker_from_steps(50, send_invoice, retired());
  return pool_main(sys, open_lease(sys), {"eu", "us"}, work);
}
