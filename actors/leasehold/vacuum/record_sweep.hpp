// SPDX-License-Identifier: Apache-2.0
//
// A sweep deletes old records. This file handles those for which the decision
// depends on the record's kind and history (ADR 91). It reads the records
// first, and the store deletes each only if it has not changed since.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/port.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::fleet {

struct sweep_plan {
  backend::sweep_query query;
  /// The sweep looks only at records with this prefix.
  std::string prefix = {};
  /// Under these prefixes, the records of old work are deleted whatever their
  /// exit mode.
  std::vector<std::string> all_under = {};
  /// The sweep also deletes what `store::sweep` would.
  bool replaces_store_sweep = false;
  bool dry_run = false;
  /// In a dry run, called for each record that would be deleted. May be null.
  std::function<void(backend::row&&, std::int64_t now_us)> on_found = {};
};

/// The calls to the store that a sweep needs. As in a `port`, each callback is
/// called once, and only after the call has returned.
struct sweep_calls {
  std::function<void(backend::list_query, port::on_listing)> list;
  std::function<void(std::vector<backend::operation>, port::on_outcomes)>
    execute;
};

void sweep_records(sweep_calls calls, sweep_plan plan,
                   std::function<void(backend::sweep_result)> then);

/// The blocking form of `sweep_records`, for a store session.
backend::sweep_result sweep_records(backend::store& in, sweep_plan plan);

} // namespace leasehold::fleet
