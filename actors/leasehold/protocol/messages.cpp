// SPDX-License-Identifier: Apache-2.0
#include "leasehold/messages.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold {

LEASEHOLD_ENUM_NAMES(stop_mode, "drain", "stop", "now")

internal::repeats_ptr internal::make_repeats() {
  return std::make_shared<call_repeats>();
}

} // namespace leasehold
