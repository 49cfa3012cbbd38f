// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/reload.hpp"

#include "leasehold/config/effective.hpp"
#include "leasehold/url/url_login.hpp"

#include <utility>

namespace leasehold::app {

namespace {

// How many problems one reload logs at most.
constexpr std::size_t max_problem_lines = 20;

void warn_if_changed(logger& log, pending_options& pending,
                     const config::option& decl, const std::string& name,
                     const std::string& running, const std::string& fresh) {
  if (!decl.restart || running == fresh)
    return;
  pending.insert(decl.path);
  auto secret = decl.kind == config::option_kind::secret
                || decl.path == "store.password-command";
  log.write(log_level::warning, "restart_needed",
            {{"option", std::string{decl.path}},
             {"of", name.empty() ? "-" : name},
             {"running", secret ? "***" : running},
             {"file", secret ? "***" : fresh}});
}

} // namespace

void log_problems(const config::load_result& got, const std::string& name,
                  logger& log) {
  std::size_t lines = 0;
  // Errors first.
  for (auto bad : {true, false})
    for (auto& x : got.problems)
      if ((x.level == config::severity::error) == bad
          && ++lines <= max_problem_lines)
        log.write(bad ? log_level::error : log_level::warning,
                  bad ? "config_rejected" : "config_warning",
                  {{"file", name},
                   {"line", std::to_string(x.line)},
                   {"column", std::to_string(x.column)},
                   {"detail", x.text}});
}

void warn_of_restart(const config::file& running, const config::file& fresh,
                     logger& log, pending_options& pending) {
  for (auto& decl : config::all_options())
    if (decl.path.find("[]") == std::string_view::npos)
      warn_if_changed(log, pending, decl, {},
                      config::value_of(running, decl.path),
                      config::value_of(fresh, decl.path));
  // Even if the option `url_file` is unchanged, the file that it names may now
  // contain another URL. Warn unless only the login differs.
  if (!fresh.store.url_file.empty() && !running.store.url_file.empty()
      && !is_same_but_for_login(internal::parts_of(running.store.url),
                                internal::parts_of(fresh.store.url)))
    warn_if_changed(log, pending, *config::find_option("store.url"), {},
                    running.store.url, fresh.store.url);
}

void reload_settings(live_settings& live, const config::pool& fresh,
                     std::string_view group, logger& log,
                     pending_options& pending) {
  auto next = *live.get();
  for (auto& decl : config::all_options())
    if (decl.path.starts_with(group)) {
      auto key = config::key_of(decl.path);
      warn_if_changed(log, pending, decl, fresh.name,
                      config::value_of(next, key),
                      config::value_of(fresh, key));
    }
  next.work = fresh.work;
  next.source = fresh.source;
  next.run = fresh.run;
  next.min_interval = fresh.min_interval;
  next.progress_within = fresh.progress_within;
  next.quarantine_after = fresh.quarantine_after;
  next.attempts = fresh.attempts;
  next.timeout = fresh.timeout;
  next.on_failure = fresh.on_failure;
  next.stop.signal = fresh.stop.signal;
  next.stop.spares_children = fresh.stop.spares_children;
  next.stop.command = fresh.stop.command;
  live.set(std::move(next));
}

void reload_timetable(live_settings& live, const config::pool& fresh,
                      bool has_leases, pending_options& pending) {
  if (!has_leases && (fresh.only_triggered || fresh.may_have_times())) {
    pending.insert(fresh.only_triggered   ? "pools[].only-triggered"
                   : !fresh.after.empty() ? "pools[].after"
                                          : "pools[].schedule");
    return;
  }
  auto next = *live.get();
  next.schedule = fresh.schedule;
  next.after = fresh.after;
  next.only_triggered = fresh.only_triggered;
  next.late_after = fresh.late_after;
  next.rerun = fresh.rerun;
  next.has_rerun = fresh.has_rerun;
  next.backoff = fresh.backoff;
  next.max_backoff = fresh.max_backoff;
  live.set(std::move(next));
}

} // namespace leasehold::app
