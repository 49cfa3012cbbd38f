// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <mutex>
#include <vector>

namespace leasehold::process {

/// One start of a program, at a cost that depends neither on our memory nor on
/// the number of our descriptors. The new process shares the memory until its
/// exec, and copies only the low end of the descriptor table. Threads take
/// turns.
class light_start {
public:
  /// Reserves a few low numbers, if so many descriptors make that worthwhile.
  /// Without it, and before Linux 5.9, each start copies the whole table. Call
  /// it before there are threads.
  static void prepare_for(std::size_t descriptors) noexcept;

  light_start();

  light_start(const light_start&) = delete;
  light_start& operator=(const light_start&) = delete;

  ~light_start();

  /// Returns the number under which the program gets `fd`; -1 stays -1. We have
  /// it under that number too, while this object lives.
  int pass(int fd);

  void pass_in_place(int fd);

  /// Returns our new child once it has executed the program, or -1. It may also
  /// inherit other descriptors that are not close-on-exec.
  /// @pre All signals are blocked: a handler would run in our memory.
  pid_t run(const char* path, const char* name, char* const* environment) const;

private:
  std::lock_guard<std::mutex> turn_;
  std::vector<int> passed_;
  std::size_t used_slots_ = 0;
};

} // namespace leasehold::process
