// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/child_worker.hpp"

#include "leasehold/child_worker/child_environment.hpp"
#include "leasehold/child_worker/state_tracker.hpp"
#include "leasehold/child_worker/transaction_time.hpp"
#include "leasehold/child_worker/worker_state.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/renewal/hold.hpp"
#include "leasehold/slot.hpp"
#include "leasehold/spec/run_spec.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/worker.hpp"
#include "leasehold/worker/family.hpp"

#include <algorithm>
#include <csignal>
#include <stop_token>
#include <utility>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using std::chrono::system_clock;
using namespace std::chrono_literals;

// A stop signal that a terminal or a service manager sends to many processes is
// assumed to reach all of them within this time.
constexpr auto signal_spread = 250ms;

// How often the worker checks for a renewal, after it has stopped a command
// because its lease was about to expire.
constexpr auto renewal_poll = 100ms;

// Progress is stored at most this often: only people read it, and each write
// costs a statement.
constexpr auto progress_interval = 1s;

// However short the grace period, a daemon has this long to get its session,
// and the worker to spare it.
constexpr auto time_to_spare = 2s;

struct child_call {
  process::child_request request;
  process::child_events::answer_function answer;
};

process::child_reply refusal_of(const caf::error& err) {
  return {code_of(err), also_of(err), render(err), {}};
}

/// Whether the child was ended by a stop signal that leasehold did not send.
bool was_stopped_by_others(const process::child_exit& how) {
  auto signal = process::shell_exit_code(how) - 128;
  return !how.stop_requested && !how.killed
         && (how.is_guard_signalled || signal == SIGTERM || signal == SIGINT
             || signal == SIGQUIT);
}

/// Makes the lease actor retry a request of the child only for as long as the
/// child stays connected.
internal::repeats_ptr repeats_for(const process::child_request& request) {
  struct until_hang_up : internal::call_repeats {
    explicit until_hang_up(const std::stop_token& hang_up)
      : on_hang_up(hang_up, [this] { is_given_up = true; }) {
      // nop
    }

    std::stop_callback<std::function<void()>> on_hang_up;
  };

  return std::make_shared<until_hang_up>(request.hang_up);
}

/// Turns messages into the events of worker_state.hpp, carries out its effects,
/// and relays the child's checkpoints.
class child_worker : public caf::event_based_actor {
public:
  child_worker(caf::actor_config& cfg, assignment job, child_plan plan,
               process::supervisor& children)
    : caf::event_based_actor(cfg), job_(std::move(job)), plan_(std::move(plan)),
      children_(children), watches_(this), tracker_(job_.found.state) {
    // nop
  }

  const char* name() const override {
    return "leasehold.child_worker";
  }

protected:
  caf::behavior make_behavior() override {
    watches_.add(this, job_.hold,
                 [this](const caf::error&) { handle(event::lease_ended); });
    if (auto problem = plan_.prepare ? plan_.prepare(job_) : "";
        !problem.empty()) {
      result_ = failed(std::move(problem));
      handle(event::start_failed);
      return {};
    }
    start();
    return exit_aware(
      this,
      [this](caf::exit_msg& msg) {
        note_limit(also_of(msg.reason));
        if (is_checking_ && msg.reason != caf::exit_reason::user_shutdown)
          job_.control->repeats()->is_given_up = true;
        // Store a delayed checkpoint now, since it may be the command's last.
        flush_delayed();
        handle(msg.reason == caf::exit_reason::user_shutdown
                 ? event::stop_requested
                 : event::kill_requested);
      },
      [](actor_task& x) { x.run(); });
  }

  void on_exit() override {
    if (state_.has_child())
      children_.kill(child_);
    job_ = assignment{};
    plan_ = {};
  }

private:
  using event = worker_event;

  // -- the state machine ------------------------------------------------------

  void handle(event x) {
    auto step = next(state_, x);
    if (!step)
      return quit(leasehold::fail(
        ec::work_threw, internal::broken("a worker takes only legal steps",
                                         job_.tok.work_id())));
    state_ = step->state;
    apply(step->effect);
  }

  void apply(worker_effect effect) {
    switch (effect) {
      case worker_effect::none:
        return;
      case worker_effect::stop_child:
        return children_.stop(child_, stop_reason());
      case worker_effect::kill_child:
        return children_.kill(child_);
      case worker_effect::enforce_window:
        return children_.check_now(child_);
      case worker_effect::check:
        return begin_check();
      case worker_effect::check_as_lost:
        mark_as_lost();
        return begin_check();
      case worker_effect::poll_window:
        return poll_window();
      case worker_effect::poll_window_later:
        return remind(&child_worker::poll_window, renewal_poll);
      case worker_effect::save:
        return save();
      case worker_effect::give_up:
        return give_up();
      case worker_effect::finish:
        return report();
    }
  }

