// SPDX-License-Identifier: Apache-2.0
//
// Instants on the store's clock. Records and public types have them as
// microseconds since the Unix epoch, with 0 for none.
#pragma once

#include "leasehold/duration.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace leasehold::internal {

using store_time = std::chrono::sys_time<duration>;

constexpr store_time to_time(std::int64_t epoch_us) noexcept {
  return store_time{duration{epoch_us}};
}

/// Reads a field in which zero stands for no value.
template <class T>
constexpr std::optional<T> if_set(T x) {
  return x == T{} ? std::nullopt : std::optional{x};
}

/// Reads a field in which 0 stands for no time.
constexpr std::optional<store_time>
time_if_set(std::int64_t epoch_us) noexcept {
  return if_set(to_time(epoch_us));
}

constexpr std::int64_t to_us(store_time x) noexcept {
  return x.time_since_epoch().count();
}

/// Returns 0 for no time.
constexpr std::int64_t to_us(std::optional<store_time> x) noexcept {
  return x ? to_us(*x) : 0;
}

} // namespace leasehold::internal
