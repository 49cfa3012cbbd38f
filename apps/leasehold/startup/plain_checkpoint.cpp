// SPDX-License-Identifier: Apache-2.0
#include "leasehold/startup/plain_checkpoint.hpp"

#include "leasehold/startup/in_run.hpp"

#include <cstdlib>
#include <string_view>

namespace leasehold::app {

namespace {

auto own_runner() {
  return process::checkpoint_client::from_environment();
}

std::optional<int> plain_put(std::span<char* const> options) {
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
  if (progress && !internal::parse_progress(*progress))
    return {};
  return in_run::put(own_runner(), may_be_empty, progress.value_or(""));
}

} // namespace

std::optional<int> run_plain_checkpoint(std::span<char* const> words) {
  using namespace in_run;
  // If LEASEHOLD_TIMEOUT is set, leave the command line to the full parser. No
  // other global option affects the forms of `checkpoint` that are handled
  // here.
  if (words.size() < 3 || std::string_view{words[1]} != "checkpoint"
      || std::getenv("LEASEHOLD_TIMEOUT") != nullptr)
    return {};
  std::string_view verb = words[2];
  if (verb == "put")
    return plain_put(words.subspan(3));
  if (words.size() > 3)
    return {};
  if (verb == "get")
    return print_state(ask_state(own_runner()));
  if (verb == "window")
    return print_window(ask_window(own_runner()));
  if (verb == "stop-reason")
    return print_stop_reason(ask_window(own_runner()).stop_reason);
  return {};
}

} // namespace leasehold::app