  /// Calls `what` with this actor after `delay`.
  void remind(auto what, std::chrono::nanoseconds delay) {
    post(this, actor_task{std::bind_front(what, this)})
      .delay(std::max(std::chrono::ceil<duration>(delay), duration{0}))
      .send(caf::actor{this});
  }

  template <class Request>
  auto ask_lease(Request request) {
    return post(this, std::move(request)).request(job_.lease, caf::infinite);
  }

  // -- the child --------------------------------------------------------------

  /// Whether a process with a session of its own outlives a success. That is
  /// for jobs, whose success is not followed by the same command at once.
  bool spares_daemons() const {
    return job_.control->spec->is_job();
  }

  void start() {
    auto me = caf::actor{this};
    auto events = plan_.events;
    events.on_exit = [this, me, tell = events.on_exit](const auto& how) {
      if (tell)
        tell(how);
      post_anon(me, actor_task{[this, how] { on_child_end(how, false); }});
    };
    if (spares_daemons())
      events.on_rest = [this, me, tell = events.on_rest](const auto& how) {
        if (tell)
          tell(how);
        post_anon(me, actor_task{[this, how] {
                    if (will_succeed(how))
                      children_.spare_daemons(child_);
                  }});
      };
    events.on_request = [this, me](auto request, auto reply) {
      auto call
        = std::make_shared<child_call>(std::move(request), std::move(reply));
      post_anon(me, actor_task{[this, call] { answer(std::move(*call)); }});
    };
    events.on_too_large = [job = job_, tell = plan_.on_refused] {
      internal::note_checkpoint(job.hold, ec::state_too_large);
      if (tell)
        tell(job, leasehold::fail(ec::state_too_large));
    };
    auto spec = plan_.spec(job_);
    add_lease_variables(spec, job_, plan_.has_tokens,
                        job_.control->spec->state.is_afresh());
    spec.state = job_.found.state;
    spec.window = job_.window;
    if (spares_daemons())
      spec.least_rest = time_to_spare;
    if (plan_.keeps_stderr)
      spec.error_tail = errors_ = std::make_shared<process::output_tail>();
    stop_before_ = spec.stop_before;
    job_.control->family().may_have_remains = true;
    child_ = children_.start(std::move(spec), std::move(events));
    if (plan_.on_start)
      plan_.on_start(child_);
  }

  /// Records which time limit the child has exceeded, if any. `why` comes from
  /// the slot actor's exit message: `deadline_exceeded` means that the run took
  /// too long, and `work_failed` that it made no progress.
  void note_limit(ec why) {
    if (why == ec::deadline_exceeded || why == ec::work_failed)
      overdue_ = why;
    if (why == ec::work_failed && plan_.on_stalled)
      plan_.on_stalled(job_);
  }

  std::string stop_reason() const {
    if (overdue_ != ec::none)
      return overdue_ == ec::deadline_exceeded ? "timeout" : "stuck";
    auto why = job_.control->stop_reason();
    return to_string(why == release_reason::none ? release_reason::stop : why);
  }

  /// Whether the run is a success if nothing is cut off after the command has
  /// ended in this way.
  bool will_succeed(const process::child_exit& how) const {
    const auto* last
      = internal::shared_by<internal::last_checkpoint>(job_.hold);
    auto result = plan_.result(how);
    auto is_stored
      = result.state || last == nullptr || last->failure == ec::none;
    return internal::did_not_fail(result.code) && is_stored
           && !how.stop_requested && !has_stopped_itself_
           && !job_.control->stop_requested();
  }

