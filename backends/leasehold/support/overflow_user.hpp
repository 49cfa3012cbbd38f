// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

namespace leasehold::internal {

/// Whether a user ID that the kernel has reported may stand for anybody. In a
/// user namespace, all users that it does not map have the overflow ID, which
/// is usually that of `nobody`.
bool is_overflow_user(uid_t id);

} // namespace leasehold::internal
