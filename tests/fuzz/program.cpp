// SPDX-License-Identifier: Apache-2.0
//
// What the program is called with, and what may come over a network of actors.
#include "leasehold/cli/words.hpp"
#include "leasehold/codec/binary.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/each/lines.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/transfer/export_line.hpp"

#include "fuzz/driver.hpp"

#include <CLI/CLI.hpp>

#include <sstream>
#include <string>
#include <vector>

namespace leasehold::fuzz {

namespace {

void command_line(std::string_view text) {
  CLI::App cli{"", "leasehold"};
  cli.fallthrough();
  app::globals flags;
  app::chosen run;
  app::add_options(cli, flags);
  app::add_commands(cli, flags, run);
  std::vector<std::string> words;
  std::istringstream lines{std::string{text}};
  for (std::string word; std::getline(lines, word);)
    words.push_back(word);
  app::read_words(cli, words);
  try {
    cli.parse(std::vector<std::string>{words.rbegin(), words.rend()});
  } catch (const CLI::ParseError& x) {
    HOLDS(!app::explain_mistake(cli, words, x).empty());
  }
}

/// The lines serve both as the input of `each` and as its command.
void each_lines(std::string_view text) {
  try {
    auto all = app::work_ids_in("b", internal::line_reader{std::string{text}});
    for (auto& work_id : all) {
      HOLDS(internal::identifier_problem(work_id).empty());
      work_id.erase(0, 2);
    }
    if (!all.empty() && app::check_command(all))
      HOLDS(std::ranges::any_of(app::command_for(all, "\n"), [](auto& word) {
        return word.contains('\n');
      }));
  } catch (const internal::bad_text& why) {
    HOLDS(why.line > 0);
  }
}

template <class T>
void read_message(std::string_view bytes) {
  T x;
  if (!internal::from_binary(bytes, x))
    return;
  std::string first;
  HOLDS(internal::to_binary(x, first));
  T again;
  HOLDS(internal::from_binary(first, again));
  std::string second;
  HOLDS(internal::to_binary(again, second) && first == second);
}

void wire_message(std::string_view bytes) {
  if (bytes.empty())
    return;
  auto rest = bytes.substr(1);
  switch (static_cast<unsigned char>(bytes.front()) % 9) {
    case 0:
      return read_message<store_request>(rest);
    case 1:
      return read_message<store_reply>(rest);
    case 2:
      return read_message<list_request>(rest);
    case 3:
      return read_message<backend::listing>(rest);
    case 4:
      return read_message<sweep_request>(rest);
    case 5:
      return read_message<internal::changes_request>(rest);
    case 6:
      return read_message<internal::changes>(rest);
    case 7:
      return read_message<internal::report_request>(rest);
    default:
      return read_message<internal::store_report>(rest);
  }
}

void export_line(std::string_view text) {
  std::string first;
  try {
    app::write_export_line(first, app::read_export_line(text));
  } catch (const internal::invalid_input&) {
    return;
  }
  std::string second;
  app::write_export_line(second, app::read_export_line(first));
  HOLDS(first == second);
}

constexpr target all[] = {
  {"export_line", export_line},
  {"command_line", command_line},
  {"wire_message", wire_message},
  {"each_lines", each_lines},
};

} // namespace

std::span<const target> targets() {
  return all;
}

} // namespace leasehold::fuzz
