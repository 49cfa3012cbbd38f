// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/outbox/pending_releases.hpp"
#include "leasehold/pool/pool_class.hpp"
#include "leasehold/slot/semaphore_place.hpp"
#include "leasehold/support/log_line.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

caf::error gone_error() {
  return fail(ec::cancelled, "the lease actor of the pool ended");
}

run_request request_of(const pool_options& options, pool_origin origin) {
  return {.owner = run_owner::service,
          .is_from_file = origin.is_from_file,
          .pool = pool_times{options.fleet.schedule.has_value(),
                             options.fleet.only_triggered, options.timing.rerun,
                             options.timing.backoff},
          .afresh = options.afresh,
          .takes_retired = origin.takes_retired,
          .progress_within = options.progress_within,
          .late_after = options.fleet.late_after};
}

} // namespace

pool::pool(caf::actor_config& cfg, pool_options options, pool_watcher watcher,
           pool_origin origin)
  : pool_impl::base(cfg),
    permits_(options.max_held,
             [this](const fleet::unit& x) {
               // After an illegal step, end the SLOT. It is replaced as after a
               // crash.
               send_exit(slots_[x.index].actor, fail(ec::work_threw));
             }),
    watches_(this), outlives_units_(options.outlives_units),
    has_observer_(options.observer != nullptr), watcher_(std::move(watcher)) {
  slot_options each{std::move(options.lease),
                    std::move(options.work),
                    options.timing,
                    std::move(options.observer),
                    std::move(options.random),
                    true,
                    options.fleet.name,
                    request_of(options, origin),
                    options.fleet.places != 0,
                    options.current_failures};
  each.current_timetable = options.fleet.current_timetable;
  each.stated_grace = origin.stated_grace;
  if (each.current_timetable || !options.fleet.after.empty())
    each.borrows_schedule = std::make_shared<std::atomic<bool>>(false);
  shared_ = with_defaults(std::move(each));
  auto* facts = fleet::facts_of(shared_->lease);
  if (auto& x = options.fleet; x.places != 0 && facts != nullptr)
    // A place of the semaphore gets twice the ttl, so that it outlasts the
    // lease of its unit. When that lease is lost, the work then ends before
    // another holder can take the place.
    place_request_ = {.work_id = x.semaphore,
                      .wait = true,
                      .poll = shared_->timing.idle,
                      .ttl = std::min(2 * facts->ttl, max_duration),
                      .renew = facts->ttl / 2,
                      .places = x.places,
                      .repeats = acquire_repeats::once_waiting};
  if (options.fleet.enabled && facts != nullptr
      && io_.emplace(this, *facts).store())
    agent_.emplace(*io_, permits_,
                   fleet::member_settings{
                     std::move(options.fleet), facts->holder_id, facts->contact,
                     options.max_held, facts->ttl, shared_->timing.idle,
                     shared_->timing.rerun, shared_->random,
                     shared_->timing.backoff, shared_->failures,
                     shared_->observer, shared_->first_spec->skips_retired(),
                     shared_->borrows_schedule});
  if (agent_)
    io_->after_answer = [this] { proceed(); };
  slots_.reserve(options.work_ids.size());
  permits_.units.reserve(options.work_ids.size());
  for (auto& work_id : options.work_ids)
    put(work_id);
}

const char* pool::name() const {
  return "leasehold.pool";
}

pool::behavior_type pool::make_behavior() {
  watches_.add(this, shared_->lease, [this](const caf::error&) {
    // Without the LEASE, no slot will ever run again.
    lease_is_gone_ = true;
    if (running_)
      stop(stop_mode::stop);
  });
  return exit_aware(
    this, [this](const caf::exit_msg& x) { wind_down(x.reason); },
    [this](const run_pool&) { return run(); },
    [this](const stop_pool& request) {
      if (running_)
        stop(request.how);
      else if (exit_reason_ && request.how == stop_mode::now)
        quit(exit_reason_);
      else
        stopping_ = true;
    },
    [this](const get_active_slots&) -> caf::result<active_slots> {
      active_slots result;
      for (auto& x : permits_.units)
        if (x.state.phase == unit_phase::running)
          result.work_ids.push_back(*x.id);
      return result;
    },
    [this](const replace_work_ids& x) {
      auto answer = replace(x);
      ++lists_;
      tell_watcher(current_stage());
      return answer;
    },
    [this](const remove_work& x) { remove(x); },
    [this](const slot_is& x) {
      follow(x.index, {x.phase, x.is_stuck}, x.tally);
      // Such a SLOT completes its run alone, and may end much later.
      if (x.phase == unit_phase::stopped && x.is_stuck) {
        watches_.remove(this, slots_[x.index].actor.address());
        on_slot_down(x.index);
      }
    },
    [this](const slot_sleeps& x) { on_sleep(x); },
    [this](const slot_asks& x) {
      agent_->on_grant(x);
      obey_agent();
    },
    [this](const freed& x) {
      agent_->on_freed(x.work_ids);
      proceed();
    },
    [this](const wake&) {
      if (agent_ && io_->on_wake()) {
        agent_->tick();
        proceed();
      }
      while (auto index = alarms_.pop_due(clock().now()))
        if (*index == place_alarm)
          on_place(nullptr);
        else
          request_permit(permits_.units[*index]);
      alarms_.arm(this, pool_impl{this});
    });
}

