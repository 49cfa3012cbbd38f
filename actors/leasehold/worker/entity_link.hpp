// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/work.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace leasehold::detail {

/// What one run of an entity or a singleton shares with its HOST. Thread-safe.
///
/// From the moment that the worker asks for an alarm until the HOST has stored
/// it, the worker's checkpoints wait here. So no stored state lacks its alarm.
class entity_link {
public:
  /// In place of a time, it cancels the alarm.
  static constexpr std::int64_t no_alarm = 0;

  enum class write : std::uint8_t { none, cleared, stored };

  explicit entity_link(std::uint64_t number) : serial(number) {
    // nop
  }

  ~entity_link() {
    delete alarm_.load();
  }

  /// Names the entity to its HOST.
  const std::uint64_t serial;

  std::atomic<write> last_write{write::none};
  /// Since the HOST has passed on the current request.
  std::atomic<bool> has_written{false};
  std::atomic<bool> has_asked_alarm{false};
  std::atomic<bool> is_deleted{false};

  /// The worker has ended by itself, and so have its children.
  std::atomic<bool> has_ended{false};

  /// The worker had taken a request before it ended.
  std::atomic<bool> has_served{false};

  // -- for the worker ---------------------------------------------------------

  /// Returns whether the HOST must be told.
  bool ask_alarm(std::int64_t at_us);

  /// The next time of the alarm, or `no_alarm`.
  std::int64_t next_alarm() const;

  static lease_actor receiver_for(const assignment& job);

  // -- for the HOST -----------------------------------------------------------

  /// Takes the newest time that was asked for. Until the next `resume`, no time
  /// counts as stored.
  std::optional<std::int64_t> take_alarm();

  /// Sets `next_alarm`, unless there is a new time to take.
  void show_alarm(std::int64_t at_us);

  /// Lets the checkpoints go on. The store already serves the times from
  /// `first_us` to `last_us`, so an alarm among them holds nothing up. Returns
  /// false, and does nothing, if there is a new time to take.
  bool resume(std::int64_t first_us, std::int64_t last_us);

  /// Fails the checkpoints that wait for an alarm, now or later.
  void refuse(const caf::error& why);

private:
  using waiting_call = std::function<void(const caf::error& refusal)>;

  struct alarm_state {
    std::mutex mtx;
    std::optional<std::int64_t> asked;
    std::atomic<std::int64_t> shown_us{no_alarm};
    std::int64_t first_us = 0;
    std::int64_t last_us = -1;
    bool is_holding = false;
    caf::error refusal;
    std::vector<waiting_call> waiting;
  };

  alarm_state& alarm_part();

  /// Null in the many entities that have no alarm.
  std::atomic<alarm_state*> alarm_{nullptr};
};

} // namespace leasehold::detail
