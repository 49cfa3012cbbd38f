// SPDX-License-Identifier: Apache-2.0
//
// How an entity moves between its phases, acquires its lease and starts its
// worker.
#include "leasehold/entities/activation.hpp"

#include "leasehold/entities/delivery.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/worker/family.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// How often an entity asks for a lease that its last holder still has.
constexpr duration entity_poll = 200ms;

constexpr retry_policy entity_retries{50ms, 500ms, 0.2};

// How long a worker has to end after stop_mode::now.
constexpr duration hurried_grace = 500ms;

// The most workers that are stopped at the same time. More would be slow, as
// the scheduler of CAF 0.17 walks its whole queue for each job that it steals.
constexpr std::size_t max_stopping = 1024;

} // namespace

std::size_t activation_context::count(entity_phase first,
                                      entity_phase last) const {
  return std::accumulate(in_phase.begin() + std::to_underlying(first),
                         in_phase.begin() + std::to_underlying(last) + 1,
                         std::size_t{0});
}

bool activation_context::has_room() const {
  return count(entity_phase::acquiring, entity_phase::releasing)
         < host.options.max_active;
}

bool activation_context::may_stop() const {
  return in_phase[std::to_underlying(entity_phase::stopping)] < max_stopping;
}

activation::activation(activation_context& shared, std::uint64_t number,
                       hosted_shard& shard, const std::string& name)
  : serial(number), home(shard), id(name),
    shared_(shared), state_{.is_singleton = shared.host.is_singleton()},
    queue_(shard.pending) {
  ++shared_.in_phase[std::to_underlying(state_.phase)];
}

activation::~activation() {
  --shared_.in_phase[std::to_underlying(state_.phase)];
  auto& lease = shared_.host.options.lease;
  if (worker_)
    caf::anon_send_exit(worker_, caf::exit_reason::kill);
  if (control_)
    control_->link->refuse(fail(ec::cancelled, "its host actor failed"));
  if (state_.phase == entity_phase::acquiring)
    post_anon(lease, cancel_acquire{shared_.first_ticket + serial});
  else if (control_)
    post_anon(lease, stop_request{tok_});
}

std::string activation::name() const {
  return std::string{entity_name(work_id_of(shared_.host.options, id))};
}

// -- steps --------------------------------------------------------------------

entity_effect activation::step(const entity_events::any& event) {
  auto [after, effect] = next(state_, event);
  if (effect == entity_effect::illegal) {
    broken("event " + std::to_string(event.index())
             + " can happen to an entity that is " + to_string(state_.phase),
           name());
    if (window_)
      window_->lose(ec::lease_window_exhausted);
  }
  --shared_.in_phase[std::to_underlying(state_.phase)];
  ++shared_.in_phase[std::to_underlying(after.phase)];
  state_ = after;
  return effect;
}

entity_effect activation::advance(host_time now) {
  for (;;) {
    auto is_open = home.is_open();
    if (!is_open)
      return_waiting();
    else if (now >= queue_.first_deadline())
      expire_waiting(now);
    if (state_.phase == entity_phase::stopping && shared_.host.is_hurried)
      due_ = std::min<host_time>(due_, now + hurried_grace);
    if (now >= quiet_at_ && state_.phase == entity_phase::idle
        && !state_.is_leaving && !state_.is_down
        && (queue_.empty() || !queue_.front().marker)) {
      quiet_at_ = host_time::max();
      alarm_->let_go();
    }
    auto before = state_;
    auto effect = step(circumstances(now, is_open));
    carry_out(effect, before, now);
    if (ends_turn(effect))
      return effect;
  }
}

host_time activation::next_advance(host_time now) const {
  auto result = queue_.first_deadline();
  // `due_` and `quiet_at_` need no timer once they have passed: `advance` has
  // then done all it can, and the entity waits for a message.
  for (auto when : {due_, quiet_at_})
    if (when > now)
      result = std::min(result, when);
  return result;
}

entity_events::recheck activation::circumstances(host_time now,
                                                 bool is_open) const {
  auto is_due = now >= due_;
  return {
    .head = head(),
    .is_due = is_due,
    .must_leave
    = !is_open
      && (!state_.is_singleton || (home.session && home.session->stop_reason)),
    .is_hurried = shared_.host.is_hurried,
    .is_held = window_ && window_->held_cheaply(safe_tick_)
               && !(alarm_ && alarm_->failure()),
    .is_promised = (is_due || state_.is_down) && is_promised(),
    .has_room = state_.phase == entity_phase::waiting && shared_.has_room(),
    .may_stop = shared_.may_stop(),
    .may_release = state_.phase == entity_phase::closing && may_release(is_due),
  };
}

queue_head activation::head() const {
  if (queue_.empty())
    return queue_head::none;
  if (alarm_
      && (alarm_->is_awaited()
          || (state_.phase == entity_phase::granted
              && shared_.host.options.reads_alarms && !alarm_->is_loaded())))
    return queue_head::blocked;
  auto& marker = queue_.front().marker;
  if (!marker)
    return queue_head::ready;
  return alarm_ ? alarm_->verdict_on(marker) : queue_head::unchecked_alarm;
}