void pool::on_exit() {
  is_killed_ = running_ && !exit_reason_;
  tell_watcher(pool_stage::over);
  watcher_ = nullptr;
  if (agent_)
    if (auto ops = agent_->leave_operations(); !ops.empty())
      post_anon(io_->store(), store_request{std::move(ops)});
  if (place_request_.ticket != 0)
    post_anon(shared_->lease, cancel_acquire{place_request_.ticket});
  agent_.reset();
  io_.reset();
  // Send slot_stop, because an exit message would end a SLOT before its worker
  // ends or its acquire is answered. Nobody would then release the lease.
  for (auto& x : slots_) {
    if (x.actor)
      post_anon(x.actor, slot_stop{});
    for (auto& call : x.leaving)
      if (auto answer = std::exchange(call->answer, nullptr))
        answer(fail(ec::cancelled, "the pool actor ended"));
  }
  slots_.clear();
  alarms_.clear();
  if (running_ && !is_resumed_)
    promise_.deliver(fail(ec::cancelled, "the pool actor ended"));
  // Drop the promise, because it holds a reference to this actor.
  promise_ = {};
  shared_.reset();
}

caf::result<pool_result> pool::run() {
  if (running_ && !exit_reason_ && (!is_resumed_ || stopping_))
    return fail(ec::pool_running);
  if (auto why = why_over())
    return why;
  if (!running_)
    begin_run();
  is_resumed_ = false;
  promise_ = make_response_promise<pool_result>();
  auto promise = promise_;
  for (auto& x : permits_.units)
    if (auto& own = slots_[x.index];
        x.id != nullptr && !own.actor && !own.is_unread
        && !(shared_->first_spec->skips_retired()
             && x.state.phase == unit_phase::retired))
      enlist(x.index);
  end_enlisting();
  finish_if_all_ended();
  return promise;
}

void pool::begin_run() {
  running_ = has_run_ = true;
  stopping_ = false;
  place_repeats_ = make_repeats();
  has_left_lines_ = false;
  alarms_.clear();
  if (agent_ && !std::exchange(subscribed_, true))
    post(this, watch_freed{freed_sink{pool_impl{this}}}).send(io_->store());
}

void pool::stop(stop_mode how) {
  stopping_ = true;
  // The agent stops first, so that the other members make room for this pool's
  // units.
  if (agent_)
    agent_->stop();
  if (how == stop_mode::now)
    place_repeats_->is_given_up = true;
  alarms_.clear();
  if (std::exchange(is_place_delayed_, false))
    place_request_.ticket = 0;
  for (auto& x : slots_)
    if (x.actor)
      post(this, slot_stop{how}).send(x.actor);
    else if (std::exchange(x.is_unread, false))
      --alive_;
  finish_if_all_ended();
}

void pool::wind_down(const caf::error& reason) {
  if (!reason || exit_reason_)
    return;
  exit_reason_ = reason;
  if (running_)
    stop(stop_mode::stop);
  else if (!has_run_)
    quit(reason);
  else
    finish_if_all_ended();
}

bool pool::is_hurried() const {
  return place_repeats_->is_given_up;
}

caf::error pool::why_over() const {
  if (exit_reason_)
    return fail(ec::cancelled, "the pool actor ended");
  return lease_is_gone_ ? gone_error() : caf::error{};
}

bool pool::awaits_releases() {
  if (!exit_reason_ || is_hurried())
    return false;
  if (!std::exchange(has_asked_for_releases_, true))
    after_releases(this, shared_->lease, {}, [this] {
      are_releases_over_ = true;
      finish_if_all_ended();
    });
  return !are_releases_over_;
}

