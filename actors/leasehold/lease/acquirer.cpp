// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/acquirer.hpp"

#include "leasehold/lease/refusals.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/support/request_id.hpp"
#include "leasehold/waiting/refusals.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// After a lost reply, the caller has this long to try again and recover its
// grant. Then the LEASE gives the grant back.
constexpr duration caller_retry_time = 2s;

// How long a process may pass a lease directly from one of its callers to the
// next, before other processes get a chance.
constexpr caf::actor_clock::duration_type local_turn = 10ms;

} // namespace

acquirer::acquirer(lease_impl::base* self, outbox& out, repeater& again,
                   pending_releases& releases, state_fetcher& states,
                   record_calls& calls, lines& all,
                   const lease_options& options, installer install)
  : self_(self), outbox_(out), repeater_(again), releases_(releases),
    states_(states), lines_(all), options_(options),
    install_(std::move(install)),
    terms_(std::make_shared<lease_terms>(default_terms(options))),
    turns_(self, calls, all, std::bind_front(&acquirer::on_look, this)) {
  // nop
}

void acquirer::start(grant_call wanted) {
  const auto& request = wanted.request;
  if (auto why = check_work_id(request.work_id))
    return wanted.refuse(std::move(why));
  acquisition x;
  x.terms = terms_;
  if (request.ttl > duration::zero()) {
    auto own = own_terms(request.ttl, request.renew);
    if (!own)
      return wanted.refuse(std::move(own.error()));
    x.terms = std::make_shared<lease_terms>(*own);
  }
  auto id = ++last_id_;
  static_cast<grant_call&>(x) = std::move(wanted);
  if (x.request.poll <= duration::zero())
    x.request.poll = default_poll;
  x.request.poll = std::min(x.request.poll, max_duration);
  if (x.request.timeout > duration::zero())
    x.deadline
      = self_->clock().now() + std::min(x.request.timeout, max_duration);
  if (x.request.ticket != 0)
    tickets_.emplace(x.request.ticket, id);
  if (x.request.wait)
    queues_[x.request.work_id].ids.insert(id);
  auto& call = acquisitions_.emplace(id, std::move(x)).first->second;
  if (is_first(id, call))
    attempt(id);
  else
    arm(id, call);
  alarms_.arm(self_, lease_impl{self_});
}

void acquirer::cancel(const cancel_acquire& request) {
  auto [first, last] = tickets_.equal_range(request.ticket);
  for (auto [ticket, id] : std::vector(first, last)) {
    auto& x = acquisitions_.at(id);
    if (request.after_attempt && (x.in_flight || x.outage.is_in_doubt())) {
      x.cancelled = true;
      states_.conclude(x.fetch);
    } else {
      abandon(id, cancelled_acquire(x.request.work_id), overtime);
    }
  }
}

void acquirer::attempt(std::uint64_t id) {
  auto& x = acquisitions_.at(id);
  if (x.is_in_line)
    return;
  // An attempt in doubt may have got the lease, so its repetition cannot wait.
  if (x.outage.is_in_doubt() || turns_.lets_try(x.request))
    return attempt_now(id);
  x.is_in_line = true;
  x.local_handoff = false;
  in_line_.emplace(x.request.work_id, id);
  arm(id, x);
}

void acquirer::on_look(const std::string& work_id,
                       const std::string& first_holder) {
  std::vector<std::uint64_t> ids;
  for (auto pos = in_line_.lower_bound({work_id, 0});
       pos != in_line_.end() && pos->first == work_id; ++pos)
    ids.push_back(pos->second);
  for (auto id : ids) {
    auto pos = acquisitions_.find(id);
    if (pos == acquisitions_.end() || !pos->second.is_in_line)
      continue;
    if (is_gone(pos->second.caller))
      refuse(id, cancelled_acquire(work_id));
    else if (first_holder.empty())
      attempt_now(id);
    else if (!pos->second.request.wait)
      refuse_as_held(id, describe_waiter(work_id, first_holder));
    else
      pos->second.outage.on_answer();
  }
}

