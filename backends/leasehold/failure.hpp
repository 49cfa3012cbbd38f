// SPDX-License-Identifier: Apache-2.0
//
// Why a call has failed. The blocking calls show this type to users, and our
// own code returns it in std::expected.
#pragma once

#include "leasehold/error.hpp"

#include <concepts>
#include <expected>
#include <string>
#include <utility>

namespace leasehold::blocking {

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

} // namespace leasehold::blocking

namespace leasehold::internal {

using blocking::failure;

/// A value, or the failure that has prevented it.
template <class T = void>
using fallible = std::expected<T, failure>;

/// What a function that returns a `fallible` returns when it fails.
inline std::unexpected<failure> fail_with(ec code, std::string detail,
                                          ec also = ec::none) {
  return std::unexpected{failure{code, also, std::move(detail)}};
}

/// A type that has the fields of a failure among its own: an outcome, a
/// listing, a report, or the failure of a store.
template <class T>
concept has_failure_fields = requires(T x) {
  { x.code } -> std::convertible_to<ec>;
  { x.also } -> std::convertible_to<ec>;
  { x.detail } -> std::convertible_to<std::string>;
};

/// The failure that `x` reports. Its code is `none` if `x` has succeeded.
template <has_failure_fields T>
failure to_failure(const T& x) {
  return {x.code, x.also, x.detail};
}

} // namespace leasehold::internal
