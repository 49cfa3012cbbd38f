// SPDX-License-Identifier: Apache-2.0
#include "leasehold/startup/plain_checkpoint.hpp"

#include "leasehold/startup/in_run.hpp"

#include <cstdlib>
#include <functional>
#include <string_view>

namespace leasehold::app {

namespace {

/// Empty if the command line needs the full parser.
using plain_command = std::function<int(const process::checkpoint_client&)>;

plain_command plain_put(std::span<char* const> options) {
  constexpr std::string_view joined = "--progress=";
  auto may_be_empty = false;
  std::optional<std::string> progress;
  for (std::size_t i = 0; i < options.size(); ++i) {
    std::string_view word = options[i];
    if (word == "--empty")
      may_be_empty = true;
    else if (!progress && word == "--progress" && i + 1 < options.size())
      progress = options[++i];
    else if (!progress && word.starts_with(joined))
      progress = word.substr(joined.size());
    else
      return {};
  }
  if (progress && !parse_progress(*progress))
    return {};
  return [=](auto& runner) {
    return in_run::put(runner, may_be_empty, progress.value_or(""));
  };
}

plain_command plain_command_of(std::span<char* const> words) {
  using namespace in_run;
  // No other global option changes what the plain forms do.
  if (words.size() < 3 || std::string_view{words[1]} != "checkpoint"
      || std::getenv("LEASEHOLD_TIMEOUT") != nullptr)
    return {};
  std::string_view verb = words[2];
  if (verb == "put")
    return plain_put(words.subspan(3));
  if (words.size() > 3)
    return {};
  if (verb == "get")
    return [](auto& runner) { return print_state(ask_state(runner)); };
  if (verb == "window")
    return [](auto& runner) { return print_window(ask_window(runner)); };
  if (verb == "stop-reason")
    return
      [](auto& runner) { return print_stop_reason(ask_stop_reason(runner)); };
  return {};
}

} // namespace

std::optional<int> run_plain_checkpoint(std::span<char* const> words) {
  if (auto command = plain_command_of(words))
    return command(process::checkpoint_client::from_environment());
  return std::nullopt;
}

} // namespace leasehold::app
