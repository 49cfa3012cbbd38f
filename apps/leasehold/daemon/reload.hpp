// SPDX-License-Identifier: Apache-2.0
//
// Applies the reloadable options, and warns about changes to the others.
#pragma once

#include "leasehold/config/load.hpp"
#include "leasehold/daemon/live_settings.hpp"
#include "leasehold/log/log.hpp"

#include <set>
#include <string>
#include <string_view>

namespace leasehold::app {

/// The paths of the changed options that need a restart.
using pending_options = std::set<std::string_view>;

/// Logs the errors and warnings of the file `name`.
void log_problems(const config::load_result& got, const std::string& name,
                  logger& log);

/// Warns about changed process-wide options, which need a restart.
void warn_of_restart(const config::file& running, const config::file& fresh,
                     logger& log, pending_options& pending);

/// Applies the reloadable options of a pool or election to its future runs, and
/// warns about other changes. `group` is "pools[]." or "elections[].".
void reload_settings(live_settings& live, const config::pool& fresh,
                     std::string_view group, logger& log,
                     pending_options& pending);

/// Applies the options that say when the units of a pool run. Only a store that
/// `has_leases` can follow a schedule or triggers.
void reload_timetable(live_settings& live, const config::pool& fresh,
                      bool has_leases, pending_options& pending);

} // namespace leasehold::app
