// SPDX-License-Identifier: Apache-2.0
//
// Finding the primary of a group, and noticing when another one takes over.
#pragma once

#include "leasehold/redis/redis_peer.hpp"

namespace leasehold::internal {

/// Returns a logged-in connection to the primary. Without Sentinels or a
/// cluster, it may be to a replica if the URL leads to nothing better. With
/// `only`, it is to that server.
/// @throws redis_connect_error
redis_peer find_primary(const redis_group_ptr& group,
                        const std::optional<redis_endpoint>& only,
                        const std::stop_token& stop);

/// Keeps `redis_group::believed` up to date while the result lives. A primary
/// that is frozen or cut off cannot say that it has been replaced.
std::shared_ptr<void> watch_primary(const redis_group_ptr& group);

} // namespace leasehold::internal
