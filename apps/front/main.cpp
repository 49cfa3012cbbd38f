// SPDX-License-Identifier: Apache-2.0
//
// Serves the plain forms of `checkpoint` inside a run, and loads the module for
// any other command line, mistaken ones included.
#include "leasehold/startup/in_run.hpp"
#include "leasehold/startup/startup.hpp"

#include "module.hpp"

#include <cstdlib>
#include <span>
#include <string_view>

namespace leasehold::app {

namespace {

using namespace in_run;

using arguments = std::span<char* const>;

/// Empty if the command line needs the module.
using plain_command = std::function<int(const checkpoint_client&)>;

plain_command plain_put(arguments options) {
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
    return put(runner, may_be_empty, progress.value_or(""));
  };
}

plain_command plain_command_of(arguments words) {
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

} // namespace leasehold::app

int main(int argc, char** argv) {
  using namespace leasehold::app;
  prepare_process();
  if (auto command = plain_command_of({argv, argv + argc}))
    run_and_exit(
      [&command] { return command(checkpoint_client::from_environment()); });
  // Outside of any `try`: the module has a C++ runtime of its own.
  return load_module()(argc, argv);
}
