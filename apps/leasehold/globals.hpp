// SPDX-License-Identifier: Apache-2.0
//
// The flags that all commands share, and the environment they may come from.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace leasehold::app {

/// Flags that mean the same in every command.
struct globals {
  std::string store;
  std::string config;
  std::string output = "table";
  /// The value of --timeout; empty unless it was given.
  std::string timeout;
  /// "text" or "json"; empty unless it was given.
  std::string log_format;
  /// "auto", "always" or "never".
  std::string color = "auto";
  bool no_headers = false;
  /// Destructive commands do not ask for confirmation.
  bool yes = false;
  int verbose = 0;
  bool quiet = false;
  /// The arguments after "--" of `run`, `lead`, `lock` and `detach`.
  std::vector<std::string> command;
};

/// An environment variable of this process.
std::optional<std::string> from_environment(const std::string& name);

/// Whether the environment variable `name` is set to `value`, which suggests
/// that a flag got its value from there. Every command sees the variable, so a
/// command that does not support such a value ignores it instead of failing.
bool is_exported(const std::string& name, const std::string& value);

} // namespace leasehold::app
