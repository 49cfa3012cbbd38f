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
  /// What it is called in messages.
  std::string name;
  /// Reads it again.
  std::function<config::load_result()> read;
};

/// Runs the pools and elections of a checked configuration until all of them
/// have ended or a signal says stop:
///
///  - TERM or INT: drain. No more work is taken, children are stopped, their
///    leases released; exits 0, or 69 if one could not be released.
///  - a second one: children are killed, what is confirmed is released; exits
///    1. Within a second after the first it is a repetition, and ignored:
///    `timeout` signals its child, and then the group that the child is in.
///  - HUP: the configuration is read again. What is new begins, what is gone
///    ends, and units that were given up are tried again; the rest goes on. Of
///    a file with errors nothing is taken over.
///
/// Returns the exit code. @pre Any other thread blocks all signals.
int run_pools(const config::file& settings, const settings_source& origin,
              const backend::store_source& store, logger& log);

} // namespace leasehold::app
