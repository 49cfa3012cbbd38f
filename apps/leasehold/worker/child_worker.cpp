// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/child_worker.hpp"

#include "leasehold/process/guard/guard_loop.hpp"
#include "leasehold/slot.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/worker/child_environment.hpp"
#include "leasehold/worker/state_tracker.hpp"
#include "leasehold/worker/transaction_time.hpp"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using std::chrono::system_clock;
using namespace std::chrono_literals;

// A LEASE answers within its store timeout; this only bounds one that died.
constexpr auto answer_limit = 2min;

// How long a final state waits for a store that is down.
constexpr auto final_check_limit = 4s;

// Between looks whether the store is back, after a command was cut off.
constexpr auto renewal_poll = 100ms;

// Progress is for people, and costs a statement.
constexpr auto progress_interval = 1s;

bool contains(const std::vector<int>& codes, int code) {
  return std::find(codes.begin(), codes.end(), code) != codes.end();
}

process::output_mode to_process(config::output_mode mode) {
  switch (mode) {
    case config::output_mode::inherit:
      return process::output_mode::inherit;
    case config::output_mode::file:
      return process::output_mode::file;
    case config::output_mode::discard:
      return process::output_mode::discard;
    default:
      return process::output_mode::prefix;
  }
}

process::child_spec spec_of(const config::pool& settings,
                            const assignment& job) {
  auto& run = settings.run;
  auto& work_id = job.tok.work_id();
  auto expand = [&work_id](const std::string& text) {
    return internal::replace_all(text, "{work}", work_id);
  };
  process::child_spec spec;
  for (auto& word : run.argv)
    spec.argv.push_back(expand(word));
  spec.user = run.user;
  spec.directory = run.directory;
  for (auto& [name, value] : run.environment)
    spec.environment.emplace_back(name, expand(value));
  withhold_variables(spec, run);
  spec.output = to_process(run.output);
  spec.output_file = config::output_file_of(run, work_id);
  spec.label = settings.name + "/" + work_id;
  spec.stop_signal = settings.stop.signal;
  for (auto& word : settings.stop.command)
    spec.stop_command.push_back(expand(word));
  set_limits(spec, settings.ttl, settings.stop.grace);
  return spec;
}

/// The PATH of a command, with the folder of this program at its end: work
/// calls `leasehold checkpoint`, also where it is not installed.
std::string path_of(const process::child_spec& spec) {
  auto* inherited = std::getenv("PATH");
  std::string path = inherited != nullptr ? inherited : "/usr/bin:/bin";
  for (auto& [name, value] : spec.environment)
    if (name == "PATH")
      path = value;
  static const auto own = [] {
    std::error_code unknown;
    return std::filesystem::read_symlink("/proc/self/exe", unknown)
      .parent_path()
      .string();
  }();
  if (own.empty() || (':' + path + ':').find(':' + own + ':') != path.npos)
    return path;
  return path + ':' + own;
}

void add_lease(process::child_spec& spec, const assignment& job,
               bool has_tokens) {
  auto set = [&spec](const char* name, std::string value) {
    spec.environment.emplace_back(name, std::move(value));
  };
  set("PATH", path_of(spec));
  // Ours come last: in nested runs the inner lease wins.
  set("LEASEHOLD_WORK_ID", job.tok.work_id());
  set("LEASEHOLD_HOLDER_ID", job.tok.holder_id());
  if (has_tokens)
    set("LEASEHOLD_TOKEN", std::to_string(job.tok.number()));
  else
    spec.removed_environment.emplace_back("LEASEHOLD_TOKEN");
  set("LEASEHOLD_PRIOR_EXIT", to_string(job.found.exit));
  set("LEASEHOLD_PRIOR_HOLDER", job.found.holder_id);
  set("LEASEHOLD_PRIOR_REASON", to_string(job.found.reason));
  // Only for the stop command, which gets it from the guard.
  spec.removed_environment.emplace_back("LEASEHOLD_STOP_REASON");
  // May hold a password, and is no business of the work.
  spec.removed_environment.emplace_back("LEASEHOLD_STORE");
  spec.state = job.found.state;
  spec.window = job.window;
}

