// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/fleet/options.hpp"

#include <memory>
#include <mutex>
#include <utility>

namespace leasehold::app {

/// The current options of a pool or an election. Each run reads the reloadable
/// ones at its start. Thread-safe.
class live_settings {
public:
  explicit live_settings(config::pool x) {
    set(std::move(x));
  }

  std::shared_ptr<const config::pool> get() const {
    std::lock_guard guard{mtx_};
    return current_;
  }

  fleet::timetable timetable() const {
    std::lock_guard guard{mtx_};
    return times_;
  }

  /// The pool's own schedule, or else that of the pool which it runs after.
  std::optional<fleet::schedule> schedule() const {
    std::lock_guard guard{mtx_};
    return times_.schedule || times_.after.empty() ? times_.schedule
                                                   : borrowed_;
  }

  void borrow(std::optional<fleet::schedule> times) {
    std::lock_guard guard{mtx_};
    borrowed_ = std::move(times);
  }

  void set(config::pool x) {
    fleet::timetable times{.missed
                           = static_cast<fleet::missed_mode>(x.schedule.missed),
                           .jitter = x.schedule.jitter,
                           .deadline = x.schedule.deadline,
                           .late_after = x.late_after,
                           .only_triggered = x.only_triggered,
                           .rerun = x.has_rerun ? x.rerun : duration::zero(),
                           .backoff = x.backoff,
                           .after = x.after,
                           .has_fixed_list = !x.follows_list()};
    if (auto old = get(); old && old->schedule == x.schedule)
      times.schedule = timetable().schedule;
    else if (!x.schedule.cron.empty())
      times.schedule.emplace(x.schedule.cron, x.schedule.timezone);
    auto next = std::make_shared<const config::pool>(std::move(x));
    std::lock_guard guard{mtx_};
    current_ = std::move(next);
    times_ = std::move(times);
  }

private:
  mutable std::mutex mtx_;
  std::shared_ptr<const config::pool> current_;
  fleet::timetable times_;
  std::optional<fleet::schedule> borrowed_;
};

using live_settings_ptr = std::shared_ptr<live_settings>;

} // namespace leasehold::app
