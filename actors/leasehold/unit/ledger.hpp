// SPDX-License-Identifier: Apache-2.0
//
// What the standing of a record says: which due times are done, and which run
// the checkpoint is from (ADR 103). Times are the store's, in microseconds, and
// due times are whole seconds.
#pragma once

#include "leasehold/run_history.hpp"

#include <span>

namespace leasehold::fleet {

/// A set of due times, as series with equal steps, so that a year of nights is
/// one entry.
class time_set {
public:
  struct series {
    std::int64_t first_us = 0;
    std::int64_t step_us = 0;
    std::int64_t count = 1;

    std::int64_t last_us() const {
      return first_us + step_us * (count - 1);
    }

    friend bool operator==(const series&, const series&) = default;
  };

  bool contains(std::int64_t time_us) const;

  void insert(std::int64_t time_us);

  /// Removes all times from `first_us` to `last_us`.
  void erase(std::int64_t first_us, std::int64_t last_us);

  /// In order. The span of one series ends before the next begins.
  std::vector<series> all;

  friend bool operator==(const time_set&, const time_set&) = default;
};

/// The run that a checkpoint is from.
struct state_origin {
  /// Its due time; 0 if it had none.
  std::int64_t due_us = 0;
  /// When the first of the unfinished runs with this checkpoint began; 0 if
  /// that is not known.
  std::int64_t since_us = 0;
  /// It has succeeded.
  bool is_finished = false;

  friend bool operator==(const state_origin&, const state_origin&) = default;
};

struct unit_ledger {
  /// The token of the last run that is accounted for.
  std::int64_t number = 0;
  state_origin origin = {};
  time_set done = {};
  /// Of earlier due times, those outside `done` may have succeeded too.
  std::int64_t horizon_us = 0;

  /// Whether the ledger cannot tell if this due time has succeeded.
  bool has_forgotten(std::int64_t due_us) const {
    return due_us < horizon_us && !done.contains(due_us)
           && (origin.due_us != due_us || origin.is_finished);
  }

  /// Accounts for the start of the run with the token `token`. Its due time is
  /// open from now on, even if it had succeeded.
  void begin(std::int64_t token, const state_origin& from);

  /// Accounts for the success of the run that has begun last, which was for
  /// the time `due_us`, or for none.
  void succeed(std::int64_t due_us, bool keeps_state);

  friend bool operator==(const unit_ledger&, const unit_ledger&) = default;
};

/// Encodes a ledger as a standing. If that would be too long, the oldest due
/// times are left out, and the horizon rises.
std::string encode_ledger(unit_ledger x);

/// Decodes a standing, and skips what it does not know. Due times that cannot
/// be read lie below the horizon.
unit_ledger decode_ledger(std::string_view text);

/// Whether the work of a run may have begun. A holder that died right after its
/// grant has left its line blank, and the size of the state as it found it.
bool may_have_begun(const run_record& run, std::uint64_t found_bytes);

/// Accounts for the runs that have stored no standing: those of earlier
/// versions, and those without a due time. `lines` is a history, oldest first.
void add_history(unit_ledger& to, std::span<const run_record> lines);

} // namespace leasehold::fleet
