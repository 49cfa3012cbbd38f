// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/format.hpp"

namespace leasehold::internal {

std::string format_arguments(std::string_view pattern, std::format_args xs) {
  return std::vformat(pattern, xs);
}

} // namespace leasehold::internal
