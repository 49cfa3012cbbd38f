// SPDX-License-Identifier: Apache-2.0
#include "leasehold/outbox/pending_releases.hpp"

#include "leasehold/protocol/invariant.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// The user is told of a wait for a release only once it has lasted this long.
constexpr duration silent_wait = 1s;

} // namespace

void pending_releases::add(const lease_window_ptr& window,
                           const std::string& work_id, repeats_ptr repeats) {
  auto now = self_->clock().now();
  if (!contains(window))
    all_.emplace(window, entry{by_work_id_.emplace(work_id, window),
                               std::move(repeats), now});
  gauge_.count = all_.size();
  if (options_.on_release_wait && callers_alarm_.size() == 0) {
    callers_alarm_.set(0, now + silent_wait);
    callers_alarm_.arm(self_, lease_impl{self_});
  }
}

void pending_releases::remove(const lease_window_ptr& window) {
  auto node = all_.extract(window);
  if (!node)
    return;
  by_work_id_.erase(node.mapped().unit);
  has_told_of_delay_ = has_told_of_delay_ && !all_.empty();
  gauge_.count = all_.size();
  for (auto id : node.mapped().waiters)
    if (waiters_.contains(id))
      review_in(id, 0s);
}

void pending_releases::note_delay(const lease_window_ptr& window) {
  auto pos = all_.find(window);
  if (pos == all_.end())
    return;
  if (auto* tell = gauge_.on_delay.load())
    tell();
  // Log a long delay even if nobody waits here: a LEASE cannot know whether its
  // actor system is waiting for it to end.
  if (auto& x = pos->second;
      !x.is_announced && !options_.on_release_wait
      && self_->clock().now() - x.began >= longest_release_wait
      && !std::exchange(has_told_of_delay_, true))
    log_line("the store has not confirmed the release of "
             + printable(x.unit->first)
             + " for a minute; the lease actor goes on trying for up to "
             + approximate(std::chrono::ceil<duration>(window->until_end())));
}

pending_releases::selection
pending_releases::select(const await_releases& which) const {
  selection result;
  auto [pos, end] = which.work_id.empty()
                      ? std::pair{by_work_id_.begin(), by_work_id_.end()}
                      : by_work_id_.equal_range(which.work_id);
  for (; pos != end; ++pos)
    if (!which.covers || which.covers(pos->first))
      result.push_back(pos->second);
  return result;
}

void pending_releases::await(selection these, std::function<void()> then) {
  auto now = self_->clock().now();
  for (auto& window : these)
    if (auto& since = all_.at(window).awaited_since; !since)
      since = now;
  waiters_[++last_waiter_] = {std::move(these), std::move(then), now};
  review(last_waiter_);
}

void pending_releases::announce_awaited() {
  auto now = self_->clock().now();
  for (auto& [window, x] : all_)
    if (x.repeats && x.repeats->is_awaited && now - x.began >= silent_wait
        && time_left(window) > 0s)
      announce(window);
  if (!all_.empty())
    callers_alarm_.set(0, now + silent_wait);
}

duration pending_releases::time_left(const lease_window_ptr& window) const {
  auto pos = all_.find(window);
  if (pos == all_.end())
    return 0s;
  auto now = self_->clock().now();
  auto waited = now - pos->second.awaited_since.value_or(now);
  return std::chrono::ceil<duration>(std::min<std::chrono::nanoseconds>(
    window->until_end(), longest_release_wait - waited));
}

void pending_releases::on_wake() {
  if (callers_alarm_.pop_due(self_->clock().now()))
    announce_awaited();
  callers_alarm_.arm(self_, lease_impl{self_});
  while (auto id = alarm_.pop_due(self_->clock().now()))
    review(*id);
  alarm_.arm(self_, lease_impl{self_});
}

void pending_releases::review(waiter_id id) {
  auto& [open, then, since] = waiters_.at(id);
  while (!open.empty() && time_left(open.back()) <= 0s)
    open.pop_back();
  if (open.empty())
    return waiters_.extract(id).mapped().then();
  if (self_->clock().now() - since >= silent_wait)
    announce(open.back());
  all_.at(open.back()).waiters.insert(id);
  review_in(id, std::min(silent_wait, time_left(open.back())));
}

void pending_releases::review_in(waiter_id id, duration pause) {
  alarm_.set(id, self_->clock().now() + pause);
  alarm_.arm(self_, lease_impl{self_});
}

void pending_releases::announce(const lease_window_ptr& example) {
  if (all_.at(example).is_announced)
    return;
  duration longest{0};
  for (auto& [window, x] : all_) {
    x.is_announced = true;
    longest = std::max(longest, time_left(window));
  }
  auto text = "waiting up to " + approximate(longest)
              + " for the store to confirm the release of "
              + printable(all_.at(example).unit->first);
  if (all_.size() > 1)
    text += " and " + std::to_string(all_.size() - 1) + " more";
  if (options_.on_release_wait)
    options_.on_release_wait(text);
  else
    log_line(text);
}

void pending_releases::close() {
  all_.clear();
  by_work_id_.clear();
  alarm_.clear();
  gauge_.count = 0;
  for (auto& [id, x] : std::exchange(waiters_, {}))
    x.then();
}

} // namespace leasehold::internal
