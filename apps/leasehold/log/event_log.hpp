// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/log/repeat_filter.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace leasehold::app {

/// Writes the events of one pool, one election, or the periodic sweep of old
/// records, as the log lines of docs/reference/logs.md. Thread-safe.
class event_log {
public:
  /// @param pool The `pool` field of lines about leases and slots.
  event_log(logger& log, outage_log& outages, std::string pool, duration ttl)
    : log_(log), outages_(outages), pool_{"pool", std::move(pool)}, ttl_(ttl),
      failures_(log, pool_, "backoff") {
    // nop
  }

  void read(const event_view& x);

  /// Returns the filter for repeated failures. `election_policy` needs the
  /// filter, because an election's backoffs are logged there and not here.
  repeat_filter& failures() {
    return failures_;
  }

  /// Remembers that the run with this token has ended because its lease was
  /// lost. If its slot then reports only a backoff, the log still gets a
  /// `stopped` line.
  void note_lost_run(const token& tok);

private:
  /// Writes `window_low` and `window_safe`, and sums up a crowd of them.
  void write_window(const event_view& x);

  void write_refusal(const event_view& x);

  /// Returns the log level for the end of a run. A run that has not failed also
  /// ends the unit's series of failures.
  log_level level_of_end(const event_view& x);

  void write_backoff(const event_view& x);

  void write_stopped(const event_view& x, ec cause);

  /// Returns whether `note_lost_run` was called for this token, and forgets
  /// that call.
  bool take_lost_run(const token& tok);

  logger& log_;
  outage_log& outages_;
  const log_field pool_;
  const duration ttl_;
  repeat_filter failures_;
  std::atomic<bool> logged_not_due_{false};
  std::atomic<std::uint32_t> members_{1};
  std::mutex mtx_;
  std::set<internal::lease_key> lost_runs_;
};

/// Explains to operators why a lease was lost (event_kind::lost), and what to
/// do next.
std::string explain_loss(const event_view& loss, duration ttl);

} // namespace leasehold::app
