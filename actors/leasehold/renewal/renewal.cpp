// SPDX-License-Identifier: Apache-2.0
#include "leasehold/renewal/renewal.hpp"

#include "leasehold/protocol/invariant.hpp"
#include "leasehold/renewal/hold.hpp"

#include <algorithm>
#include <chrono>
#include <typeinfo>
#include <utility>

namespace leasehold::internal {

using std::chrono::duration_cast;

namespace {

/// The alarm of notice_suspend.
constexpr caf::actor_id clocks = 0;

/// Leases due within so long of each other share a request. It is fine enough
/// to lose little of a window, and coarse enough that thousands of leases make
/// tens of requests per interval.
duration quantum_of(duration renew) {
  return renew / 64;
}

const backend::outcome& worse_of(const backend::outcome& x,
                                 const backend::outcome& y) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): no temporaries
  return x.ok() ? y : x;
}

} // namespace

renewal::renewal(caf::actor_config& cfg, backend_actor store,
                 caf::actor_addr lease, lease_options options)
  : renewal_impl::base(cfg),
    store_(std::move(store), options.store_timeout.value()),
    lease_(std::move(lease)), options_(std::move(options)),
    slowest_call_(slowest_call_of(store_.store())),
    flow_(options_.store_timeout.value(), statement_rows) {
  // nop
}

const char* renewal::name() const {
  return "leasehold.renewal";
}

renewal::behavior_type renewal::make_behavior() {
  return exit_aware(
    this, [this](caf::exit_msg& msg) { wind_down(std::move(msg.reason)); },
    [this](keep& what) {
      auto id = what.hold.id();
      start(id, what);
    },
    [this](const drop_hold& x) { forget(x); },
    [this](state_wait& x) { on_state_wait(x); },
    [this](const wake&) { look(); });
}

void renewal::wind_down(caf::error reason) {
  if (!reason)
    return;
  for (auto& [id, x] : std::exchange(entries_, {}))
    overruns_.watch(x.held);
  alarms_.clear();
  busy_lease_ = nullptr;
  if (overruns_.empty())
    quit(std::move(reason));
  else
    ending_self_ = caf::actor_cast<caf::strong_actor_ptr>(this);
}

void renewal::on_exit() {
  store_.clear();
  lease_ = nullptr;
  busy_lease_ = nullptr;
  entries_.clear();
  alarms_.clear();
  overruns_.clear();
  ending_self_ = nullptr;
}

void renewal::start(lease_id id, keep& what) {
  if (auto pos = entries_.find(id);
      pos != entries_.end() && pos->second.held.window != what.window)
    give_up(id, "no lease takes the place of another");
  auto now = clock().now();
  if (entries_.empty()) {
    seen_ = now;
    seen_window_ = options_.clock->now();
    alarms_.set(clocks, now + pulse());
  }
  auto& x = entries_[id];
  x.held = std::move(what);
  x.has_beacon = x.held.hold && shared_by<const token>(x.held.hold) != nullptr;
  x.due = now + first_wait(x.held);
  arm(id, x);
  alarms_.arm(this, renewal_impl{this});
  if (!busy_lease_)
    busy_lease_ = caf::actor_cast<caf::strong_actor_ptr>(lease_);
}

void renewal::on_state_wait(state_wait& news) {
  if (news.what && !entries_.contains(news.hold))
    start(news.hold, *news.what);
  auto pos = entries_.find(news.hold);
  if (pos == entries_.end())
    return;
  auto& x = pos->second;
  if (!x.is_renewed())
    x.due = clock().now() + first_wait(x.held);
  x.has_waiting_state = news.what.has_value();
  if (x.is_needless())
    return forget({news.hold});
  arm(news.hold, x);
  alarms_.arm(this, renewal_impl{this});
}

duration renewal::interval(const lease_terms& terms) const {
  if (terms.renew > terms.ttl / 2)
    return terms.renew;
  auto fifth = terms.ttl / 5;
  return std::min(terms.renew, std::max(2 * fifth, 4 * fifth - slowest_call_));
}

duration renewal::first_wait(const keep& what) const {
  auto& terms = *what.terms;
  auto whole = terms.window();
  auto left = std::min(duration_cast<duration>(what.window->left()), whole);
  return std::max(interval(terms) - (whole - left),
                  std::min(terms.renew, options_.retry.first));
}

void renewal::warn_if_low(entry& x) {
  auto left = duration_cast<duration>(x.held.window->left());
  if (!x.held.managed || left > x.held.terms->warn_below
      || (x.bad && x.bad->warned))
    return;
  x.troubled().warned = true;
  report(x.held, {.kind = event_kind::window_low,
                  .tok = x.held.tok,
                  .result = {.detail = x.bad->last_error},
                  .attempt = x.attempt - 1,
                  .window_left = left});
}

