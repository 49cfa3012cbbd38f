// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/top/screen.hpp"
#include "leasehold/top/terminal.hpp"

#include <unistd.h>

#include <chrono>

namespace leasehold::app {

namespace {

struct top_options {
  std::string prefix;
  bool once = false;
};

bool has_full_screen() {
  return isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0
         && from_environment("TERM").value_or("dumb") != "dumb";
}

int show_top(const globals& flags, const top_options& options) {
  using namespace std::chrono_literals;
  if ((wants_document(flags) || flags.output == "name")
      && !is_exported("LEASEHOLD_OUTPUT", flags.output))
    fail(exit_code::usage, "top is for people; for -o " + flags.output
                             + " use leasehold list, history or members");
  auto source = choose_store(flags);
  overview_reader reader{source, options.prefix, true};
  auto first = reader.get({}, internal::max_duration);
  require_ok(source, first.failure);
  top::screen view{source.display()};
  view.update(std::move(first));
  auto on = canvas_of(flags);
  if (options.once || !has_full_screen()) {
    for (auto& line : view.draw(on, 0))
      print(line + '\n');
    return exit_code::ok;
  }
  top::full_screen terminal;
  for (;;) {
    on.width = terminal.columns();
    terminal.show(view.draw(on, terminal.rows()));
    auto keys = terminal.wait(250ms);
    if (!keys)
      return exit_code::ok;
    for (auto& key : *keys)
      if (!view.press(key))
        return exit_code::ok;
    view.update(reader.get({}, {}));
  }
}

/// Catches and rethrows, because only a caught exception is sure to unwind the
/// stack, and the unwinding restores the terminal.
int show_top_safely(const globals& flags, const top_options& options) {
  try {
    return show_top(flags, options);
  } catch (...) {
    throw;
  }
}

} // namespace

void add_top(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("top", "Watch the whole fleet in a terminal");
  cmd->footer(R"(Examples:
  leasehold top -c leasehold.yaml
  leasehold top shard- --once

Shows who holds how much, and every unit, with those in trouble first. Enter
shows a unit with its last runs, / filters, ? lists all keys, q quits. It only
reads. Without a terminal it prints one picture, as with --once.)");
  auto& options = set_action(*cmd, flags, run, show_top_safely);
  cmd->add_option("prefix", options.prefix, "Only work IDs with this prefix");
  cmd->add_flag("--once", options.once, "Print one picture and exit");
}

} // namespace leasehold::app
