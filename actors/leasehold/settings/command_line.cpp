// SPDX-License-Identifier: Apache-2.0
#include "leasehold/compat/options.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/lease_config.hpp"
#include "leasehold/settings/overrides.hpp"
#include "leasehold/support/nearest.hpp"
#include "leasehold/support/text.hpp"

#include <cstdio>
#include <cstdlib>
#include <sstream>

namespace leasehold {

namespace {

constexpr std::string_view our_option = "--leasehold.";
constexpr std::string_view file_option = "--config-file=";
constexpr std::size_t max_config_bytes = 1 << 20;

[[noreturn]] void exit_with(const std::string& problem) {
  std::fprintf(stderr, "%s\n", problem.c_str());
  std::exit(1);
}

/// Explains an error of CAF's parser. CAF's own text is not shown for an
/// argument, because it repeats all of it, including any password.
std::string parse_problem(const caf::error& why) {
  auto text = caf::to_string(why);
  auto quote = text.find("\"-");
  if (quote == text.npos)
    return "CAF cannot read its configuration file: " + text
           + "; correct it, with texts in double quotes";
  auto option = text.substr(quote + 1);
  option = option.substr(0, option.find_first_of("=:\" "));
  return option.starts_with(our_option)
           ? internal::option_problem(option.substr(our_option.size()))
           : internal::printable(option)
               + " is no option, or has a wrong value; see --long-help";
}

/// Reads a configuration file without its comment lines, since each version of
/// CAF refuses either `#` or `;`.
std::string read_config_file(const std::string& path) {
  auto text = internal::read_text(path, max_config_bytes);
  if (!text)
    exit_with("the configuration cannot be read: " + text.error().detail
              + "; give --config-file a configuration of CAF");
  std::vector<std::string> lines;
  try {
    lines = internal::lines_in(internal::printable(path), *std::move(text));
  } catch (const std::runtime_error& x) {
    exit_with(x.what());
  }
  for (auto& x : lines)
    if (x.find_first_of("#;") == x.find_first_not_of(" \t"))
      x.clear();
  return internal::join(lines, "\n") + '\n';
}

/// Exits unless the group `leasehold { ... }` in the configuration file is
/// well-formed. CAF 0.17 silently skips a group that is not closed or is
/// repeated, and the process would then use another store.
void check_our_group(const std::string& path, const std::string& text) {
  std::istringstream in{text};
  auto groups = caf::actor_system_config::parse_config(in);
  if (!groups)
    return;
  auto count = 0;
  for (auto& line : internal::split(text, '\n')) {
    std::erase_if(line,
                  [](char c) { return c == ' ' || c == '\t' || c == '='; });
    count += line == "leasehold" || line.starts_with("leasehold{") ? 1 : 0;
  }
  auto is_there = groups->count("leasehold") > 0;
  if (count > (is_there ? 1 : 0))
    exit_with(internal::printable(path)
              + " needs one group `leasehold { ... }` at its top level; join "
                "several, and check the closing braces");
  for (auto& [name, value] : *groups)
    if (!is_there
        && !internal::nearest(std::vector<std::string>{"leasehold"}, name)
              .empty())
      exit_with(internal::printable(path) + " has a group "
                + internal::printable(name) + "; did you mean leasehold?");
}

caf::error parse_with_file(caf::actor_system_config& cfg, int argc,
                           char** argv) {
  for (auto i = 1; i < argc; ++i) {
    if (!std::string_view{argv[i]}.starts_with(file_option))
      continue;
    std::string path = argv[i] + file_option.size();
    std::istringstream in{read_config_file(path)};
    check_our_group(path, in.str());
    return cfg.parse(argc, argv, in);
  }
  return cfg.parse(argc, argv);
}

} // namespace

std::vector<std::string> detail::parse_or_exit(caf::actor_system_config& cfg,
                                               int argc, char** argv) {
  // Refuse a last argument that is one of our options without a value, because
  // CAF 1.x would silently ignore it.
  if (std::string last = argc > 1 ? argv[argc - 1] : "";
      last.starts_with(our_option) && last.find_first_of("=: ") == last.npos)
    exit_with(internal::option_problem(last.substr(our_option.size())));
  if (auto why = parse_with_file(cfg, argc, argv))
    exit_with(parse_problem(why));
  if (auto checked = internal::check_settings(cfg); !checked)
    exit_with(checked.error().detail);
  // CAF stops parsing at the first argument that is no option. Refuse our
  // options after that point, since they would have no effect.
  auto rest = internal::remainder_of(cfg);
  for (auto& x : rest)
    if (x.starts_with(our_option) || x.starts_with(file_option))
      exit_with(internal::printable(x.substr(0, x.find('=')))
                + " comes too late; put it before the other arguments");
  if (internal::has_printed_help(cfg)) {
    caf::config_option_set ours;
    [[maybe_unused]] lease_settings added{ours};
    std::fputs(internal::missing_help(cfg, ours).c_str(), stdout);
    std::exit(0);
  }
  return rest;
}

} // namespace leasehold