void pool::follow(std::uint32_t index, unit_events::follow report,
                  run_tally tally) {
  permits_.step(permits_.units[index], report);
  if (report.phase == unit_phase::dead && tally != run_tally::failed_again)
    slots_[index].has_died_here = true;
  if (report.phase == unit_phase::running)
    slots_[index].is_refusal_logged = false;
  if (agent_) {
    agent_->on_tally(permits_.units[index], tally);
    agent_->review(permits_.units[index]);
  }
  auto& place = slots_[index].place;
  if (place && report.phase == unit_phase::running)
    place->is_used = true;
  auto is_over = report.phase == unit_phase::resting
                 || permits_.units[index].state.has_ended();
  hand_out_permits(is_over ? std::move(place) : nullptr);
}

void pool::on_sleep(const slot_sleeps& x) {
  // An observer has heard of a refusal from the SLOT.
  if (!x.refusal.empty() && !has_observer_
      && !std::exchange(slots_[x.index].is_refusal_logged, true))
    log_line("a unit does not start: " + x.refusal);
  follow(x.index, {unit_phase::resting}, x.tally);
  if (stopping_ || permits_.units[x.index].state.stop)
    return;
  if (agent_ && !agent_->on_sleep(x)) {
    hand_out_permits();
  } else if (x.pause == duration::zero()) {
    request_permit(permits_.units[x.index]);
  } else {
    alarms_.set(x.index, clock().now() + x.pause);
    alarms_.arm(this, pool_impl{this});
  }
}

void pool::request_permit(fleet::unit& x) {
  if (x.state.phase != unit_phase::resting)
    return;
  if (agent_)
    agent_->admit(x);
  else
    permits_.step(x, unit_events::queue{});
  hand_out_permits();
}

void pool::hand_out_permits(std::shared_ptr<semaphore_place> place) {
  obey_agent();
  // Release the place (the lease in the pool's semaphore) after a run, so that
  // other waiters get their turn. A place is passed to the next unit only if it
  // is unused and still held, and the pool is not stopping.
  if (place
      && (place->is_used || !place->held.window->held() || stopping_
          || !permits_.has_next()))
    vacate(*std::exchange(place, nullptr));
  while (!stopping_ && permits_.has_next()) {
    if (shared_->needs_place && !place)
      return request_place();
    auto* x = permits_.next();
    auto& entry = slots_[x->index];
    entry.place = std::exchange(place, nullptr);
    post(this, slot_go{x->state.waits,
                       agent_ ? agent_->rule_for(*x) : backend::due_rule{},
                       entry.place})
      .send(entry.actor);
  }
  if (place_request_.ticket != 0 && !is_place_delayed_)
    post(this, cancel_acquire{place_request_.ticket}).send(shared_->lease);
}

void pool::vacate(semaphore_place& place) {
  if (place.lapses)
    return;
  ++vacating_;
  auto go_on = [this] {
    --vacating_;
    finish_if_all_ended();
  };
  auto release = place.take_release();
  release.repeats = place_repeats_;
  post(this, std::move(release))
    .request(shared_->lease, shared_->timing.cleanup)
    .then([go_on](const confirmation&) { go_on(); },
          [go_on](const caf::error&) { go_on(); });
}

void pool::leave_lines() {
  ++vacating_;
  after_releases(this, shared_->lease, {.covers = fleet::is_waiter_id}, [this] {
    --vacating_;
    finish_if_all_ended();
  });
}

void pool::request_place() {
  if (place_request_.ticket != 0)
    return;
  place_request_.ticket = shared_->random->next() | 1;
  post(this, place_request_)
    .request(shared_->lease, caf::infinite)
    .then(
      [this](grant& won) {
        on_place(
          std::make_shared<semaphore_place>(shared_->lease, std::move(won)));
      },
      [this](const caf::error& err) {
        if (stopping_ || (err == ec::cancelled && !lease_is_gone_))
          return on_place(nullptr);
        auto pause = shared_->timing.idle;
        shared_->observer->on_event(
          {.kind = event_kind::slot_backoff,
           .work_id = place_request_.work_id,
           .result = {.code = code_of(err), .detail = detail_of(err)},
           .span = pause});
        is_place_delayed_ = true;
        alarms_.set(place_alarm, clock().now() + pause);
        alarms_.arm(this, pool_impl{this});
      });
}

void pool::on_place(std::shared_ptr<semaphore_place> place) {
  place_request_.ticket = 0;
  is_place_delayed_ = false;
  hand_out_permits(std::move(place));
  finish_if_all_ended();
}