class child_worker : public caf::event_based_actor {
public:
  child_worker(caf::actor_config& cfg, assignment job,
               std::shared_ptr<const child_plan> plan,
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
    watches_.add(this, job_.hold, [this](const caf::error&) {
      lease_ended_ = true;
      // The window is marked already; the supervisor acts on that.
      if (ended_)
        report();
      else
        children_.check_now(child_);
    });
    if (auto problem = plan_->prepare ? plan_->prepare(job_) : "";
        !problem.empty()) {
      ended_ = true;
      result_ = failed(std::move(problem));
      report();
      return {};
    }
    start();
    return exit_aware(
      this,
      [this](caf::exit_msg& msg) {
        asked_ = true;
        if (!ended_ && plan_->on_asked)
          plan_->on_asked(msg.reason);
        // What was to be the last state must not come too late.
        settle_waiting();
        if (is_concluding_)
          return;
        if (ended_)
          await_verdict();
        else if (msg.reason == caf::exit_reason::user_shutdown)
          children_.stop(child_, stop_reason());
        else
          children_.kill(child_);
      },
      [this](child_ended& x) { on_end(x.how); },
      [this](const internal::wake&) {
        if (is_concluding_)
          check_final_state();
        else if (!is_giving_up_)
          await_verdict();
      },
      [this](child_asks& x) { answer(std::move(x)); },
      [this](const checkpoint_due&) { settle_waiting(); },
      [this](const progress_due&) { store_progress(); },
      [this](const check_progress&) { look_for_progress(); });
  }

  void on_exit() override {
    if (!ended_)
      children_.kill(child_);
    job_ = assignment{};
  }

private:
  void start() {
    auto me = caf::actor{this};
    process::child_events events;
    events.on_start = plan_->on_running;
    events.on_stopped = plan_->on_stopped;
    events.on_rest = plan_->on_rest;
    events.on_exit = [me, plan = plan_](const process::child_exit& how) {
      plan->on_exit(how);
      post_anon(me, child_ended{how});
    };
    events.on_request = [me](process::child_request request,
                             process::child_events::answer_function reply) {
      post_anon(me, child_asks{std::move(request), std::move(reply)});
    };
    auto spec = plan_->spec(job_);
    add_lease(spec, job_, plan_->has_tokens);
    stop_before_ = spec.stop_before;
    child_ = children_.start(std::move(spec), std::move(events));
    if (plan_->on_start)
      plan_->on_start(child_);
    last_progress_ = steady_clock::now();
    look_for_progress();
  }

  std::string stop_reason() const {
    auto why = job_.control->stop_reason();
    return to_string(why == release_reason::none ? release_reason::stop : why);
  }

  /// Notices a state that the command has stored in a transaction of its own.
  void look_at_state(const std::function<void(const caf::error&)>& then) {
    post(this, read_request{job_.tok})
      .request(job_.lease, answer_limit)
      .then(
        [this, then, begun = tracker_.begin_read(),
         serial = puts_](const prior& x) {
          auto changed = tracker_.end_read(begun, x.state);
          if (changed.value_or(false)) {
            new_state_ = true;
            last_progress_ = steady_clock::now();
            if (looked_after_ == serial)
              overtaken_ = serial;
          }
          if (changed.has_value())
            looked_after_ = serial;
          then({});
        },
        [then](const caf::error& err) { then(err); });
  }

  void on_end(const process::child_exit& how) {
    ended_ = true;
    result_ = plan_->result(how);
    was_started_ = how.how != process::child_exit::kind::not_started;
    if (stuck_ && !asked_ && !lease_ended_)
      result_ = failed("no checkpoint within "
                       + format_duration(plan_->progress_within)
                       + " (progress.within), so it was stopped");
    if (how.how == process::child_exit::kind::exited)
      note_.exit_code = how.code;
    if (how.how == process::child_exit::kind::signalled)
      note_.signal = how.code;
    // Whatever its exit code says, it has neither failed nor finished.
    is_cut_off_ = how.is_cut_off && !stuck_ && result_.code != ec::retire;
    if (is_cut_off_) {
      note_.ending = run_ending::lost;
      note_.detail = "it was stopped, as no renewal was confirmed in time";
      is_uncertain_ = how.is_uncertain;
      if (!is_uncertain_)
        result_.code = ec::lease_window_exhausted;
      result_.detail = note_.detail;
      end_when_cut_ = job_.window->end();
    }
    auto may_be_quarantined
      = plan_->quarantines && result_.code == ec::work_failed && !new_state_;
    is_concluding_
      = job_.window->held()
        && (result_.state || may_be_quarantined || !waiting_.empty());
    ended_at_ = steady_clock::now();
    if (is_concluding_ && result_.state)
      check_final_state();
    else if (is_concluding_)
      look_at_state([this](auto&) { conclude(); });
    else
      conclude();
  }

