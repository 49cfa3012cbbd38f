// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/network/client.hpp"

#include <memory>

namespace leasehold::network {

/// A session on the store behind `nodes`. It connects on first use.
backend::store_ptr open_remote_store(std::shared_ptr<node_list> nodes);

/// Asks a node about the condition of its store, on a new connection.
store_report ask_for_report(std::shared_ptr<node_list> nodes,
                            internal::store_question question);

} // namespace leasehold::network
