// SPDX-License-Identifier: Apache-2.0
//
// When a waiter of the acquirer makes its next attempt.
#include "leasehold/lease/acquirer.hpp"

#include <algorithm>
#include <iterator>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// The time of a poll for an expiring lease is rounded up to a multiple of this,
// so that such polls share one statement of the store.
constexpr caf::actor_clock::duration_type expiry_granularity = 4ms;

// The longest pause of a waiter that others stand behind.
constexpr duration first_in_line_poll = 500ms;

// How often the pause of an overtaken waiter is halved.
constexpr int most_halvings = 6;

} // namespace

acquirer::time_point acquirer::next_poll_time(const acquire_request& request,
                                              duration left) {
  auto now = self_->clock().now();
  // The lease counts as free from one millisecond after its expiry.
  auto expiry
    = now + std::clamp(left, duration::zero(), max_duration) + duration{1ms};
  auto poll = now + request.poll;
  if (request.spread <= duration::zero())
    return std::min(expiry, poll);
  if (expiry < poll) {
    // Round up, so that leases which were renewed together, and so expire
    // almost together, are polled together.
    auto past = expiry.time_since_epoch() % expiry_granularity;
    return expiry + (expiry_granularity - past);
  }
  // Use the latest time at which other waiters poll already, if one is within
  // `spread` of `poll`. Waiters that poll together then stay together, and ever
  // more of them share a store request.
  auto spread = std::min(request.spread, max_duration);
  shared_polls_.erase(shared_polls_.begin(), shared_polls_.lower_bound(now));
  auto pos = shared_polls_.lower_bound(poll + spread);
  if (pos != shared_polls_.begin() && *std::prev(pos) >= poll)
    return *std::prev(pos);
  auto when
    = poll
      + duration{static_cast<duration::rep>(
        options_.random->fraction() * static_cast<double>(spread.count()))};
  shared_polls_.insert(when);
  return when;
}

void acquirer::wait_behind(std::uint64_t id, const backend::outcome& got,
                           const send_time& sent) {
  auto& x = acquisitions_.at(id);
  auto now = self_->clock().now();
  lines_.subscribe();
  // A store cannot name a rival whose acquire is not committed yet.
  if (std::pair holder{got.number, got.holder_id};
      holder != x.holder && (x.holders == 0 || !got.holder_id.empty())) {
    x.holder = std::move(holder);
    x.holder_since = now;
    x.holders = std::min(x.holders + 1, most_halvings + 1);
  }
  auto stands = turns_.on_refusal(x.request, got);
  x.next_poll
    = next_poll_time(x.request, duration{got.expires_us - got.now_us});
  if ((x.request.style == wait_style::quick || stands.holds_others_up)
      && !lines_.store_notifies())
    poll_sooner(x, stands.has_record, sent);
  if (x.request.style == wait_style::standby
      && turns_.expects_turn(x.request.work_id))
    x.next_poll = std::min(x.next_poll, now + 2 * shortest_poll);
  if (stands.holds_others_up)
    x.next_poll = std::min(x.next_poll, now + first_in_line_poll);
  arm(id, x);
  alarms_.arm(self_, lease_impl{self_});
}

void acquirer::poll_sooner(acquisition& x, bool has_record,
                           const send_time& sent) {
  auto now = self_->clock().now();
  // Slow answers, as in a crowd, make the shortest pause longer. In a line,
  // only the first waiter polls, and it doubles its rate each time a newcomer
  // has been quicker.
  x.answer_time
    += (std::chrono::ceil<duration>(now - sent.actor) - x.answer_time) / 4;
  auto least = has_record ? moving_line_poll
                          : std::clamp<duration>(25 * x.answer_time,
                                                 shortest_poll, 125ms);
  auto age = (now - x.holder_since) / (has_record ? 1 << (x.holders - 1) : 1);
  auto pause = quick_poll(age, least) * (1 - options_.random->fraction() / 2);
  x.next_poll = std::min(x.next_poll, now + std::chrono::ceil<duration>(pause));
}

} // namespace leasehold::internal
