// SPDX-License-Identifier: Apache-2.0
//
// Pure functions that decide what a run does with the checkpoint that it finds
// (ADR 103).
#pragma once

#include "leasehold/protocol/private_messages.hpp"
#include "leasehold/protocol/run_terms.hpp"
#include "leasehold/unit/past.hpp"

namespace leasehold::internal {

/// A checkpoint, and the run that has found it.
struct state_case {
  state_origin origin;
  /// The due time of the run, if it has one.
  std::optional<store_time> due = {};
  /// The work before this time is not the run's.
  std::optional<store_time> round_ended = {};
  duration at_most_every{0};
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
  /// It is from unfinished work that began `at_most_every` ago or more.
  stale,
};

state_kind kind_of(const state_case& x);

enum class state_use : std::uint8_t { resume, clear, refuse };

state_use use_of(state_kind kind, const run_terms& terms);

/// Identifies an unfinished checkpoint: see run_note::discarded_us.
inline std::optional<store_time> time_of(const state_origin& x) {
  if (x.is_finished)
    return std::nullopt;
  return x.due ? x.due : x.since;
}

/// What the SLOT with the token `number` needs to know of its unit's `past`.
slot_start start_after(unit_past past, std::int64_t number, store_time now);

/// Why a run is refused, and a line for each choice that its author has.
std::string explain_refusal(std::string_view work_id, const state_case& x,
                            const run_terms& terms);

} // namespace leasehold::internal
