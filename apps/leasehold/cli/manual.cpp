// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/help.hpp"
#include "leasehold/cli/words.hpp"
#include "leasehold/config_text/config_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace leasehold::app {

namespace {

using entry = std::pair<std::string_view, std::string_view>;

constexpr std::array<entry, 16> exit_codes{{
  {"0", "Success, or a graceful stop."},
  {"1", "The answer is \"no\"; a pool failed or was stopped twice."},
  {"64", "Usage error."},
  {"65", "The table is missing or differs, the database is invalid or corrupt, "
         "or the state is too large or empty."},
  {"69", "The store or the parent leasehold process did not respond; the "
         "outcome may be unknown. "
         "Try again later."},
  {"70", "A bug in leasehold. Please report it."},
  {"71", "The machine lacks processes, descriptors, memory or the address to "
         "listen on. Try again later."},
  {"74", "Reading the input or writing the output failed."},
  {"75", "The lease is held by someone else. Try again later."},
  {"77", "Refused: a missing permission, or an unexpected token or holder."},
  {"78", "The configuration or the store's path is invalid."},
  {"79", "The lease is lost, or the run is over. A successor has it."},
  {"80", "The work is paused. Try again after it is resumed."},
  {"81", "The command was stopped for a handover."},
  {"124", "The command was stopped at its time limit."},
  {"126, 127", "A command could not be executed, or was not found."},
}};

constexpr std::array<entry, 8> other_variables{{
  {"NO_COLOR", "Disables color if not empty."},
  {"TERM", "\"dumb\" disables color."},
  {"COLUMNS", "Overrides the terminal width for tables."},
  {"LC_ALL, LC_CTYPE, LANG", "Whether symbols may be UTF-8."},
  {"PGHOST, PGPORT, PGUSER, PGDATABASE, PGPASSFILE, ...",
   "Defaults for the parts missing from a PostgreSQL URL."},
  {"LEASEHOLD_SOCKET", "Set for commands that run under a lease: where "
                       "checkpoints go."},
  {"LEASEHOLD_PRIOR_REASON", "Set for those commands: why the previous run was "
                             "cut short (handover, pause or stop), or none."},
  {"LEASEHOLD_STOP_REASON", "Set for stop commands. A running command calls "
                            "leasehold checkpoint stop-reason instead."},
}};

std::string escaped(std::string_view text) {
  std::string result;
  auto at_start = true;
  for (auto c : text) {
    if (at_start && (c == '.' || c == '\''))
      result += "\\&";
    if (c == '\\')
      result += "\\e";
    else if (c == '-')
      result += "\\-";
    else
      result += c;
    at_start = c == '\n';
  }
  return result;
}

// Converts text to troff. A blank line separates paragraphs, and indented lines
// are not refilled.
std::string paragraphs(std::string_view text) {
  std::string result;
  auto literal = false;
  auto switch_to = [&](bool wanted) {
    if (literal != wanted)
      result += wanted ? ".RS 4\n.nf\n" : ".fi\n.RE\n";
    literal = wanted;
  };
  for (std::string_view line : internal::split_list(text, '\n')) {
    if (line.empty()) {
      switch_to(false);
      result += ".PP\n";
      continue;
    }
    switch_to(line.starts_with("  "));
    line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
    result += escaped(line) + '\n';
  }
  switch_to(false);
  return result;
}

std::string options(const CLI::App& cmd, bool positional) {
  std::string result;
  for (auto* x : own_options(cmd))
    if (x->get_positional() == positional
        && (cmd.get_parent() == nullptr || x != cmd.get_help_ptr()))
      result
        += formatted(".TP\n\\fB{}\\fI{}{}\\fR\n{}\n", escaped(flags_of(*x)),
                     positional ? "" : " ", escaped(placeholder_of(*x)),
                     escaped(description_of(*x)));
  return result;
}

std::string command(const CLI::App& cmd) {
  auto path = escaped(path_of(cmd));
  auto children = cmd.get_subcommands({});
  auto result = formatted(".SS {}\n{}.\n", path.substr(path.find(' ') + 1),
                          escaped(cmd.get_description()));
  if (children.empty())
    result
      += formatted(".PP\n\\fB{}\\fR{}\n", path, escaped(arguments_of(cmd)));
  result += options(cmd, true) + options(cmd, false);
  if (auto notes = notes_of(cmd); !notes.empty())
    result += ".PP\n" + paragraphs(notes);
  if (cmd.get_footer().starts_with("Example"))
    result += ".PP\n" + paragraphs(examples_of(cmd));
  for (auto* child : children)
    result += command(*child);
  return result;
}

template <class Entries>
std::string list_of(const Entries& entries) {
  std::string result;
  for (auto& [name, text] : entries)
    result += formatted(".TP\n\\fB{}\\fR\n{}\n", escaped(name), escaped(text));
  return result;
}

} // namespace

