// SPDX-License-Identifier: Apache-2.0
//
// A whole record as the columns of the lease table.
#pragma once

#include "leasehold/session/table_transfer.hpp"
#include "leasehold/sql/columns.hpp"

#include <variant>

namespace leasehold::internal {

/// A number or a text. An empty string stands for null.
using column_value = std::variant<std::optional<std::int64_t>, std::string>;

/// The values of a record, in the order of the SQL fragment `import_columns`.
/// The state comes last.
inline auto columns_of_record(const named_record& x) {
  auto& rec = x.rec;
  auto unless_zero
    = [](std::int64_t n) { return n != 0 ? std::optional{n} : std::nullopt; };
  return std::to_array<column_value>(
    {x.work_id,
     rec.holder_id,
     rec.number,
     rec.expires_us,
     rec.acquired_us,
     rec.updated_us,
     rec.released() ? to_string(rec.exit) : std::string{},
     to_string(rec.previous_exit),
     rec.previous_holder_id,
     rec.number,
     std::max<std::int64_t>(rec.expires_us - rec.updated_us, 0),
     unless_zero(rec.schedule),
     stored_reason(rec.previous_reason),
     unless_zero(rec.released() || rec.details.reason != release_reason::none
                   ? rec.number
                   : 0),
     stored_reason(rec.details.reason),
     unless_zero(rec.details.success_began_us),
     unless_zero(rec.details.success_ended_us),
     rec.is_recorded ? 0 : rec.number,
     rec.note,
     rec.past_runs,
     rec.last_failed_run,
     rec.standing,
     rec.state.value_or("")});
}

/// Reads a row of the statement `export`.
template <class Row>
named_record read_record(const Row& row) {
  auto listed = read_row(row, {.with_details = true});
  named_record result{std::move(listed.work_id)};
  auto& rec = result.rec;
  rec.holder_id = std::move(listed.holder_id);
  rec.number = listed.number;
  rec.expires_us = listed.expires_us;
  rec.acquired_us = listed.acquired_us;
  rec.updated_us = listed.updated_us;
  rec.external_state_bytes = listed.state ? 0 : listed.state_bytes.value_or(0);
  rec.state = std::move(listed.state);
  rec.exit = listed.exit;
  rec.previous_exit = listed.previous_exit;
  rec.previous_holder_id = std::move(listed.previous_holder_id);
  rec.previous_reason = reason_from_store(row.bytes("prev_reason"));
  rec.schedule = row.integer("schedule");
  rec.details = std::move(listed.details);
  // Derives the times of the last success, for which worklease's table has no
  // columns.
  if (is_success(rec.exit, rec.details.reason)) {
    rec.details.success_began_us = rec.acquired_us;
    rec.details.success_ended_us = rec.updated_us;
  }
  if (row.has("history")) {
    rec.past_runs = std::move(listed.history).value_or("");
    rec.last_failed_run = row.bytes("last_failed_run");
    rec.standing = std::move(listed.standing);
    rec.note = row.bytes("line_note");
    rec.is_recorded = row.integer("is_recorded") != 0;
  }
  return result;
}

} // namespace leasehold::internal
