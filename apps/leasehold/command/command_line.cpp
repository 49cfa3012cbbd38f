// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command_line.hpp"

#include "leasehold/cli/completion.hpp"
#include "leasehold/cli/help.hpp"
#include "leasehold/cli/words.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/startup/startup.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app {

namespace {

constexpr const char* introduction
  = "leasehold runs work under leases and hands over its progress.\n\n"
    "  leasehold run nightly -- ./export.sh     run one command\n"
    "  leasehold pool --config leasehold.yaml   run the pools in a file\n"
    "  leasehold list --config leasehold.yaml   see who works on what\n\n"
    "A unit of work is held by one process at a time. When that process ends,\n"
    "crashes or is cut off, another one resumes from its last checkpoint.\n\n"
    "leasehold --help lists all commands, leasehold COMMAND --help explains "
    "one.\n";

void cover(std::string_view part) {
  std::fill_n(const_cast<char*>(part.data()), part.size(), '*');
}

/// Covers what is between the scheme and the host of a URL.
void cover_login(std::string_view url) {
  auto begin = url.find(':');
  if (auto end = url.rfind('@'); begin < end && end != url.npos) {
    begin = std::min(url.find_first_not_of('/', begin + 1), end);
    cover(url.substr(begin, end - begin));
  }
}

/// Overwrites the credentials of URLs in `argv`, because every user can read
/// the command line of a process, and a core dump contains it too.
void hide_credentials(int argc, char** argv) {
  auto is_command = false;
  for (auto i = 1; i < argc; ++i) {
    std::string_view word{argv[i]};
    is_command = is_command || word == "--";
    if (!is_command)
      cover_login(word);
    // A word of the command may be a script with several URLs.
    for (auto at = word.find("://"); is_command && at != word.npos;) {
      auto end = word.find_first_of(" \t\n", at);
      cover_login(word.substr(at, end - at));
      at = word.find("://", end);
    }
    for (auto at = find_password(word); at != word.npos;
         at = find_password(word, at))
      cover(word.substr(at, word.find('&', at) - at));
  }
}

/// Answers the hidden commands that generate the manual pages and the shell
/// completions. Returns nothing for any other command line.
std::optional<std::string> describe(CLI::App& app,
                                    const std::vector<std::string>& words) {
  if (words.empty())
    return std::nullopt;
  if (words.front() == "__manual")
    return words.size() > 1 ? make_configuration_manual() : make_manual(app);
  if (words.front() == "__complete")
    return complete(app, {words.begin() + 1, words.end()});
  return std::nullopt;
}

// Unsets the environment variables that a flag overrides. CLI11 would report
// the two as a conflict, and does not tell which of them gave a value.
void let_flags_win(const std::vector<std::string>& words) {
  for (auto& word : words) {
    if (word == "--")
      return;
    if (word == "--quiet" || word == "-q")
      unsetenv("LEASEHOLD_VERBOSE");
    if (word == "--verbose" || word.starts_with("-v"))
      unsetenv("LEASEHOLD_QUIET");
    if (word.starts_with("--store") || word.starts_with("-s"))
      unsetenv("LEASEHOLD_STORE");
  }
}

// Removes the user's command from `words` and returns it, so that its arguments
// are never parsed as our options. A work ID that starts with a dash follows a
// "--" of its own: run -- -x -- COMMAND.
std::vector<std::string> take_command(CLI::App& app,
                                      std::vector<std::string>& words) {
  auto end = std::find(words.begin(), words.end(), "--");
  auto ours = read_words(app, std::vector<std::string>(words.begin(), end));
  if (end == words.end() || !takes_command(*ours.command))
    return {};
  if (ours.positionals == 0 && ours.command->get_name() != "detach"
      && words.end() - end > 2 && end[2] == "--")
    end += 2;
  std::vector<std::string> result{end + 1, words.end()};
  words.erase(end, words.end());
  return result;
}

int parse_and_run(CLI::App& app, const std::vector<std::string>& words,
                  const chosen& run) {
  if (auto why = explain_empty_value(app, words); !why.empty())
    fail(exit_code::usage, why);
  try {
    app.parse(std::vector<std::string>{words.rbegin(), words.rend()});
  } catch (const CLI::CallForHelp&) {
    print(make_help(app));
    return exit_code::ok;
  } catch (const CLI::CallForVersion& x) {
    print(std::string{x.what()} + '\n');
    return exit_code::ok;
  } catch (const CLI::ParseError& x) {
    fail(exit_code::usage, explain_mistake(app, words, x));
  }
  if (!run) {
    print(introduction);
    return exit_code::ok;
  }
  return run();
}

int run_program(int argc, char** argv) {
  if (auto code = run_plain_checkpoint({argv, argv + argc}))
    return *code;
  CLI::App app{"leasehold runs work under leases and hands over its progress",
               "leasehold"};
  app.footer("Examples:\n  leasehold pool --config leasehold.yaml\n"
             "  leasehold list --store postgresql://leasehold@db/leasehold\n\n"
             "leasehold COMMAND --help explains a command.");
  app.fallthrough();
  app.require_subcommand(0, 1);
  globals flags;
  chosen run;
  app.set_version_flag("-V,--version", "leasehold " LEASEHOLD_VERSION);
  add_options(app, flags);
  add_commands_for(argc > 1 ? argv[1] : "", app, flags, run);
  refuse_bad_numbers(app);
  std::vector<std::string> words{argv + 1, argv + argc};
  hide_credentials(argc, argv);
  if (auto text = describe(app, words)) {
    print(*text);
    return exit_code::ok;
  }
  if (!words.empty() && words.front() == "help") {
    words.erase(words.begin());
    words.emplace_back("--help");
  }
  let_flags_win(words);
  flags.command = take_command(app, words);
  name_file(app, words);
  auto execute = [&] { return parse_and_run(app, words, run); };
  if (read_words(app, words).path == "check ") {
    name_plugin_options(words);
    return run_as_plugin(execute);
  }
  return execute();
}

} // namespace

void run_command_line(int argc, char** argv) {
  run_and_exit([=] {
    enable_node_urls();
    return run_program(argc, argv);
  });
}

} // namespace leasehold::app
