// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace leasehold::internal {

/// Hashes `text` with FNV-1a, and then mixes the bits, so that a sum of digests
/// is a good hash too. Digests are stored in records, so this function must
/// never change.
constexpr std::uint64_t digest_of(std::string_view text) noexcept {
  std::uint64_t x = 0xcbf29ce484222325;
  for (auto c : text)
    x = (x ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  return x ^ (x >> 31);
}

} // namespace leasehold::internal
