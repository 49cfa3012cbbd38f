// SPDX-License-Identifier: Apache-2.0
//
// Tells which parts of a large store have changed, without reading their rows.
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace leasehold::internal {

/// A checksum of a range of rows: of their tokens, and of whether each is held,
/// lapsed, released or retired. It changes with a grant, a release, a lapse and
/// a deletion, but not with a renewal or a checkpoint.
struct digest {
  /// A prime whose square fits into a bigint.
  static constexpr std::int64_t modulus = 1'000'000'007;

  std::int64_t rows = 0;
  std::int64_t sum = 0;

  /// Adds a row. This must match the statement `digests` in
  /// backends/sql/postgres/read.sql.
  void add(const backend::row& x, std::int64_t now_us) noexcept {
    auto state = x.exit == exit_mode::retired ? 4
                 : x.exit != exit_mode::none  ? 3
                 : x.expires_us >= now_us     ? 1
                                              : 2;
    auto seed = (x.number % modulus + modulus / 3) % modulus;
    ++rows;
    sum += seed * seed % modulus * seed % modulus * state;
  }

  friend bool operator==(const digest&, const digest&) = default;
};

/// The interface of a store whose server can compute digests.
class digest_source {
public:
  /// Returns a digest for each pair of neighbours in `bounds`. It covers the
  /// work IDs above the lower bound, up to and including the upper one. Returns
  /// nothing after an error.
  virtual std::optional<std::vector<digest>>
  digests(std::span<const std::string> bounds) = 0;

protected:
  ~digest_source() = default;
};

} // namespace leasehold::internal
