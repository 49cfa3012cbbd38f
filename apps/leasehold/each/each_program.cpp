// SPDX-License-Identifier: Apache-2.0
//
// Each line is one call to a RUNNER, whose SLOT and child worker do all that
// concerns its lease and its command. The batch is one more call, which names
// the due times. This file only chooses the next line.
#include "leasehold/each/each_program.hpp"

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/each/batch_call.hpp"
#include "leasehold/each/batch_worker.hpp"
#include "leasehold/each/done_lines.hpp"
#include "leasehold/each/lines.hpp"
#include "leasehold/each/progress_bar.hpp"
#include "leasehold/each/round_report.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/log/outage_log.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/signals.hpp"
#include "leasehold/run/choices.hpp"
#include "leasehold/run/command_actors.hpp"
#include "leasehold/run/term_report.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <atomic>
#include <future>
#include <utility>

namespace leasehold::app {

namespace {

/// How long a wait for a line of an earlier time lasts before its record is
/// read again. Its holder may have gone on to the next time without a gap.
constexpr duration earlier_line_wait = std::chrono::seconds{2};

/// A line runs for the time that the batch names. It is never late, since it
/// may leave the input.
internal::run_spec spec_of_line(const run_settings& batch,
                                std::optional<internal::store_time> due,
                                bool waits) {
  auto request = batch.request;
  request.every.clear();
  request.missed = fleet::missed_mode::once;
  if (due)
    request.due = *due;
  request.afresh = true;
  request.wait = waits;
  request.waits_for_resume = false;
  return internal::resolve(request, {}).value();
}

/// The main thread of `leasehold each`. It takes the rounds of the batch's call
/// in their order.
class each_program {
public:
  each_program(line_batch batch, const backend::store_source& source,
               logger& log, std::vector<process::descriptor> passed)
    : settings_(std::move(batch.settings)), prefix_(settings_.work_id + '/'),
      source_(source), jobs_(batch.jobs), work_ids_(std::move(batch.work_ids)),
      passed_(std::make_shared<decltype(passed)>(std::move(passed))),
      outages_(log),
      children_(folder_, supervisor_options_for(settings_, log)) {
    // nop
  }

  int run() {
    auto wishes = fleet::to_view(source_.open()->list(fleet::view_query()));
    if (const auto* pause = fleet::pause_of(wishes, settings_.work_id))
      fail(exit_code::paused, fleet::veto_of(*pause, settings_.work_id).detail);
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
    if (job.tok.work_id() == prefix_) {
      auto worker = spawn_batch_worker(sys, job, digest_);
      loop_.post([this, worker, info = job.info, then = job.control->then] {
        held_round_ = &batch_.on_grant(info, then);
        batch_worker_ = worker;
        go_on();
      });
      return worker;
    }
    // The record of a line knows no zone.
    if (!line_date_.empty())
      job.info.date = line_date_;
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
    return stop_signal_ != 0 || start_failure_ != 0 || store_failure_
           || batch_.refusal();
  }

  /// The first round that is not over; null if there is none.
  line_round* current_round() {
    auto& all = batch_.rounds();
    while (rounds_over_ < all.size() && all[rounds_over_].is_over())
      ++rounds_over_;
    return rounds_over_ < all.size() ? &all[rounds_over_] : nullptr;
  }

  void go_on() {
    if (is_leaving_)
      return;
    auto* round = current_round();
    if (round != nullptr && !is_ending())
      work_on(*round);
    if (round != nullptr && round->is_counted)
      bar_.show(round->counts);
    if (held_round_ != nullptr)
      keep_record(*held_round_);
    if (!is_ending())
      carry_out(batch_.take_step());
    if (calls_ != 0 || !(is_ending() || (batch_.is_over() && round == nullptr)))
      return;
    is_leaving_ = true;
    actors_->after_releases([this] { loop_.post([this] { loop_.stop(); }); });
  }

  /// Lists `query`, and calls `then` in this thread.
  void read(backend::list_query query,
            std::function<void(const backend::listing&)> then) {
    internal::ask_then<backend::listing>(
      actors_->store(), list_request{std::move(query)},
      [this, fn = std::move(then)](caf::expected<backend::listing> got) {
        backend::listing page;
        if (got)
          page = std::move(*got);
        else
          page.code = ec::unavailable;
        loop_.post([this, fn, answer = std::move(page)] {
          if (!is_leaving_)
            fn(answer);
        });
      });
  }

  // -- the record of the batch ------------------------------------------------

