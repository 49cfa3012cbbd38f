// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/run_driver.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/runner.hpp"
#include "leasehold/text/records.hpp"

#include <fmt/format.h>

#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

// Between attempts, between terms, and between updates of the wait display.
constexpr auto poll_interval = 1s;

// The store may be why the lease was lost.
constexpr auto loss_note_limit = 500ms;

} // namespace

run_driver::run_driver(caf::actor_config& cfg, const run_settings& settings,
                       runner_actor runner, lease_actor lease,
                       backend_actor store, wait_display& display,
                       driver_events events)
  : caf::event_based_actor(cfg), settings_(settings),
    runner_(std::move(runner)), lease_(std::move(lease)),
    store_(std::move(store)), display_(display), events_(std::move(events)) {
  // nop
}

const char* run_driver::name() const {
  return "leasehold.run_driver";
}

caf::behavior run_driver::make_behavior() {
  begin_wait();
  begin_term();
  return {
    [this](const internal::wake&) {
      if (retry_at_ && clock().now() >= *retry_at_) {
        retry_at_.reset();
        if (obstacle_ == obstacle::none)
          begin_wait();
        begin_term();
      } else {
        refresh_display();
      }
    },
    [this](const slot_stop& request) { stop(request.how); },
  };
}

void run_driver::on_exit() {
  runner_ = nullptr;
  lease_ = nullptr;
  store_ = nullptr;
  events_ = {};
}

void run_driver::begin_wait() {
  if (settings_.wait && *settings_.wait > duration{0})
    wait_deadline_
      = clock().now()
        + std::max(*settings_.wait - settings_.waited, duration{1});
}

void run_driver::begin_term() {
  waits_ = false;
  reads_wishes_ = true;
  auto go_on = [this](const backend::listing& got) {
    if (!std::exchange(reads_wishes_, false))
      return;
    auto all = fleet::to_view(got);
    if (is_outage(got.code))
      on_failure(leasehold::fail(got.code, got.detail, got.also));
    else if (auto* wish = fleet::pause_of(all, settings_.work_id))
      on_failure(leasehold::fail(
        ec::paused, fmt::format("{} is {}", printable(settings_.work_id),
                                describe(*wish))));
    else
      attempt(false);
  };
  list_request request;
  request.query = fleet::view_query();
  post(this, std::move(request))
    .request(store_, 2 * settings_.store_timeout)
    .then(go_on, [go_on](const caf::error&) { go_on({}); });
}

// The first attempt does not wait, so that we learn who holds the lease.
void run_driver::attempt(bool wait) {
  waits_ = wait;
  duration limit{0};
  if (wait && wait_deadline_)
    limit = std::max(
      std::chrono::duration_cast<duration>(*wait_deadline_ - clock().now()),
      duration{1});
  // No timeout: work may take days.
  post(this, run_work{settings_.work_id, wait, poll_interval, limit, 0,
                      settings_.at_most_every})
    .request(runner_, caf::infinite)
    .then([this](const run_result& got) { on_success(got); },
          [this](const caf::error& err) { on_failure(err); });
}

void run_driver::on_success(const run_result& got) {
  term_report report;
  report.number = got.number;
  report.recorded = got.exit;
  events_.on_child(report);
  conclude(report);
}

void run_driver::on_failure(const caf::error& err) {
  term_report report;
  report.code = code_of(err);
  report.also = also_of(err);
  report.detail = detail_of(err);
  events_.on_child(report);
  auto is_late = wait_deadline_ && clock().now() >= *wait_deadline_;
  auto may_wait = !report.child && !stopping_ && !is_late
                  && (!settings_.wait || wait_deadline_);
  if (report.code == ec::paused && settings_.waits_for_resume && may_wait) {
    wait_for(obstacle::pause, report.detail);
    auto next = clock().now() + poll_interval;
    pause(std::min(next, wait_deadline_.value_or(next)) - clock().now());
    return;
  }
  if (report.code == ec::lease_held && !waits_ && may_wait) {
    wait_for(obstacle::holder, report.detail);
    attempt(true);
    return;
  }
  if (may_wait && is_outage(report.code)) {
    wait_for(obstacle::store, explain_outage(report.detail));
    pause(poll_interval);
    return;
  }
  if (waits_ && report.code == ec::deadline_exceeded && is_late) {
    report.code = ec::lease_held;
    report.detail = wait_reason_;
  }
  conclude(report);
}

void run_driver::wait_for(obstacle what, std::string text) {
  wait_reason_ = std::move(text);
  // Not a line for each attempt.
  if (std::exchange(obstacle_, what) != what)
    display_.begin(settings_.work_id, wait_reason_);
  refresh_display();
}

void run_driver::pause(caf::actor_clock::duration_type time) {
  retry_at_ = clock().now() + time;
  post(this, internal::wake{}).delay(time).send(caf::actor{this});
}

void run_driver::conclude(term_report& report) {
  if (settings_.is_lock && report.child && !report.lost)
    release_lock(std::move(report));
  else
    end_term(report);
}

