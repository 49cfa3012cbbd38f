// SPDX-License-Identifier: Apache-2.0
//
// How a run begins once it has its lease and its turn: what it refuses, clears
// and writes. A SLOT only carries that out.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/spec/run_spec.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::internal {

/// Whether a unit is new or its last run has succeeded.
bool follows_success(const prior& found);

/// Whether the unit's record must be read before a run that has `found` this.
bool depends_on_past(const run_spec& spec, const prior& found);

/// What a planner has decided of a run that may start.
struct planned_run {
  /// The run's due time and standing, as far as the planner knows them.
  run_note note = {};
  /// Null if the record was not read.
  std::shared_ptr<const unit_past> past = {};
  /// When the record was read.
  std::optional<store_time> now = {};
  /// An operator has the checkpoint cleared, whatever it is from.
  bool discards_state = false;
  /// The calendar of the pool or of the call, if it has one.
  std::optional<calendar> times = {};
  /// If that calendar has called for the run: see unit_ledger::owed.
  std::optional<store_time> owed = {};
  sequel then = sequel::none;
};

/// A grant, and what its holder knows without the record.
struct granted_run {
  const token& tok;
  const prior& found;
  /// The name of the pool; empty for a single run.
  std::string_view pool = {};
  /// Null if failures are not counted, as in an election and for shards.
  const failure_policy* policy = nullptr;
  /// The standing after the holder's own last run, if that has failed.
  const unit_standing* after_failure = nullptr;
};

struct run_beginning {
  enum class state_step : std::uint8_t {
    keep,
    /// The work gets no checkpoint, and the stored one stays.
    hide,
    /// The stored checkpoint is cleared, before `note` is written.
    clear,
  };

  enum class note_step : std::uint8_t {
    /// No later holder needs to know of the start.
    skip,
    send,
    /// The work waits until the store has the note.
    await,
  };

  state_step state = state_step::keep;
  run_note note = {};
  note_step write = note_step::skip;
  /// The encoded ledgers to store with `note`, and with a success. Each is
  /// empty if the stored one stays.
  std::string ledger = {};
  std::string ledger_after_success = {};
  /// If not empty, this ledger is stored before the checkpoint is cleared.
  std::string ledger_before_clearing = {};
  /// See run_info::date.
  std::string date = {};
  sequel then = sequel::none;
};

/// Fails with `retire` for a retired unit, and with invalid_argument if nobody
/// has chosen what the run does with the checkpoint that it finds.
fallible<run_beginning> begin_run(const run_spec& spec, planned_run plan,
                                  const granted_run& grant);

/// The warning for a run that is going to clear or give up unfinished work;
/// else empty.
std::string unfinished_warning(const run_spec& spec, const planned_run& plan,
                               std::string_view work_id);

} // namespace leasehold::internal
