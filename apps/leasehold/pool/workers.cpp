// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/workers.hpp"

#include "leasehold/errors.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/worker/child_environment.hpp"
#include "leasehold/worker/child_worker.hpp"
#include "leasehold/worker/failure_counts.hpp"

#include <fmt/format.h>

#include <utility>

namespace leasehold::app {

namespace {

using settings_ptr = std::shared_ptr<const config::pool>;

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

/// The part of the plan that pools and elections share.
child_plan plan_of(const pool_context& context, const settings_ptr& settings) {
  child_plan result;
  result.spec = [settings](auto& job) { return spec_of(*settings, job); };
  result.result
    = [settings](auto& how) { return result_of(how, settings->run); };
  result.min_interval = settings->min_interval;
  result.progress_within = settings->progress_within;
  result.may_quarantine = settings->quarantine_after > 0;
  result.has_tokens = has_fencing_tokens(context.source);
  result.on_stalled = [&context, settings](const assignment& job) {
    context.log.write(log_level::error, "no_progress",
                      {{"pool", settings->name},
                       {"work", job.tok.work_id()},
                       {"token", std::to_string(job.tok.number())},
                       {"within", format_duration(settings->progress_within)}});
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

/// Decides after each run whether to keep the lease but stop running the unit.
struct quarantine_rule {
  logger& log;
  settings_ptr settings;
  std::shared_ptr<failure_counts> counts;
  decltype(pool_watch::on_quarantine) notify;

  std::string operator()(const assignment& job, const work_result& how,
                         bool has_new_state) const {
    auto& tok = job.tok;
    if (how.code != ec::work_failed || has_new_state) {
      counts->reset(tok.work_id());
      return {};
    }
    auto failures = counts->increment(tok.work_id());
    auto limit = settings->quarantine_after;
    if (limit == 0 || failures < limit)
      return {};
    // After the quarantine, the count starts again from zero.
    counts->reset(tok.work_id());
    notify(tok, failures, how.detail);
    log.write(log_level::error, "quarantined",
              {{"pool", settings->name},
               {"work", tok.work_id()},
               {"token", std::to_string(tok.number())},
               {"failures", std::to_string(failures)},
               {"detail", how.detail},
               {"next", fmt::format("leasehold break {} --expect-token {} "
                                    "--reason repaired",
                                    shell_word(as_name(tok.work_id())),
                                    tok.number())}});
    return fmt::format("{}, {} time{} in a row", how.detail, failures,
                       failures == 1 ? "" : "s");
  }
};

} // namespace

worker_factory pool_workers(const pool_context& context, live_settings_ptr live,
                            const pool_watch& watched) {
  auto counts = std::make_shared<failure_counts>();
  return [&context, live = std::move(live), watched,
          counts](caf::actor_system& sys, assignment job) {
    auto settings = live->get();
    auto plan = plan_of(context, settings);
    plan.events.on_exit = watched.on_exit;
    plan.on_lost = [note = watched.on_lost](auto& x) { note(x.tok); };
    plan.quarantine_reason
      = quarantine_rule{context.log, settings, counts, watched.on_quarantine};
    return spawn_child_worker(sys, std::move(job), std::move(plan),
                              context.children);
  };
}

worker_factory election_workers(const pool_context& context,
                                live_settings_ptr live) {
  return
    [&context, live = std::move(live)](caf::actor_system& sys, assignment job) {
      return spawn_child_worker(
        sys, std::move(job), plan_of(context, live->get()), context.children);
    };
}

} // namespace leasehold::app
