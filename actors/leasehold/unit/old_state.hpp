// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that decide what a run does with the checkpoint that it finds
// (ADR 103).
#pragma once

#include "leasehold/spec/run_spec.hpp"
#include "leasehold/unit/ledger.hpp"

namespace leasehold::internal {

/// A checkpoint, and the run that has found it.
struct state_case {
  state_origin origin = {};
  /// The due time of the run, if it has one.
  std::optional<store_time> due = {};
  /// The work before this time is not the run's.
  std::optional<store_time> round_ended = {};
  std::optional<duration> min_gap = {};
  /// Absent if the record was not read.
  std::optional<store_time> now = {};
};

/// What a checkpoint is to the run that finds it.
enum class state_kind : std::uint8_t {
  /// It is from the same work, which is unfinished.
  own,
  finished,
  /// It is from unfinished work for an earlier due time or round.
  earlier,
  /// It is from unfinished work for a later due time.
  later,
  /// It is from unfinished work that began `min_gap` ago or more.
  stale,
};

state_kind kind_of(const state_case& x);

enum class state_use : std::uint8_t { resume, clear, refuse };

state_use use_of(state_kind kind, old_state_rule rule);

/// Identifies an unfinished checkpoint: see run_note::discarded_us.
inline std::optional<store_time> time_of(const state_origin& x) {
  if (x.is_finished)
    return std::nullopt;
  return x.due ? x.due : x.since;
}

/// Why a run is refused, and a line for each choice that its author has.
std::string explain_refusal(std::string_view work_id, const state_case& x,
                            const run_spec& spec);

} // namespace leasehold::internal