void acquirer::refuse_as_held(std::uint64_t id, std::string detail) {
  const auto& request = acquisitions_.at(id).request;
  auto is_next = request.style == wait_style::standby
                 && turns_.expects_turn(request.work_id);
  refuse(id, request.is_nested ? own_lock_refusal(request.work_id)
                               : fail(ec::lease_held, std::move(detail),
                                      is_next ? ec::busy : ec::none));
}

void acquirer::leave_line(const std::string& work_id) {
  turns_.end_wait(work_id);
  if (!in_line_.empty())
    on_look(work_id, {});
}

void acquirer::attempt_now(std::uint64_t id) {
  auto& x = acquisitions_.at(id);
  if (std::exchange(x.is_in_line, false))
    in_line_.erase({x.request.work_id, id});
  x.in_flight = true;
  arm(id, x);
  // If a release of this unit waits for a retry, send it first. Otherwise the
  // attempt would find the lease still held by this process.
  repeater_.hurry_release(x.request.work_id);
  unanswered attempted;
  auto node = unanswered_.extract(x.request.work_id);
  if (node && node.mapped().is_run == x.request.is_run)
    attempted = node.mapped();
  else
    attempted.request = new_request_id(*options_.random);
  // The grant of a lock must not serve a run, nor the reverse. So one that an
  // earlier attempt may have got is given back.
  if (node && node.mapped().is_run != x.request.is_run)
    submit(0, x.request.work_id, node.mapped(), true);
  attempted.is_run = x.request.is_run;
  attempted.ttl = x.terms->ttl;
  x.due_ignored = ec::none;
  if (x.request.due_is_optional && no_rules_ != ec::none
      && self_->clock().now() < no_rules_until_)
    x.due_ignored = no_rules_;
  attempted.due
    = x.due_ignored == ec::none ? x.request.due : backend::due_rule{};
  attempted.skips_retired = x.request.skips_retired;
  submit(id, x.request.work_id, attempted,
         x.request.repeats != acquire_repeats::never);
}

void acquirer::submit(std::uint64_t id, const std::string& work_id,
                      unanswered attempted, bool resolves_doubt) {
  // While another acquire is in flight, a large checkpoint is fetched
  // separately, so that many of them do not arrive at once.
  auto op = backend::operation::acquire(
    work_id, options_.holder_id, attempted.ttl, attempted.request,
    {.contact = options_.contact,
     .due = attempted.due,
     .skips_retired = attempted.skips_retired,
     .may_defer_state = in_flight_ > 0,
     .is_run = attempted.is_run});
  ++in_flight_;
  if (resolves_doubt)
    settle_by_ = std::max(settle_by_,
                          attempted.doubt_since.value_or(self_->clock().now())
                            + outage_wait::settle_limit(
                              attempted.ttl, options_.store_timeout.value()));
  auto conclude = [this, id, attempted, resolves_doubt](
                    const std::string& unit, backend::outcome& got,
                    const send_time& sent) mutable {
    --in_flight_;
    // A grant whose reply was lost lapses within one ttl.
    attempted.until = self_->clock().now() + attempted.ttl;
    if (resolves_doubt && got.code == ec::unknown_outcome
        && !attempted.doubt_since)
      attempted.doubt_since = sent.actor;
    // An ending LEASE gives up once it knows that the outage is a long one.
    if (after_attempts_ && attempted.doubt_since
        && sent.actor - *attempted.doubt_since
             >= outage_wait::doubt_limit(attempted.ttl))
      attempted.doubt_since.reset();
    on_attempt(id, unit, attempted, got, sent);
    if (attempted.doubt_since && is_outage(got.code) && !outbox_.is_closed())
      schedule_doubt_check();
    end_if_settled();
  };
  auto then = [this, id, conclude, unit = op.work_id](
                backend::outcome& got, const send_time& sent) mutable {
    if (got.deferred_bytes != 0)
      fetch_state(id, unit, got, sent, std::bind_front(conclude, unit));
    else
      conclude(unit, got, sent);
  };
  outbox_.submit(std::move(op), std::move(then));
}

