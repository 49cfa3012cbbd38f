// SPDX-License-Identifier: Apache-2.0
//
// The non-template parts of compat/, so that includers do not compile them.
#include "leasehold/compat/config.hpp"
#include "leasehold/compat/messaging.hpp"
#include "leasehold/compat/version.hpp"

#include <sstream>
#include <utility>

namespace leasehold {

std::string internal::caf_version() {
  return std::to_string(CAF_MAJOR_VERSION) + '.'
         + std::to_string(CAF_MINOR_VERSION) + '.'
         + std::to_string(CAF_PATCH_VERSION);
}

caf::error internal::shutdown_with(caf::message context) {
#if LEASEHOLD_CAF_017
  caf::error plain = caf::exit_reason::user_shutdown;
  return {plain.code(), plain.category(), std::move(context)};
#else
  return {caf::exit_reason::user_shutdown, std::move(context)};
#endif
}

caf::error detail::apply_settings(caf::actor_system_config& cfg,
                                  const std::vector<std::string>& settings) {
  std::vector<std::string> args;
  args.reserve(settings.size());
  for (auto& x : settings) {
    auto strip = LEASEHOLD_CAF_017 && x.starts_with("caf.");
    args.push_back("--" + x.substr(strip ? 4 : 0));
  }
  std::istringstream no_file;
  return cfg.parse(std::move(args), no_file);
}

} // namespace leasehold
