// SPDX-License-Identifier: Apache-2.0
#include "leasehold/internal/renewal.hpp"

#include "leasehold/internal/hold.hpp"

#include <algorithm>
#include <chrono>
#include <typeinfo>
#include <utility>

namespace leasehold::internal {

using std::chrono::duration_cast;

namespace {

/// The alarm of notice_suspend.
constexpr std::int64_t clocks = 0;

} // namespace

renewal::renewal(caf::actor_config& cfg, backend_actor store,
                 caf::actor_addr lease, lease_options options)
  : renewal_impl::base(cfg), store_(std::move(store), options.store_timeout),
    lease_(std::move(lease)), options_(std::move(options)),
    // Fine enough to lose little of a window, coarse enough that thousands of
    // leases make tens of requests per interval.
    quantum_(options_.renew / 64), flow_(options_.store_timeout) {
  // nop
}

const char* renewal::name() const {
  return "leasehold.renewal";
}

renewal::behavior_type renewal::make_behavior() {
  return {
    [this](keep& what) {
      start(what);
      if (!busy_lease_)
        busy_lease_ = caf::actor_cast<caf::strong_actor_ptr>(lease_);
      alarms_.arm(this, renewal_impl{this});
    },
    [this](drop& what) {
      if (what.cause != ec::none) {
        lose(what);
        return;
      }
      entries_.erase(what.number);
      alarms_.clear(what.number);
      if (entries_.empty())
        busy_lease_ = nullptr;
    },
    [this](const wake&) { look(); },
  };
}

void renewal::on_exit() {
  store_.clear();
  lease_ = nullptr;
  busy_lease_ = nullptr;
  entries_.clear();
  alarms_.clear();
}

void renewal::start(keep& what) {
  auto number = what.tok.number();
  auto now = clock().now();
  if (entries_.empty()) {
    seen_ = now;
    seen_window_ = options_.clock->now();
    alarms_.set(clocks, now + pulse());
  }
  entry x;
  x.held = std::move(what);
  x.due = x.held.managed ? now + first_wait(x.held) : time_point::max();
  auto& stored = entries_[number] = std::move(x);
  arm(number, stored);
}

duration renewal::first_wait(const keep& what) const {
  auto& terms = *what.terms;
  auto whole = terms.window();
  auto left = std::min(duration_cast<duration>(what.window->left()), whole);
  auto part
    = static_cast<double>(left.count()) / static_cast<double>(whole.count());
  duration wait{static_cast<duration::rep>(
    static_cast<double>(terms.renew.count()) * part)};
  return std::max(wait, std::min(terms.renew, options_.retry.first));
}

void renewal::warn_if_low(entry& x) {
  auto left = duration_cast<duration>(x.held.window->left());
  if (!x.held.managed || left > x.held.terms->warn_below
      || (x.bad && x.bad->warned))
    return;
  if (!x.bad)
    x.bad = std::make_unique<trouble>();
  x.bad->warned = true;
  options_.observer->on_window_low(x.held.tok, left, x.attempt - 1,
                                   x.bad->last_error);
}

duration renewal::pulse() const {
  // After a suspend the end of a lease goes unnoticed for so long.
  return std::clamp<duration>(quantum_ * 4, std::chrono::milliseconds{100},
                              std::chrono::seconds{1});
}

void renewal::notice_suspend() {
  auto now = clock().now();
  auto window = options_.clock->now();
  auto slept = duration_cast<time_point::duration>(window - seen_window_)
               - (now - seen_);
  seen_ = now;
  seen_window_ = window;
  // Less than that is two clocks that differ a little.
  if (slept < pulse() / 4)
    return;
  for (auto& [number, x] : entries_) {
    if (x.held.managed)
      x.due -= slept;
    arm(number, x);
  }
}

void renewal::look() {
  auto now = clock().now();
  if (!entries_.empty() && now >= seen_ + pulse()) {
    notice_suspend();
    // Polled, since a window may outlive the actor system and so cannot own a
    // handle to the LEASE.
    if (is_abandoned())
      busy_lease_ = nullptr;
  }
  auto soon = now + quantum_;
  std::vector<std::int64_t> woken;
  std::vector<std::int64_t> due;
  auto must_send = false;
  while (auto number = alarms_.pop_due(soon)) {
    if (*number == clocks)
      continue;
    auto& x = entries_.at(*number);
    if (auto why = x.held.window->why_lost(); why != ec::none) {
      end(*number, why);
      continue;
    }
    warn_if_low(x);
    woken.push_back(*number);
    if (!x.in_flight && x.due <= soon) {
      due.push_back(*number);
      must_send = must_send || x.due <= now;
    }
  }
  // What is due soon goes along with what is due, but does not go early for
  // the sake of a warning.
  if (must_send) {
    for (auto number : due)
      entries_.at(number).in_flight = true;
    due_.insert(due_.end(), due.begin(), due.end());
    send_due();
  }
  for (auto number : woken)
    arm(number, entries_.at(number));
  if (!entries_.empty())
    alarms_.set(clocks, seen_ + pulse());
  alarms_.arm(this, renewal_impl{this});
  store_.look(this, renewal_impl{this});
}

void renewal::send_due() {
  std::vector<std::int64_t> numbers;
  std::vector<backend::operation> ops;
  ops.reserve(std::min(due_.size(), flow_limit::most));
  for (; !due_.empty() && flow_.admits(ops.size()); due_.pop_front()) {
    auto pos = entries_.find(due_.front());
    // It may have been released or lost while it waited.
    if (pos == entries_.end()
        || pos->second.held.window->why_lost() != ec::none)
      continue;
    auto& held = pos->second.held;
    numbers.push_back(pos->first);
    ops.push_back(backend::operation::renew(held.tok, held.terms->ttl));
  }
  if (ops.empty())
    return;
  auto began = clock().now();
  // Read last: windows count from before the request leaves.
  auto sent = options_.clock->now();
  store_.send(this, renewal_impl{this}, std::move(ops),
              [this, numbers, sent, began,
               ticket = flow_.begin(numbers.size())](const store_reply& reply) {
                flow_.end(ticket, clock().now() - began);
                send_due();
                for (std::size_t i = 0; i < numbers.size(); ++i)
                  settle(numbers[i], sent, began, reply.outcomes[i]);
                alarms_.arm(this, renewal_impl{this});
              });
}

void renewal::settle(std::int64_t number, window_time sent, time_point began,
                     const backend::outcome& got) {
  auto pos = entries_.find(number);
  if (pos == entries_.end())
    return; // Dropped meanwhile; the answer has no effect.
  auto& x = pos->second;
  x.in_flight = false;
  auto now = clock().now();
  result_info info{got.code, got.also, got.detail,
                   duration_cast<duration>(now - began)};
  auto left = duration_cast<duration>(x.held.window->left());
  options_.observer->on_renew(x.held.tok, x.attempt, left, info);
  if (got.ok()) {
    auto until = sent + x.held.terms->window();
    if (!x.held.window->extend(until)) {
      end(number, x.held.window->why_lost());
      return;
    }
    x.attempt = 1;
    x.due = began + x.held.terms->renew;
    if (auto bad = std::exchange(x.bad, nullptr); bad && bad->warned)
      options_.observer->on_window_safe(
        x.held.tok, duration_cast<duration>(x.held.window->left()));
  } else if (got.code == ec::fenced) {
    options_.observer->on_fenced(x.held.tok, "Renew");
    note_failure(x, got.code, got.detail);
    end(number, ec::fenced);
    return;
  } else if (got.code == ec::lease_expired) {
    note_failure(x, got.code, got.detail);
    end(number, ec::lease_window_exhausted, ec::lease_expired);
    return;
  } else {
    note_failure(x, got.code, to_string(got.code) + ": " + got.detail);
    auto wait
      = retry_wait(options_.retry, x.attempt, options_.random->fraction());
    // Never sleep through what is left of the window: a store that comes back
    // just before its end must be met by an attempt.
    wait = std::max(std::min(wait, left / 2), options_.retry.first);
    x.due = now + wait;
    ++x.attempt;
  }
  arm(number, x);
}

void renewal::lose(drop& what) {
  auto pos = entries_.find(what.number);
  if (pos == entries_.end())
    return; // Found out here, too, or stopped before.
  if (!pos->second.bad)
    pos->second.bad = std::make_unique<trouble>();
  pos->second.bad->last_error = std::move(what.detail);
  end(what.number, what.cause, what.also);
}

void renewal::note_failure(entry& x, ec code, std::string detail) {
  constexpr std::size_t most = 16;
  if (!x.bad)
    x.bad = std::make_unique<trouble>();
  auto& bad = *x.bad;
  if (bad.attempts.size() == most) {
    bad.attempts.erase(bad.attempts.begin());
    bad.answered.erase(bad.answered.begin());
  }
  bad.attempts.push_back({code, duration::zero()});
  bad.answered.push_back(clock().now());
  bad.last_error = std::move(detail);
}

void renewal::end(std::int64_t number, ec cause, ec also) {
  auto node = entries_.extract(number);
  alarms_.clear(number);
  if (node.empty())
    return;
  auto& x = node.mapped();
  x.held.window->lose(cause);
  // Another party may have found out first; its cause stands.
  cause = x.held.window->why_lost();
  auto now = clock().now();
  // The window knows of checkpoints, too, which confirm as renewals do.
  auto confirmed = x.held.window->end() - window_time{x.held.terms->window()};
  loss_report report{cause,
                     also,
                     {},
                     duration_cast<duration>(options_.clock->now() - confirmed),
                     {}};
  if (x.bad) {
    for (std::size_t i = 0; i < x.bad->attempts.size(); ++i)
      x.bad->attempts[i].ago
        = duration_cast<duration>(now - x.bad->answered[i]);
    report.last_error = x.bad->last_error;
    report.attempts = x.bad->attempts;
  }
  send_exit(x.held.hold, fail(cause, std::string{report.last_error}, also));
  if (x.held.managed)
    options_.observer->on_lost(x.held.tok, report);
  if (entries_.empty())
    busy_lease_ = nullptr;
}

bool renewal::is_abandoned() const {
  // Work may rely on on_lost alone. The base class is the silent default.
  auto& observer = *options_.observer;
  if (typeid(observer) != typeid(lease_observer))
    return false;
  // Our own references: one here, one in the LEASE.
  constexpr int ours = 2;
  auto in_use = [](const auto& item) {
    const keep& x = item.second.held;
    auto* actor = caf::actor_cast<caf::abstract_actor*>(x.hold);
    // Handles before monitors: a user may monitor, then drop the handle.
    return x.window.use_count() > ours || actor->ctrl()->strong_refs > ours
           || static_cast<hold*>(actor)->is_watched();
  };
  // Any message from or to the LEASE counts as a reference, so entries_ is up
  // to date if ours is the only one.
  return busy_lease_ && busy_lease_->strong_refs == 1
         && std::none_of(entries_.begin(), entries_.end(), in_use);
}

void renewal::arm(std::int64_t number, const entry& x) {
  auto next = window_end(x);
  if (x.held.managed && !(x.bad && x.bad->warned))
    next -= x.held.terms->warn_below;
  alarms_.set(number, x.in_flight ? next : std::min(x.due, next));
}

renewal::time_point renewal::window_end(const entry& x) {
  return clock().now()
         + duration_cast<time_point::duration>(x.held.window->until_end());
}

} // namespace leasehold::internal
