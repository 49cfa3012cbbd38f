// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>

namespace leasehold::app {

/// Returns how long before the listing `record` the run with the token `number`
/// last stored a checkpoint in a transaction, rounded down. `record` must
/// include the history. Absent if there was no such checkpoint, or if the SQL
/// routine does not record the time.
std::optional<duration> transaction_age(const backend::listing& record,
                                        std::int64_t number);

} // namespace leasehold::app
