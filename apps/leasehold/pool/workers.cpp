// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/workers.hpp"

#include "leasehold/errors.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/worker/child_worker.hpp"
#include "leasehold/worker/crash_book.hpp"

#include <fmt/format.h>

#include <utility>

namespace leasehold::app {

namespace {

using settings_ptr = std::shared_ptr<const config::pool>;

/// What pools and elections have in common. A worker only borrows `settings`;
/// the listener keeps them alive.
child_listener logging_listener(const pool_context& context,
                                const settings_ptr& settings) {
  child_listener result;
  result.has_tokens = has_fencing_tokens(context.source);
  result.on_exit = [](const process::child_exit&) {};
  result.on_stuck = [&context, settings](const assignment& job) {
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
  std::shared_ptr<crash_book> crashes;
  decltype(pool_watch::on_quarantine) notify;

  std::string operator()(const assignment& job, const work_result& how,
                         bool new_state) const {
    auto& tok = job.tok;
    auto failures
      = crashes->note(tok.work_id(), how.code == ec::work_failed, new_state);
    auto limit = settings->quarantine_after;
    if (limit == 0 || failures < limit)
      return {};
    // After the quarantine, the count starts again from zero.
    crashes->clear(tok.work_id());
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
  auto crashes = std::make_shared<crash_book>();
  return [&context, live = std::move(live), watched,
          crashes](caf::actor_system& sys, assignment job) {
    auto settings = live->get();
    auto listener = logging_listener(context, settings);
    listener.on_exit = watched.on_exit;
    listener.on_lost
      = [note = watched.on_lost](const assignment& x) { note(x.tok); };
    listener.keeps_idle
      = quarantine_rule{context.log, settings, crashes, watched.on_quarantine};
    auto start = run_child(*settings, context.children, std::move(listener));
    return start(sys, std::move(job));
  };
}

worker_factory election_workers(const pool_context& context,
                                live_settings_ptr live) {
  return
    [&context, live = std::move(live)](caf::actor_system& sys, assignment job) {
      auto settings = live->get();
      auto start = run_child(*settings, context.children,
                             logging_listener(context, settings));
      return start(sys, std::move(job));
    };
}

} // namespace leasehold::app
