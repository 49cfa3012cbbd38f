// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/process/supervisor.hpp"

#include <memory>
#include <string>

namespace leasehold::app {

/// Counts what the leases and slots of one pool do. Thread-safe.
struct pool_metrics {
  event_reader read;
  std::function<void(const process::child_exit&)> note_exit;
};

/// All metrics of the process: docs/reference/metrics.md. No label has values
/// that are not known when a pool starts, so their number is bounded.
/// Thread-safe.
class metrics {
public:
  metrics();

  /// @param holder_id Who we are; a predecessor of that name is no takeover.
  pool_metrics add_pool(const std::string& name, duration ttl,
                        const std::string& holder_id);

  /// Drops its series, which `add_pool` would continue.
  void remove_pool(const std::string& name);

  /// The result must not be called after the end of this object.
  std::shared_ptr<node_observer> add_node();

  /// From now on runs end because the process stops.
  void begin_stop();

  /// Everything in Prometheus' text format 0.0.4. `fleet` may be null.
  std::string render(const process_status& now,
                     const fleet::overview* fleet = nullptr) const;

private:
  struct impl;
  std::shared_ptr<impl> impl_;
};

} // namespace leasehold::app