  void carry_out(const batch_call::step& step) {
    if (step.ask) {
      ++calls_;
      post_anon(runner_, internal::run_once{prefix_, step.ask});
    } else if (step.read_after == duration::zero()) {
      read_record();
    } else if (step.read_after) {
      internal::call_after(actors_->system(), *step.read_after,
                           [this] { loop_.post([this] { read_record(); }); });
    }
  }

  void read_record() {
    read(batch_.query(), [this](const backend::listing& got) {
      batch_.on_record(got, internal::to_time(system_store_clock()()));
      // The batch has no call while its record is read, so this stops only
      // lines.
      if (const auto* round = current_round();
          round != nullptr && round->is_cancelled)
        post_anon(runner_, stop_runs{});
      go_on();
    });
  }

  /// Tells the worker of the batch how far its round is, and when that is over.
  void keep_record(line_round& round) {
    if (round.is_counted)
      note_batch_progress(batch_worker_,
                          {round.counts.done, round.counts.total});
    if (is_ending() ? round.counts.running != 0 : !round.is_over())
      return;
    if (!is_ending() && !round.failed.empty() && !round.is_recounted)
      return look_for_pause(round);
    end_batch(batch_worker_, result_of_round(round, stop_signal_ != 0));
    held_round_ = nullptr;
  }

  // -- the lines --------------------------------------------------------------

  /// Calls `then` with those of `work_ids` that are done for the round. Does
  /// nothing during another search, at whose end `go_on` is called.
  void search(const line_round& round, const std::vector<std::string>& work_ids,
              const std::function<void(const work_id_set&)>& then) {
    if (std::exchange(is_searching_, true))
      return;
    find_done(work_ids, round.due, std::bind_front(&each_program::read, this),
              [this, then](const work_id_set& done) {
                is_searching_ = false;
                then(done);
                loop_.post([this] { go_on(); });
              });
  }

  void count(line_round& round) {
    search(round, work_ids_, [this, &round](const work_id_set& done) {
      for (const auto& id : work_ids_)
        if (!done.contains(id) && !round.is_cancelled)
          round.untried.push_back(id);
      round.counts = {.total = work_ids_.size(), .done = done.size()};
      round.is_counted = true;
      line_date_ = round.date;
      if (round.is_earlier && round.due && !round.untried.empty()
          && !settings_.quiet)
        print_diagnostic(earlier_run_notice(settings_.work_id, *round.due));
    });
  }

  /// A pause of the whole batch refuses its lines, but is no failure of it.
  void look_for_pause(line_round& round) {
    if (std::exchange(is_searching_, true))
      return;
    read(fleet::view_query(), [this, &round](const backend::listing& got) {
      round.is_paused
        = fleet::pause_of(fleet::to_view(got), prefix_) != nullptr;
      is_searching_ = false;
      recount(round);
    });
  }

  /// Another process may have done the lines that have failed here.
  void recount(line_round& round) {
    std::vector<std::string> work_ids;
    work_ids.reserve(round.failed.size());
    for (const auto& x : round.failed)
      work_ids.push_back(x.work_id);
    search(round, work_ids, [&round](const work_id_set& done) {
      round.counts.done += std::erase_if(
        round.failed, [&done](auto& x) { return done.contains(x.work_id); });
      round.is_recounted = true;
    });
  }

  void work_on(line_round& round) {
    if (!round.is_counted)
      return count(round);
    auto take_from = [this, &round](auto& queue, bool waits) {
      for (; round.counts.running < jobs_ && !queue.empty(); queue.pop_front())
        call(round, queue.front(), waits);
    };
    take_from(round.untried, false);
    if (!round.doubts_held)
      take_from(round.held, true);
    else if (round.untried.empty())
      check_held(round);
    round.counts.elsewhere = round.held.size();
  }

  void check_held(line_round& round) {
    search(round, {round.held.begin(), round.held.end()},
           [&round](const work_id_set& done) {
             round.counts.done += std::erase_if(
               round.held, [&done](auto& id) { return done.contains(id); });
             round.doubts_held = false;
           });
  }

  void call(line_round& round, const std::string& work_id, bool waits) {
    ++calls_;
    ++round.counts.running;
    auto spec = std::make_shared<internal::run_spec>(
      spec_of_line(settings_, round.due, waits));
    if (waits && round.is_earlier)
      spec->wait.timeout = earlier_line_wait;
    spec->spell
      = std::bind_front(&each_program::spell, this, work_id, round.due);
    post_anon(runner_, internal::run_once{work_id, std::move(spec)});
  }

  /// The `leasehold run` that makes this choice for a line. Any thread.
  std::string spell(const std::string& work_id,
                    std::optional<internal::store_time> due,
                    const internal::state_choice& choice) const {
    auto line = settings_;
    line.work_id = work_id;
    line.argv = command_for(line.argv, work_id.substr(prefix_.size()));
    line.other_flags.clear();
    line.time_flags = due ? " --due " + internal::due_text(*due) : " --once";
    return command_with(line, choice);
  }

