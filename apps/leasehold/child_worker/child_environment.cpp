// SPDX-License-Identifier: Apache-2.0
#include "leasehold/child_worker/child_environment.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/text.hpp"

#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>

namespace leasehold::app {

namespace {

bool matches(const std::string& name, const std::vector<std::string>& all) {
  return std::any_of(all.begin(), all.end(), [&](auto& pattern) {
    return fnmatch(pattern.c_str(), name.c_str(), FNM_NOESCAPE) == 0;
  });
}

/// Whether a variable reveals nothing about this process, so that a command of
/// another user may inherit it. Those that name the user are overwritten later.
bool is_harmless(std::string_view name) {
  return name.starts_with("LC_")
         || internal::is_one_of(name, {"PATH", "HOME", "USER", "LOGNAME",
                                       "SHELL", "LANG", "TZ", "TERM"});
}

/// The PATH of a command, with the directory of this program appended, so that
/// `leasehold checkpoint` works without an installation.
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

/// Formats the time for which a run is scheduled as 2027-03-01T02:00:00Z; empty
/// for 0.
std::string due_variable(std::int64_t due_us) {
  return due_us == 0 ? "" : internal::due_text(due_us);
}

} // namespace

std::string date_variable(internal::store_time due,
                          std::optional<internal::calendar> times) {
  auto own = internal::calendar_for(std::move(times), due);
  return internal::date_text(own ? own->date_of(due)
                                 : std::chrono::floor<std::chrono::days>(due));
}

void add_lease_variables(process::child_spec& spec, const assignment& job,
                         bool has_tokens, bool is_afresh) {
  auto set = [&spec](const char* name, std::string value) {
    spec.environment.emplace_back(name, std::move(value));
  };
  set("PATH", path_of(spec));
  // Our variables are added last, so that in nested runs those of the inner
  // lease win.
  set("LEASEHOLD_WORK_ID", job.tok.work_id());
  set("LEASEHOLD_HOLDER_ID", job.tok.holder_id());
  if (has_tokens)
    set("LEASEHOLD_TOKEN", std::to_string(job.tok.number()));
  else
    spec.removed_environment.emplace_back("LEASEHOLD_TOKEN");
  set("LEASEHOLD_PRIOR_EXIT", to_string(job.found.exit));
  set("LEASEHOLD_PRIOR_HOLDER", job.found.holder_id);
  set("LEASEHOLD_PRIOR_REASON", to_string(job.found.reason));
  auto& info = job.info;
  set("LEASEHOLD_DUE", due_variable(info.due_us));
  set("LEASEHOLD_DATE", info.date);
  set("LEASEHOLD_ATTEMPT", std::to_string(info.attempt));
  set("LEASEHOLD_TRIGGERED", info.is_triggered ? "1" : "");
  set("LEASEHOLD_AFRESH", is_afresh ? "1" : "");
  set("LEASEHOLD_PLACE", info.place.work_id());
  set("LEASEHOLD_PLACE_TOKEN",
      info.place.empty() ? "" : std::to_string(info.place.number()));
  // Only the user's stop command gets this variable. The guard process, which
  // supervises the command, sets it.
  spec.removed_environment.emplace_back("LEASEHOLD_STOP_REASON");
  // The store's URL may contain a password.
  spec.removed_environment.emplace_back("LEASEHOLD_STORE");
}

void add_failure_variables(process::child_spec& spec, const token& tok,
                           const run_note& last,
                           const std::optional<fleet::schedule>& times) {
  auto due = internal::time_if_set(last.due_us);
  auto days = times.transform([](auto& x) { return internal::calendar{x}; });
  auto failures = last.standing ? last.standing->failures : 0;
  spec.environment.insert(
    spec.environment.end(),
    {{"PATH", path_of(spec)},
     {"LEASEHOLD_WORK_ID", tok.work_id()},
     {"LEASEHOLD_HOLDER_ID", tok.holder_id()},
     {"LEASEHOLD_POOL", last.pool},
     {"LEASEHOLD_CONDITION",
      last.ending == run_ending::quarantined ? "quarantined" : "failed"},
     {"LEASEHOLD_DUE", due_variable(last.due_us)},
     {"LEASEHOLD_DATE", due ? date_variable(*due, std::move(days)) : ""},
     {"LEASEHOLD_ATTEMPT", std::to_string(last.attempt)},
     {"LEASEHOLD_FAILURES", std::to_string(failures)},
     {"LEASEHOLD_EXIT_CODE", last.exit_code ? std::to_string(*last.exit_code)
                             : last.signal != 0
                               ? std::to_string(128 + last.signal)
                               : ""},
     {"LEASEHOLD_WHY", last.detail},
     {"LEASEHOLD_STDERR", last.output}});
}

void withhold_variables(process::child_spec& spec, const config::command& run) {
  auto& removed = spec.removed_environment;
  // LEASEHOLD_STORE is removed even if it names another store than the pool
  // uses.
  removed.emplace_back("LEASEHOLD_STORE");
  for (auto& name : run.store_variables)
    if (!matches(name, run.passed_variables))
      removed.push_back(name);
  if (spec.user.empty())
    return;
  for (auto** at = environ; at != nullptr && *at != nullptr; ++at) {
    std::string name{*at};
    name.resize(std::min(name.find('='), name.size()));
    if (!is_harmless(name) && !matches(name, run.passed_variables))
      removed.push_back(std::move(name));
  }
}

} // namespace leasehold::app