void acquirer::fetch_state(std::uint64_t id, const std::string& work_id,
                           backend::outcome& got, const send_time& sent,
                           outbox::on_outcome then) {
  if (auto pos = acquisitions_.find(id); pos != acquisitions_.end()) {
    auto& x = pos->second;
    x.lacks_state = true;
    if (!x.cancelled) {
      auto tok = token_access::make(work_id, options_.holder_id, got.number,
                                    got.expires_us);
      x.fetch
        = states_.fetch(tok, x.terms, std::move(got), sent, std::move(then));
      return;
    }
  }
  got.deferred_bytes = 0;
  then(got, sent);
}

void acquirer::schedule_doubt_check() {
  if (!alarms_.contains(0))
    alarms_.set(0, self_->clock().now() + outage_wait::pause);
  alarms_.arm(self_, lease_impl{self_});
}

void acquirer::resolve_doubtful_attempts() {
  auto now = self_->clock().now();
  for (auto pos = unanswered_.begin(); pos != unanswered_.end();) {
    auto own = pos++;
    auto& [work_id, x] = *own;
    if (x.doubt_since && now >= *x.doubt_since + x.ttl)
      x.doubt_since.reset();
    if (!x.doubt_since)
      continue;
    if (!after_attempts_ && !debts_.contains(x.debt)
        && now < x.until - x.ttl + caller_retry_time) {
      schedule_doubt_check();
      continue;
    }
    // Erase the entry, because a caller that reused this request ID would share
    // the grant that is about to be given back.
    submit(0, work_id, x, true);
    unanswered_.erase(own);
  }
}

void acquirer::end_if_settled() {
  if (!after_attempts_)
    return;
  auto is_in_doubt = [](auto& x) { return x.second.doubt_since.has_value(); };
  if (self_->clock().now() < settle_by_
      && (in_flight_ > 0 || std::ranges::any_of(unanswered_, is_in_doubt)))
    schedule_doubt_check();
  else
    std::exchange(after_attempts_, nullptr)();
}