void pool::obey_agent() {
  if (agent_)
    for (auto& each : agent_->take_orders())
      std::visit([this](auto& x) { this->obey(x); }, each);
}

void pool::obey(const fleet::orders::revive& order) {
  auto& work_id = order.work_id;
  auto pos = permits_.index_of.find(work_id);
  if (pos == permits_.index_of.end() || stopping_ || slots_[pos->second].actor
      || (permits_.units[pos->second].state.phase != unit_phase::dead
          && permits_.units[pos->second].state.phase != unit_phase::retired))
    return;
  ++alive_;
  start_slot(pos->second);
  agent_->follow_trigger(work_id);
}

// `slot_recall`, which cancels the SLOT's acquire, is sent anonymously. If it
// had a sender and an observer threw in the SLOT, CAF 1.1 would end that
// sender, the POOL, too.
void pool::obey(const fleet::orders::recall& x) {
  post_anon(slots_[x.index].actor, slot_recall{ec::lease_held});
}

void pool::obey(fleet::orders::answer& x) {
  answer_grant(slots_[x.index].actor, std::move(x.start), x.verdict);
}

void pool::obey(fleet::orders::interrupt& x) {
  post_anon(slots_[x.index].actor, std::move(x.what));
}

void pool::obey(fleet::orders::hint& x) {
  post(this, freed{std::move(x.work_ids)})
    .send(caf::actor_cast<freed_sink>(shared_->lease));
}

void pool::proceed() {
  hand_out_permits();
  finish_if_all_ended();
}

void pool::finish_if_all_ended() {
  tell_watcher(current_stage());
  if (!running_ && exit_reason_ && !awaits_releases())
    return quit(exit_reason_);
  auto awaits_units = outlives_units_ || permits_.index_of.empty();
  if (!running_ || alive_ > 0 || (awaits_units && !stopping_))
    return;
  if (!std::exchange(has_left_lines_, true) && !is_hurried())
    leave_lines();
  if (place_request_.ticket != 0 || vacating_ > 0 || awaits_releases()
      || (agent_
          && !agent_->finish(is_hurried(), has_unreleased(shared_->lease))))
    return;
  if (exit_reason_)
    return quit(exit_reason_);
  running_ = false;
  tell_watcher(pool_stage::over);
  if (std::exchange(is_resumed_, false))
    return;
  // Move the promise out of `promise_`. If run_pool had no sender, the promise
  // keeps its reference to this actor even after `deliver`, so the actor would
  // never be freed.
  auto promise = std::exchange(promise_, {});
  if (auto result = result_of_run())
    promise.deliver(*result);
  else
    promise.deliver(result.error());
}

caf::expected<pool_result> pool::result_of_run() const {
  if (lease_is_gone_)
    return gone_error();
  if (is_killed_)
    return fail(ec::cancelled, "the pool actor ended");
  pool_result result;
  auto tried = permits_.index_of.size();
  for (auto& x : permits_.units) {
    tried -= slots_[x.index].was_retired ? 1 : 0;
    result.retired += x.state.phase == unit_phase::retired ? 1 : 0;
    result.dead += x.state.phase == unit_phase::dead ? 1 : 0;
  }
  if (result.dead > 0 && result.dead == tried)
    return fail(ec::pool_all_slots_dead);
  return result;
}

pool_stage pool::current_stage() const {
  if (alive_ > 0 || !has_run_)
    return pool_stage::working;
  if (!running_)
    return pool_stage::over;
  // An empty list ends no work, since the next one may have units again.
  return permits_.index_of.empty() ? told_.stage : pool_stage::idle;
}

void pool::tell_watcher(pool_stage stage) {
  if (!watcher_ || (stage == told_.stage && lists_ == told_.lists))
    return;
  told_ = {stage, lists_};
  if (stage != pool_stage::working) {
    told_.result = result_of_run();
    told_.has_failed_here
      = (!told_.result && told_.result.error() != ec::pool_all_slots_dead)
        || std::ranges::any_of(permits_.units, [this](auto& x) {
             return x.state.phase == unit_phase::dead
                    && slots_[x.index].has_died_here;
           });
  }
  watcher_(told_);
}

pool_actor spawn_fixed_pool(caf::actor_system& sys, pool_options options,
                            pool_watcher watcher, pool_origin origin) {
  return pool_actor{
    sys.spawn<pool>(std::move(options), std::move(watcher), origin)};
}

} // namespace leasehold::internal
