// SPDX-License-Identifier: Apache-2.0
#include "leasehold/outbox/repeater.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/full_store.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

constexpr retry_policy round_pauses{100ms, 400ms, 0.2};

constexpr std::size_t calls_per_round = 64;

bool ends_lease(const backend::operation& op) {
  return op.kind == backend::op_kind::release
         || op.kind == backend::op_kind::forget;
}

} // namespace

repeater::repeater(lease_impl::base* self, outbox& out,
                   pending_releases& releases, const lease_options& options)
  : self_(self), outbox_(out), releases_(releases), options_(options) {
  // nop
}

void repeater::submit(backend::operation op, lease_window_ptr window,
                      const lease_terms_ptr& terms, repeats_ptr repeats,
                      on_attempt then) {
  auto id = ++last_serial_;
  if (op.kind == backend::op_kind::checkpoint) {
    writes_[window].checkpoints.insert(id);
  } else if (ends_lease(op)) {
    if (auto former = std::exchange(writes_[window].end, id); former != 0)
      calls_.at(former).until = time_point::min();
  }
  if (ends_lease(op) || repeats->ends_run)
    releases_.add(window, op.work_id, repeats);
  auto& x = calls_[id] = {std::move(op), std::move(window), terms,
                          std::move(repeats), std::move(then)};
  if (follows_checkpoints(x) && may_repeat(x))
    pause(id);
  else
    send(id);
}

bool repeater::may_repeat(const call& x) const {
  if (outbox_.is_closed() || self_->clock().now() >= x.until
      || (x.repeats && x.repeats->is_given_up))
    return false;
  // A release or a forget (a deletion of the record) may be retried until the
  // lease's time is up, even if the holder has marked the lease as lost before
  // then. Other calls need a lease that is still held.
  return ends_lease(x.op) ? x.window->until_end() > 0s : x.window->held();
}

bool repeater::follows_checkpoints(const call& x) const {
  auto pos = writes_.find(x.window);
  return x.repeats && ends_lease(x.op) && pos != writes_.end()
         && !pos->second.checkpoints.empty();
}

void repeater::send(serial id) {
  outbox_.submit(
    calls_.at(id).op, [this, id](backend::outcome& got, const send_time& sent) {
      auto& x = calls_.at(id);
      if (got.code == ec::fenced && x.is_in_doubt && ends_lease(x.op))
        explain_fence(id, got, sent);
      else
        on_outcome(id, got, sent);
    });
}

void repeater::explain_fence(serial id, backend::outcome got,
                             const send_time& sent) {
  auto conclude = [this, id, sent](backend::outcome result) {
    on_outcome(id, result, sent);
  };
  auto& op = calls_.at(id).op;
  // The history cannot show whether a forget, or the release of a lease whose
  // work never started, has taken effect. No work depends on the answer, so the
  // call counts as successful.
  if (op.kind == backend::op_kind::forget
      || op.reason == release_reason::unused)
    return conclude({});
  auto doubt = [conclude](const std::string& why) {
    conclude(failed_with<backend::outcome>(ec::unknown_outcome, why));
  };
  post(self_, list_request{{.work_id = op.work_id, .with_history = true}})
    .request(outbox_.store(), options_.store_timeout.value())
    .then(
      [conclude, doubt, op, got = std::move(got)](backend::listing& found) {
        if (is_outage(found.code))
          return doubt(found.detail);
        conclude(shows_release(found, op) ? backend::outcome{} : got);
      },
      [doubt](const caf::error& why) { doubt(render(why)); });
}

void repeater::on_outcome(serial id, backend::outcome& got,
                          const send_time& sent) {
  auto& x = calls_.at(id);
  if (!is_outage(got.code)) {
    auto is_back = x.failure && has_backlog_;
    if (got.ok() && x.op.kind == backend::op_kind::checkpoint)
      confirm_earlier(id, got, sent);
    finish(id, std::move(got), {sent});
    if (is_back)
      resume(paused_.size());
    return;
  }
  x.until = std::min<time_point>(x.until, sent.actor + x.terms->ttl);
  // If an earlier attempt is in doubt, `unavailable` would wrongly promise that
  // nothing was stored.
  if (x.is_in_doubt)
    got.code = ec::unknown_outcome;
  x.is_in_doubt = got.code == ec::unknown_outcome;
  if (!may_repeat(x) || (!ends_lease(x.op) && says_store_is_full(got.detail)))
    return finish(id, std::move(got), {sent});
  x.op = backend::operation::repeat_of(std::move(x.op));
  x.failure = std::make_unique<backend::outcome>(got);
  if (x.repeats)
    x.repeats->note_error(to_error(got));
  if (ends_lease(x.op))
    failed_ends_[x.op.work_id] = id;
  releases_.note_delay(x.window);
  pause(id);
  x.then(got, {.sent = sent, .is_last = false});
}