void activation::carry_out(entity_effect effect, const entity_state& before,
                           host_time now) {
  auto& host = shared_.host;
  switch (effect) {
    case entity_effect::none:
    case entity_effect::illegal:
    case entity_effect::remove:
    case entity_effect::await_room:
    case entity_effect::await_stop:
      return;
    case entity_effect::cancel_acquire:
      return post(host.self, cancel_acquire{shared_.first_ticket + serial,
                                            !host.is_hurried})
        .send(host.options.lease);
    case entity_effect::acquire:
      return acquire();
    case entity_effect::check_alarm:
      return alarm().check(queue_.front().marker);
    case entity_effect::drop_alarm:
      return alarm().drop(queue_.pop().marker);
    case entity_effect::start_worker:
      return start_worker(now);
    case entity_effect::dispatch:
      return dispatch(now);
    case entity_effect::extend:
      due_ = now + host.options.timeout;
      return;
    case entity_effect::time_out:
      return time_out();
    case entity_effect::stop_worker:
      return stop_worker(state_.is_singleton
                           ? home.session->stop_reason
                           : caf::error{caf::exit_reason::user_shutdown});
    case entity_effect::kill_worker:
      control_->end_grace(caf::exit_reason::kill);
      return stop_worker(caf::exit_reason::kill);
    case entity_effect::abandon_worker:
      return abandon_worker();
    case entity_effect::conclude:
      return conclude(before);
    case entity_effect::return_grant:
      return return_grant();
    case entity_effect::release:
      return release();
    case entity_effect::rest:
      return rest();
  }
}

void activation::on_answer(relayed_answer& got, host_time now) {
  if (got.key.count != calls_)
    return;
  if (state_.phase == entity_phase::acquiring) {
    on_acquired(got.content, now);
  } else if (state_.has_call && may_have_begun()) {
    on_reply(std::move(got.content), now);
  } else if (state_.phase == entity_phase::closing) {
    end_->awaits_state = false;
    if (auto* found = content_as<prior>(got.content))
      end_->state = digest_of_state(found->state);
  } else if (state_.phase == entity_phase::releasing) {
    auto code = lease_code(error_in(got.content));
    on_released({tok_,
                 code,
                 ec::none,
                 {},
                 code == ec::none ? exit_mode::finished : exit_mode::none});
  }
}

// -- the start of a run -------------------------------------------------------

void activation::acquire() {
  auto& host = shared_.host;
  acquire_request what{.work_id = work_id_of(host.options, id),
                       .wait = true,
                       .poll = entity_poll,
                       .spread = entity_poll / 5,
                       .ticket = shared_.first_ticket + serial,
                       .repeats = acquire_repeats::in_doubt,
                       .style = wait_style::standby};
  due_ = host_time::max();
  shared_.requests.ask<grant>(host.options.lease, next_key(), std::move(what),
                              host.self->context());
}

void activation::on_acquired(caf::message& got, host_time now) {
  auto& options = shared_.host.options;
  if (auto* won = content_as<grant>(got))
    return on_granted({won->tok, std::move(won->found), std::move(won->hold),
                       won->window, options.lease, slot_actor{},
                       std::make_shared<work_control>(won->window)});
  step(entity_events::refused{});
  auto why = error_in(got);
  auto code = lease_code(why);
  // Do not report `cancelled` as a problem. It means that this actor has
  // cancelled the acquire itself, or that the LEASE has ended.
  if (code != ec::cancelled)
    problem_ = std::make_unique<std::string>(render(why));
  if (!is_outage(code) && !is_loss(code) && code != ec::cancelled)
    refuse_waiting("it cannot start: " + *problem_, code);
  due_
    = now + retry_wait(entity_retries, ++attempts_, options.random->fraction());
}

void activation::on_granted(assignment job) {
  step(entity_events::granted{});
  problem_.reset();
  attempts_ = 0;
  tok_ = job.tok;
  window_ = job.window;
  safe_tick_ = 0;
  control_ = job.control;
  control_->link = std::make_shared<detail::entity_link>(serial);
  found_exit_ = job.found.exit;
  found_state_ = digest_of_state(job.found.state);
  job.slot = slot_actor{host_impl{shared_.host.self}};
  job_ = std::make_unique<assignment>(std::move(job));
  if (shared_.host.options.reads_alarms && may_have_alarm())
    alarm().hold();
}

std::uint64_t
activation::digest_of_state(const std::optional<std::string>& state) const {
  if (!state)
    return 0;
  return found_exit_ == exit_mode::retired ? digest_of(*state) | 1 : 1;
}

void activation::start_worker(host_time now) {
  auto& host = shared_.host;
  due_ = now + host.options.idle;
  std::optional<work_result> failure;
  worker_ = start_work(host.options.make, host.self->system(),
                       std::move(*std::exchange(job_, nullptr)),
                       host.options.timeout, failure);
  if (!worker_) {
    end().reported = std::move(failure);
    return on_worker_down({});
  }
  gate_ = detail::gate::of(worker_);
  shared_.workers.emplace(worker_.id(), serial);
  worker_->attach_functor([to = host.self->address(), own = worker_.id(),
                           control = control_](const caf::error& why) {
    control->family().after_children([to, own, why] {
      tell_host(to, entity_down{own, why});
    });
  });
}

} // namespace leasehold::internal
