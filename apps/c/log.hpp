// SPDX-License-Identifier: Apache-2.0
//
// The warnings that leasehold_watch_log passes to the host.
#pragma once

#include "leasehold/blocking/open_run.hpp"

namespace leasehold::c {

/// Turns the problems of one client into warnings, at a limited rate.
event_stream_ptr make_log();

/// Tells `log` why one request waits: once for a pause, and once a minute
/// during an outage.
blocking::open_run::wait_observer log_waits(event_stream_ptr log);

} // namespace leasehold::c
