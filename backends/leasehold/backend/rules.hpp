// SPDX-License-Identifier: Apache-2.0
//
// The rules of leases as pure functions, for a store of your own. Such a store
// only keeps a record for each work ID, a counter and a clock.
// examples/own-store is one; the memory store is another.
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::backend {

/// Everything that a store keeps for one work ID. Later versions may add
/// fields, so store it with `to_bytes`.
struct record {
  std::string holder_id;
  std::int64_t number = 0;
  std::int64_t request = 0;
  std::int64_t sequence = 0;
  std::int64_t expires_us = 0;
  std::int64_t acquired_us = 0;
  std::int64_t updated_us = 0;
  std::optional<std::string> state;
  exit_mode exit = exit_mode::none;
  exit_mode previous_exit = exit_mode::none;
  std::string previous_holder_id;
  release_reason previous_reason = release_reason::none;
  std::int64_t schedule = 0;
  row_details details;
  std::string note;
  std::string past_runs;
  std::string last_failed_run;
  /// Whether a fence operation (`leasehold break`) has already added the
  /// current run to `past_runs`.
  bool is_recorded = false;
  /// The size of a state that the store keeps elsewhere and has not loaded. A
  /// checkpoint that replaces the state resets it. Not a part of `to_bytes`.
  std::uint64_t external_state_bytes = 0;
  std::string standing;

  /// False for `record{}`, which stands for a work ID that the store lacks.
  bool exists() const noexcept {
    return number != 0;
  }

  bool released() const noexcept {
    return exit != exit_mode::none;
  }

  bool is_held(std::int64_t now) const noexcept {
    return !released() && expires_us >= now;
  }

  /// How the last run ended, which the next holder will read. Only meaningful
  /// for a record that exists and is not held.
  exit_mode last_exit() const noexcept {
    return details.reason == release_reason::unused ? previous_exit
           : released()                             ? exit
                                                    : exit_mode::expired;
  }

  friend bool operator==(const record&, const record&) = default;
};

/// Applies an operation that has passed `check`. `now` is the store's time in
/// microseconds since 1970. `last_number` is the store's highest fencing number
/// so far: it starts at 0, and must outlive all records.
///
/// Unless the outcome is ok, nothing has changed. Otherwise store `rec` (delete
/// it unless it `exists`) and `last_number` before you answer. Reading and
/// storing them must be one atomic step.
outcome apply_operation(record& rec, std::int64_t& last_number,
                        const operation& op, std::int64_t now,
                        std::uint32_t history_runs = default_history_runs);

/// The work ID at which to begin the scan for a listing, in byte order.
std::string first_work_id(const list_query& query);

/// Adds the next record of a scan to the listing `to`, whose `now_us` must be
/// set. Returns false, and adds nothing, once the listing is complete.
bool add_row(listing& to, const list_query& query, const std::string& work_id,
             const record& rec);

/// Whether a sweep deletes the record. It must be older than the retention, and
/// either be retired or, with `include_expired`, have lapsed unreleased. The
/// records of operators' requests and of entities must be retired.
bool is_swept(std::string_view work_id, const record& rec,
              const sweep_query& query, std::int64_t now);

/// Serializes a record in a form that all later versions will read, on any
/// machine.
std::string to_bytes(const record& rec);

/// Parses the result of `to_bytes`. Returns nothing if the bytes are damaged.
/// Fields of later versions are dropped.
std::optional<record> record_from(std::string_view bytes);

} // namespace leasehold::backend
