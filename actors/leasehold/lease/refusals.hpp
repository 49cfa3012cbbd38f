// SPDX-License-Identifier: Apache-2.0
//
// The words for a call that no wait would help.
#pragma once

#include "leasehold/errors.hpp"

namespace leasehold::internal {

/// `got` has the code `not_due`.
std::string describe_due(const std::string& work_id,
                         const backend::due_rule& rule,
                         const backend::outcome& got);

/// Refuses a work ID that is not valid.
caf::error check_work_id(std::string_view work_id);

} // namespace leasehold::internal
