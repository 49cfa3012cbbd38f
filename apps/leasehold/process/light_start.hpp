// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <mutex>
#include <vector>

namespace leasehold::process {

/// Starts one program faster than fork can: the cost depends neither on our
/// memory size nor on the number of our descriptors. The new process shares our
/// memory until its exec, and copies only the low end of the descriptor table.
/// A mutex allows one such object at a time.
class light_start {
public:
  /// Reserves a few low descriptor numbers, if the expected number of
  /// `descriptors` makes that worthwhile. Without this call, and before Linux
  /// 5.9, each start copies the whole table. Call it before any thread is
  /// started.
  static void prepare_for(std::size_t descriptors) noexcept;

  light_start();

  light_start(const light_start&) = delete;
  light_start& operator=(const light_start&) = delete;

  ~light_start();

  /// Passes `fd` to the program, and returns the number that it has there; -1
  /// stays -1. The returned number is also valid in this process while this
  /// object lives.
  int pass(int fd);

  void pass_in_place(int fd);

  /// Starts the program, and returns its process ID once it has called exec, or
  /// -1 on failure. Besides the passed descriptors, it may inherit others that
  /// are not close-on-exec. @pre All signals are blocked: a handler would run
  /// in our memory.
  pid_t run(const char* path, const char* name, char* const* environment) const;

private:
  std::lock_guard<std::mutex> turn_;
  std::vector<int> passed_;
  std::size_t used_slots_ = 0;
};

} // namespace leasehold::process
