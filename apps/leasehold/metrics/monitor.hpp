// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/config/options.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/metrics/election_board.hpp"
#include "leasehold/metrics/held_leases.hpp"
#include "leasehold/metrics/metrics.hpp"
#include "leasehold/metrics/notify.hpp"
#include "leasehold/metrics/pool_board.hpp"
#include "leasehold/metrics/session_board.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/process/supervisor.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace leasehold::app {

class logger;
class outage_log;
class repeat_filter;

/// The inputs of a monitor for one pool.
struct pool_watch {
  /// The observer of its LEASE, its slots and its part in the fleet.
  event_stream_ptr events;
  /// A run's work has ended because its lease was lost.
  std::function<void(const token&)> on_lost;
  /// See run_child.
  std::function<void(const process::child_exit&)> on_exit;
  std::shared_ptr<pool_board> board;
};

/// The inputs of a monitor for one election.
struct election_watch {
  /// The observer of its LEADER and its LEASE.
  event_stream_ptr events;
  std::shared_ptr<repeat_filter> failures;
};

/// The status of the whole process, for metrics, health checks, pages and the
/// service manager. It builds the event streams, and so decides the order of
/// their readers. Uses no actors; `service` publishes the status. Thread-safe.
class monitor {
public:
  /// @pre There is one thread. `log` and `outages` outlive the monitor.
  monitor(std::string holder_id, std::string store_name, logger& log,
          outage_log& outages);

  /// For a new pool, or one of the same name with other options.
  pool_watch add_pool(const config::pool& pool);

  election_watch add_election(const config::pool& election);

  /// Returns the observer for a VACUUM.
  event_stream_ptr add_vacuum();

  std::shared_ptr<node_observer> add_node() {
    return metrics_.add_node();
  }

  void remove_election(const std::string& name);

  /// The units of a pool have changed.
  void set_work(const std::string& pool,
                const std::vector<std::string>& work_ids);

  void remove_pool(const std::string& pool);

  void note_store(store_status x);

  void note_certificates(std::vector<certificate_status> all);

  void note_space(std::uint64_t used_bytes, std::uint64_t quota_bytes);

  void note_view(fleet::view x);

  /// Counts a session of the store as long as it lives.
  backend::store_ptr watch(backend::store_ptr session) {
    return sessions_.watch(std::move(session));
  }

  /// Ends a reload that was announced to the service manager.
  void reloaded(bool good);

  void stopping();

  process_status status() const;

  /// `fleet` is null while it is not known.
  std::string render_metrics(const fleet::overview* fleet = nullptr) const;

  /// One line, for `systemctl status`.
  std::string summary() const;

  /// Never changes.
  const std::string& holder_id() const noexcept {
    return own_.holder_id;
  }

  const held_leases& held() const noexcept {
    return held_;
  }

  const service_manager& manager() const noexcept {
    return manager_;
  }

private:
  service_manager manager_;
  logger& log_;
  outage_log& outages_;
  held_leases held_;
  metrics metrics_;
  session_board sessions_;
  mutable std::mutex mtx_;
  /// Without the fields that `status` collects from the other members.
  process_status own_;
  std::vector<std::shared_ptr<pool_board>> pools_;
  std::vector<std::shared_ptr<election_board>> elections_;
};

} // namespace leasehold::app