void acquirer::on_attempt(std::uint64_t id, const std::string& work_id,
                          unanswered attempted, backend::outcome& got,
                          const send_time& sent) {
  if (retries_without_rule(id, got))
    return;
  tell_from_timeout(got);
  token tok;
  if (got.ok())
    tok = token_access::make(work_id, options_.holder_id, got.number,
                             got.expires_us);
  auto pos = acquisitions_.find(id);
  if (got.code == ec::not_due && pos != acquisitions_.end())
    got.detail = describe_due(work_id, pos->second.request.due, got);
  outbox_.report({.kind = event_kind::acquire,
                  .tok = tok,
                  .work_id = work_id,
                  .found = got.previous},
                 got, sent);
  if (debts_.contains(id))
    attempted.debt = id;
  if (got.ok() ? pos != acquisitions_.end()
               : !is_outage(got.code) || !attempted.doubt_since)
    settle_debt(attempted.debt);
  // Even an attempt that never reached the store may be the retry of one that
  // did, so keep its request ID until the store answers.
  if (is_outage(got.code))
    if (auto& known = unanswered_[work_id]; id == 0 || !known.doubt_since)
      known = attempted;
  if (pos != acquisitions_.end() && is_gone(pos->second.caller)) {
    refuse(id, cancelled_acquire(work_id));
    pos = acquisitions_.end();
  }
  if (pos == acquisitions_.end()) {
    // The call has timed out or was cancelled meanwhile.
    if (got.ok())
      give_back(undo(tok, got.previous.exit), attempted);
    return;
  }
  auto& x = pos->second;
  x.fetch = 0;
  if (std::exchange(x.lacks_state, false) && x.cancelled && got.ok())
    return give_back(undo(tok, got.previous.exit), attempted, id);
  x.in_flight = false;
  auto local_handoff = std::exchange(x.local_handoff, false);
  if (!is_outage(got.code))
    x.outage.on_answer();
  else if (waits_out(id, got, sent))
    return;
  // A call that retries through outages gets here if it was cancelled. If a
  // lost reply may have granted it the lease, it reports the outage. Otherwise
  // (`would_go_on`) it reports the cancellation.
  auto would_go_on = is_outage(got.code) && !x.outage.is_in_doubt()
                     && x.request.repeats > acquire_repeats::in_doubt;
  if (got.ok()) {
    // The expiry dates the token, even if a repeated attempt has recovered it.
    jumps_.on_grant(
      got.number, got.expires_us - attempted.ttl.count(),
      std::chrono::ceil<duration>(self_->clock().now() - sent.actor).count());
    if (auto queue = queues_.find(work_id);
        queue != queues_.end() && !local_handoff)
      queue->second.turn_began = self_->clock().now();
    auto won = install_(tok, x.terms, x.request, got, sent);
    // The next waiter will hear of the release, and needs no quick poll.
    if (auto style = x.request.style;
        won && style != wait_style::plain && style != wait_style::standby)
      x.next_poll = next_poll_time(x.request, x.terms->ttl);
    auto call = take(id);
    leave_line(work_id);
    if (won) {
      won->due_ignored = call.due_ignored;
      call.promise.deliver(std::move(*won));
    } else {
      give_back(undo(tok, got.previous.exit), attempted);
      call.promise.deliver(
        fail(ec::lease_window_exhausted,
             "the grant of " + printable(work_id)
               + " arrived after its window had closed; use a longer ttl"));
    }
  } else if (x.cancelled && (got.code == ec::lease_held || would_go_on)) {
    refuse(id, cancelled_acquire(work_id));
  } else if (got.code == ec::lease_held && x.is_in_overtime && x.request.wait) {
    time_out(id);
  } else if (got.code == ec::lease_held && x.freed_meanwhile) {
    x.freed_meanwhile = false;
    turns_.on_refusal(x.request, got);
    attempt(id);
  } else if (got.code == ec::lease_held && x.request.wait) {
    wait_behind(id, got, sent);
  } else if (got.code == ec::lease_held) {
    turns_.on_refusal(x.request, got);
    refuse_as_held(id, describe_holder(work_id, got));
  } else {
    // `not_due` means that the lease is free, so the next waiter need not wait
    // for its poll.
    if (got.code == ec::not_due)
      x.freed_meanwhile = true;
    if (!queues_.contains(work_id))
      leave_line(work_id);
    refuse(id, to_error(got));
  }
}

bool acquirer::waits_out(std::uint64_t id, const backend::outcome& got,
                         const send_time& sent) {
  auto& x = acquisitions_.at(id);
  auto now = self_->clock().now();
  // A call that was cancelled only makes sure that it leaves no grant behind.
  auto rule = x.cancelled
                ? std::min(x.request.repeats, acquire_repeats::in_doubt)
                : x.request.repeats;
  if (!x.outage.outlasts(to_error(got), rule, x.terms->ttl, sent.actor, now))
    return false;
  if (x.is_in_overtime) {
    time_out(id);
    return true;
  }
  // Align the retries of all calls, so that they share one store request.
  x.next_poll
    = now + outage_wait::pause - now.time_since_epoch() % outage_wait::pause;
  arm(id, x);
  alarms_.arm(self_, lease_impl{self_});
  return true;
}

