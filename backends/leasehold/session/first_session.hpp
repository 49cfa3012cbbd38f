// SPDX-License-Identifier: Apache-2.0
//
// Lets the check of the schema and the first session share one login.
#pragma once

#include "leasehold/session/source_parts.hpp"

namespace leasehold::internal {

/// Compares a session's database with the schema. A brief check may be cheaper.
using session_check
  = std::function<backend::failure(backend::store&, bool is_brief)>;

/// Returns `parts` with checks that call `check` on a session from
/// `parts.open`. That session is kept after a timeout, so that a slow login
/// serves the next check. Without `apply_schema`, the check stands in for it.
source_parts checked_by(session_check check, source_parts parts);

/// A check for a store that has no schema, or learns of it from a list.
session_check check_by_listing(list_query query);

/// A copy of `source` for the start of a process. It keeps the session of a
/// successful `prepare_schema`, and the next `open` returns that one. SQLite
/// has `sqlite_spare` instead.
backend::store_source passing_login_on(const backend::store_source& source);

} // namespace leasehold::internal
