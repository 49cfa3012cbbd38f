// SPDX-License-Identifier: Apache-2.0
//
// The life of one entity in a HOST, from its first request to its release.
#include "leasehold/entities/delivery.hpp"
#include "leasehold/entities/host.hpp"
#include "leasehold/retry.hpp"
#include "leasehold/slot.hpp"
#include "leasehold/worker/closer.hpp"
#include "leasehold/worker/family.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// How often an entity asks for a lease that its last holder still has.
constexpr duration entity_poll = 200ms;

constexpr retry_policy entity_retries{50ms, 500ms, 0.2};

// How long a worker has to end after stop_mode::now.
constexpr duration hurried_grace = 500ms;

// Workers that are stopped at the same time. The scheduler of CAF 0.17 walks
// its whole queue for each job that it steals.
constexpr std::size_t max_stopping = 1024;

// Requests that expire within this time of each other cost one look at a queue.
constexpr duration expiry_step = 10ms;

// The number of a request: its entity's serial number, and below that a count.
constexpr int call_bits = 16;
constexpr std::uint64_t call_mask = (1 << call_bits) - 1;

caf::error error_in(caf::message& reply) {
  return reply.match_elements<caf::error>() ? reply.get_as<caf::error>(0)
                                            : caf::error{};
}

/// What a LEASE answered. One that has ended will not come back.
ec lease_code(const caf::error& why) {
  return why && !error_as<ec>(why) ? ec::cancelled : code_of(why);
}

} // namespace

entity_host::activation& entity_host::add(shard& home, std::string id) {
  auto& x = entities_[++last_serial_];
  x.serial = last_serial_;
  x.home = &home;
  x.id = &home.entities.emplace(std::move(id), &x).first->first;
  return x;
}

void entity_host::advance(activation& x, time_point now) {
  auto is_open = x.home->is_open();
  if (!is_open)
    return_waiting(x);
  else if (now >= x.first_deadline)
    expire_waiting(x);
  // While its state waits for the store, the delay is not the entity's fault.
  if (x.state == phase::busy && now >= x.due && is_promised(x))
    x.due = now + options_.timeout;
  if (x.state == phase::busy && (now >= x.due || is_hurried_))
    on_overdue(x);
  if (x.end && x.end->down && !x.has_call)
    return on_worker_down(x, *std::exchange(x.end->down, std::nullopt));
  auto is_due = now >= x.due;
  switch (x.state) {
    case phase::waiting:
      if (x.queue.empty())
        return remove(x);
      if (is_due)
        acquire(x);
      break;
    case phase::acquiring:
      if (x.queue.empty())
        post(this, cancel_acquire{first_ticket_ + x.serial, !is_hurried_})
          .send(options_.lease);
      break;
    case phase::idle:
      // A worker that has sent its result is about to end by itself.
      if (auto is_usable = !x.end && x.window->held();
          is_usable && !x.queue.empty()) {
        dispatch(x, now);
      } else if (is_singleton()) {
        x.due = time_point::max();
        if (!is_open && x.home->now->stop_reason)
          stop(x, x.home->now->stop_reason);
      } else if (!is_open || !is_usable || is_due) {
        if (x.queue.empty() && stopping_ >= max_stopping)
          return deferred_stops_.push_back(x.serial);
        stop(x, caf::exit_reason::user_shutdown);
      }
      break;
    case phase::busy:
      break;
    case phase::stopping:
      if (is_due)
        return insist(x);
      if (is_hurried_)
        x.due = std::min<time_point>(x.due, now + hurried_grace);
      break;
    case phase::releasing:
      if (is_due)
        return rest(x);
      break;
  }
  arm(x);
}

void entity_host::arm(activation& x) {
  // An alarm that is too early does no harm, so most requests need none.
  auto when = std::min(x.due, x.first_deadline);
  if (when >= x.alarm)
    return;
  alarms_.set(x.serial, x.alarm = when);
  alarms_.arm(this, host_impl{this});
}

void entity_host::remove(activation& x) {
  auto& home = *x.home;
  alarms_.clear(x.serial);
  home.entities.erase(home.entities.find(*x.id));
  entities_.erase(std::uint64_t{x.serial});
  plan_report();
  // Not at once: the caller may be walking through the shard.
  if (home.entities.empty() && !home.is_open())
    io_->wake_at(io_->now());
}

// -- its queue ----------------------------------------------------------------

