// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace leasehold::process {

/// Returns the local processes that work under the lease with the token
/// `number`, found by their environment. Only root finds those of other users.
std::vector<pid_t> find_at_work(const std::string& work_id,
                                const std::string& holder_id,
                                std::int64_t number);

} // namespace leasehold::process
