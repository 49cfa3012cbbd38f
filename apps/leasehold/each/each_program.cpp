// SPDX-License-Identifier: Apache-2.0
//
// Each line is one call to a RUNNER, whose SLOT and child worker do all that
// concerns its lease and its command. This file only chooses the next line.
#include "leasehold/each/each_program.hpp"

#include "leasehold/each/done_lines.hpp"
#include "leasehold/each/lines.hpp"
#include "leasehold/each/progress_bar.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/run/command_actors.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <atomic>
#include <deque>
#include <future>
#include <utility>

namespace leasehold::app {

namespace {

/// All lines of a batch are for the period in which it began. They are never
/// late, since a line may leave the input.
internal::run_spec_ptr spec_of_lines(const run_settings& batch, bool waits) {
  auto request = batch.request;
  if (const auto* period = batch.spec.named_time()) {
    request.every.clear();
    request.due = period->due;
  }
  request.afresh = true;
  request.wait = waits;
  request.waits_for_resume = false;
  return std::make_shared<internal::run_spec>(
    internal::resolve(request, {}).value());
}

/// The main thread of `leasehold each`. It tries each line without waiting, and
/// then waits for those that others held, since their holders may fail.
class each_program {
public:
  each_program(line_batch batch, const backend::store_source& source,
               logger& log, std::vector<process::descriptor> passed)
    : settings_(std::move(batch.settings)), prefix_(settings_.work_id + '/'),
      source_(source), jobs_(batch.jobs), untried_(std::move(batch.work_ids)),
      passed_(std::make_shared<decltype(passed)>(std::move(passed))),
      outages_(log),
      children_(folder_, supervisor_options_for(settings_, log)) {
    counts_.total = untried_.size();
  }

  int run() {
    auto store = source_.open();
    auto wishes = fleet::to_view(store->list(fleet::view_query()));
    if (const auto* pause = fleet::pause_of(wishes, settings_.work_id))
      fail(exit_code::paused, fleet::veto_of(*pause, settings_.work_id).detail);
    const auto* period = settings_.spec.named_time();
    remove_done(untried_, period != nullptr ? internal::to_us(period->due) : 0,
                *store);
    store.reset();
    counts_.done = counts_.total - untried_.size();
    spawn_runner();
    loop_.post([this] { go_on(); });
    loop_.run();
    bar_.hide();
    auto code = conclude();
    end_soon(code, folder_.path());
    return code;
  }

private:
  // -- in the actors' threads -------------------------------------------------

  void spawn_runner() {
    auto holder = lease_options_for(settings_);
    holder.observer = stream_events_to({[this](auto& x) { outages_.read(x); }});
    auto& all = actors_.emplace(source_, std::move(holder));
    runner_options options;
    options.lease = all.lease();
    options.work = std::bind_front(&each_program::spawn_worker, this);
    options.cleanup = internal::longest_release_wait;
    options.grace = settings_.grace;
    options.policy.waits_out_outages = true;
    options.policy.explains_losses = true;
    options.policy.slowest_poll = std::chrono::seconds{1};
    options.policy.on_old_state = [](auto& text) { print_diagnostic(text); };
    options.policy.repeat = [this](auto& work_id, auto& report, bool) {
      loop_.post([this, work_id, report] { on_report(work_id, report); });
      return std::nullopt;
    };
    runner_
      = all.own(internal::spawn_runner_impl(all.system(), std::move(options)));
  }

  caf::actor spawn_worker(caf::actor_system& sys, assignment job) {
    if (job.tok.work_id() == prefix_)
      return sys.spawn([job](caf::event_based_actor* self) {
        finish(self, job, completed());
      });
    child_plan plan;
    plan.spec = std::bind_front(&each_program::spec_for, this);
    plan.result = [](auto& how) { return result_of(how, {}); };
    plan.is_stopping = [this] { return stop_signal_ != 0; };
    plan.events.on_exit = [this](const process::child_exit& how) {
      // Then no other line could start either.
      if (!process::may_start_later(how) && !settings_.argv[0].contains("{}"))
        start_failure_ = process::shell_exit_code(how);
    };
    return spawn_child_worker(sys, std::move(job), std::move(plan), children_);
  }

  process::child_spec spec_for(const assignment& job) const {
    process::child_spec spec;
    spec.label = job.tok.work_id();
    spec.argv = command_for(settings_.argv, spec.label.substr(prefix_.size()));
    spec.store = nested_store_.get();
    spec.output = process::output_mode::inherit;
    spec.ignored_signals = signals_.ignored;
    spec.passed = passed_;
    set_limits(spec, settings_.ttl, settings_.grace);
    return spec;
  }

  // -- in the main thread -----------------------------------------------------

  bool is_ending() const {
    return stop_signal_ != 0 || start_failure_ != 0 || store_failure_;
  }

  void call(std::string work_id, bool waits) {
    ++calls_;
    post_anon(runner_, internal::run_once{std::move(work_id),
                                          waits ? waiting_ : first_try_});
  }