void entity_host::answer(activation& x, caf::message content) {
  auto& first = x.queue.front();
  reply(first.from, {first.id, false, {std::move(content)}});
  x.queue.pop_front();
  --x.home->pending;
  x.has_call = false;
}

template <class Judge>
void entity_host::remove_waiting(activation& x, Judge judge) {
  x.first_deadline = time_point::max();
  auto pos = std::next(x.queue.begin(), x.has_call ? 1 : 0);
  while (pos != x.queue.end()) {
    std::optional<entity_reply> verdict = judge(*pos);
    if (!verdict) {
      x.first_deadline = std::min(x.first_deadline, (pos++)->deadline);
      continue;
    }
    reply(pos->from, std::move(*verdict));
    pos = x.queue.erase(pos);
    --x.home->pending;
  }
}

void entity_host::return_waiting(activation& x) {
  remove_waiting(x, [](const queued& each) {
    return entity_reply{each.id, true, {}};
  });
}

void entity_host::refuse_waiting(activation& x, const std::string& why, ec also,
                                 time_point until) {
  caf::message error;
  remove_waiting(x, [&](const queued& each) -> std::optional<entity_reply> {
    if (each.deadline > until)
      return std::nullopt;
    if (error.empty())
      error = caf::make_message(
        undelivered(entity_name(work_id_of(options_, *x.id)), why, also));
    return entity_reply{each.id, false, {error}};
  });
}

void entity_host::expire_waiting(activation& x) {
  auto why = x.problem                     ? "it cannot start: " + *x.problem
             : x.state == phase::acquiring ? "its lease was not free in time"
             : x.state == phase::busy      ? "it was busy with earlier requests"
                                           : "its time was up";
  refuse_waiting(x, why, ec::deadline_exceeded, clock().now() + expiry_step);
}

// -- requests of the HOST -----------------------------------------------------

std::uint64_t entity_host::current_call(const activation& x) {
  return detail::gate::tracked | x.serial << call_bits | (x.calls & call_mask);
}

bool entity_host::has_not_begun(const activation& x) {
  return x.gate != nullptr && x.gate->last_tracked() != current_call(x);
}

bool entity_host::is_promised(const activation& x) {
  return x.gate != nullptr && x.gate->last_promised() == current_call(x);
}

void entity_host::on_reply(std::uint64_t number, caf::message content) {
  auto pos = entities_.find((number & ~detail::gate::tracked) >> call_bits);
  if (pos == entities_.end())
    return;
  auto& x = pos->second;
  if ((number & detail::gate::tracked) != 0) {
    // Otherwise the answer is late, or the worker has ended before the request.
    if (x.has_call && number == current_call(x) && !has_not_begun(x))
      on_answer(x, std::move(content));
  } else if (x.state == phase::acquiring) {
    on_acquired(x, content);
  }
}

// -- the start ----------------------------------------------------------------

void entity_host::acquire(activation& x) {
  x.state = phase::acquiring;
  acquire_request what;
  what.work_id = work_id_of(options_, *x.id);
  what.wait = true;
  what.poll = entity_poll;
  what.spread = entity_poll / 5;
  what.ticket = first_ticket_ + x.serial;
  what.repeats = acquire_repeats::in_doubt;
  x.due = time_point::max();
  deliver(caf::actor_cast<caf::strong_actor_ptr>(options_.lease),
          {replies_, caf::make_message_id(x.serial << call_bits),
           caf::make_message(std::move(what))},
          context());
}

void entity_host::on_acquired(activation& x, caf::message& got) {
  auto* won = content_as<grant>(got);
  if (won == nullptr) {
    auto why = error_in(got);
    auto code = lease_code(why);
    x.state = phase::waiting;
    // `cancelled` is the HOST's own doing, or the end of the LEASE.
    if (code != ec::cancelled)
      x.problem = std::make_unique<std::string>(render(why));
    if (!is_outage(code) && !is_loss(code) && code != ec::cancelled)
      refuse_waiting(x, "it cannot start: " + *x.problem, code);
    x.due
      = clock().now()
        + retry_wait(entity_retries, ++x.attempts, options_.random->fraction());
    return advance(x);
  }
  x.problem.reset();
  x.attempts = 0;
  if (x.queue.empty() || !x.home->is_open()) {
    x.tok = won->tok;
    x.window = won->window;
    work_result unused;
    unused.reason = release_reason::unused;
    unused.exit = unused_exit(won->found.exit);
    return release(x, std::move(unused));
  }
  start(x, {won->tok, std::move(won->found), std::move(won->hold), won->window,
            options_.lease, slot_actor{},
            std::make_shared<work_control>(won->window)});
}

