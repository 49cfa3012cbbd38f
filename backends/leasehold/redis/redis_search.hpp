// SPDX-License-Identifier: Apache-2.0
//
// Finding the primary of a group, and noticing when another one takes over.
#pragma once

#include "leasehold/redis/redis_peer.hpp"

namespace leasehold::internal {

/// Returns a logged-in connection to the primary. Without Sentinels or a
/// cluster, it returns a connection to a replica if the URL leads to no
/// primary. If `only` is set, it connects to that server instead.
/// @throws redis_connect_error
redis_peer find_primary(const redis_group_ptr& group,
                        const std::optional<redis_endpoint>& only,
                        const std::stop_token& stop);

/// Keeps `redis_group::believed` up to date while the result lives, by polling
/// Sentinels or cluster nodes. They must be asked because a primary that is
/// frozen or cut off cannot say that it has been replaced.
std::shared_ptr<void> watch_primary(const redis_group_ptr& group);

} // namespace leasehold::internal
