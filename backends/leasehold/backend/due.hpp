// SPDX-License-Identifier: Apache-2.0
//
// Decides whether periodic or scheduled work is due, so that its free lease may
// be granted. The Redis store has the same rules in Lua.
#pragma once

#include "leasehold/backend/store.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace leasehold::internal {

/// The facts of a record that decide whether its work is due. The times are 0
/// if there is no record.
struct past_runs {
  std::int64_t success_began_us = 0;
  std::int64_t success_ended_us = 0;

  /// When the lease was last granted or, if that run was handed over, when the
  /// run ended.
  std::int64_t attempted_us = 0;

  /// The schedule ID of the last grant that had one.
  std::int64_t schedule = 0;

  /// For retired work, the pause after a success (`due_rule::since_end`) is
  /// ignored, so that a pool learns of the retirement at once.
  bool is_retired = false;
};

inline bool has_due_rule(const backend::operation& op) noexcept {
  return op.kind == backend::op_kind::acquire && op.due != backend::due_rule{};
}

inline bool is_success(exit_mode exit, release_reason reason) noexcept {
  return (exit == exit_mode::finished || exit == exit_mode::retired)
         && reason == release_reason::none;
}

/// The end of a pause between runs that began at `from_us`. If that start is
/// further in the future than the pause's length plus ten minutes, it comes
/// from a wrong clock. The result is then 0, so the pause counts as over.
inline std::int64_t end_of_pause(std::int64_t from_us, duration pause,
                                 std::int64_t now_us) noexcept {
  auto reach = pause + std::chrono::minutes{10};
  return from_us - now_us > reach.count() ? 0 : from_us + pause.count();
}

/// The refusal for an acquire that does not want retired work, and has found a
/// retired record. `number` and `holder_id` are those of the record.
inline backend::outcome refuse_retired(std::int64_t number,
                                       std::string holder_id,
                                       std::int64_t now_us) {
  return {.code = ec::not_due,
          .also = ec::retire,
          .number = number,
          .now_us = now_us,
          .holder_id = std::move(holder_id)};
}

/// The answer to an acquire that is not due; nothing if it is.
inline std::optional<backend::outcome>
refuse_unless_due(const backend::due_rule& rule, const past_runs& past,
                  std::int64_t now_us) {
  auto due_us = rule.at_us;
  if (past.success_ended_us != 0 && rule.since_end.count() != 0
      && !past.is_retired)
    due_us = std::max(
      due_us, end_of_pause(past.success_ended_us, rule.since_end, now_us));
  if (past.success_ended_us != 0 && rule.since_begin.count() != 0)
    due_us = std::max(
      due_us, end_of_pause(past.success_began_us, rule.since_begin, now_us));
  auto is_missed = rule.missed_us != 0 && now_us > rule.missed_us
                   && past.attempted_us < rule.at_us
                   && (rule.schedule == 0 || rule.schedule != past.schedule);
  auto is_over
    = rule.at_us != 0 && (is_missed || past.success_began_us >= rule.at_us);
  if (!is_over && (due_us == 0 || due_us <= now_us))
    return std::nullopt;
  return backend::outcome{
    .code = ec::not_due, .now_us = now_us, .expires_us = is_over ? 0 : due_us};
}

} // namespace leasehold::internal
