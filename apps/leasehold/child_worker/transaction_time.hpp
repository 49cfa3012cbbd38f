// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>

namespace leasehold::app {

/// Returns the age of the last checkpoint that the run with the token `number`
/// stored in an SQL transaction, rounded down. `record` is a listing of the
/// lease with its history, and the age is as of that listing. Absent if there
/// was no such checkpoint, or if the database has not recorded its time.
std::optional<duration> transaction_age(const backend::listing& record,
                                        std::int64_t number);

} // namespace leasehold::app
