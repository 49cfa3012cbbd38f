// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"

#include <string>

namespace leasehold::internal {

statement_fault explain_fault(const mysql_reply& res,
                              const mysql_options& options, bool uncertain) {
  if (res.state == mysql_reply::status::lost) {
    auto code = uncertain ? ec::unknown_outcome : ec::unavailable;
    return {{res.number == 2020 ? ec::state_too_large : code, ec::none,
             "MySQL: " + res.message}};
  }
  if (!uncertain && (res.number == 3819 || res.number == 4025)
      && res.message.contains("leasehold_sealed_"))
    return {{ec::store_failed, ec::none, sealed_text}};
  auto fault = classify_mysql_error(res.number);
  auto& result = fault.why;
  auto advice = result.detail;
  result.detail
    = "MySQL: " + (fault.shows_values ? "the server refused it" : res.message);
  if (res.number != unfit_number)
    result.detail += " (error " + std::to_string(res.number) + ")";
  if (res.number == 1054 && names_later_column(res.message))
    result = outdated_table(options);
  else if (result.also == ec::schema_missing)
    result.detail += "; run " + apply_command(options.display) + " for table "
                     + options.table.plain();
  else if (res.number == 1690)
    result.detail
      = "MySQL: token space exhausted: the fencing_token of this "
        "lease, or last_number in table "
        + options.table.plain()
        + "_seq, is at or near the maximum; if it was set by accident, correct "
          "it, or delete the record with `leasehold forget`";
  else if (!advice.empty())
    result.detail += "; " + advice;
  // A packet that may have committed is not retried, neither whole nor in
  // parts.
  if (uncertain)
    return {.why = {ec::unknown_outcome, ec::none, result.detail},
            .reconnect = fault.reconnect};
  return fault;
}

} // namespace leasehold::internal