  /// With `has_waited`, the signal that ended the child has had time to reach
  /// this process too.
  void on_child_end(process::child_exit how, bool has_waited) {
    if (plan_.is_stopping && was_stopped_by_others(how)) {
      how.stop_requested = plan_.is_stopping();
      if (!how.stop_requested && !has_waited)
        return remind(
          [how](child_worker* self) { self->on_child_end(how, true); },
          signal_spread);
    }
    if (how.stop_requested && !how.is_cut_off && overdue_ == ec::none)
      job_.control->request_stop(release_reason::stop);
    if (!how.cut_process.empty())
      job_.control->family().note_cut_work(
        "its background process " + how.cut_process
        + " had to be stopped; end the script with `wait`, or start a daemon "
          "with `leasehold detach`");
    // `on_killed` is not called after a lost lease, because `on_lost` reports
    // that case.
    if (how.killed && how.stop_requested && !how.is_cut_off
        && job_.window->held() && plan_.on_killed)
      plan_.on_killed(job_);
    job_.control->family().may_have_remains = how.is_uncertain;
    if (!how.daemons.empty())
      note_.detail = "it left running: " + internal::join(how.daemons, ", ");
    exit_ = how;
    ended_at_ = steady_clock::now();
    result_ = plan_.result(how);
    if (has_stopped_itself_ && result_.code == ec::none)
      deny_success();
    if (how.how == process::child_exit::kind::exited)
      note_.exit_code = how.code;
    if (how.how == process::child_exit::kind::signalled)
      note_.signal = how.code;
    note_.is_unstarted = how.how == process::child_exit::kind::not_started;
    auto is_complete
      = result_.code == ec::retire || result_.exit == exit_mode::finished;
    handle(how.is_cut_off && !is_complete ? event::cut_off : event::exited);
  }

  void deny_success() {
    // The command was a dry run or stopped by its own choice, so it has not
    // succeeded. In a pool the run counts as failed, because after any other
    // ending the pool would repeat it at once.
    if (plan_.is_in_pool) {
      result_
        = failed("the command was a dry run, or stopped by its own choice");
      return;
    }
    result_.exit = exit_mode::abandoned;
    result_.reason = release_reason::stop;
    note_.is_dry_run = true;
  }

  // -- the final state --------------------------------------------------------

  void begin_check() {
    auto is_held = job_.window->held();
    if (is_held && result_.state)
      begin_final_check();
    else if (is_held && !delayed_.empty())
      read_state([this](auto&) { end_check(); });
    else
      end_check();
  }

  void begin_final_check() {
    // The command has ended. Mark the work as stopping, so that neither a time
    // limit nor an operator's request interrupts the wait for the store.
    job_.control->request_stop();
    is_checking_ = true;
    remind(&child_worker::watch_final_check, 1s);
    check_final_state();
  }

  /// Runs while the check of the final state still waits for the store. It
  /// tells the user why the program does not end yet, and limits that wait.
  void watch_final_check() {
    if (!is_checking_)
      return;
    auto left
      = ended_at_ + internal::longest_release_wait - steady_clock::now();
    if (left <= 0s) {
      // The time limit has passed. Tell the slot actor to stop at once, or the
      // release would wait another minute for the store.
      return post_anon(job_.slot, internal::slot_stop{stop_mode::now});
    }
    if (plan_.on_state_waits)
      plan_.on_state_waits();
    remind(&child_worker::watch_final_check, left);
  }

  /// Renews the lease before it reads the state: unlike a read, a renewal waits
  /// for a transaction of the command that is still committing.
  void check_final_state() {
    ask_lease(renew_request{job_.tok, job_.control->repeats()})
      .then(
        [this](const confirmation&) {
          read_state(
            [this](auto& err) {
              if (err || !plan_.store)
                on_final_check(err);
              else
                compare_times();
            },
            job_.control->repeats());
        },
        [this](const caf::error& err) { on_final_check(err); });
  }

  /// Finds out which is newer: the file of --state-out, or a checkpoint that
  /// the command stored in an SQL transaction. It compares their times, because
  /// their contents cannot tell that.
  void compare_times() {
    list_request request;
    request.query.work_id = job_.tok.work_id();
    request.query.with_details = request.query.with_history = true;
    post(this, std::move(request))
      .request(plan_.store, internal::checkpoint_answer_limit)
      .then(
        [this](const backend::listing& got) {
          if (is_outage(got.code) && !job_.control->repeats()->is_given_up)
            return remind(&child_worker::check_final_state, renewal_poll);
          if (is_outage(got.code))
            return on_final_check(leasehold::fail(got.code, got.detail));
          auto age = transaction_age(got, job_.tok.number());
          if (!age)
            return end_check();
          auto now = system_clock::now();
          auto written = plan_.state_time();
          // A modification time in the future comes from a file server's clock,
          // and cannot be trusted.
          end_check(written > now || written <= now - *age);
        },
        [this](const caf::error& err) { on_final_check(err); });
  }

