// SPDX-License-Identifier: Apache-2.0
//
// Whether a unit has got over its last failure. `runs` are newest first.
#pragma once

#include "leasehold/unit/history_entry.hpp"

#include <span>

namespace leasehold::internal {

/// Whether the last failure still counts. It does until a success, or until an
/// attempt has run clearly longer than the failed one. An attempt that was
/// stopped early proves nothing. A service may never succeed, so a minute is
/// enough for it after a single failure, or on another holder.
bool failure_still_counts(std::span<const history_entry> runs, bool is_service,
                          store_time now);

/// Whether the work has stored a new state since a single failure. If `record`
/// was listed without its state, only a new size shows that.
bool has_recovered(std::span<const history_entry> runs,
                   const backend::row& record);

} // namespace leasehold::internal
