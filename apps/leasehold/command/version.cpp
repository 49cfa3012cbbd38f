// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/output.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace leasehold::app {

void add_version(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "version", "Show the versions of leasehold and its libraries");
  cmd->group("Set up");
  cmd->footer("Example:\n  leasehold version -o json");
  set_action(*cmd, run, [&flags] {
    nlohmann::ordered_json document;
    document["leasehold"] = LEASEHOLD_VERSION;
    document["caf"] = LEASEHOLD_BUILT_ON_CAF;
    for (auto& [name, version] : backend::library_versions())
      document[name] = version;
    if (wants_document(flags)) {
      print(to_document(document, flags.output));
      return exit_code::ok;
    }
    for (auto& [name, version] : document.items())
      print(fmt::format("{:<12}{}\n", name, version.get<std::string>()));
    return exit_code::ok;
  });
}

} // namespace leasehold::app
