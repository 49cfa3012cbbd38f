// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stdexcept>

namespace leasehold::internal {

/// Unwinds a parser that has many levels, such as that of a store's URL or of
/// an export. The message quotes neither a secret nor a checkpoint.
struct invalid_input : std::runtime_error {
  using std::runtime_error::runtime_error;
};

} // namespace leasehold::internal