void entity_host::start(activation& x, assignment job) {
  x.tok = job.tok;
  x.window = job.window;
  x.control = job.control;
  x.has_served = false;
  job.slot = slot_actor{host_impl{this}};
  std::optional<work_result> failure;
  x.worker = start_work(options_.make, system(), std::move(job), failure);
  if (!x.worker) {
    x.begin_end().result = std::move(failure);
    return on_worker_down(x, {});
  }
  x.gate = detail::gate::of(x.worker);
  x.state = phase::idle;
  x.due = clock().now() + options_.idle;
  workers_.emplace(x.worker.id(), &x);
  auto on_end
    = [this, self = address(), own = x.worker.id()](const caf::error& why) {
        run_on(self, [this, own, why] {
          if (auto pos = workers_.find(own); pos != workers_.end())
            on_worker_down(*pos->second, why);
          resume_stops();
        });
      };
  x.worker->attach_functor(
    [on_end, control = x.control](const caf::error& why) {
      control->family().after_children([on_end, why] { on_end(why); });
    });
  advance(x);
}

// -- its requests -------------------------------------------------------------

void entity_host::dispatch(activation& x, time_point now) {
  x.state = phase::busy;
  x.has_call = true;
  ++x.calls;
  x.due = now + options_.timeout;
  // Only the senders of a singleton have a timeout of their choice.
  if (is_singleton())
    x.due = std::max(x.due, x.queue.front().deadline);
  deliver(
    caf::actor_cast<caf::strong_actor_ptr>(x.worker),
    {replies_, caf::make_message_id(current_call(x)), x.queue.front().content},
    context());
}

void entity_host::on_answer(activation& x, caf::message content) {
  if (auto why = error_in(content)) {
    auto name = entity_name(x.tok.work_id());
    // Whatever it has reported beside store_then, its state is not stored.
    if (auto closed = is_promised(x) ? x.gate->why_closed() : caf::error{})
      x.begin_end().result = result_of_exit(closed);
    // The entity's own request was not delivered, but this one was.
    if (matches(why, ec::not_delivered))
      why = perhaps_handled(name, "it failed because " + detail_of(why));
    else if (why == caf::sec::runtime_error)
      why = perhaps_handled(
        name, "it threw an exception: " + result_of_exit(why).detail,
        ec::work_threw);
    else if (is_broken_request(why))
      why = perhaps_handled(name, "it did not answer: " + describe_error(why));
    content = caf::make_message(std::move(why));
  }
  x.has_served = true;
  answer(x, std::move(content));
  auto now = clock().now();
  if (x.state == phase::busy) {
    x.state = phase::idle;
    x.due = now + options_.idle;
  }
  advance(x, now);
}

void entity_host::on_overdue(activation& x) {
  auto why = is_singleton() ? std::string{"it did not answer in time"}
             : is_hurried_  ? std::string{"it was stopped at once"}
                            : "it did not answer within "
                               + format_duration(options_.timeout);
  x.has_served = true;
  answer(x,
         caf::make_message(perhaps_handled(entity_name(x.tok.work_id()), why)));
  // A singleton has other work than requests, and a SLOT that decides its end.
  x.state = phase::idle;
  if (!is_singleton())
    stop(x, fail(is_hurried_ ? ec::cancelled : ec::deadline_exceeded, why));
}

// -- the end ------------------------------------------------------------------

void entity_host::stop(activation& x, const caf::error& reason) {
  ++x.begin_end().stops;
  if (std::exchange(x.state, phase::stopping) != phase::stopping)
    ++stopping_;
  auto grace = is_hurried_ ? hurried_grace : options_.timeout / x.end->stops;
  x.due = is_singleton() ? time_point::max() : clock().now() + grace;
  x.control->request_stop();
  send_exit(x.worker, reason);
}

void entity_host::resume_stops() {
  while (!deferred_stops_.empty() && stopping_ < max_stopping) {
    auto pos = entities_.find(deferred_stops_.front());
    deferred_stops_.pop_front();
    if (pos != entities_.end())
      advance(pos->second);
  }
}

void entity_host::forget_worker(activation& x) {
  if (x.state == phase::stopping)
    --stopping_;
  if (x.worker)
    workers_.erase(std::exchange(x.worker, nullptr).id());
  x.gate = nullptr;
  x.control = nullptr;
}

