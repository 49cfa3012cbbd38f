// SPDX-License-Identifier: Apache-2.0
//
// The requests and alarms of an entity, from its queue to their answers.
#include "leasehold/entities/activation.hpp"
#include "leasehold/entities/delivery.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// Requests that expire within this time of each other are failed in one pass
// over the queue.
constexpr duration expiry_step = 10ms;

// The record of an alarm is released when it has not changed for this long.
constexpr duration alarm_quiet = 1s;

} // namespace

// -- the entity's queue of requests -------------------------------------------

duration activation::patience() const {
  // This is long enough for a worker that hangs to be replaced, and for the
  // lease of a dead holder to lapse.
  return std::min(3 * shared_.host.options.timeout + shared_.store.how.ttl,
                  max_duration);
}

void activation::enqueue(queued_request x, host_time now) {
  if (x.is_one_way)
    x.deadline = now + patience();
  queue_.push(std::move(x));
}

void activation::return_waiting() {
  queue_.remove_if(state_.has_call, [this](const queued_request& x) {
    shared_.clients.reply(x.from, {x.id, true, {}});
    return true;
  });
}

void activation::refuse_waiting(const std::string& why, ec also,
                                host_time until) {
  caf::message error;
  queue_.remove_if(state_.has_call, [&](queued_request& x) {
    if (x.is_one_way)
      x.deadline = std::max<host_time>(x.deadline, dispatched_at_ + patience());
    if (x.deadline > until)
      return false;
    if (error.empty())
      error = any_message(undelivered(name(), why, also));
    shared_.clients.reply(x.from, {x.id, false, {error}});
    return true;
  });
}

void activation::expire_waiting(host_time now) {
  std::string why = "its time was up";
  if (problem_)
    why = "it cannot start: " + *problem_;
  else if (state_.phase == entity_phase::acquiring)
    why = "its lease was not free in time";
  else if (state_.phase == entity_phase::busy)
    why = std::string{"it was busy with earlier requests"} + mutual_wait_hint;
  refuse_waiting(why, ec::deadline_exceeded, now + expiry_step);
}

void activation::refuse_hopeless(host_time now) {
  if (queue_.empty())
    return;
  auto typical = queue_.note_time_taken(
    std::chrono::floor<duration>(now - dispatched_at_));
  caf::message error;
  while (typical > 0s && home.is_open() && !queue_.empty()
         && !queue_.front().is_one_way
         && queue_.front().deadline < now + typical) {
    if (error.empty())
      error = any_message(
        undelivered(name(),
                    "it was busy with earlier requests, which took about "
                      + approximate(typical)
                      + " each, and less time was left; send fewer requests, "
                        "or give them a longer timeout",
                    ec::deadline_exceeded));
    auto x = queue_.pop();
    shared_.clients.reply(x.from, {x.id, false, {error}});
  }
}

// -- the current request ------------------------------------------------------

void activation::dispatch(host_time now) {
  auto& x = queue_.front();
  dispatched_at_ = now;
  control_->link->has_written.store(false, std::memory_order_relaxed);
  due_ = now + shared_.host.options.timeout;
  // A singleton may take until the caller's deadline, even if that is later
  // than `timeout`.
  if (state_.is_singleton && !x.is_one_way)
    due_ = std::max(due_, x.deadline);
  if (gate_ != nullptr)
    gate_->caller_deadline.store(x.is_one_way ? due_
                                              : std::min(due_, x.deadline),
                                 std::memory_order_relaxed);
  shared_.requests.pass(worker_, next_key(),
                        x.marker ? any_message(alarm_->message()) : x.content,
                        shared_.host.self->context());
}

bool activation::may_have_begun() const {
  return gate_ == nullptr || relay::has_passed(*gate_, key());
}

bool activation::is_promised() const {
  return gate_ != nullptr && relay::is_promised(*gate_, key());
}

bool activation::waits_since(host_time when) const {
  return state_.has_call && dispatched_at_ <= when && may_have_begun()
         && !is_promised();
}

