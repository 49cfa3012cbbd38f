// SPDX-License-Identifier: Apache-2.0
//
// The store of a command that runs work under a lease.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/run/run_settings.hpp"

#include <memory>

namespace leasehold::app {

struct run_store {
  backend::store_source source;
  /// Keeps a SQLite file open for the session that takes the lease. May be
  /// null.
  std::unique_ptr<backend::store> unused;
};

/// Opens the store, and fails unless it can serve these settings. Puts its
/// timeout, and the time for which it was waited for, into `settings`.
run_store open_run_store(const globals& flags, run_settings& settings,
                         bool has_wait_option);

/// A log that shows warnings, and more with --verbose.
logger logger_for(const globals& flags);

} // namespace leasehold::app
