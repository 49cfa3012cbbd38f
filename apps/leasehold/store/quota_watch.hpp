// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/source_parts.hpp"

#include <functional>
#include <memory>

namespace leasehold::app {

/// Gets each reading, and whether to log its warning. That is due when the
/// warning first appears, after each further tenth of the quota, and once a
/// day.
using on_space = std::function<void(const internal::store_space&, bool warns)>;

/// Reads how full the store is, on a thread of its own, until the result is
/// destroyed. It reads more often while the store fills quickly. Returns null
/// if this kind of store has no quota, or is reached through a node.
std::unique_ptr<backend::listener>
watch_quota(const backend::store_source& source, on_space tell);

} // namespace leasehold::app