void activation::on_reply(caf::message content, host_time now) {
  answered_call call{queue_.pop(), std::move(content), {}};
  auto& link = *control_->link;
  if (auto why = error_in(call.content)) {
    auto closed = is_promised() ? gate_->why_closed() : caf::error{};
    // If store_then has failed to store the state, it has closed the worker's
    // gate, which blocks all further handlers. The run then ends with that
    // error, whatever result the worker has reported.
    if (closed) {
      end().reported = result_of_exit(closed, true);
      step(entity_events::leaving{});
    }
    // If the entity answers with not_delivered, that error is about a request
    // that the entity has sent itself. The request to the entity was delivered,
    // so its sender must get another error.
    if (matches(why, ec::not_delivered))
      why = perhaps_handled(name(), "it failed because " + detail_of(why));
    else if (why == caf::sec::runtime_error)
      why = perhaps_handled(
        name(), "it threw an exception: " + result_of_exit(why, true).detail,
        ec::work_threw);
    else if (is_broken_request(why))
      why
        = perhaps_handled(name(), "it did not answer: " + describe_error(why));
    if (closed || call.request.marker || matches(why, ec::unknown_outcome))
      call.failure = why;
    call.content = any_message(std::move(why));
  }
  link.has_served.store(true, std::memory_order_relaxed);
  if (gate_ != nullptr)
    gate_->caller_deadline.store({}, std::memory_order_relaxed);
  step(entity_events::answered{});
  refuse_hopeless(now);
  if (state_.phase == entity_phase::idle)
    due_ = now + shared_.host.options.idle;
  auto is_about_alarm = call.request.marker || has_new_alarm();
  if (!is_about_alarm && !link.is_deleted)
    return shared_.clients.reply(
      call.request.from, {call.request.id, false, {std::move(call.content)}});
  if (link.is_deleted || is_quitting(worker_)
      || (gate_ != nullptr && gate_->why_closed()))
    step(entity_events::leaving{});
  // Hold the answer back while the worker is quitting: it may yet end with an
  // error, or with a final state.
  if (state_.is_leaving && !call.failure)
    end().last_call = std::move(call);
  else
    finish_call(std::move(call));
}

void activation::time_out() {
  auto& host = shared_.host;
  auto why = state_.is_singleton ? std::string{"it did not answer in time"}
             : host.is_hurried   ? std::string{"it was stopped at once"}
                                 : "it did not answer within "
                                   + format_duration(host.options.timeout);
  control_->link->has_served = true;
  fail_call(host.is_hurried ? why : why + mutual_wait_hint);
  if (state_.phase == entity_phase::stopping)
    stop_worker(
      fail(host.is_hurried ? ec::cancelled : ec::deadline_exceeded, why));
}

void activation::fail_call(const std::string& why, ec also) {
  auto error = perhaps_handled(name(), why, also);
  finish_call({queue_.pop(), any_message(error), error});
}

void activation::finish_call(answered_call call) {
  auto& marker = call.request.marker;
  auto send = [&clients = shared_.clients, to = call.request.from,
               number = call.request.id, content = call.content,
               tok = tok_](const caf::error& why) {
    auto what
      = why ? any_message(perhaps_handled(
          entity_name(tok.work_id()),
          "the store did not confirm its alarm: " + render(why), code_of(why)))
            : content;
    clients.reply(to, {number, false, {std::move(what)}});
  };
  if (!marker && !has_new_alarm())
    return send({});
  if (call.failure)
    alarm().fail(std::move(marker), call.failure == caf::sec::unexpected_message
                                      ? "it has no handler for entity_alarm"
                                      : describe_error(call.failure));
  else if (error_in(call.content) && !control_->link->has_written)
    alarm().confirm_without_state();
  else
    alarm().confirm(std::move(marker));
  if (call.failure && error_in(call.content))
    send({});
  else if (call.request.from)
    alarm_->when_stored(std::move(send));
}

// -- the entity's alarm -------------------------------------------------------

void activation::on_alarm_asked() {
  if (state_.has_worker() && control_->link->has_asked_alarm)
    alarm().proceed();
}

bool activation::has_new_alarm() {
  if (!alarm_ && !control_->link->has_asked_alarm)
    return false;
  return (alarm_ ? *alarm_ : alarm()).has_new_time();
}

alarm_keeper& activation::alarm() {
  quiet_at_ = shared_.host.now() + alarm_quiet;
  if (!alarm_)
    alarm_ = std::make_shared<alarm_keeper>(
      shared_.store, shared_.scans,
      alarm_keeper::settings{
        id, window_, control_->link,
        found_exit_ == exit_mode::none || found_exit_ == exit_mode::retired,
        found_exit_ == exit_mode::finished,
        [observer = shared_.host.options.observer,
         work_id = tok_.work_id()](auto& detail) {
          report_failure(*observer, work_id, ec::work_failed, detail);
        },
        [&touched = shared_.touched, number = serial] {
          touched.push_back(number);
        }});
  return *alarm_;
}

} // namespace leasehold::internal