std::string make_manual(const CLI::App& app) {
  std::string result
    = ".TH LEASEHOLD 1 \"\" \"leasehold " LEASEHOLD_VERSION
      "\" \"User Commands\"\n"
      // No hyphenation, so that a search finds options and variables.
      ".nh\n"
      ".SH NAME\n"
      "leasehold \\- run work under leases and hand over its progress\n"
      ".SH SYNOPSIS\n"
      "\\fBleasehold\\fR [\\fIOPTIONS\\fR] \\fICOMMAND\\fR ...\n"
      ".SH DESCRIPTION\n"
      "A unit of work is held by one process at a time. When that process "
      "ends, crashes or is cut off,\n"
      "another one resumes from its last checkpoint.\n"
      ".PP\n"
      + paragraphs(notes_of(app)) + ".PP\n" + paragraphs(examples_of(app))
      + ".SH GLOBAL OPTIONS\n" + options(app, false)
      + ".PP\n"
        "Precedence, highest first: flag, environment variable, configuration "
        "file, default.\n";
  std::string group;
  for (auto* cmd : app.get_subcommands({})) {
    if (std::exchange(group, cmd->get_group()) != cmd->get_group())
      result += formatted(".SH COMMANDS: {}\n", internal::to_upper(group));
    result += command(*cmd);
  }
  return result + ".SH EXIT STATUS\n" + list_of(exit_codes)
         + ".SH ENVIRONMENT\n"
           "Besides the variables listed with their options:\n"
         + list_of(other_variables)
         + ".SH SEE ALSO\n\\fBleasehold.yaml\\fR(5), \\fBflock\\fR(1), "
           "\\fBpsql\\fR(1)\n";
}

std::string make_configuration_manual() {
  std::string result
    = ".TH LEASEHOLD.YAML 5 \"\" \"leasehold " LEASEHOLD_VERSION
      "\" \"File Formats\"\n"
      ".SH NAME\n"
      "leasehold.yaml \\- what leasehold pool runs, and where leases are kept\n"
      ".SH DESCRIPTION\n"
      "YAML. Unknown keys are errors, and so are durations without a unit. In "
      "values, ${NAME} and ${NAME:\\-default} are expanded from the "
      "environment; $$ is a literal dollar sign. Relative paths are relative "
      "to the file's directory.\n"
      ".PP\n"
      "Options marked with * take effect only after a restart; HUP reloads all "
      "others.\n"
      ".SH EXAMPLE\n"
      ".nf\n"
      + escaped("version: 1\n"
                "store: {url: \"sqlite:///var/lib/leasehold/leases.db\"}\n"
                "pools:\n"
                "  - name: reports\n"
                "    work: {list: [eu, us, asia]}\n"
                "    run: {command: [/usr/bin/make-report, \"{work}\"]}\n")
      + ".fi\n.SH OPTIONS\n";
  for (auto& decl : config::all_options())
    // The options that pools and elections share are listed only once, under
    // `defaults`.
    if (!overrides_default(decl.path))
      result += formatted(".TP\n\\fB{}\\fR{}\n{}\n.br\n{}\n",
                          escaped(decl.path), decl.restart ? " *" : "",
                          escaped(decl.help), escaped(facts_of(decl)));
  return result
         + ".PP\n"
           "Each pool and election can override the options under defaults.\n"
           ".SH SEE ALSO\n"
           "\\fBleasehold\\fR(1)\n";
}

} // namespace leasehold::app
