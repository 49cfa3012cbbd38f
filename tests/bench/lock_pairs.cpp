// SPDX-License-Identifier: Apache-2.0
//
// What a lock costs: lock_pairs [THREADS] [PAIRS] [URL]
//
// Each thread locks and releases one name, again and again. Prints the time of
// a pair, and fails if two threads were ever inside at once.
#include "leasehold/lock.hpp"

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <thread>
#include <vector>

using namespace leasehold;

int main(int argc, char** argv) {
  auto threads = argc > 1 ? std::atoi(argv[1]) : 1;
  auto pairs = argc > 2 ? std::atoll(argv[2]) : 100'000;
  auto locks = lock_manager{argc > 3 ? argv[3] : "memory:"};
  std::atomic<long long> left{pairs};
  std::atomic<int> inside{0};
  std::atomic<long long> overlaps{0};
  long long done = 0;
  auto work = [&] {
    named_lock l{locks, "bench"};
    while (left.fetch_sub(1) > 0) {
      std::scoped_lock guard{l};
      if (++inside != 1)
        ++overlaps;
      ++done;
      --inside;
    }
  };
  auto began = std::chrono::steady_clock::now();
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < threads; ++i)
      all.emplace_back(work);
  }
  std::chrono::duration<double, std::micro> took
    = std::chrono::steady_clock::now() - began;
  std::printf("%d threads, %lld pairs: %.2f us each, %lld overlaps\n", threads,
              done, took.count() / static_cast<double>(done), overlaps.load());
  return overlaps == 0 && done == pairs ? 0 : 1;
}