  void on_final_check(const caf::error& err) {
    if (!err || !job_.window->held())
      return end_check();
    auto code = code_of(err);
    result_.state.reset();
    if (result_.code == ec::none || result_.code == ec::retire)
      result_ = {code, render(err), {}, result_.reason};
    end_check();
  }

  /// Ends the check of the final state, and drops the state from --state-out if
  /// the command has stored a newer one in an SQL transaction. `is_file_older`
  /// says whether the file is older than the last such transaction; it is
  /// absent if that is unknown.
  void end_check(std::optional<bool> is_file_older = std::nullopt) {
    is_checking_ = false;
    store_delayed();
    if (result_.state && is_file_older.value_or(tracker_.by_transaction())) {
      result_.state.reset();
      print_diagnostic(
        "--state-out was not stored, because the command stored its "
        "state in a transaction");
    }
    handle(event::checked);
  }

  // -- after a cut-off --------------------------------------------------------

  /// Records the run as lost. The command was stopped because its lease was
  /// about to expire, so it has neither failed nor finished, whatever its exit
  /// code.
  void mark_as_lost() {
    note_.ending = run_ending::lost;
    note_.detail = "it was stopped, as no renewal was confirmed in time";
    if (!exit_.is_uncertain)
      result_.code = ec::lease_window_exhausted;
    result_.detail = note_.detail;
    window_end_at_cut_ = job_.window->end();
  }

  void poll_window() {
    auto& window = *job_.window;
    auto is_renewed
      = window.end() > window_end_at_cut_ || window.until_end() > stop_before_;
    handle(is_renewed && window.held() ? event::renewed : event::not_renewed);
  }

  void save() {
    if (!result_.state)
      return handle(event::saved);
    ask_lease(checkpoint_request{job_.tok, std::exchange(result_.state, {}),
                                 job_.control->repeats()})
      .then([this](const confirmation&) { handle(event::saved); },
            [this](const caf::error&) { handle(event::saved); });
  }

  /// Gives up a lease that was renewed only after its command had been stopped.
  /// Marking its window (the time in which it may be relied on) as lost makes
  /// the lease actor report an ordinary loss. The exit mode `abandoned` makes
  /// the slot actor release the lease, so that nobody has to wait for its
  /// expiry.
  void give_up() {
    store_note();
    result_.exit = exit_mode::abandoned;
    job_.window->lose(ec::lease_window_exhausted);
    post_anon(job_.lease, stop_request{job_.tok});
  }

  // -- the result -------------------------------------------------------------

  /// After a stop, exit code 0 is a success only if that has been declared.
  bool has_succeeded() const {
    auto is_stopped = exit_.stop_requested || overdue_ != ec::none
                      || job_.control->stop_reason() != release_reason::none;
    return result_.code == ec::none && result_.reason == release_reason::none
           && (result_.exit == exit_mode::finished
               || (result_.exit == exit_mode::none && !is_stopped));
  }

  void report() {
    auto has_failed
      = result_.code == ec::work_failed || result_.code == ec::work_permanent
        || overdue_ == ec::work_failed || !exit_.cut_process.empty()
        || (overdue_ != ec::none && result_.code != ec::retire
            && result_.exit == exit_mode::none);
    if (errors_ && has_failed)
      note_.output = errors_->text();
    if (plan_.retires_on_success && has_succeeded())
      result_ = retired(std::move(result_.state));
    result_.note = note_;
    auto is_held = job_.window->held();
    if (plan_.on_lost && !is_held)
      plan_.on_lost(job_);
    if (plan_.is_lock && is_held)
      result_ = internal::used_as_lock(std::move(result_), job_.found.exit);
    finish(this, job_, std::move(result_));
  }

  // -- checkpoints and progress -----------------------------------------------

  /// Reads the stored state, so that `tracker_` notices if the command has
  /// changed it in an SQL transaction. Calls `then` afterwards.
  void read_state(const std::function<void(const caf::error&)>& then,
                  internal::repeats_ptr repeats = nullptr) {
    ask_lease(read_request{job_.tok, std::move(repeats)})
      .then(
        [this, then, begun = tracker_.begin_read()](const prior& x) {
          tracker_.end_read(begun, x.state);
          then({});
        },
        [then](const caf::error& err) { then(err); });
  }

  void store_note() {
    post_anon(job_.lease, note_request(job_.tok, note_));
  }

  /// Notes the command's progress, which is stored at most once per
  /// `progress_interval`.
  void note_progress(const std::optional<run_progress>& now) {
    if (now && std::exchange(note_.progress, now) != now
        && !std::exchange(is_progress_due_, true))
      remind(&child_worker::store_progress,
             progress_stored_ + progress_interval - steady_clock::now());
  }

