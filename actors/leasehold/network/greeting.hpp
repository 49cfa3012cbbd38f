// SPDX-License-Identifier: Apache-2.0
//
// A client *greets* each node before it uses it: it asks for the identity of
// the node's store. So all its leases are in one store.
#pragma once

#include "leasehold/network/client.hpp"

#include <cstddef>
#include <memory>
#include <span>
#include <stdexcept>

namespace leasehold::network {

/// Two nodes of one URL have answered, and do not serve the same store.
struct nodes_differ : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A node serves another store than the pinned one.
struct foreign_store : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Greets the node that `to` is connected to, which has until `own_end`.
/// Returns why that node cannot answer, or else notes the greeting in `to`.
///
/// Unless the store is pinned, this then greets all nodes at the endpoints
/// `others`, within half of the time until `end`, and pins the store.
/// @throws nodes_differ, foreign_store, or what `client` throws.
backend::failure greet(client& to, const std::shared_ptr<node_list>& nodes,
                       std::span<const std::size_t> others, deadline own_end,
                       deadline end);

} // namespace leasehold::network
