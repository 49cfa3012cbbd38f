// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <optional>

namespace leasehold::app {

/// How long before `record` was listed, with its history, the run with that
/// token last stored a state in a transaction. Errs on the short side. Nothing
/// if it has not, or through a routine that does not note the time.
std::optional<duration> transaction_age(const backend::listing& record,
                                        std::int64_t number);

} // namespace leasehold::app
