// SPDX-License-Identifier: Apache-2.0
//
// A wall clock of this process alone, which can be set.
#pragma once

#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <ctime>

namespace leasehold::test {

/// How many seconds it is ahead of the machine's.
inline std::atomic<std::time_t> wall_clock_ahead{0};

} // namespace leasehold::test

// Comes before that of the C library, for the libraries that we use, too.
extern "C" [[gnu::weak]] int clock_gettime(clockid_t which,
                                           timespec* now) noexcept {
  auto result = static_cast<int>(::syscall(SYS_clock_gettime, which, now));
  if (which == CLOCK_REALTIME)
    now->tv_sec += leasehold::test::wall_clock_ahead;
  return result;
}

#if defined(__clang__) && defined(__GLIBCXX__)
// The sanitizers of clang have a clock_gettime that comes even before that one.
[[gnu::weak]] std::chrono::system_clock::time_point
std::chrono::system_clock::now() noexcept {
  timespec real{};
  ::syscall(SYS_clock_gettime, CLOCK_REALTIME, &real);
  return time_point{seconds{real.tv_sec + leasehold::test::wall_clock_ahead}
                    + nanoseconds{real.tv_nsec}};
}
#endif