  void go_on() {
    for (; !is_ending() && calls_ < jobs_ && next_ < untried_.size(); ++next_)
      call(std::move(untried_[next_]), false);
    for (; !is_ending() && calls_ < jobs_ && !held_.empty(); held_.pop_front())
      call(std::move(held_.front()), true);
    counts_.running = calls_;
    counts_.elsewhere = held_.size();
    bar_.show(counts_);
    if (calls_ != 0)
      return;
    if (settings_.request.once || counts_.done != counts_.total || is_ending()
        || std::exchange(is_noted_, true))
      return actors_->after_releases(
        [this] { loop_.post([this] { loop_.stop(); }); });
    // The success of the whole batch is a unit too, which can be late.
    ++calls_;
    post_anon(runner_,
              internal::run_once{
                prefix_, std::make_shared<internal::run_spec>(settings_.spec)});
  }

  void on_report(const std::string& work_id, const run_report& got) {
    --calls_;
    auto has_begun = !got.tok.empty();
    if (got.code == ec::none || got.code == ec::not_due) {
      counts_.done += work_id == prefix_ ? 0 : 1;
    } else if (stop_signal_ != 0 && got.code == ec::cancelled) {
      // The line is neither done nor failed.
    } else if (work_id == prefix_
               || (!has_begun && got.code == ec::store_failed)) {
      store_failure_ = got;
    } else if (got.code == ec::lease_held || got.code == ec::handover) {
      held_.push_back(work_id);
    } else if (!has_begun && is_outage(got.code) && !is_ending()) {
      call(work_id, true);
    } else {
      ++counts_.failed;
      failures_.push_back(
        formatted("{}: {}", internal::printable(work_id.substr(prefix_.size())),
                  got.detail.empty() ? explain(got.code) : got.detail));
    }
    go_on();
  }

  void on_signal(int number) {
    if (number == SIGWINCH) {
      bar_.show(counts_);
    } else if (number == SIGTSTP || number == SIGTTIN) {
      bar_.hide();
      std::raise(SIGSTOP);
    } else if (number != SIGTTOU && number != SIGUSR1 && number != SIGUSR2) {
      stop(number);
    }
  }

  void stop(int number) {
    auto now = std::chrono::steady_clock::now();
    if (stop_signal_ == 0) {
      stop_signal_ = number;
      stopped_at_ = now;
      // A line that is stopped runs again, so a deploy lets it finish.
      post_anon(runner_, stop_runs{0, stop_mode::drain});
      auto time = number == SIGINT ? duration::zero() : settings_.grace;
      if (time > duration::zero() && calls_ != 0 && !settings_.quiet)
        print_diagnostic(formatted(
          "waiting up to {} for the running lines; a second signal kills them",
          internal::format_duration(time)));
      actors_->system().spawn(
        [time, runner = runner_](caf::event_based_actor* self) {
          post(self, stop_runs{}).delay(time).send(runner);
        });
    } else if (now - stopped_at_ >= duplicate_signal_time) {
      post_anon(runner_, stop_runs{0, stop_mode::now});
    }
  }

  /// Says what is not done, and returns the exit code.
  int conclude() const {
    for (const auto& text : failures_)
      print_diagnostic(text);
    auto is_complete = counts_.done == counts_.total;
    if (!is_complete || bar_.is_wanted())
      print_diagnostic(
        formatted("{} of {} lines are done{}", counts_.done, counts_.total,
                  is_complete ? ""
                  : settings_.request.once
                    ? "; the next start runs the others"
                    : "; another start in this period runs the others"));
    if (const auto& why = store_failure_)
      return report(source_, internal::to_failure(*why));
    if (is_complete)
      return exit_code::ok;
    if (stop_signal_ != 0)
      return exit_code::by_signal(stop_signal_);
    return start_failure_ != 0 ? start_failure_.load() : exit_code::no;
  }

  const run_settings settings_;
  const std::string prefix_;
  /// The same for all lines, and known once the first has its lease.
  const std::shared_future<std::string> nested_store_
    = std::async(std::launch::deferred, settings_.nested_store);
  const backend::store_source& source_;
  const std::size_t jobs_;
  const internal::run_spec_ptr first_try_ = spec_of_lines(settings_, false);
  const internal::run_spec_ptr waiting_ = spec_of_lines(settings_, true);

  std::vector<std::string> untried_;
  std::size_t next_ = 0;
  std::deque<std::string> held_;
  /// The calls that the RUNNER has not reported yet.
  std::size_t calls_ = 0;
  line_counts counts_;
  std::vector<std::string> failures_;
  /// Whether the call for the batch's own unit was made.
  bool is_noted_ = false;

  /// What ends the batch early: a signal, the exit code for a command that
  /// cannot be started, or a store that refuses.
  std::atomic<int> stop_signal_{0};
  std::atomic<int> start_failure_{0};
  std::optional<run_report> store_failure_;
  std::chrono::steady_clock::time_point stopped_at_;

  std::shared_ptr<const std::vector<process::descriptor>> passed_;
  progress_bar bar_{settings_.quiet};
  signal_sets signals_;
  signal_loop loop_{signals_.handled, [this](int x) { on_signal(x); }};
  process::runtime_folder folder_;
  outage_log outages_;

  // These members start threads that use all members above.
  process::supervisor children_;
  std::optional<command_actors> actors_;
  internal::runner_impl runner_;
};

} // namespace

int run_lines(line_batch batch, const backend::store_source& source,
              logger& log, std::vector<process::descriptor> passed) {
  process::need_threads(10);
  process::allow_many_descriptors();
  return each_program{std::move(batch), source, log, std::move(passed)}.run();
}

} // namespace leasehold::app
