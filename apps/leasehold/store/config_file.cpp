// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/config_file.hpp"

#include "leasehold/config/load_part.hpp"
#include "leasehold/text/output.hpp"

#include <utility>

namespace leasehold::app {

config::load_result read_config(const globals& flags) {
  auto result = config::load_file(flags.config, from_environment);
  if (!flags.store.empty())
    std::erase_if(result.problems, [](auto& x) {
      return x.text.starts_with(config::no_store_url);
    });
  return result;
}

bool report_problems(const config::load_result& loaded,
                     const std::string& name) {
  for (auto& problem : loaded.problems)
    tell(config::to_string(problem, name));
  if (!loaded.problems.empty())
    tell(config::summary(loaded.problems));
  return loaded.ok();
}

std::optional<config::file> load_config(const globals& flags) {
  auto loaded = read_config(flags);
  if (!report_problems(loaded, flags.config))
    return std::nullopt;
  return std::move(loaded.value);
}

} // namespace leasehold::app
