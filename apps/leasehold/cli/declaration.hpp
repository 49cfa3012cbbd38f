// SPDX-License-Identifier: Apache-2.0
//
// What a command needs to declare itself, and the options that all share.
#pragma once

#include "leasehold/cli/words.hpp"
#include "leasehold/globals.hpp"

#include <functional>
#include <memory>

namespace leasehold::app {

/// The action of the command that was parsed. It returns the exit code.
using chosen = std::function<int()>;

/// Sets `run` to `action` if the command line selects `cmd`.
void set_action(CLI::App& cmd, chosen& run, chosen action);

void set_action(CLI::App& cmd, const globals& flags, chosen& run,
                int (*action)(const globals&));

/// Like the overloads above, for a command with options. Returns the object to
/// parse them into, which lives as long as `cmd`.
template <class Options>
Options& set_action(CLI::App& cmd, const globals& flags, chosen& run,
                    int (*action)(const globals&, const Options&)) {
  auto options = std::make_shared<Options>();
  set_action(cmd, run,
             [&flags, action, options] { return action(flags, *options); });
  return *options;
}

/// Declares the global options.
void add_options(CLI::App& app, globals& flags);

} // namespace leasehold::app
