// SPDX-License-Identifier: Apache-2.0
//
// The commands of the program. Each declares its options and help, and the
// action to run if the command line selects it. This header also brings what
// most of them need: the parser, the store, and the output.
#pragma once

#include "leasehold/cli/declaration.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/fleet.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"

#include <CLI/CLI.hpp>

#include <optional>
#include <span>
#include <string_view>

namespace leasehold::app {

using command_adder = void(CLI::App& app, globals& flags, chosen& run);

/// Declares all commands, in the groups and the order of `leasehold --help`.
command_adder add_commands;

/// Declares only the command that `first_word` names, if it is one that scripts
/// wait for, and else all.
void add_commands_for(std::string_view first_word, CLI::App& app,
                      globals& flags, chosen& run);

command_adder add_after_restore, add_bench, add_break, add_cancel, add_check,
  add_checkpoint, add_completion, add_config, add_detach, add_each, add_export,
  add_forget, add_handover, add_history, add_import, add_lead, add_list,
  add_lock, add_members, add_node, add_pause, add_pool, add_remove, add_reset,
  add_resume, add_run, add_schema, add_show, add_status, add_sweep, add_top,
  add_trigger, add_unseal, add_verify, add_version, add_watch, add_where;

/// A fast path for the forms of `checkpoint` that a script repeats at every
/// step, which skips the setup of the option parser. Returns the exit code, or
/// nothing for any other command line, including invalid ones.
std::optional<int> run_plain_checkpoint(std::span<char* const> words);

/// Renames the -c and --timeout of `check` where their values show that they
/// are those of a monitoring plugin, and not the global options.
void name_plugin_options(std::vector<std::string>& words);

/// Runs `check`, from the parsing of its arguments on, as monitoring systems
/// expect: any error is one line on standard output, and exit code 3.
int run_as_plugin(const std::function<int()>& command);

} // namespace leasehold::app