bool acquirer::retries_without_rule(std::uint64_t id,
                                    const backend::outcome& got) {
  if (got.also != ec::schema_outdated && got.code != ec::invalid_argument)
    return false;
  auto pos = acquisitions_.find(id);
  if (pos == acquisitions_.end() || !pos->second.request.due_is_optional
      || pos->second.due_ignored != ec::none)
    return false;
  no_rules_ = got.also == ec::schema_outdated ? got.also : got.code;
  // The store cannot apply a due rule (a condition on when the lease may be
  // acquired). Leave out optional ones for a minute, and then try them again,
  // since the store's table may have been upgraded.
  no_rules_until_ = self_->clock().now() + 1min;
  attempt_now(id);
  return true;
}

void acquirer::give_back(backend::operation op, const unanswered& attempted,
                         std::uint64_t id) {
  auto window = releases_.new_debt(attempted.until - self_->clock().now());
  auto copy = op;
  repeater_.submit(
    std::move(copy), std::move(window), terms_, nullptr,
    [this, id, debt = attempted.debt,
     op = std::move(op)](backend::outcome& got, const repeater::attempt& how) {
      if (how.was_sent) {
        auto tok = token_access::make(op.work_id, op.holder_id, op.number, 0);
        outbox_.report(
          {.kind = event_kind::release, .tok = tok, .exit = op.exit}, got,
          how.sent);
        if (is_released(got.code))
          on_free(op.work_id);
      }
      if (how.is_last)
        settle_debt(debt);
      if (how.is_last && acquisitions_.contains(id))
        refuse(id, cancelled_acquire(op.work_id));
    });
}

void acquirer::on_deadline(std::uint64_t id, acquisition& x) {
  // However short its timeout, a call gets a lease that is free. The waiter
  // before it may be dead.
  if (x.is_in_line && !x.is_in_overtime)
    attempt_now(id);
  if (!x.in_flight || x.is_in_overtime)
    return time_out(id);
  x.is_in_overtime = true;
  x.deadline = self_->clock().now() + overtime;
  arm(id, x);
}

void acquirer::time_out(std::uint64_t id) {
  auto& x = acquisitions_.at(id);
  auto why = x.outage.error();
  if (!why)
    why = timeout_of_claim({x.request.work_id}, x.request.timeout);
  abandon(id, std::move(why), options_.store_timeout.value());
}

void acquirer::abandon(std::uint64_t id, caf::error why, duration limit) {
  auto& x = acquisitions_.at(id);
  auto lost = unanswered_.find(x.request.work_id);
  auto is_in_doubt = lost != unanswered_.end() && lost->second.doubt_since;
  if (!x.in_flight && !is_in_doubt)
    return refuse(id, std::move(why));
  if (!x.in_flight)
    lost->second.debt = id;
  limit = std::min(limit, max_duration);
  // The debt comes first, because the answer may make the process exit.
  auto window = releases_.new_debt(limit);
  debts_[id] = window;
  releases_.add(window, x.request.work_id, nullptr);
  refuse(id, std::move(why));
  if (debts_.contains(id))
    alarms_.set(id, self_->clock().now() + limit);
  alarms_.arm(self_, lease_impl{self_});
}

void acquirer::settle_debt(std::uint64_t id) {
  if (auto node = debts_.extract(id)) {
    alarms_.clear(id);
    releases_.remove(node.mapped());
  }
}

void acquirer::refuse(std::uint64_t id, caf::error why) {
  auto call = take(id);
  states_.conclude(call.fetch);
  call.promise.deliver(std::move(why));
  // This call will not use the news that the lease is free, so let the next
  // waiter try.
  if (call.freed_meanwhile)
    on_free(call.request.work_id);
}

