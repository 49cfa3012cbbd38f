// SPDX-License-Identifier: Apache-2.0
#include "leasehold/clock.hpp"

#include <ctime>
#include <fstream>
#include <string>
#include <utility>

namespace leasehold {

namespace {

std::chrono::nanoseconds read_clock(clockid_t which) noexcept {
  timespec ts{};
  clock_gettime(which, &ts);
  return std::chrono::seconds{ts.tv_sec} + std::chrono::nanoseconds{ts.tv_nsec};
}

class boot_clock : public window_clock {
public:
  window_time now() const noexcept override {
    return read_clock(CLOCK_BOOTTIME);
  }
};

std::int64_t to_micros(std::chrono::nanoseconds x) noexcept {
  return std::chrono::duration_cast<std::chrono::microseconds>(x).count();
}

/// Has a name, so that a function object can be asked for it.
struct wall_clock {
  std::int64_t operator()() const noexcept {
    using namespace std::chrono;
    return to_micros(system_clock::now().time_since_epoch());
  }
};

/// How far a container's CLOCK_BOOTTIME is ahead of that of its machine.
std::chrono::nanoseconds time_namespace_offset() {
  std::ifstream file{"/proc/self/timens_offsets"};
  std::string clock;
  std::int64_t seconds = 0;
  std::int64_t nanoseconds = 0;
  while (file >> clock >> seconds >> nanoseconds)
    if (clock == "boottime")
      return std::chrono::seconds{seconds}
             + std::chrono::nanoseconds{nanoseconds};
  return {};
}

std::string read_boot_id() {
  std::ifstream file{"/proc/sys/kernel/random/boot_id"};
  std::string result;
  file >> result;
  return result;
}

} // namespace

const window_clock& internal::system_window_clock() noexcept {
  // Never destroyed: other threads may still work while the process exits.
  static const auto& instance = *new boot_clock;
  return instance;
}

store_clock system_store_clock() {
  return wall_clock{};
}

bool internal::is_system_store_clock(const store_clock& clock) noexcept {
  return clock.target<wall_clock>() != nullptr;
}

internal::machine_time internal::read_machine_time() {
  using namespace std::chrono_literals;
  // Also for threads that outlive the end of main.
  static const auto& run = *new std::string{read_boot_id()};
  static const auto offset = time_namespace_offset();
  // Whoever is interrupted between two clocks would take that for a step.
  constexpr int attempts = 20;
  internal::machine_time result;
  auto best = std::chrono::nanoseconds::max();
  for (int i = 0; i < attempts && best > 100us; ++i) {
    auto before = read_clock(CLOCK_BOOTTIME);
    auto wall = wall_clock{}();
    auto took = read_clock(CLOCK_BOOTTIME) - before;
    if (took >= best)
      continue;
    best = took;
    result = {wall, to_micros(before + took / 2 - offset), run};
  }
  return result;
}

store_clock
internal::steady_store_clock(std::function<internal::machine_time()> read) {
  auto started_us = read().started_us();
  return [started_us, read = std::move(read)] {
    return started_us + read().running_us;
  };
}

} // namespace leasehold
