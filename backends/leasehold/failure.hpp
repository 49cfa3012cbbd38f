// SPDX-License-Identifier: Apache-2.0
//
// The one way in which our own code says that it has failed.
#pragma once

#include "leasehold/error.hpp"

#include <expected>
#include <string>
#include <utility>

namespace leasehold::internal {

/// Why a call failed. error.hpp says what to do about each code.
struct failure {
  /// `none` if nothing failed.
  ec code = ec::none;

  /// A second code that says more, or `none`. Examples are lease_expired beside
  /// lease_window_exhausted, schema_missing beside store_failed.
  ec also = ec::none;

  /// Human-readable; contains no state and no secrets.
  std::string detail;

  /// Whether `code` or `also` is `wanted`, or is a special case of a general
  /// code `wanted`, such as config_invalid.
  bool matches(ec wanted) const noexcept {
    return leasehold::matches(code, wanted) || leasehold::matches(also, wanted);
  }
};

/// A value, or the failure that has prevented it.
template <class T = void>
using fallible = std::expected<T, failure>;

/// What a function that returns a `fallible` returns when it fails.
inline std::unexpected<failure> fail_with(ec code, std::string detail,
                                          ec also = ec::none) {
  return std::unexpected{failure{code, also, std::move(detail)}};
}

} // namespace leasehold::internal
