// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/entity_records.hpp"

#include <cstdint>
#include <optional>

namespace leasehold::internal {

/// The alarm of one entity as it should be stored. No actors, clocks or stores.
///
/// A new time is added at once, and replaces the others only when the request
/// that asked for it is confirmed. So whether or not the state of that request
/// was stored, the time that goes with the stored state is among them.
class alarm_plan {
public:
  /// Adds what the store had, unless a confirmed request has replaced that.
  void load(const fleet::alarm_record& found);

  /// `at_us` is 0 to cancel. If the alarm keeps moving later, the record gets a
  /// time up to `max_slack` later still, which also serves the next moves.
  void ask(std::int64_t at_us, duration max_slack);

  /// The request has succeeded. If it was the alarm, that has served all times
  /// up to `served_us`.
  void confirm(std::int64_t served_us = 0);

  /// The request has ended with an error of the entity, and has stored nothing.
  /// So a time that it has moved stays beside the new one.
  void confirm_without_state();

  /// Whether the handler of the alarm is being called.
  void set_begun(bool value) {
    exact_.has_begun = value;
  }

  /// The request has failed, and its state may or may not be stored.
  void doubt();

  /// The handler of the alarm has failed. Returns the pause before the next
  /// attempt. `fraction` is random.
  duration fail(std::int64_t now_us, double fraction, std::string_view why);

  /// Ends the pause after a failure, if there is one.
  void retry_now(std::int64_t now_us);

  /// From now on the record has the exact time.
  void drop_slack();

  bool has_ask() const {
    return asked_.has_value();
  }

  /// Whether any time was asked for.
  bool was_set() const {
    return was_set_;
  }

  /// Whether an alarm would be left after `confirm`.
  bool outlasts(std::int64_t served_us) const;

  /// The exact times and the failures, without a marker.
  const fleet::alarm_record& exact() const {
    return exact_;
  }

  /// What to store, without a marker.
  fleet::alarm_record record() const;

  /// The first and the last time for which `record` is right as it is.
  std::pair<std::int64_t, std::int64_t> served_times() const;

  fleet::marker_list list() const;

private:
  bool is_in_slack(std::int64_t at_us) const {
    return at_us >= slack_from_us_ && at_us <= slack_to_us_;
  }

  void add_time(std::int64_t at_us);

  fleet::alarm_record exact_;
  std::optional<std::int64_t> asked_;
  std::int64_t slack_from_us_ = 0;
  std::int64_t slack_to_us_ = 0;
  /// Moves to a later time since the last drop_slack.
  int moves_ = 0;
  bool was_set_ = false;
  bool is_replaced_ = false;
};

} // namespace leasehold::internal
