// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <string_view>

namespace leasehold::internal {

/// An outcome, listing or sweep result that reports an error.
template <class Result>
Result failed_with(ec code, std::string_view detail) {
  Result result;
  result.code = code;
  result.detail = detail;
  return result;
}

} // namespace leasehold::internal
