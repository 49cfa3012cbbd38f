// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/process/supervisor.hpp"
#include "leasehold/schedule/calendar.hpp"
#include "leasehold/work.hpp"

namespace leasehold::app {

/// The value of LEASEHOLD_DATE for a due time of a unit with this calendar.
std::string date_variable(internal::store_time due,
                          std::optional<internal::calendar> times);

/// Sets the LEASEHOLD_ variables that describe the run. Without `has_tokens`
/// there is no LEASEHOLD_TOKEN.
void add_lease_variables(process::child_spec& spec, const assignment& job,
                         bool has_tokens, bool is_afresh);

/// Removes LEASEHOLD_STORE and the variables that the store's settings use from
/// the command's environment, since they may hold passwords. If the command
/// runs as another user, it removes all variables except a few that every
/// program needs. Those in `run.pass-environment` stay, except for
/// LEASEHOLD_STORE.
void withhold_variables(process::child_spec& spec, const config::command& run);

/// Sets the LEASEHOLD_ variables that describe the failed run `last` to a
/// pool's `on-failure` command. `times` is the schedule of that pool.
void add_failure_variables(process::child_spec& spec, const token& tok,
                           const run_note& last,
                           const std::optional<fleet::schedule>& times);

} // namespace leasehold::app
