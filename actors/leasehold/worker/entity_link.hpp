// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/work.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <vector>

namespace leasehold::detail {

/// What one run of an entity or a singleton shares with its HOST, the actor
/// that runs it. Thread-safe.
///
/// From the moment that the worker asks for an alarm until the HOST has stored
/// it, the worker's checkpoints wait here. So the store never has a state
/// without the alarm that was set before it.
class entity_link {
public:
  /// Pass this value instead of a time to cancel the alarm.
  static constexpr std::int64_t no_alarm = 0;

  enum class write : std::uint8_t { none, cleared, stored };

  explicit entity_link(std::uint64_t number) : serial(number) {
    // nop
  }

  ~entity_link() {
    delete alarm_.load();
  }

  /// The number by which the HOST identifies this entity.
  const std::uint64_t serial;

  std::atomic<write> last_write{write::none};
  /// The worker has sent a checkpoint since the HOST passed it the current
  /// request.
  std::atomic<bool> has_written{false};
  std::atomic<bool> has_asked_alarm{false};
  std::atomic<bool> is_deleted{false};

  /// The worker has ended by itself, and so have its children.
  std::atomic<bool> has_ended{false};

  /// The worker had taken a request before it ended.
  std::atomic<bool> has_served{false};

  // -- functions that the worker calls ----------------------------------------

  /// Records the time that the worker wants for its alarm. Returns whether the
  /// caller must tell the HOST to store it.
  bool ask_alarm(std::int64_t at_us);

  /// The next time of the alarm, or `no_alarm`.
  std::int64_t next_alarm() const;

  static lease_actor receiver_for(const assignment& job);

  // -- functions that the HOST calls ------------------------------------------

  /// Takes the newest alarm time that the worker has asked for. Until the next
  /// `resume`, every new alarm time makes checkpoints wait.
  std::optional<std::int64_t> take_alarm();

  /// Sets the value of `next_alarm`, unless the worker has asked for a time
  /// that the HOST has not taken yet.
  void show_alarm(std::int64_t at_us);

  /// Sends the waiting checkpoints on. The alarm that is now in the store also
  /// serves for any time from `first_us` to `last_us`, so checkpoints need not
  /// wait if the worker later asks for a time in that range. Returns false, and
  /// keeps checkpoints waiting, if the worker has asked for a time that the
  /// HOST has not taken yet.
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

  /// Allocated on first use, because most entities have no alarm.
  std::atomic<alarm_state*> alarm_{nullptr};
};

} // namespace leasehold::detail