acquirer::acquisition acquirer::take(std::uint64_t id) {
  auto result = std::move(acquisitions_.extract(id).mapped());
  alarms_.clear(id);
  if (result.is_in_line)
    in_line_.erase({result.request.work_id, id});
  auto [first, last] = tickets_.equal_range(result.request.ticket);
  if (auto own
      = std::find_if(first, last, [id](auto& x) { return x.second == id; });
      own != last)
    tickets_.erase(own);
  auto queue = queues_.find(result.request.work_id);
  if (!result.request.wait || queue == queues_.end())
    return result;
  auto& ids = queue->second.ids;
  auto was_first = *ids.begin() == id;
  ids.erase(id);
  if (ids.empty()) {
    queues_.erase(queue);
    leave_line(result.request.work_id);
  } else if (was_first) {
    auto next = *ids.begin();
    auto& x = acquisitions_.at(next);
    // The next waiter inherits the state of the outage, including any grant
    // that is in doubt.
    x.outage = result.outage;
    // Inherit the poll time, so that waiters that give up early cannot postpone
    // the poll forever.
    x.next_poll = self_->clock().now() + x.request.poll;
    if (result.next_poll != time_point{})
      x.next_poll = std::min(x.next_poll, result.next_poll);
    if (result.is_in_line)
      x.next_poll = self_->clock().now();
    arm(next, x);
    alarms_.arm(self_, lease_impl{self_});
  }
  return result;
}

void acquirer::on_free(const std::string& work_id) {
  auto queue = queues_.find(work_id);
  if (queue == queues_.end())
    return;
  auto first = *queue->second.ids.begin();
  auto& x = acquisitions_.at(first);
  if (x.in_flight)
    x.freed_meanwhile = true;
  else
    attempt(first);
}

void acquirer::on_notification(const freed& what) {
  for (auto& work_id : what.work_ids)
    on_free(work_id);
  if (what.work_ids.empty())
    for (auto& [work_id, queue] : queues_)
      on_free(work_id);
}

void acquirer::hand_off(const std::string& work_id) {
  auto pos = queues_.find(work_id);
  if (pos == queues_.end())
    return;
  auto first = *pos->second.ids.begin();
  auto& x = acquisitions_.at(first);
  if (!lines_.store_notifies() || x.in_flight || x.is_in_line
      || self_->clock().now() >= pos->second.turn_began + local_turn)
    return;
  x.local_handoff = true;
  attempt(first);
}

bool acquirer::is_first(std::uint64_t id, const acquisition& x) {
  return !x.request.wait || *queues_.at(x.request.work_id).ids.begin() == id;
}

void acquirer::arm(std::uint64_t id, const acquisition& x) {
  auto polls = !x.in_flight && !x.is_in_line && x.next_poll != time_point{}
               && is_first(id, x);
  if (polls && x.deadline)
    alarms_.set(id, std::min(x.next_poll, *x.deadline));
  else if (polls)
    alarms_.set(id, x.next_poll);
  else if (x.deadline)
    alarms_.set(id, *x.deadline);
  else
    alarms_.clear(id);
}

void acquirer::on_wake() {
  auto now = self_->clock().now();
  while (auto id = alarms_.pop_due(now)) {
    if (*id == 0) {
      end_if_settled();
      resolve_doubtful_attempts();
      continue;
    }
    if (debts_.contains(*id)) {
      settle_debt(*id);
      continue;
    }
    auto& x = acquisitions_.at(*id);
    if (x.deadline && *x.deadline <= now)
      on_deadline(*id, x);
    else if (!x.in_flight && is_first(*id, x))
      attempt(*id);
  }
  alarms_.arm(self_, lease_impl{self_});
}

void acquirer::close() {
  turns_.close();
  in_line_.clear();
  queues_.clear();
  tickets_.clear();
  alarms_.clear();
  after_attempts_ = nullptr;
  for (auto& [id, call] : std::exchange(acquisitions_, {})) {
    call.promise.deliver(ended_error());
    states_.conclude(call.fetch);
  }
}

void acquirer::after_attempts(std::function<void()> then) {
  after_attempts_ = std::move(then);
  settle_by_ = std::max(settle_by_, self_->clock().now() + 1s);
  end_if_settled();
}

void acquirer::prune() {
  auto now = self_->clock().now();
  auto is_over = [now](const auto& x) { return x.second.until < now; };
  std::erase_if(unanswered_, is_over);
}

} // namespace leasehold::internal
