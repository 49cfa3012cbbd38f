// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls to the store, and the messages for their failures.
#pragma once

#include "leasehold/store/choice.hpp"

#include <cstdint>
#include <string>

namespace leasehold::app {

/// A lease as it was found, with the session that found it.
struct finding {
  store_choice choice;
  backend::store_ptr session;
  backend::listing got;
  /// Not `ok`: there is no lease, and that has been said.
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

/// One row, if it is there.
backend::listing list_one(backend::store& from, const std::string& work_id,
                          bool with_state = false);

/// "its clock is 1m ahead of ours, ..." if a store's is so far off that people
/// who compare times are misled; else nothing, also if the store cannot tell.
std::string clock_warning(const backend::store_source& source);

/// Whether it can be a work ID; complains if not.
bool is_work_id(const std::string& text);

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

/// Runs an operation under the token of the lease. Returns the exit code of
/// what it complained about.
int execute(finding& on, backend::operation op);

} // namespace leasehold::app
