// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/duration.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// PostgreSQL's type numbers, for array headers.
enum class pg_type : std::uint32_t {
  bytes = 17,
  bigint = 20,
  text = 25,
  interval = 1186,
};

/// A one-dimensional array in PostgreSQL's binary format. Nothing in it needs
/// escaping, and any byte passes.
class binary_array {
public:
  explicit binary_array(pg_type element);

  void add(std::string_view value);
  void add(std::int64_t value);
  void add(duration value);
  void add_null();

  std::size_t size() const noexcept {
    return count_;
  }

  /// The finished parameter; add nothing after this.
  const std::string& finish();

  /// The only element of the array, as a scalar parameter; nothing if it is
  /// null.
  std::optional<std::string_view> only() const noexcept;

private:
  std::string bytes_;
  std::uint32_t count_ = 0;
  bool has_null_ = false;
};

/// A bigint parameter in binary format.
std::string binary_bigint(std::int64_t value);

/// Reads big-endian numbers of `size` bytes, 1 to 8, with their sign.
std::int64_t read_integer(const char* data, std::size_t size);

/// A timestamptz in binary format as microseconds since the Unix epoch.
/// Infinities saturate instead of overflowing.
std::int64_t read_timestamp(const char* data);

} // namespace leasehold::internal
