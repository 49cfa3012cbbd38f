// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace leasehold::internal {

/// The base of a class whose objects can be neither copied nor moved.
struct immovable {
  immovable() = default;
  immovable(const immovable&) = delete;
  immovable& operator=(const immovable&) = delete;
};

} // namespace leasehold::internal
