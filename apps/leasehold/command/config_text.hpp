// SPDX-License-Identifier: Apache-2.0
//
// What the declarations of all options say, in the forms that people and
// editors read.
#pragma once

#include "leasehold/config/load.hpp"

#include <functional>
#include <string>

namespace leasehold::app {

/// The effective configuration as YAML, each value with its origin behind it.
/// `name` is that of the file. `override` has a value and an origin for options
/// outside of lists that do not come from the file; both empty if there is
/// none.
std::string
effective_yaml(const config::load_result& loaded, const std::string& name,
               const std::function<std::pair<std::string, std::string>(
                 std::string_view path)>& override);

/// "pools.work.list" for "pools[].work.list": how people write it.
std::string plain_path(std::string_view path);

/// A line for each option below `group`, such as "store" or "pools.run"; empty:
/// for all.
std::vector<std::vector<std::string>> option_table(std::string_view group = {});

/// All about one.
std::string explain(const config::option& decl);

/// Its kind, bounds, default and an example, in one line.
std::string facts_of(const config::option& decl);

/// For editors. Knows keys and kinds of values, not how they go together.
std::string configuration_schema();

/// docs/reference/configuration.md.
std::string configuration_reference();

/// packaging/leasehold.yaml: a file that is good, with every option.
std::string sample_file();

} // namespace leasehold::app
