// SPDX-License-Identifier: Apache-2.0
#include "simulation/calendar_machine.hpp"

#include "leasehold/pool.hpp"
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/worker.hpp"

#include "simulation/users.hpp"

#include <cstdlib>

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

/// Resolves a request as a machine in `zone` would.
internal::fallible<internal::run_spec>
resolve_in_zone(const char* zone, const internal::run_request& request,
                store_time now) {
  const auto* old = std::getenv("TZ");
  auto former = old != nullptr ? std::optional<std::string>{old} : std::nullopt;
  setenv("TZ", zone, 1);
  auto result = internal::resolve(request, now);
  former ? setenv("TZ", former->c_str(), 1) : unsetenv("TZ");
  return result;
}

class real_calendar_machine : public calendar_machine, public node_program {
public:
  explicit real_calendar_machine(calendar_diary& diary) : diary_(diary) {
    // nop
  }

  void call(const calendar_call& what) override {
    if (!caller_)
      return;
    calls_.push_back(what);
    post_anon(caller_, 0);
  }

  void run_cron() override {
    for (const auto& job : jobs_)
      for (const auto& id : job.units)
        if (!job.is_pool)
          call({id});
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    jobs_ = diary_.jobs;
    caller_ = sys.spawn([this, &at, lease](caf::event_based_actor* self) {
      return serve_calls(self, at, lease);
    });
    std::vector users{caller_};
    for (const auto& job : jobs_)
      if (job.is_pool)
        users.push_back(start_pool(sys, at, lease, job));
    if (at.luck.chance(calls_at_start))
      run_cron();
    return users;
  }

  void on_death() override {
    caller_ = nullptr;
    calls_.clear();
    runners_.clear();
  }

private:
  static store_time time_at(const site& at) {
    return internal::to_time(at.outside.store_time());
  }

  caf::actor start_pool(caf::actor_system& sys, site& at,
                        const lease_actor& lease, const calendar_job& job) {
    pool_options options;
    options.lease = lease;
    options.work_ids = job.units;
    options.work = work_of(at, job, false);
    options.timing = {.idle = 3s, .backoff = 4s, .grace = 2s};
    options.failures = {.max_backoff = 16s, .attempts = job.attempts};
    options.random = std::make_shared<dice_source>(at.luck.split());
    options.fleet = {.name = job.name,
                     .missed = job.missed,
                     .poll = 3s,
                     .deadline = job.deadline,
                     .after = job.after};
    if (!job.inherits_times)
      options.fleet.schedule.emplace(job.rule().expression(), job.rule().zone);
    auto pool = *spawn_pool(sys, std::move(options));
    at.own(pool.address());
    return spawn_pool_user(sys, at, pool, job.units, 0);
  }

  // -- calls ------------------------------------------------------------------

  caf::behavior serve_calls(caf::event_based_actor* self, site& at,
                            const lease_actor& lease) {
    self->attach_functor([&at] { --at.users; });
    return {
      [this, self, &at, lease](int) {
        for (const auto& x : std::exchange(calls_, {}))
          if (!at.stopping && !runners_.contains(x.work_id))
            begin_call(self, at, lease, x);
      },
      [this, self](const std::string&) {
        for (auto& [id, runner] : runners_)
          post_anon(runner, stop_runs{});
        if (runners_.empty())
          self->quit();
      },
    };
  }

