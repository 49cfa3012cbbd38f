// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls to the store, and the messages for their failures.
#pragma once

#include "leasehold/store/choice.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold::app {

/// A lease as it was found, with the session that found it.
struct finding {
  store_choice choice;
  backend::store_ptr session;
  backend::listing got;
  /// If not `ok`, there is no lease and an error has been printed.
  int exit_code = 0;

  const backend::row& lease() const {
    return got.rows.front();
  }

  const backend::store_source& source() const {
    return *choice.source;
  }
};

/// All rows whose work IDs start with `prefix`, or the first failure.
backend::listing list_all(backend::store& from, const std::string& prefix);

/// The row of one work ID, if it exists.
backend::listing list_one(backend::store& from, const std::string& work_id,
                          bool with_state = false);

/// A warning if the store's clock is far enough off to mislead people who
/// compare times; otherwise empty.
std::string clock_warning(const backend::store_source& source);

/// Validates a work ID, printing an error if it is invalid.
bool is_work_id(const std::string& text);

/// Prints "leasehold: store URL: TEXT".
void complain(const backend::store_source& source, std::string_view text);

/// Warns if a listing may be stale or has skipped a record.
void warn_about(const globals& flags, const backend::store_source& source,
                const backend::listing& got);

/// Prints a failure and returns its exit code.
int report(const backend::store_source& source, ec code, ec also,
           const std::string& detail);

/// "WORK has no lease in STORE ..."; returns the exit code for it.
int report_missing(const backend::store_source& source,
                   const std::string& work_id);

finding find_lease(const globals& flags, const std::string& work_id,
                   bool with_state = false);

/// Complains that the lease is not the expected one; returns the exit code.
int wrong_token(const globals& flags, const backend::row& x,
                std::int64_t now_us, std::int64_t expected);

/// Runs an operation with the token that was found, so it has no effect if the
/// lease has changed since. Prints any error and returns the exit code.
int execute(finding& on, backend::operation op);

} // namespace leasehold::app
