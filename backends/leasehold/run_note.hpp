// SPDX-License-Identifier: Apache-2.0
//
// A holder's report on its run, for the history and the status page.
#pragma once

#include "leasehold/duration.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold {

/// How a run ended. An `exit_mode` tells a successor what to do with the state;
/// this tells people what happened.
enum class run_ending : std::uint8_t {
  /// It has not ended.
  running,
  succeeded,
  /// It succeeded, and its unit is done for good.
  retired,
  failed,
  /// It failed once too often, and its holder kept the lease without working.
  quarantined,
  handed_over,
  paused,
  stopped,
  /// The lease lapsed, and the holder was never heard of again.
  crashed,
  /// The lease lapsed, or was about to, and the holder lived to report it.
  lost,
  /// An operator revoked the lease.
  broken,
};

std::string to_string(run_ending x);

bool from_string(std::string_view name, run_ending& x);

bool from_integer(std::uint8_t raw, run_ending& x);

/// How far work has come, in steps of its own choice.
struct run_progress {
  std::uint64_t done = 0;

  /// 0 if it is not known.
  std::uint64_t total = 0;

  friend bool operator==(const run_progress&, const run_progress&) = default;
};

/// Reads "40/5000", or "40" without a total.
std::optional<run_progress> parse_progress(std::string_view text);

/// The numbers "done" and "total" at the top level of a state that is a JSON
/// object. Nothing without "done".
std::optional<run_progress> progress_in(std::string_view state);

/// Facts about a run that its record does not show. Every field is optional.
/// Every reader of the store or of its status page can see them, so they must
/// contain no secrets.
struct run_note {
  /// Set only where the store's record would mislead.
  run_ending ending = run_ending::running;

  /// The result of the run's command.
  std::optional<std::int32_t> exit_code = {};
  std::int32_t signal = 0;

  std::optional<run_progress> progress = {};

  /// Why it ended, for people. Long text is cut.
  std::string detail = {};

  /// Who broke the lease, and why.
  std::string by = {};
  std::string reason = {};

  /// The pool that ran it.
  std::string pool = {};

  /// When the unit is expected again: `rerun` after a success; at `next_us` if
  /// this run, which was due at `due_us`, succeeded; or from outside, with at
  /// least `period` between successes.
  duration rerun{0};
  std::int64_t due_us = 0;
  std::int64_t next_us = 0;
  duration period{0};

  friend bool operator==(const run_note&, const run_note&) = default;
};

inline constexpr std::size_t max_note_bytes = 768;

/// The form that stores keep: at most `max_note_bytes` of printable ASCII.
std::string encode_note(const run_note& x);

/// Skips what it cannot read. Of two values for one field, the first counts.
run_note decode_note(std::string_view text);

} // namespace leasehold