void entity_host::insist(activation& x) {
  if (x.end->stops == 1) {
    x.control->end_grace(caf::exit_reason::kill);
    stop(x, caf::exit_reason::kill);
    return arm(x);
  }
  // It is stuck in a handler, so its lease must lapse, and not be released.
  options_.observer->on_slot_stuck(x.tok, options_.timeout);
  post(this, stop_request{x.tok}).send(options_.lease);
  x.window->lose(ec::lease_window_exhausted);
  forget_worker(x);
  scan_->add(x.home->index);
  rest(x);
}

void entity_host::on_worker_down(activation& x, const caf::error& reason) {
  if (x.has_call && is_promised(x)) {
    x.begin_end().down = reason;
    return;
  }
  auto end = x.end ? std::move(*x.end) : ending{};
  if (auto of_child = x.control->family().result_of_child(); !end.result)
    end.result = std::move(of_child);
  auto lost = x.window->why_lost();
  auto obeyed = end.stops > 0 && reason == caf::exit_reason::user_shutdown;
  auto result = end.result ? *end.result
                : obeyed   ? work_result{}
                           : result_of_exit(reason);
  auto code = lost != ec::none ? lost : result.code;
  auto has_failed = code != ec::none && code != ec::retire;
  auto detail = lost != ec::none ? "" : result.detail;
  auto why = has_failed ? "it ended with " + render(code, ec::none, detail)
                        : "it ended";
  if (x.has_call && !has_not_begun(x)) {
    x.has_served = true;
    answer(x, caf::make_message(
                perhaps_handled(entity_name(x.tok.work_id()), why, code)));
  }
  // A request that it has not begun waits like the others.
  if (std::exchange(x.has_call, false))
    x.first_deadline = clock().now();
  forget_worker(x);
  if (is_singleton())
    return end_singleton(x, std::move(end.result), reason);
  if (has_failed)
    options_.observer->on_entity_failed(x.tok.work_id(), code, detail);
  // It would do the same again for each of them.
  if (!x.has_served && end.stops == 0 && lost == ec::none)
    refuse_waiting(x, why + ", before it took a request", code);
  // Its worker is gone, so the next request need not wait for a lapse.
  if (result.code == ec::work_threw)
    result.code = ec::work_failed;
  if (lost != ec::none)
    result.exit = exit_mode::abandoned;
  release(x, std::move(result));
}

void entity_host::end_singleton(activation& x,
                                std::optional<work_result> result,
                                const caf::error& reason) {
  auto& home = *x.home;
  x.state = phase::waiting;
  if (home.now && home.now->is_open)
    close(home);
  else
    advance(x);
  if (home.now)
    end_session(home, std::move(result), reason);
}

void entity_host::release(activation& x, work_result result) {
  auto plan = plan_end(
    {result.code, x.window->why_lost(), result.state.has_value(), result.exit});
  post(this, stop_request{x.tok}).send(options_.lease);
  if (plan.release == exit_mode::none)
    return rest(x);
  if (result.note.detail.empty())
    result.note.detail = result.detail;
  x.state = phase::releasing;
  x.end.reset();
  // After that the LEASE goes on alone.
  x.due = clock().now() + slot_timing{}.cleanup;
  close_run(
    options_.lease, plan, std::move(result.state),
    {x.tok, plan.release, result.reason, std::move(result.note), repeats_},
    [this, self = address(), serial = x.serial,
     home = x.home](const run_report& got, const caf::error& of_state) {
      run_on(self, [=, this] { on_released(serial, *home, got, of_state); });
    });
  advance(x);
}

void entity_host::on_released(std::uint64_t serial, const shard& home,
                              const run_report& got,
                              const caf::error& of_state) {
  if (of_state)
    options_.observer->on_entity_failed(got.tok.work_id(), lease_code(of_state),
                                        "its final state was not stored: "
                                          + describe_error(of_state));
  if (got.recorded == exit_mode::none && got.code != ec::fenced && home.now)
    scan_->add(home.index);
  if (auto pos = entities_.find(serial);
      pos != entities_.end() && pos->second.state == phase::releasing
      && pos->second.tok.number() == got.tok.number())
    rest(pos->second);
}

void entity_host::rest(activation& x) {
  x.state = phase::waiting;
  x.due = {};
  x.end.reset();
  x.tok = {};
  advance(x);
}

} // namespace leasehold::internal
