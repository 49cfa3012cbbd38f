// SPDX-License-Identifier: Apache-2.0
#include "leasehold/cli/help.hpp"

#include <CLI/CLI.hpp>

namespace leasehold::app {

namespace {

constexpr std::string_view example_mark = "Example";

/// Where the examples of a footer end; 0 if it starts without.
std::size_t end_of_examples(const std::string& footer) {
  if (!footer.starts_with(example_mark))
    return 0;
  auto end = footer.find("\n\n");
  return end == footer.npos ? footer.size() : end;
}

class help_formatter : public CLI::Formatter {
public:
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    if (mode == CLI::AppFormatMode::Sub)
      return make_expanded(app);
    auto is_main = app->get_parent() == nullptr;
    std::string text = examples_of(*app) + "\n\n" + make_description(app)
                       + make_usage(app, std::move(name))
                       + make_positionals(app) + make_groups(app, mode)
                       + make_subcommands(app, mode) + '\n';
    if (auto notes = notes_of(*app); !notes.empty())
      text += notes + "\n\n";
    if (!is_main)
      text
        += "Global options, such as --store and --output: leasehold --help\n";
    return text + "Manual: man leasehold\n";
  }
};

} // namespace

std::shared_ptr<CLI::FormatterBase> make_help_formatter() {
  return std::make_shared<help_formatter>();
}

std::string examples_of(const CLI::App& cmd) {
  auto footer = cmd.get_footer();
  if (auto end = end_of_examples(footer); end > 0)
    return footer.substr(0, end);
  return cmd.get_parent() == nullptr ? std::string{}
                                     : examples_of(*cmd.get_parent());
}

std::string notes_of(const CLI::App& cmd) {
  auto footer = cmd.get_footer();
  auto notes = footer.substr(end_of_examples(footer));
  return notes.substr(std::min(notes.find_first_not_of('\n'), notes.size()));
}

} // namespace leasehold::app