  void begin_call(caf::event_based_actor* self, site& at,
                  const lease_actor& lease, const calendar_call& call) {
    const auto& job = *std::ranges::find_if(jobs_, [&](const auto& x) {
      return std::ranges::contains(x.units, call.work_id);
    });
    auto is_by_hand = !call.due.empty();
    internal::run_request request{.is_from_shell = true};
    if (is_by_hand) {
      request.due = call.due;
      request.again = call.again;
      request.afresh = true;
      request.discard = call.discards;
      request.timeout = 20s;
    } else {
      request.every = job.rule().every();
      request.missed = job.missed;
    }
    auto spec = resolve_in_zone(job.rule().zone, request, time_at(at));
    if (!spec)
      return at.outside.complain("call", call.work_id, spec.error().detail);
    runner_options options{.lease = lease,
                           .work = work_of(at, job, is_by_hand),
                           .grace = 2s,
                           .random
                           = std::make_shared<dice_source>(at.luck.split())};
    options.policy.waits_out_outages = true;
    options.policy.explains_losses = true;
    options.policy.keeps_schedule = true;
    options.policy.on_old_state = [](const std::string&) {};
    options.policy.repeat
      = [this, &at, is_by_hand, series = internal::run_series{},
         called = job.rule().period_at(time_at(at))](
          const std::string& id, const internal::run_report& got,
          bool is_stopped) mutable -> std::optional<duration> {
      if (series.add(got))
        return 0s;
      auto code = series.take_result().code;
      if (!is_by_hand && !is_stopped && !at.is_dead
          && (code == ec::none || code == ec::not_due))
        diary_.units.at(id).exits.push_back({time_at(at), called});
      return std::nullopt;
    };
    auto runner = internal::spawn_runner_impl(self->system(), options);
    at.own(runner.address());
    runners_[call.work_id] = runner;
    auto on_end = [this, self, &at, runner, id = call.work_id] {
      caf::anon_send_exit(runner.address(), caf::exit_reason::user_shutdown);
      runners_.erase(id);
      if (at.stopping && runners_.empty())
        self->quit();
    };
    post(self,
         internal::run_once{call.work_id, std::make_shared<internal::run_spec>(
                                            std::move(*spec))})
      .request(runner, caf::infinite)
      .then([on_end](const run_result&) { on_end(); },
            [on_end](const caf::error&) { on_end(); });
  }

  // -- the work ---------------------------------------------------------------

  worker_factory work_of(site& at, const calendar_job& job, bool is_by_hand) {
    return worker_from([this, &at, name = job.name, is_by_hand](
                         caf::event_based_actor* self, const assignment& run) {
      at.own(self->address());
      if (!at.is_dead)
        diary_.units.at(run.tok.work_id()).grants[run.tok.number()].work
          = {.at = time_at(at),
             .due = internal::time_if_set(run.info.due_us),
             .date = run.info.date,
             .state = run.found.state,
             .is_triggered = run.info.is_triggered,
             .is_by_hand = is_by_hand};
      return write_rows(self, at, run,
                        at.luck.chance(diary_.job(name).trouble));
    });
  }

  /// As a job does, it trusts that a checkpoint is for its due time.
  static caf::behavior write_rows(caf::event_based_actor* self, site& at,
                                  const assignment& run, bool fails) {
    auto done = run.found.state ? run.found.state->front() - '0' : 0;
    auto last = fails ? at.luck.between(done, rows_of_run) : rows_of_run;
    auto go_on = [self, &at](int count) {
      post(self, count).delay(at.pause(0.01, 0.2)).send(caf::actor{self});
    };
    go_on(done);
    return {[=](int count) {
      if (count >= last)
        return finish(self, run, fails ? failed("not today") : succeeded());
      checkpoint(self, run,
                 std::to_string(count + 1) + ' '
                   + std::to_string(run.info.due_us))
        .then([=](const confirmation&) { go_on(count + 1); },
              [](const caf::error&) {});
    }};
  }

  calendar_diary& diary_;
  /// The remaining fields belong to the process that runs.
  std::vector<calendar_job> jobs_;
  caf::actor caller_;
  std::vector<calendar_call> calls_;
  std::map<std::string, internal::runner_impl> runners_;
};

} // namespace

calendar_machine& add_calendar_machine(node_plan& plan, calendar_diary& diary) {
  auto machine = std::make_shared<real_calendar_machine>(diary);
  plan.program = machine;
  plan.has_clock_of_store = true;
  return *machine;
}

} // namespace leasehold::proof
