// SPDX-License-Identifier: Apache-2.0
//
// Reads the results of SQL servers by column name.
#pragma once

#include "leasehold/backend/fleet_mirror.hpp"
#include "leasehold/sql/details.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <stdexcept>
#include <string_view>

namespace leasehold::internal {

inline constexpr auto column_names = std::to_array<std::string_view>(
  {// Leases.
   "work_id", "holder_id", "fencing_token", "expires_at", "acquired_at",
   "updated_at", "exit_mode", "prev_exit_mode", "prev_holder_id", "prev_reason",
   "state_bytes", "state", "free_since", "version", "success_began_at",
   "success_ended_at", "attempted_at", "schedule", "contact", "reason",
   "history", "line_note", "digest", "last_failed_run", "is_recorded",
   "standing",
   // Columns that statements compute.
   "ord", "answer", "now", "is_replica", "found", "deleted", "count", "sum",
   "owner", "connection_id", "is_overdue",
   // Columns of the queries about counters, the catalog and the server.
   "name", "last_number", "highest", "is_behind", "implausible", "type",
   "is_key", "has_sequence", "engine", "action", "privilege", "denied_user",
   "always_grows", "cache_size", "is_logged", "is_outdated", "pid", "fsync",
   "durability", "Variable_name", "Value"});

/// The index of `name` in `column_names`, or the size of that array if the name
/// is unknown.
constexpr std::size_t column_index(std::string_view name) noexcept {
  return static_cast<std::size_t>(
    std::find(column_names.begin(), column_names.end(), name)
    - column_names.begin());
}

/// A column name, which is looked up in `column_names` at compile time.
struct column {
  consteval column(const char* name) : index(column_index(name)) {
    if (index == column_names.size())
      throw "add this name to column_names";
  }

  std::size_t index;
};

struct missing_column : std::logic_error {
  using std::logic_error::logic_error;
};

/// The positions of the columns of one result.
class column_positions {
public:
  void add(std::string_view name, int position) noexcept {
    from_one_[column_index(name)] = static_cast<std::uint8_t>(position + 1);
  }

  bool has(column x) const noexcept {
    return from_one_[x.index] != 0;
  }

  /// @throws missing_column
  int operator[](column x) const {
    if (!has(x))
      refuse(x);
    return from_one_[x.index] - 1;
  }

private:
  [[noreturn, gnu::noinline]] static void refuse(column x) {
    throw missing_column{"the server's answer lacks the column "
                         + std::string{column_names[x.index]}};
  }

  std::array<std::uint8_t, column_names.size() + 1> from_one_{};
};

/// Reads what the previous holder left for a grant. Returns the size of the
/// state if the row omits it, and otherwise 0.
template <class Row>
std::int64_t read_prior(const Row& row, prior& out) {
  out.exit = exit_mode_from_store(row.bytes("prev_exit_mode"));
  out.holder_id = row.bytes("prev_holder_id");
  out.reason = reason_from_store(row.bytes("prev_reason"));
  out.state.reset();
  // Other programs may store an empty state, which means the same as none.
  auto bytes = row.integer("state_bytes");
  if (bytes == 0 || row.is_null("state"))
    return bytes;
  out.state.emplace(row.bytes("state"));
  return 0;
}

/// Reads one row of a listing.
template <class Row>
backend::row read_row(const Row& row, const list_query& query) {
  backend::row result;
  result.work_id = row.bytes("work_id");
  result.holder_id = row.bytes("holder_id");
  result.number = row.integer("fencing_token");
  result.expires_us = row.timestamp("expires_at");
  result.acquired_us = row.timestamp("acquired_at");
  result.updated_us = row.timestamp("updated_at");
  if (!row.is_null("exit_mode"))
    result.exit = exit_mode_from_store(row.bytes("exit_mode"));
  result.previous_exit = exit_mode_from_store(row.bytes("prev_exit_mode"));
  result.previous_holder_id = row.bytes("prev_holder_id");
  if (auto size = row.integer("state_bytes"); size > 0) {
    result.state_bytes = static_cast<std::uint64_t>(size);
    if (!row.is_null("state"))
      result.state.emplace(row.bytes("state"));
  }
  if (query.with_details)
    result.details = {
      std::string{row.bytes("contact")}, reason_from_store(row.bytes("reason")),
      row.timestamp("success_began_at"), row.timestamp("success_ended_at")};
  if (row.has("history") && !row.is_null("history"))
    result.history.emplace(row.bytes("history"));
  if (row.has("standing"))
    result.standing = row.bytes("standing");
  return result;
}

/// Reads the recently changed records from the result of the SQL statement
/// `changes`. If there are none, the result still has one row, which carries
/// the checksums `sum` and `digest`.
template <class Rows>
void read_changes(Rows&& row, changes& out) {
  while (row.next()) {
    out.sum = row.integer("sum");
    out.digest = row.integer("digest");
    if (!row.is_null("work_id"))
      out.recent.rows.push_back(read_row(row, {}));
  }
}

} // namespace leasehold::internal
