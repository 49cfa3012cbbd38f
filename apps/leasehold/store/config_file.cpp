// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/config_file.hpp"

#include "leasehold/config/load_part.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/text/output.hpp"

namespace leasehold::app {

config::load_result read_config(const globals& flags) {
  auto result = config::load_file(flags.config, from_environment);
  if (!flags.store.empty())
    std::erase_if(result.problems, [](auto& x) {
      return x.text.starts_with(config::no_store_url);
    });
  return result;
}

config::load_result read_any_config(const globals& flags) {
  auto result = read_config(flags);
  std::erase_if(result.problems, [](auto& x) {
    return x.text.starts_with(config::nothing_to_do);
  });
  return result;
}

config::load_result require_valid(const globals& flags,
                                  config::load_result loaded) {
  for (auto& problem : loaded.problems)
    print_stderr(config::to_string(problem, flags.config));
  if (!loaded.problems.empty())
    print_stderr(config::summary(loaded.problems));
  if (!loaded.ok())
    throw command_failed{exit_code::bad_config};
  return loaded;
}

} // namespace leasehold::app