  /// Unlike a read, the renewal waits for a commit that is on its way.
  void check_final_state() {
    post(this, renew_request{job_.tok})
      .request(job_.lease, answer_limit)
      .then(
        [this](const confirmation&) {
          look_at_state([this](auto& err) {
            if (err || !plan_->store)
              on_final_check(err);
            else
              look_at_transaction();
          });
        },
        [this](const caf::error& err) { on_final_check(err); });
  }

  /// Bytes do not show a transaction that has stored what was there before, nor
  /// whether the file is newer.
  void look_at_transaction() {
    list_request request;
    request.query.work_id = job_.tok.work_id();
    request.query.with_details = request.query.with_history = true;
    post(this, std::move(request))
      .request(plan_->store, answer_limit)
      .then(
        [this](const backend::listing& got) {
          if (is_outage(got.code))
            return on_final_check(leasehold::fail(got.code, got.detail));
          auto now = system_clock::now();
          auto written = plan_->state_time();
          // A time in the future is that of a file server's clock.
          if (auto age = transaction_age(got, job_.tok.number()))
            is_file_older_ = written > now || written <= now - *age;
          conclude();
        },
        [this](const caf::error& err) { on_final_check(err); });
  }

  void on_final_check(const caf::error& err) {
    if (!err || !job_.window->held())
      return conclude();
    auto code = code_of(err);
    if (is_outage(code)
        && steady_clock::now() - ended_at_ < final_check_limit) {
      post(this, internal::wake{}).delay(100ms).send(caf::actor{this});
      return;
    }
    result_.state.reset();
    if (result_.code == ec::none || result_.code == ec::retire)
      result_ = {code, render(err), {}, result_.reason};
    conclude();
  }

  void conclude() {
    is_concluding_ = false;
    store_waiting();
    if (result_.state && is_file_older_.value_or(tracker_.by_transaction())) {
      result_.state.reset();
      complain("--state-out was not stored, because the command stored its "
               "state in a transaction");
    }
    await_verdict();
  }

  /// A run that was cut off is lost. Its HOLD says so when the window closes,
  /// unless the store comes back before that.
  void await_verdict() {
    auto& window = *job_.window;
    auto is_open = is_cut_off_ && !lease_ended_ && !is_giving_up_;
    auto is_renewed
      = window.end() > end_when_cut_ || window.until_end() > stop_before_;
    if (is_open && is_renewed && window.held())
      give_up_lease();
    else if (!is_open || asked_)
      report();
    else
      post(this, internal::wake{}).delay(renewal_poll).send(caf::actor{this});
  }

  void give_up_lease() {
    is_giving_up_ = true;
    if (!result_.state)
      return release_as_lost();
    post(this, checkpoint_request{job_.tok, std::exchange(result_.state, {})})
      .request(job_.lease, answer_limit)
      .then([this](const confirmation&) { release_as_lost(); },
            [this](const caf::error&) { release_as_lost(); });
  }

  /// Marking the window makes the LEASE report a loss like any other. The slot
  /// would leave such a lease to lapse, with nothing running for a whole ttl.
  void release_as_lost() {
    store_note();
    job_.window->lose(ec::lease_window_exhausted);
    if (is_uncertain_) {
      post_anon(job_.lease, stop_request{job_.tok});
      return;
    }
    is_releasing_ = true;
    auto go_on = [this] {
      is_releasing_ = false;
      report();
    };
    post(this, release_request{job_.tok, exit_mode::abandoned,
                               release_reason::none, note_})
      .request(job_.lease, answer_limit)
      .then([go_on](const confirmation&) { go_on(); },
            [go_on](const caf::error&) { go_on(); });
  }

  void report() {
    if (is_giving_up_ && (is_releasing_ || !lease_ended_))
      return;
    auto is_held = job_.window->held();
    if (plan_->on_lost && !is_held)
      plan_->on_lost(job_);
    // What this machine cannot start another one may run.
    if (!asked_ && !lease_ended_ && is_held && was_started_
        && plan_->keeps_idle)
      if (auto why = plan_->keeps_idle(job_, result_, new_state_);
          !why.empty()) {
        note_.ending = run_ending::quarantined;
        note_.detail = std::move(why);
        store_note();
        // Until somebody stops us, or the lease is lost.
        yield_place(job_);
        return;
      }
    if (plan_->leaves_lease && is_held) {
      result_.code = ec::work_threw;
      // Its end is not for the slot to record.
      result_.detail.clear();
    }
    result_.note = note_;
    finish(this, job_, std::move(result_));
  }

