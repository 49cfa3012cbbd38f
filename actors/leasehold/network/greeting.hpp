// SPDX-License-Identifier: Apache-2.0
//
// A client *greets* each node before it uses it: it asks for the identity of
// the node's store. So all its leases are in one store.
#pragma once

#include "leasehold/failure.hpp"
#include "leasehold/network/client.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

namespace leasehold::network {

/// Asks the node that `to` is connected to for the identity of its store. It
/// fails if that node cannot tell.
/// @throws what `client` throws.
internal::fallible<std::uint64_t> greet(client& to, const node_list& nodes,
                                        deadline end);

/// Unless the store is pinned, this greets all nodes at the endpoints `others`,
/// within half of the time until `end`. It fails if one of them serves another
/// store than that of `to`, which has `identity`.
internal::fallible<> compare_nodes(client& to, std::uint64_t identity,
                                   const std::shared_ptr<node_list>& nodes,
                                   std::span<const std::size_t> others,
                                   deadline end);

/// Pins the store that has `identity`, and notes the greeting in `to`. It fails
/// if another store is pinned.
internal::fallible<> pin_store(client& to, std::uint64_t identity,
                               node_list& nodes);

} // namespace leasehold::network
