// SPDX-License-Identifier: Apache-2.0
//
// Text that is generated from the option declarations, for people and editors.
#pragma once

#include "leasehold/config/load.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::app {

/// The effective configuration of the file `name` as YAML, with the origin of
/// each value in a comment. `override` returns the value and origin of a
/// top-level option that is set outside the file, otherwise empty strings.
std::string
effective_yaml(const config::load_result& loaded, const std::string& name,
               const std::function<std::pair<std::string, std::string>(
                 std::string_view path)>& override);

/// Whether this option of a pool or election also exists under `defaults`.
bool overrides_default(std::string_view path);

/// "pools.work.list" for "pools[].work.list": how people write it.
std::string plain_path(std::string_view path);

/// A line for each option below `group`, such as "store" or "pools.run"; empty:
/// for all.
std::vector<std::vector<std::string>> option_table(std::string_view group = {});

/// The full description of one option.
std::string explain(const config::option& decl);

/// Its type, bounds, default and an example, in one line.
std::string facts_of(const config::option& decl);

/// For editors. Covers keys and types, but not the rules between options.
std::string configuration_schema();

/// docs/reference/configuration.md.
std::string configuration_reference();

/// packaging/leasehold.yaml: a valid file with every option.
std::string sample_file();

} // namespace leasehold::app
