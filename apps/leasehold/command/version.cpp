// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/sql/details.hpp"
#include "leasehold/support/format.hpp"

#include <nlohmann/json.hpp>

namespace leasehold::app {

/// Defined by cmake/LeaseholdCommit.cmake; empty outside a git checkout.
extern const char* const built_commit;

void add_version(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "version", "Show the version, store format and libraries");
  cmd->footer("Example:\n  leasehold version -o json");
  set_action(*cmd, run, [&flags] {
    nlohmann::ordered_json document;
    document["leasehold"] = LEASEHOLD_VERSION;
    document["caf"] = LEASEHOLD_BUILT_ON_CAF;
    for (auto& [name, version] : internal::library_versions())
      document[name] = version;
    // Scripts read the lines above by position, and all values as strings.
    if (wants_document(flags))
      document["store_format"] = internal::current_format;
    else
      document["store"] = formatted("format {}", internal::current_format);
    if (*built_commit != '\0')
      document["commit"] = built_commit;
    if (wants_document(flags))
      print_document(flags, document);
    else
      for (auto& [name, version] : document.items())
        print(formatted("{:<12}{}\n", name, version.get<std::string>()));
    return exit_code::ok;
  });
}

} // namespace leasehold::app
