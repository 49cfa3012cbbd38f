// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/options.hpp"

#include <memory>

namespace prometheus {

class Registry;

} // namespace prometheus

namespace leasehold::app {

/// Returns an observer that keeps the metrics of a node (a process that serves
/// leases to others) in `registry`, which must outlive the node.
std::shared_ptr<node_observer> count_node_in(prometheus::Registry& registry);

} // namespace leasehold::app
