// SPDX-License-Identifier: Apache-2.0
//
// A fleet's requirements of a store, and blocking calls for its records.
#pragma once

#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/output.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace leasehold::app {

/// Fails if the store has plain locks only. `what` names the feature.
void require_leases(const backend::store_source& source, std::string_view what);

/// As `choose_store`, for the command `verb`, which needs leases.
backend::store_source choose_lease_store(const globals& flags,
                                         std::string_view verb);

/// Fails if a check of the schema has `found` a table of an older version.
void require_new_table(const backend::store_source& source,
                       const backend::failure& found, std::string_view what);

/// Fails if `settings` has an option that needs fencing tokens or a newer table
/// than the store has. `found` is the result of a check of the schema.
void require_support(const backend::store_source& source,
                     const config::file& settings,
                     const backend::failure& found = {});

/// Reads the fleet's view (its members and the operators' requests) for a
/// command that also works without it. After a failure, it warns and returns an
/// empty view.
fleet::view try_view(const backend::store_source& source, backend::store& from);

/// Reads the fleet's view into `all`, and then calls `take` with each unit
/// whose ID starts with `prefix`, in order. The records are read a page at a
/// time. Units that members name but that have no record are included. Returns
/// what `list_pages` does.
backend::listing
for_each_unit(const backend::store_source& source, const std::string& prefix,
              bool with_reserved, fleet::view& all,
              const std::function<void(fleet::unit_report&&)>& take);

/// Reports the error and fails unless the call has succeeded.
template <class T>
T require_value(const backend::store_source& source, blocking::result<T> got) {
  if (got.why().code == ec::invalid_argument)
    fail(exit_code::usage, got.why().detail);
  require_ok(source, got.why());
  return std::move(got).value();
}

} // namespace leasehold::app
