// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>

namespace leasehold {

/// A point on a window clock. Only differences mean anything.
using window_time = std::chrono::nanoseconds;

/// The clock that lease windows are judged by: it never steps, and it goes on
/// while the machine is suspended, so that a lease does not look alive to a
/// laptop that slept through its end. Implementations are thread-safe and do
/// not fail.
class window_clock {
public:
  virtual ~window_clock() = default;

  virtual window_time now() const noexcept = 0;
};

/// A store's idea of now: microseconds since the Unix epoch, UTC. Stores with
/// a server ask the server; in-process stores take one of these, so that tests
/// decide what time it is.
using store_clock = std::function<std::int64_t()>;

/// The machine's wall clock as a store clock. Stores that are given this one
/// ask it what time it is for people, and go on by themselves from there: its
/// being set ends no lease.
store_clock system_store_clock();

namespace internal {

/// The machine's own window clock (CLOCK_BOOTTIME). Lives for ever.
const window_clock& system_window_clock() noexcept;

/// Whether that is where `clock` came from; else it is a caller's own.
bool is_system_store_clock(const store_clock& clock) noexcept;

/// What the clocks of a machine show at one moment, in microseconds.
struct machine_time {
  /// The wall clock, since the Unix epoch. It steps when somebody sets it.
  std::int64_t wall_us = 0;

  /// How long the machine has been running, suspended or not. It never steps,
  /// and is the same in all containers.
  std::int64_t running_us = 0;

  /// Names this run of the machine: only where it is the same can `running_us`
  /// be compared. Lives for ever; empty if the machine does not tell.
  std::string_view run;

  /// When the machine was started, if the wall clock had never been set.
  std::int64_t started_us() const noexcept {
    return wall_us - running_us;
  }
};

/// Reads the machine's own clocks. Thread-safe.
machine_time read_machine_time();

/// A store clock that begins with the wall clock's time and never steps, for
/// stores that end with their process. `read` is for tests.
store_clock steady_store_clock(std::function<machine_time()> read
                               = read_machine_time);

} // namespace internal

} // namespace leasehold
