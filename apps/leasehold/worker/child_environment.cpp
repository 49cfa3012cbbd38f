// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/child_environment.hpp"

#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace leasehold::app {

namespace {

bool matches(const std::string& name, const std::vector<std::string>& all) {
  return std::any_of(all.begin(), all.end(), [&](auto& pattern) {
    return fnmatch(pattern.c_str(), name.c_str(), FNM_NOESCAPE) == 0;
  });
}

/// What says nothing of us; those of the user himself are set.
bool is_for_everybody(std::string_view name) {
  constexpr std::array<std::string_view, 8> names{
    "PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "TZ", "TERM"};
  return name.starts_with("LC_")
         || std::find(names.begin(), names.end(), name) != names.end();
}

} // namespace

void withhold_variables(process::child_spec& spec, const config::command& run) {
  auto& removed = spec.removed_environment;
  // That of another store than ours is no business of the work either.
  removed.emplace_back("LEASEHOLD_STORE");
  for (auto& name : run.store_variables)
    if (!matches(name, run.passed_variables))
      removed.push_back(name);
  if (spec.user.empty())
    return;
  for (auto** at = environ; at != nullptr && *at != nullptr; ++at) {
    std::string name{*at};
    name.resize(std::min(name.find('='), name.size()));
    if (!is_for_everybody(name) && !matches(name, run.passed_variables))
      removed.push_back(std::move(name));
  }
}

} // namespace leasehold::app
