// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/workers.hpp"

#include "leasehold/child_worker/child_environment.hpp"
#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/errors.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/support/text.hpp"

#include <utility>

namespace leasehold::app {

namespace {

using settings_ptr = std::shared_ptr<const config::pool>;

/// Returns the settings and callbacks for one run of a command, as far as pools
/// and elections share them. It also notes that the process holds the run's
/// lease. And it sets `progress_within` on `run`, anew for each run because a
/// reload may change that limit.
child_plan plan_of(const pool_context& context, const settings_ptr& settings,
                   const assignment& run) {
  context.held.add(run);
  run.control->progress_within = settings->progress_within;
  child_plan result;
  result.spec = [settings](auto& job) {
    return spec_of(*settings, settings->run.argv, job.tok.work_id());
  };
  result.result
    = [settings](auto& how) { return result_of(how, settings->run); };
  result.min_interval = settings->min_interval;
  result.is_in_pool = true;
  result.keeps_stderr = settings->run.keeps_stderr;
  result.has_tokens = has_fencing_tokens(context.source);
  result.is_stopping = [&context] { return context.is_stopping.load(); };
  result.on_stalled = [&context, settings](const assignment& job) {
    context.log.write(
      log_level::error, "no_progress",
      {{"pool", settings->name},
       {"work", job.tok.work_id()},
       {"token", std::to_string(job.tok.number())},
       {"within", internal::format_duration(settings->progress_within)}});
  };
  result.on_killed = [&context, settings](const assignment& job) {
    context.log.write(
      log_level::warning, "killed",
      {{"pool", settings->name},
       {"work", job.tok.work_id()},
       {"token", std::to_string(job.tok.number())},
       {"grace", internal::format_duration(settings->stop.grace)},
       {"hint", "the next run resumes at the last stored checkpoint; raise "
                "stop.grace if the command needs longer"}});
  };
  result.on_refused
    = [&context, settings](const assignment& job, const caf::error& why) {
        auto code = code_of(why);
        auto detail = detail_of(why);
        // An outage is logged once, not for every unit.
        auto known = is_outage(code) && context.outages.down();
        context.log.write(known ? log_level::debug : log_level::warning,
                          "checkpoint_refused",
                          {{"pool", settings->name},
                           {"work", job.tok.work_id()},
                           {"token", std::to_string(job.tok.number())},
                           {"error", to_string(code)},
                           {"detail", detail.empty() ? render(why) : detail}});
      };
  return result;
}

} // namespace

process::child_spec spec_of(const config::pool& settings,
                            const std::vector<std::string>& command,
                            const std::string& work_id) {
  auto& run = settings.run;
  auto expand = [&work_id](const std::string& text) {
    return internal::replace_all(text, "{work}", work_id);
  };
  process::child_spec spec;
  for (auto& word : command)
    spec.argv.push_back(expand(word));
  spec.user = run.user;
  spec.directory = run.directory;
  for (auto& [name, value] : run.environment)
    spec.environment.emplace_back(name, expand(value));
  if (auto& prefix = settings.source.prefix; !prefix.empty())
    spec.environment.emplace_back(
      "LEASEHOLD_WORK_NAME",
      work_id.substr(work_id.starts_with(prefix) ? prefix.size() : 0));
  withhold_variables(spec, run);
  spec.output = static_cast<process::output_mode>(run.output);
  spec.output_file = config::output_file_of(run, work_id);
  spec.label = settings.name + "/" + work_id;
  spec.stop_signal = settings.stop.signal;
  spec.spares_children = settings.stop.spares_children;
  for (auto& word : settings.stop.command)
    spec.stop_command.push_back(expand(word));
  set_limits(spec, settings.ttl, settings.stop.grace);
  return spec;
}

worker_factory command_workers(const pool_context& context,
                               live_settings_ptr live,
                               const pool_watch& watched) {
  return [&context, live = std::move(live), watched](caf::actor_system& sys,
                                                     assignment job) {
    auto settings = live->get();
    auto plan = plan_of(context, settings, job);
    plan.events.on_exit = watched.on_exit;
    if (watched.on_lost)
      plan.on_lost = [note = watched.on_lost](auto& x) { note(x.tok); };
    return spawn_child_worker(sys, std::move(job), std::move(plan),
                              context.children);
  };
}

} // namespace leasehold::app