void repeater::confirm_earlier(serial id, const backend::outcome& got,
                               const send_time& sent) {
  auto& all = writes_.at(calls_.at(id).window).checkpoints;
  for (auto pos = all.begin(); *pos != id;)
    if (auto earlier = *pos++; paused_.erase(earlier) > 0)
      finish(earlier, got, {.sent = sent, .was_sent = false});
}

void repeater::finish(serial id, backend::outcome got, const attempt& how) {
  auto& x = calls_.at(id);
  // If a final checkpoint is fenced, no release follows, so the pending release
  // is over.
  auto is_over = got.code == ec::fenced;
  if (got.ok() && x.repeats && x.repeats->ends_run && !ends_lease(x.op))
    x.window->extend(how.sent.window + x.terms->window());
  // Call back before erasing the call, so that `close` still finds it if an
  // observer throws.
  x.then(got, how);
  if (auto pos = writes_.find(x.window); pos != writes_.end()) {
    auto& [checkpoints, end] = pos->second;
    auto was_checkpoint = checkpoints.erase(id) > 0;
    if (end == id) {
      end = 0;
      is_over = true;
    }
    if (checkpoints.empty() && end == 0)
      writes_.erase(pos);
    else if (was_checkpoint && checkpoints.empty() && paused_.erase(end) > 0)
      send(end);
  }
  if (is_over)
    releases_.remove(x.window);
  if (x.failure && ends_lease(x.op))
    failed_ends_.erase(x.op.work_id);
  calls_.erase(id);
  if (how.was_sent && got.ok() && paused_.empty())
    rounds_ = 0;
  if (paused_.empty())
    keep_alive_ = nullptr;
}

void repeater::pause(serial id) {
  paused_.insert(id);
  plan_round();
}

void repeater::plan_round() {
  if (paused_.empty())
    return;
  keep_alive_ = caf::actor_cast<caf::strong_actor_ptr>(self_->address());
  if (round_.size() == 0)
    round_.set(
      0, self_->clock().now()
           + retry_wait(round_pauses, ++rounds_, options_.random->fraction()));
  round_.arm(self_, lease_impl{self_});
}

void repeater::on_wake() {
  if (round_.pop_due(self_->clock().now()))
    resume(calls_per_round);
  plan_round();
}

void repeater::resume(std::size_t most) {
  std::vector<serial> ids{paused_.begin(), paused_.end()};
  if (ids.size() > most)
    std::rotate(ids.begin(), std::ranges::lower_bound(ids, next_turn_),
                ids.end());
  has_backlog_ = false;
  for (auto id : ids) {
    // Finishing a checkpoint earlier in this loop may have sent this release.
    if (!paused_.contains(id))
      continue;
    auto& x = calls_.at(id);
    if (!may_repeat(x)) {
      paused_.erase(id);
      if (x.failure)
        finish(id, *x.failure, {.sent = {}, .was_sent = false});
      else
        send(id);
    } else if (most == 0) {
      has_backlog_ = true;
    } else if (!follows_checkpoints(x)) {
      --most;
      next_turn_ = id + 1;
      paused_.erase(id);
      send(id);
    }
  }
}

void repeater::hurry_release(const std::string& work_id) {
  if (failed_ends_.empty())
    return;
  if (auto pos = failed_ends_.find(work_id);
      pos != failed_ends_.end() && paused_.erase(pos->second) > 0)
    send(pos->second);
}

void repeater::give_up(
  const std::function<bool(const lease_window_ptr&)>& is_hit) {
  for (auto& [id, x] : calls_)
    if (is_hit(x.window))
      x.until = time_point::min();
  resume(0);
}

void repeater::close() {
  for (auto& [id, x] : std::exchange(calls_, {})) {
    auto none = failed_with<backend::outcome>(ec::unknown_outcome,
                                              "the lease actor ended");
    x.then(none, {.sent = {}, .was_sent = false});
  }
  writes_.clear();
  paused_.clear();
  keep_alive_ = nullptr;
}

} // namespace leasehold::internal
