// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/outage_log.hpp"

#include "leasehold/text/quantity.hpp"

#include <string>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;

// Sessions reconnect one by one. So the store counts as up only when no call
// has failed for this long, which is how long a session may wait before it
// reconnects.
constexpr std::chrono::seconds recovery_time{1};

} // namespace

void outage_log::read(const event_view& x) {
  auto is_acquire = x.kind == event_kind::acquire;
  if (!is_acquire && x.kind != event_kind::checkpoint
      && x.kind != event_kind::renew && x.kind != event_kind::release)
    return;
  // A permanent failure of an acquire will hit every unit, so it counts as an
  // outage. A permanent failure of another call may concern only its own lease.
  auto code = x.result.code;
  if (is_outage(code) || (is_acquire && code == ec::store_failed))
    note_failure(x);
  else
    note_success();
}

void outage_log::note_good_probe() {
  {
    // A probe only reads, so it does not end an outage in which the store
    // refuses writes.
    std::lock_guard guard{mtx_};
    if (refused_ || steady_clock::now() - last_failure_ < settled_)
      return;
  }
  note_success();
}

void outage_log::note_success() {
  // The common case, thousands of times a second, takes no lock.
  if (failures_.load(std::memory_order_relaxed) == 0)
    return;
  std::lock_guard guard{mtx_};
  if (down_ && steady_clock::now() - last_failure_ < recovery_time)
    return;
  if (down_.exchange(false))
    log_.write(log_level::info, "store_up",
               {{"after", elapsed(last_failure_ - since_)},
                {"failed_calls", std::to_string(failures_)}});
  failures_ = 0;
}

void outage_log::note_failure(const event_view& x) {
  std::lock_guard guard{mtx_};
  last_failure_ = steady_clock::now();
  if (failures_++ == 0)
    since_ = last_failure_;
  // One failed checkpoint is no outage: a disk that is nearly full refuses a
  // large state and nothing else.
  if (x.kind == event_kind::checkpoint && failures_ == 1)
    return;
  auto refused = x.result.code == ec::store_failed;
  auto level = refused ? log_level::error : log_level::warning;
  log_field detail{"detail", std::string{x.result.detail}};
  if (!down_.exchange(true) || refused != refused_) {
    refused_ = refused;
    last_line_ = last_failure_;
    log_.write(level, "store_down",
               {{"error", to_string(x.result.code)}, detail});
  } else if (last_failure_ - last_line_ >= std::chrono::minutes{1}) {
    last_line_ = last_failure_;
    log_.write(level, "store_down",
               {{"for", elapsed(last_failure_ - since_)},
                {"failed_calls", std::to_string(failures_)},
                detail});
  }
}

} // namespace leasehold::app