duration renewal::pulse() const {
  // After a suspend the end of a lease goes unnoticed for so long.
  return std::clamp<duration>(quantum_of(options_.renew) * 4,
                              std::chrono::milliseconds{100},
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
  for (auto& [id, x] : entries_) {
    x.due -= slept;
    arm(id, x);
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
  // Look ahead only once a renewal is due, and only by a small part of that
  // lease's interval. Otherwise each warning, or each renewal of a short lease,
  // would visit many other leases while the store's answers wait.
  auto soon = now;
  auto must_send = false;
  std::vector<lease_id> woken;
  while (auto id = alarms_.pop_due(soon)) {
    if (*id == clocks)
      continue;
    auto& x = entries_.at(*id);
    if (auto why = x.held.window->why_lost(); why != ec::none) {
      end(*id, why);
      continue;
    }
    warn_if_low(x);
    woken.push_back(*id);
    if (!must_send && x.next_attempt() <= now) {
      must_send = true;
      soon += quantum_of(std::min(options_.renew, x.held.terms->renew));
    }
  }
  // What is due soon goes along with what is due, but does not go early for
  // the sake of a warning.
  if (must_send) {
    for (auto id : woken)
      if (auto& x = entries_.at(id); x.next_attempt() <= soon) {
        x.in_flight = true;
        due_.emplace(x.held.window->end(), id);
      }
    send_due();
  }
  for (auto id : woken)
    arm(id, entries_.at(id));
  if (!entries_.empty())
    alarms_.set(clocks, seen_ + pulse());
  check_alarms();
  alarms_.arm(this, renewal_impl{this});
  overruns_.look(options_);
  store_.look(this, renewal_impl{this});
  if (ending_self_ && overruns_.empty())
    quit();
}

void renewal::send_due() {
  std::vector<lease_id> ids;
  std::vector<backend::operation> ops;
  ops.reserve(std::min(due_.size(), flow_limit::most));
  for (; !due_.empty() && flow_.admits(ops.size()); due_.pop()) {
    auto pos = entries_.find(due_.top().second);
    // It may have been released or lost while it waited.
    if (pos == entries_.end()
        || pos->second.held.window->why_lost() != ec::none)
      continue;
    auto& held = pos->second.held;
    if (pos->second.is_needless()) {
      end(pos->first, ec::none);
      continue;
    }
    ids.push_back(pos->first);
    ops.push_back(backend::operation::renew(held.tok, held.terms->ttl));
    if (pos->second.has_beacon) {
      ids.push_back(pos->first);
      ops.push_back(backend::operation::renew(
        *shared_by<const token>(held.hold), held.terms->ttl));
    }
  }
  if (ops.empty())
    return;
  auto began = clock().now();
  // Read last: windows count from before the request leaves.
  auto sent = options_.clock->now();
  store_.send(this, renewal_impl{this}, std::move(ops),
              [this, ids, sent, began,
               ticket = flow_.begin(ids.size())](const store_reply& reply) {
                flow_.end(ticket, clock().now() - began,
                          std::ranges::any_of(reply.outcomes, is_outage,
                                              &backend::outcome::code));
                send_due();
                for (std::size_t i = 0; i < ids.size(); ++i) {
                  const auto* got = &reply.outcomes[i];
                  // A stake in a lock needs both of its renewals.
                  if (i + 1 < ids.size() && ids[i + 1] == ids[i]) {
                    ++i;
                    got = &worse_of(*got, reply.outcomes[i]);
                  }
                  settle(ids[i], sent, began, *got);
                }
                alarms_.arm(this, renewal_impl{this});
              });
}

void renewal::settle(lease_id id, window_time sent, time_point began,
                     const backend::outcome& got) {
  auto pos = entries_.find(id);
  if (pos == entries_.end())
    return; // Dropped meanwhile; the answer has no effect.
  auto& x = pos->second;
  x.in_flight = false;
  auto now = clock().now();
  result_info info{got.code, got.also, got.detail,
                   duration_cast<duration>(now - began)};
  auto left = duration_cast<duration>(x.held.window->left());
  if (x.held.managed)
    report(x.held, {.kind = event_kind::renew,
                    .tok = x.held.tok,
                    .result = info,
                    .attempt = x.attempt,
                    .window_left = left});
  // A failed attempt is kept for the report of a loss.
  auto note_failure = [&x](std::string detail) {
    ++x.troubled().failures;
    x.bad->last_error = std::move(detail);
  };
  if (got.ok()) {
    auto until = sent + x.held.terms->window();
    if (!x.held.window->extend(until)) {
      end(id, x.held.window->why_lost());
      return;
    }
    x.attempt = 1;
    x.due = began + interval(*x.held.terms);
    if (auto bad = std::exchange(x.bad, nullptr); bad && bad->warned)
      report(x.held,
             {.kind = event_kind::window_safe,
              .tok = x.held.tok,
              .window_left = duration_cast<duration>(x.held.window->left())});
  } else if (!x.held.managed && !is_outage(got.code)) {
    // The call that waits gets the same refusal, and reports it.
    x.has_waiting_state = false;
  } else if (got.code == ec::fenced) {
    report(x.held, {.kind = event_kind::fenced,
                    .tok = x.held.tok,
                    .result = {.code = ec::fenced},
                    .operation = "Renew"});
    note_failure(got.detail);
    end(id, ec::fenced);
    return;
  } else if (got.code == ec::lease_expired) {
    note_failure(got.detail);
    end(id, ec::lease_window_exhausted, ec::lease_expired);
    return;
  } else {
    note_failure(to_string(got.code) + ": " + got.detail);
    auto wait
      = retry_wait(options_.retry, x.attempt, options_.random->fraction());
    // Never sleep through what is left of the window: a store that comes back
    // just before its end must be met by an attempt.
    wait = std::max(std::min(wait, left / 4), options_.retry.first);
    x.due = now + wait;
    ++x.attempt;
  }
  if (x.is_needless())
    return end(id, ec::none);
  arm(id, x);
}

void renewal::forget(const drop_hold& what) {
  const auto id = what.hold;
  auto pos = entries_.find(id);
  if (pos == entries_.end())
    return; // Found out here, too, or stopped before.
  if (what.cause == ec::none) {
    overruns_.watch(pos->second.held);
    pos->second.held.hold = nullptr;
    pos->second.held.managed = false;
    // A release may need the time that a renewal on its way still adds.
    if (pos->second.is_needless() && !pos->second.in_flight)
      end(id, ec::none);
    return;
  }
  if (!what.detail.empty())
    pos->second.troubled().last_error = what.detail;
  end(id, what.cause, what.also);
}

void renewal::give_up(lease_id id, std::string_view invariant) {
  auto& tok = entries_.at(id).held.tok;
  forget({id, ec::lease_window_exhausted, ec::none,
          broken(invariant, tok.work_id())});
}

void renewal::check_alarms() {
  // One more is for the clocks.
  if (alarms_.size() > entries_.size())
    return;
  std::vector<lease_id> forgotten;
  for (auto& [id, x] : entries_)
    if (!alarms_.contains(id))
      forgotten.push_back(id);
  for (auto id : forgotten)
    give_up(id, "an alarm watches each window");
}

void renewal::report(const keep& subject, const event_view& what) const {
  if (!subject.is_for_places)
    options_.observer->on_event(what);
}

void renewal::end(lease_id id, ec cause, ec also) {
  auto node = entries_.extract(id);
  alarms_.clear(id);
  // The LEASE must not end before the loss is reported.
  auto lease = entries_.empty() ? std::exchange(busy_lease_, nullptr) : nullptr;
  if (node.empty() || !node.mapped().held.hold)
    return;
  auto& x = node.mapped();
  x.held.window->lose(cause);
  // Another party may have found out first; its cause stands.
  cause = x.held.window->why_lost();
  // The window knows of checkpoints, too, which confirm as renewals do.
  auto confirmed = x.held.window->end() - window_time{x.held.terms->window()};
  auto silence = duration_cast<duration>(options_.clock->now() - confirmed);
  auto bad = x.bad ? std::move(*x.bad) : trouble{};
  send_exit(x.held.hold, fail(cause, bad.last_error, also));
  overruns_.watch(x.held);
  if (x.held.managed)
    report(x.held, {.kind = event_kind::lost,
                    .tok = x.held.tok,
                    .result = {cause, also, bad.last_error},
                    .attempt = bad.failures,
                    .span = silence});
}

bool renewal::is_abandoned() const {
  // Work may rely on the event of its loss alone.
  if (options_.observer->has_readers())
    return false;
  // Our own references: one here, one in the LEASE.
  constexpr int ours = 2;
  auto in_use = [](const auto& item) {
    const keep& x = item.second.held;
    if (x.is_for_places)
      return false;
    // Handles before monitors: a user may monitor, then drop the handle.
    return !x.hold || x.window.use_count() > ours
           || references_to(x.hold) > ours || hold::has_many_monitors(x.hold);
  };
  // Any message from or to the LEASE counts as a reference, so entries_ is up
  // to date if ours is the only one.
  return busy_lease_ && references_to(busy_lease_) == 1
         && std::ranges::none_of(entries_, in_use);
}

void renewal::arm(lease_id id, const entry& x) {
  auto next = clock().now()
              + duration_cast<time_point::duration>(x.held.window->until_end());
  if (x.held.managed && !(x.bad && x.bad->warned))
    next -= x.held.terms->warn_below;
  alarms_.set(id, std::min(x.next_attempt(), next));
}

} // namespace leasehold::internal
