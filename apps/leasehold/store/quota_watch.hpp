// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/source_parts.hpp"

#include <functional>
#include <memory>

namespace leasehold::app {

/// Gets each reading, and whether its warning is due: at first, and then for
/// each further tenth of the quota, and daily.
using on_space = std::function<void(const internal::store_space&, bool warns)>;

/// Reads how full the store is, on a thread of its own, until the result is
/// destroyed. It reads more often while the store fills quickly. Returns null
/// if the store has no quota.
std::unique_ptr<backend::listener>
watch_quota(const backend::store_source& source, on_space tell);

} // namespace leasehold::app
