// SPDX-License-Identifier: Apache-2.0
//
// The words for an acquire that ends without its turn.
#pragma once

#include "leasehold/errors.hpp"
#include "leasehold/waiting/whose_turn.hpp"

namespace leasehold::internal {

/// `got` has the code `lease_held`.
std::string describe_holder(const std::string& work_id,
                            const backend::outcome& got);

/// The answer of a LEASE that is ending.
caf::error ended_error();

caf::error cancelled_acquire(const std::string& work_id);

/// For a caller that holds the name itself, and so cannot wait for it.
caf::error own_lock_refusal(const std::string& name);

/// For a caller that does not wait, while the holder `first` waits in the line.
std::string describe_waiter(const std::string& name, const std::string& first);

/// For a reader or a caller of a place, whose turn it is not.
failure refusal_by_line(const line_claim& claim, const line_view& seen);

caf::error timeout_of_claim(const line_claim& claim, duration timeout);

} // namespace leasehold::internal
