// SPDX-License-Identifier: Apache-2.0
//
// A unit's ledger says which due times are done, and which run the checkpoint
// is from (ADR 103). Due times are whole seconds. The store keeps the ledger in
// a column whose public name is `standing`.
#pragma once

#include "leasehold/unit/history_entry.hpp"

#include <span>

namespace leasehold::internal {

/// A set of due times, as series with equal steps, so that a year of nights is
/// one series.
class time_set {
public:
  struct series {
    store_time first = {};
    duration step{0};
    std::int64_t count = 1;

    store_time last() const {
      return first + step * (count - 1);
    }

    friend bool operator==(const series&, const series&) = default;
  };

  bool contains(store_time time) const;

  /// The last time that is not after `time`.
  std::optional<store_time> last_until(store_time time) const;

  void insert(store_time time);

  void erase(time_range times);

  /// In order. The span of one series ends before the next begins.
  std::vector<series> all;

  friend bool operator==(const time_set&, const time_set&) = default;
};

/// The run that a checkpoint is from.
struct state_origin {
  /// Its due time, if it had one.
  std::optional<store_time> due = {};
  /// When the first of the unfinished runs with this checkpoint began, if that
  /// is known.
  std::optional<store_time> since = {};
  /// It has succeeded.
  bool is_finished = false;
  /// The text of the calendar that has called for `due`, if one has and the run
  /// is unfinished.
  std::string calendar = {};

  friend bool operator==(const state_origin&, const state_origin&) = default;
};

struct unit_ledger {
  /// The runs with tokens up to this one are accounted for.
  std::int64_t number = 0;
  state_origin origin = {};
  time_set done = {};
  /// Of earlier due times, those outside `done` may have succeeded too.
  std::optional<store_time> horizon = {};
  /// The unfinished times whose checkpoints were discarded. A run for one of
  /// them would repeat the part that was finished.
  time_set dropped = {};
  /// The text of the newest success's calendar, or else of the first pool's.
  std::string calendar = {};
  /// A calendar has called for this time, and will not for any earlier one.
  std::optional<store_time> owed = {};
  /// An operator has cancelled this time, which no pool had called for.
  std::optional<store_time> cancelled = {};

  /// The time that the last run was for, unless that run has succeeded.
  std::optional<store_time> unfinished_time() const {
    return origin.is_finished ? std::nullopt : origin.due;
  }

  /// Whether the stored due times could not be read, so that all are forgotten.
  bool is_damaged() const;

  /// Whether the ledger cannot tell if this due time has succeeded.
  bool has_forgotten(store_time due) const {
    return due < horizon && !done.contains(due) && unfinished_time() != due;
  }

  /// Accounts for the start of the run with the token `token`. Its due time is
  /// open from now on, even if it had succeeded, or was dropped or cancelled.
  void begin(std::int64_t token, const state_origin& from);

  /// Accounts for the success of the run that has begun last, which was for
  /// the time `due`, or for none.
  void succeed(std::optional<store_time> due, bool keeps_state);

  friend bool operator==(const unit_ledger&, const unit_ledger&) = default;
};

/// Encodes a ledger as stores keep it. If that would be too long, the oldest
/// due times are left out, and the horizon rises.
std::string encode_ledger(unit_ledger x);

/// Decodes a ledger, and skips what it does not know. Due times that cannot be
/// read lie below the horizon.
unit_ledger decode_ledger(std::string_view text);

/// Whether the work of a run may have begun. A holder that died right after its
/// grant has left its entry blank, and the size of the state as it found it.
bool may_have_begun(const history_entry& run, std::uint64_t found_bytes);

/// Accounts for the runs that have stored no ledger: those of earlier versions,
/// and those without a due time. `entries` is a history, oldest first.
void add_history(unit_ledger& to, std::span<const history_entry> entries);

} // namespace leasehold::internal
