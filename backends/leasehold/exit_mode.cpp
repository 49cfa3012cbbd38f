// SPDX-License-Identifier: Apache-2.0
#include "leasehold/exit_mode.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold {

LEASEHOLD_ENUM_NAMES(exit_mode, "none", "finished", "abandoned", "retired",
                     "expired")

exit_mode internal::exit_mode_from_store(std::string_view name) {
  auto mode = exit_mode::expired;
  from_string(name, mode);
  return mode;
}

bool internal::is_declarable(exit_mode mode) noexcept {
  return mode == exit_mode::finished || mode == exit_mode::abandoned
         || mode == exit_mode::retired;
}

LEASEHOLD_ENUM_NAMES(release_reason, "none", "handover", "pause", "stop",
                     "unused")

} // namespace leasehold