  void store_progress() {
    is_progress_due_ = false;
    progress_stored_ = steady_clock::now();
    if (state_.has_child() && job_.window->held())
      store_note();
  }

  void answer(child_call asked) {
    if (asked.request.op == process::checkpoint_op::put)
      return put(std::move(asked));
    if (asked.request.op == process::checkpoint_op::stop) {
      has_stopped_itself_ = true;
      return asked.answer(success());
    }
    ask_lease(read_request{job_.tok, repeats_for(asked.request)})
      .then(
        [this, reply = asked.answer](prior& found) {
          auto got = success();
          got.state = std::move(found.state);
          reply(got);
        },
        [reply = asked.answer](const caf::error& err) {
          reply(refusal_of(err));
        });
  }

  /// Handles the command's request to store a checkpoint. One that comes within
  /// `min_interval` of the last is delayed. A newer state replaces a delayed
  /// one, and both requests are answered.
  void put(child_call asked) {
    // Keep only the newest delayed state. Clients that disconnect without
    // waiting could otherwise pile up any number of states.
    if (!delayed_.empty())
      delayed_.back().request.state.reset();
    delayed_.push_back(std::move(asked));
    tracker_.on_request();
    auto wait = last_put_ + plan_.min_interval - steady_clock::now();
    if (wait <= wait.zero() || state_.interrupt == worker_interrupt::stop
        || job_.control->stop_requested())
      return store_delayed();
    // Read the stored state now. If the command changes it in an SQL
    // transaction during the delay, that state is newer, and this checkpoint is
    // dropped.
    read_state([](auto&) {});
    if (delayed_.size() == 1)
      remind(&child_worker::flush_delayed, wait);
  }

  void flush_delayed() {
    if (!delayed_.empty())
      read_state([this](auto&) { store_delayed(); });
  }

  process::child_reply success() const {
    process::child_reply result;
    result.stop_requested = job_.control->stop_requested();
    return result;
  }

  void store_delayed() {
    if (delayed_.empty())
      return;
    auto state = std::move(delayed_.back().request.state);
    auto progress = delayed_.back().request.progress;
    auto repeats = repeats_for(delayed_.back().request);
    auto reply = [all = std::exchange(delayed_, {})](const auto& got) {
      for (auto& each : all)
        each.answer(got);
    };
    if (tracker_.is_request_superseded())
      return reply(success());
    last_put_ = steady_clock::now();
    // Status displays can read the progress from a small JSON state, but prefer
    // a value in the run's history entry. So once that entry has one, keep it
    // up to date from each new state.
    if (!progress && note_.progress && state)
      progress = internal::progress_in(*state);
    auto digest = state_tracker::digest_of(state);
    tracker_.begin_put();
    ask_lease(
      checkpoint_request{job_.tok, std::move(state), std::move(repeats)})
      .then(
        [this, reply, digest, progress](const confirmation&) {
          note_progress(progress);
          tracker_.end_put(digest, true);
          reply(success());
        },
        [this, reply, digest](const caf::error& err) {
          tracker_.end_put(digest, false);
          if (plan_.on_refused)
            plan_.on_refused(job_, err);
          reply(refusal_of(err));
        });
  }

  assignment job_;
  child_plan plan_;
  process::supervisor& children_;
  internal::watches watches_;
  worker_state state_;
  state_tracker tracker_;
  process::child_id child_{};
  process::child_exit exit_;
  work_result result_;
  run_note note_;
  process::output_tail_ptr errors_;
  /// The error code of the time limit for which the slot actor has stopped the
  /// child; `none` if it has not.
  ec overdue_ = ec::none;
  bool is_checking_ = false;
  /// Whether the command has reported a dry run or a stop by its own choice.
  /// Its exit code 0 then does not count as a success.
  bool has_stopped_itself_ = false;
  std::vector<child_call> delayed_;
  bool is_progress_due_ = false;
  duration stop_before_{0};
  window_time window_end_at_cut_{0};
  steady_clock::time_point ended_at_{};
  steady_clock::time_point last_put_{};
  steady_clock::time_point progress_stored_{};
};

} // namespace

caf::actor spawn_child_worker(caf::actor_system& sys, assignment job,
                              child_plan plan, process::supervisor& children) {
  return caf::actor{sys.spawn<child_worker>(std::move(job), std::move(plan),
                                            std::ref(children))};
}

} // namespace leasehold::app