// A lock may share its name with a unit of work, whose last exit must survive.
void run_driver::release_lock(term_report report) {
  auto tok = internal::token_access::make(settings_.work_id, settings_.holder,
                                          report.number, 0);
  auto is_new = report.prior == exit_mode::none;
  auto exit
    = is_new ? exit_mode::finished : internal::unused_exit(report.prior);
  // Never a success of that unit. `unused` hides the grant from the successor,
  // so it serves only if the exit stays the same.
  auto reason = exit == report.prior ? release_reason::unused
                : is_new             ? release_reason::stop
                                     : release_reason::none;
  run_note note{.ending = run_ending::stopped, .reason = "it served as a lock"};
  post(this, release_request{tok, exit, reason, std::move(note)})
    .request(lease_, runner_options{}.cleanup)
    .then(
      [=, this](const confirmation&) mutable {
        if (!report.obeyed_wish()) {
          report.code = ec::none;
          report.detail.clear();
        }
        report.recorded = exit;
        if (is_new)
          forget(tok, std::move(report));
        else
          end_term(report);
      },
      [=, this](const caf::error& err) mutable {
        report.code = err == caf::sec::request_timeout ? ec::deadline_exceeded
                                                       : code_of(err);
        report.also = also_of(err);
        report.detail = detail_of(err);
        report.lost
          = internal::is_loss(report.code) || report.code == ec::lease_expired;
        end_term(report);
      });
}

// A record with a state is no mere lock: perhaps `run` uses the name as well.
void run_driver::forget(const token& tok, term_report report) {
  auto end = [this, report]() mutable { end_term(report); };
  auto ask = [this, end](backend::operation op, auto then) {
    store_request request;
    request.ops.push_back(std::move(op));
    // Errors do not matter: someone else may hold the lock by now.
    post(this, std::move(request))
      .request(store_, 2 * settings_.store_timeout)
      .then(then, [end](const caf::error&) mutable { end(); });
  };
  ask(backend::operation::read(tok), [=](const store_reply& got) mutable {
    auto& found = got.outcomes.front();
    if (found.ok() && !found.previous.state)
      ask(backend::operation::forget(tok),
          [end](const store_reply&) mutable { end(); });
    else
      end();
  });
}

// The LEASE reports a loss by itself, but this process may end before it has.
void run_driver::end_term(term_report& report) {
  if (!report.lost || !report.child || report.recorded != exit_mode::none)
    return explain_term(report);
  auto tok = internal::token_access::make(settings_.work_id, settings_.holder,
                                          report.number, 0);
  auto go_on = [this, report]() mutable { explain_term(report); };
  post(this, read_request{tok, internal::loss_note(report.code)})
    .request(lease_, loss_note_limit)
    .then([go_on](const prior&) mutable { go_on(); },
          [go_on](const caf::error&) mutable { go_on(); });
}

void run_driver::explain_term(term_report& report) {
  if (!report.lost || report.code != ec::fenced) {
    finish_term(report);
    return;
  }
  list_request request;
  request.query.work_id = settings_.work_id;
  post(this, std::move(request))
    .request(store_, settings_.store_timeout)
    .then(
      [this, report](const backend::listing& got) mutable {
        if (got.code == ec::none)
          report.detail = explain_fence(got);
        finish_term(report);
      },
      [this, report](const caf::error&) mutable { finish_term(report); });
}

std::string run_driver::explain_fence(const backend::listing& now) const {
  if (now.rows.empty())
    return "its record was deleted; nobody holds it now";
  auto& x = now.rows.front();
  if (x.holder_id != settings_.holder)
    return fmt::format("{} has taken it over (token {})",
                       printable(x.holder_id), x.number);
  return "it was revoked (leasehold break); nobody holds it now";
}

void run_driver::finish_term(term_report& report) {
  display_.end();
  obstacle_ = obstacle::none;
  exit_code_ = events_.on_term(report);
  if (!should_repeat(report))
    events_.on_end(exit_code_);
  else
    // Only another process can fence us, so this cannot become a busy loop.
    pause(report.code == ec::fenced ? 0s : poll_interval);
}

bool run_driver::should_repeat(const term_report& report) const {
  if (!settings_.is_election || stopping_ || report.stopped)
    return false;
  if (!report.child)
    // It has not led yet: only a loss or an outage is worth waiting out.
    return report.lost || (report.number == 0 && is_outage(report.code));
  return !settings_.once && report.recorded != exit_mode::retired
         && (report.lost || process::may_start_later(*report.child));
}

// Once a second, and only for a terminal: the LEASE polls by itself.
void run_driver::refresh_display() {
  if (!display_.is_live() || refreshing_ || clock().now() < next_refresh_)
    return;
  refreshing_ = true;
  list_request request;
  request.query.work_id = settings_.work_id;
  auto next = [this] {
    refreshing_ = false;
    next_refresh_ = clock().now() + poll_interval;
    post(this, internal::wake{}).delay(poll_interval).send(caf::actor{this});
  };
  post(this, std::move(request))
    .request(store_, 2 * settings_.store_timeout)
    .then(
      [this, next](const backend::listing& got) {
        if (got.code == ec::none && !got.rows.empty()
            && obstacle_ != obstacle::pause)
          wait_reason_ = fmt::format("{} is {}", printable(settings_.work_id),
                                     standing(got.rows.front(), got.now_us));
        display_.update(wait_reason_);
        next();
      },
      [next](const caf::error&) { next(); });
}

void run_driver::stop(stop_mode how) {
  stopping_ = true;
  if (std::exchange(retry_at_, std::nullopt) || reads_wishes_) {
    if (std::exchange(reads_wishes_, false) || obstacle_ != obstacle::none) {
      term_report report;
      report.code = ec::cancelled;
      conclude(report);
      return;
    }
    events_.on_end(settings_.once ? exit_code_ : exit_code::ok);
    return;
  }
  post(this, stop_runs{0, how}).send(runner_);
}

} // namespace leasehold::app
