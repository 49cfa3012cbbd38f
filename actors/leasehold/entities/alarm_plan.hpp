// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entity_records/entity_records.hpp"

#include <cstdint>
#include <optional>

namespace leasehold::internal {

/// The alarm of one entity as it should be stored. This class uses no actors,
/// clocks or stores.
///
/// A new alarm time is added at once, but replaces the old times only when the
/// request that asked for it has succeeded. After a crash, the entity has its
/// state from either before or after that request, and the alarm time for each
/// of the two is stored.
class alarm_plan {
public:
  /// Adds the alarm that was read from the store, unless `confirm` has already
  /// replaced it.
  void load(const fleet::alarm_record& found);

  /// The worker asks for an alarm at `at_us`, or cancels it with 0. If the
  /// alarm keeps moving later, the stored time gets up to `max_slack` added, so
  /// that the next moves need no write.
  void ask(std::int64_t at_us, duration max_slack);

  /// The request has succeeded, so the time that it asked for replaces the
  /// others. If the request was the alarm itself, all times up to `served_us`
  /// are done.
  void confirm(std::int64_t served_us = 0);

  /// The entity has answered the request with an error, and has stored no
  /// state. So if the request has moved the alarm, the old time stays beside
  /// the new one.
  void confirm_without_state();

  /// Records whether the handler of the alarm is being called.
  void set_begun(bool value) {
    exact_.has_begun = value;
  }

  /// The request has failed, and its state may or may not be stored. So both
  /// the old and the new times stay.
  void doubt();

  /// The handler of the alarm has failed. Returns the pause before the next
  /// attempt. `fraction` is a random number for the jitter.
  duration fail(std::int64_t now_us, double fraction, std::string_view why);

  /// Ends the pause after a failure, if there is one.
  void retry_now(std::int64_t now_us);

  /// From now on, the record gets the exact time, without the slack that `ask`
  /// adds.
  void drop_slack();

  bool has_new_time() const {
    return asked_.has_value();
  }

  /// Whether the worker has ever set the alarm through `ask`. Cancelling it
  /// does not count.
  bool was_set() const {
    return was_set_;
  }

  /// Whether an alarm would be left after `confirm`.
  bool outlasts(std::int64_t served_us) const;

  /// The alarm with its exact times and its failures. The field `marker` is
  /// left empty for the alarm_keeper to fill in.
  const fleet::alarm_record& exact() const {
    return exact_;
  }

  /// The alarm to store. It is like `exact`, but its times may be later by the
  /// slack that `ask` adds to save writes.
  fleet::alarm_record record() const;

  /// The range of times to which the alarm can move without a change of
  /// `record`.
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
  /// How often the alarm has moved to a later time since the last drop_slack.
  int moves_ = 0;
  bool was_set_ = false;
  bool is_replaced_ = false;
};

} // namespace leasehold::internal
