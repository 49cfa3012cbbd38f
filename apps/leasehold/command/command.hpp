// SPDX-License-Identifier: Apache-2.0
//
// The commands of the program. Each registers itself with its options and
// returns, when it is the one that was chosen, what to run.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/globals.hpp"

#include <functional>
#include <memory>

namespace CLI {

class App;

} // namespace CLI

namespace leasehold::app {

/// Set by the command that was parsed; returns the exit code.
using chosen = std::function<int()>;

/// Sets `run` to `action` if the command line selects `cmd`.
void set_action(CLI::App& cmd, chosen& run, chosen action);

/// The same for a command with options. Returns the object to parse them into,
/// which lives as long as `cmd`.
template <class Options>
Options& set_action(CLI::App& cmd, const globals& flags, chosen& run,
                    int (*action)(const globals&, const Options&)) {
  auto options = std::make_shared<Options>();
  set_action(cmd, run,
             [&flags, action, options] { return action(flags, *options); });
  return *options;
}

/// Declares the globals.
void add_options(CLI::App& app, globals& flags);

/// Declares all commands below, in the order in which help shows them.
void add_commands(CLI::App& app, globals& flags, chosen& run);

void add_run(CLI::App& app, globals& flags, chosen& run);
void add_lock(CLI::App& app, globals& flags, chosen& run);
void add_lead(CLI::App& app, globals& flags, chosen& run);
void add_pool(CLI::App& app, globals& flags, chosen& run);
void add_node(CLI::App& app, globals& flags, chosen& run);
void add_detach(CLI::App& app, globals& flags, chosen& run);
void add_top(CLI::App& app, globals& flags, chosen& run);
void add_list(CLI::App& app, globals& flags, chosen& run);
void add_show(CLI::App& app, globals& flags, chosen& run);
void add_history(CLI::App& app, globals& flags, chosen& run);
void add_check(CLI::App& app, globals& flags, chosen& run);
void add_where(CLI::App& app, globals& flags, chosen& run);
void add_members(CLI::App& app, globals& flags, chosen& run);
void add_status(CLI::App& app, globals& flags, chosen& run);
void add_watch(CLI::App& app, globals& flags, chosen& run);
void add_handover(CLI::App& app, globals& flags, chosen& run);
void add_pause(CLI::App& app, globals& flags, chosen& run);
void add_resume(CLI::App& app, globals& flags, chosen& run);
void add_verify(CLI::App& app, globals& flags, chosen& run);
void add_break(CLI::App& app, globals& flags, chosen& run);
void add_forget(CLI::App& app, globals& flags, chosen& run);
void add_sweep(CLI::App& app, globals& flags, chosen& run);
void add_version(CLI::App& app, globals& flags, chosen& run);
void add_bench(CLI::App& app, globals& flags, chosen& run);
void add_completion(CLI::App& app, globals& flags, chosen& run);
void add_checkpoint(CLI::App& app, globals& flags, chosen& run);
void add_schema(CLI::App& app, globals& flags, chosen& run);
void add_config(CLI::App& app, globals& flags, chosen& run);

} // namespace leasehold::app