  void on_report(const std::string& work_id, const run_report& got) {
    --calls_;
    if (work_id == prefix_) {
      held_round_ = nullptr;
      batch_.on_report(got);
    } else {
      on_line_report(batch_.rounds()[rounds_over_], work_id, got);
    }
    go_on();
  }

  void on_line_report(line_round& round, const std::string& work_id,
                      const run_report& got) {
    --round.counts.running;
    auto has_begun = !got.tok.empty();
    if (got.code == ec::none || got.code == ec::not_due) {
      ++round.counts.done;
    } else if (round.is_cancelled
               || (stop_signal_ != 0 && got.code == ec::cancelled)) {
      // The line is neither done nor failed.
    } else if (!has_begun && got.code == ec::store_failed) {
      store_failure_ = internal::to_failure(got);
    } else if (got.code == ec::lease_held || got.code == ec::handover
               || (!has_begun && round.is_earlier
                   && got.code == ec::deadline_exceeded)) {
      round.held.push_back(work_id);
      round.doubts_held = round.is_earlier;
    } else if (!has_begun && is_outage(got.code) && !is_ending()) {
      call(round, work_id, true);
    } else {
      ++round.counts.failed;
      // A line that has gone on to a later time may refuse this one for good,
      // and would then hold back all times after it.
      auto is_past = !has_begun && got.code == ec::invalid_argument
                     && round.is_earlier && batch_.runs_all_missed();
      (is_past ? round.left_out : round.failed)
        .push_back({work_id, got.detail.empty() ? std::string{explain(got.code)}
                                                : got.detail});
    }
  }

  // -- signals, and the end ---------------------------------------------------

  void on_signal(int number) {
    if (number == SIGWINCH) {
      go_on();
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
      const auto* round = current_round();
      if (time > duration::zero() && round != nullptr
          && round->counts.running != 0 && !settings_.quiet)
        print_diagnostic(formatted(
          "waiting up to {} for the running lines; a second signal kills them",
          internal::format_duration(time)));
      actors_->system().spawn(
        [time, runner = runner_](caf::event_based_actor* self) {
          post(self, stop_runs{}).delay(time).send(runner);
        });
      go_on();
    } else if (now - stopped_at_ >= duplicate_signal_time) {
      post_anon(runner_, stop_runs{0, stop_mode::now});
    }
  }

  /// Says what is not done, and returns the exit code.
  int conclude() const {
    const auto& rounds = batch_.rounds();
    for (const auto& round : rounds)
      print_round(round, settings_, bar_.is_wanted());
    if (store_failure_)
      return report(source_, *store_failure_);
    auto is_complete = std::ranges::all_of(rounds, &line_round::is_complete);
    if (const auto& why = batch_.refusal()) {
      auto is_wish = why->code == ec::paused || why->code == ec::not_due;
      if (!is_wish && why->code != ec::invalid_argument)
        return report(source_, *why);
      if (!is_wish || !settings_.quiet)
        print_diagnostic(why->detail);
      return is_wish && !is_complete ? exit_code::no : exit_code_of(why->code);
    }
    auto has_own_time = !std::ranges::all_of(rounds, &line_round::is_earlier);
    if (is_complete && (has_own_time || stop_signal_ == 0))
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
  const std::vector<std::string> work_ids_;
  const std::uint64_t digest_ = digest_of_lines(work_ids_);

  batch_call batch_{prefix_, settings_.spec, digest_};
  /// The round for which this process holds the batch, until its worker has
  /// the result.
  line_round* held_round_ = nullptr;
  /// All lines that run belong to the round with this index.
  std::size_t rounds_over_ = 0;
  /// The date of that round. It changes only while no line runs, so the
  /// actors' threads may read it.
  std::string line_date_;
  /// The calls that the RUNNER has not reported yet, with that of the batch.
  std::size_t calls_ = 0;
  bool is_searching_ = false;
  bool is_leaving_ = false;

  /// What ends the batch early: a signal, the exit code for a command that
  /// cannot be started, or a store that refuses.
  std::atomic<int> stop_signal_{0};
  std::atomic<int> start_failure_{0};
  std::optional<internal::failure> store_failure_;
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
  caf::actor batch_worker_;
};

} // namespace

int run_lines(line_batch batch, const backend::store_source& source,
              logger& log, std::vector<process::descriptor> passed) {
  process::need_threads(10);
  process::allow_many_descriptors();
  return each_program{std::move(batch), source, log, std::move(passed)}.run();
}

} // namespace leasehold::app
