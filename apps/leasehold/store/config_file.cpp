// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/config_file.hpp"

#include "leasehold/config/load.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/outer_store.hpp"
#include "leasehold/text/output.hpp"

namespace leasehold::app {

namespace {

/// A file needs no URL if the store is named elsewhere.
config::load_result excuse_url(const globals& flags,
                               config::load_result loaded) {
  std::erase_if(loaded.problems, [&](auto& x) {
    return x.text.starts_with(config::no_store_url)
           && (!flags.store.empty() || outer_store());
  });
  return loaded;
}

} // namespace

config::load_result read_config(const globals& flags) {
  return excuse_url(flags, config::load_file(flags.config, from_environment));
}

config::load_result read_store_config(const globals& flags) {
  // LEASEHOLD_STORE excuses no fault of the URL, with which it must be
  // compared.
  auto has_option = store_origin(flags) == "--store";
  return excuse_url(
    flags, config::load_store(flags.config, from_environment, has_option));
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
