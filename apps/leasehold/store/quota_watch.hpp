// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/source_parts.hpp"

#include <functional>
#include <memory>

namespace leasehold::app {

/// A callback that gets each reading of the store's used space. `warns` says
/// whether to log the reading's warning: when it first appears, after each
/// further tenth of the quota, and once a day.
using on_space = std::function<void(const internal::store_space&, bool warns)>;

/// Reads how full the store is, on a thread of its own, until the result is
/// destroyed. It reads more often while the store fills quickly. Returns null
/// if this kind of store has no quota, or is reached through a node.
std::unique_ptr<backend::listener>
watch_quota(const backend::store_source& source, on_space tell);

} // namespace leasehold::app
