// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/log/log.hpp"

#include <functional>
#include <string>

namespace leasehold::app {

/// Where a configuration comes from.
struct settings_source {
  /// Its name in messages.
  std::string name;
  /// Reads it again.
  std::function<config::load_result()> read;
};

/// Runs the pools and elections of a checked configuration until all of them
/// have ended or a signal says stop:
///
///  - TERM or INT: drain. No more work is taken, children are stopped, their
///    leases released; exits 0, or 69 if one could not be released.
///  - a second one: children are killed, confirmed leases released; exits
///    1. Within a second after the first it is a repetition, and ignored:
///    `timeout` signals its child, and then the group that the child is in.
///  - HUP: the configuration is read again. Added units start, removed units
///    stop, dead units are retried, and all others keep running. A file with
///    errors changes nothing.
///
/// Returns the exit code. @pre Any other thread blocks all signals.
int run_pools(const config::file& settings, const settings_source& origin,
              const backend::store_source& store, logger& log);

} // namespace leasehold::app
