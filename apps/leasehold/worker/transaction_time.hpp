// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>

namespace leasehold::app {

/// The time from the last transactional checkpoint of the run with that token
/// to the listing of `record`, which includes the history; rounded down. Absent
/// if there was none, or if its SQL routine does not record the time.
std::optional<duration> transaction_age(const backend::listing& record,
                                        std::int64_t number);

} // namespace leasehold::app