  void store_note() {
    post_anon(job_.lease, read_request{job_.tok, note_});
  }

  /// At once, or together with what follows within the interval.
  void note_progress(const std::optional<run_progress>& now) {
    if (!now || std::exchange(note_.progress, now) == now
        || std::exchange(is_progress_due_, true))
      return;
    auto wait = progress_stored_ + progress_interval - steady_clock::now();
    post(this, progress_due{})
      .delay(std::max(std::chrono::ceil<duration>(wait), duration{0}))
      .send(caf::actor{this});
  }

  void store_progress() {
    is_progress_due_ = false;
    progress_stored_ = steady_clock::now();
    if (!ended_ && job_.window->held())
      store_note();
  }

  void look_for_progress(bool has_read = false) {
    auto limit = plan_->progress_within;
    if (limit <= duration::zero() || asked_ || lease_ended_ || ended_)
      return;
    auto left = last_progress_ + limit - steady_clock::now();
    if (left > left.zero()) {
      post(this, check_progress{})
        .delay(std::chrono::ceil<duration>(left))
        .send(caf::actor{this});
      return;
    }
    if (!has_read) {
      look_at_state([this](auto&) { look_for_progress(true); });
      return;
    }
    stuck_ = true;
    if (plan_->on_stuck)
      plan_->on_stuck(job_);
    children_.stop(child_, "stuck");
  }

  // Now, or when its turn comes: a newer state takes the place of one that
  // waits, and both are answered.
  void put(child_asks asked) {
    // Clients that hang up could otherwise leave any number of states here.
    if (!waiting_.empty())
      waiting_.back().request.state.reset();
    waiting_.push_back(std::move(asked));
    ++puts_;
    auto wait = last_put_ + plan_->min_interval - steady_clock::now();
    if (wait <= wait.zero() || asked_ || job_.control->stop_requested()) {
      store_waiting();
      return;
    }
    // Whatever changes from now on is newer than this put.
    look_at_state([](auto&) {});
    if (waiting_.size() == 1)
      post(this, checkpoint_due{})
        .delay(std::chrono::ceil<duration>(wait))
        .send(caf::actor{this});
  }

  void settle_waiting() {
    if (!waiting_.empty())
      look_at_state([this](auto&) { store_waiting(); });
  }

  process::child_reply success() const {
    process::child_reply result;
    result.stop_requested = job_.control->stop_requested();
    return result;
  }

  void store_waiting() {
    if (waiting_.empty())
      return;
    if (overtaken_ == puts_) {
      for (auto& each : std::exchange(waiting_, {}))
        each.answer(success());
      return;
    }
    last_put_ = steady_clock::now();
    auto state = std::move(waiting_.back().request.state);
    auto progress = waiting_.back().request.progress;
    // Those who watch read a small state themselves, unless a note overrides
    // it.
    if (!progress && note_.progress && state)
      progress = progress_in(*state);
    auto replies
      = std::make_shared<std::vector<process::child_events::answer_function>>();
    for (auto& each : waiting_)
      replies->push_back(std::move(each.answer));
    waiting_.clear();
    // Absent and empty are the same.
    auto is_new = state.value_or("") != job_.found.state.value_or("");
    auto digest = state_tracker::digest_of(state);
    tracker_.begin_put();
    post(this, checkpoint_request{job_.tok, std::move(state)})
      .request(job_.lease, answer_limit)
      .then(
        [this, replies, is_new, digest, progress](const confirmation&) {
          note_progress(progress);
          tracker_.end_put(digest, true);
          last_progress_ = steady_clock::now();
          new_state_ = new_state_ || is_new;
          for (auto& reply : *replies)
            reply(success());
        },
        [this, replies, digest](const caf::error& err) {
          tracker_.end_put(digest, false);
          if (plan_->on_refused)
            plan_->on_refused(job_, err);
          for (auto& reply : *replies)
            reply(refusal_of(err));
        });
  }

  static process::child_reply refusal_of(const caf::error& err) {
    process::child_reply refusal;
    refusal.code = code_of(err);
    refusal.also = also_of(err);
    refusal.detail = render(err);
    return refusal;
  }

  void answer(child_asks asked) {
    if (asked.request.op == process::checkpoint_op::put) {
      put(std::move(asked));
      return;
    }
    post(this, read_request{job_.tok})
      .request(job_.lease, answer_limit)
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

  assignment job_;
  std::shared_ptr<const child_plan> plan_;
  process::supervisor& children_;
  watches watches_;
  state_tracker tracker_;
  process::child_id child_{};
  work_result result_;
  run_note note_;
  bool is_progress_due_ = false;
  steady_clock::time_point progress_stored_{};
  bool asked_ = false;
  bool lease_ended_ = false;
  bool ended_ = false;
  /// The command has ended, and the result waits for a read.
  bool is_concluding_ = false;
  bool was_started_ = true;
  bool stuck_ = false;
  /// The command was stopped because its window was closing.
  bool is_cut_off_ = false;
  bool is_uncertain_ = false;
  bool is_giving_up_ = false;
  bool is_releasing_ = false;
  duration stop_before_{0};
  window_time end_when_cut_{0};
  /// Than the last transaction; absent if the store does not tell.
  std::optional<bool> is_file_older_;
  /// A state was stored that is not the one that the run began with.
  bool new_state_ = false;
  /// Checkpoints that come too soon after the last.
  std::vector<child_asks> waiting_;
  /// Puts by number: the latest, the latest after which the state was read, and
  /// the latest after which a transaction changed it.
  std::uint64_t puts_ = 0;
  std::uint64_t looked_after_ = 0;
  std::uint64_t overtaken_ = 0;
  steady_clock::time_point ended_at_{};
  steady_clock::time_point last_put_{};
  steady_clock::time_point last_progress_{};
};

/// Ends a run at once, with the exit that it found.
caf::behavior retire_again(caf::event_based_actor* self,
                           const assignment& job) {
  auto result = retired();
  result.reason = release_reason::unused;
  finish(self, job, std::move(result));
  return {[](internal::wake) {}};
}

} // namespace

work_result result_of(const process::child_exit& how,
                      const config::command& rules) {
  using kind = process::child_exit::kind;
  if (how.is_uncertain)
    return {ec::work_threw, "some of its processes may still be running", {}};
  if (how.how == kind::exited && how.code == 0)
    return succeeded();
  if (how.how == kind::exited && contains(rules.retired_codes, how.code))
    return retired();
  auto text = how.detail;
  if (how.how == kind::exited)
    text = "the command exited with " + std::to_string(how.code);
  else if (how.how == kind::signalled)
    text = std::string{"the command was ended by signal "}
           + std::to_string(how.code) + " (" + strsignal(how.code) + ")";
  if (how.stop_requested)
    return {ec::cancelled, text + " after it was asked to stop", {}};
  if (how.killed)
    return {ec::cancelled, text + " by leasehold", {}};
  if (how.how == kind::exited && contains(rules.permanent_codes, how.code))
    return failed_for_good(std::move(text));
  return failed(std::move(text));
}

void set_limits(process::child_spec& spec, duration ttl, duration grace) {
  spec.grace = grace;
  // While renewals fail the work may go on nearly to the end of its window;
  // then it gets a short time to end by itself, and is killed before the
  // window closes in any case.
  spec.stop_before = std::min(grace, ttl / 10);
  spec.kill_before = std::clamp<duration>(ttl / 40, 50ms, 500ms);
  if (spec.stop_command.empty())
    return;
  // That comes last, and perhaps has to reach another machine.
  auto reserve = std::min<duration>(ttl / 5, 10s);
  spec.stop_before += reserve;
  spec.kill_before += reserve;
}

duration time_to_stop(duration grace, bool has_stop_command) {
  constexpr std::chrono::seconds longest{process::longest_stop_seconds};
  return has_stop_command ? grace + longest : grace;
}

worker_factory run_child(child_plan plan, process::supervisor& children) {
  auto shared = std::make_shared<const child_plan>(std::move(plan));
  return [shared, &children](caf::actor_system& sys, assignment job) {
    // Done for good means for everybody: another process, or we before a
    // restart, have retired this unit.
    if (shared->keep_retired && job.found.exit == exit_mode::retired)
      return caf::actor{sys.spawn(retire_again, std::move(job))};
    return caf::actor{
      sys.spawn<child_worker>(std::move(job), shared, std::ref(children))};
  };
}

worker_factory run_child(const config::pool& settings,
                         process::supervisor& children,
                         child_listener listener) {
  child_plan plan;
  static_cast<child_listener&>(plan) = std::move(listener);
  plan.spec
    = [&settings](const assignment& job) { return spec_of(settings, job); };
  plan.result = [&settings](const process::child_exit& how) {
    return result_of(how, settings.run);
  };
  plan.min_interval = settings.min_interval;
  plan.progress_within = settings.progress_within;
  plan.quarantines = settings.quarantine_after > 0;
  return run_child(std::move(plan), children);
}

} // namespace leasehold::app
