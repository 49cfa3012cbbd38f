// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/metrics/status.hpp"
#include "leasehold/tls/tls.hpp"

#include <atomic>
#include <optional>
#include <set>
#include <string>
#include <thread>

namespace leasehold::app {

class logger;
class monitor;

/// Follows the certificates of the node and of the store's URL, and logs when
/// they expire or are renewed. If there are any, it has a thread, so that a
/// slow file system delays no signal.
class certificate_watch {
public:
  certificate_watch(const backend::store_source& source,
                    const config::network_options& network, monitor& status,
                    logger& log);

  /// Logs all problems again, as it does once a day by itself.
  void remind() noexcept {
    next_reminder_ = steady_time{};
  }

private:
  void look_until(const std::stop_token& stop);

  void look();

  /// Returns why the node's new files are refused, if they are.
  std::string read_changes();

  void report(const internal::certificate_term& x, bool is_new);

  tls_files store_files_;
  std::string store_stamp_;
  internal::certificate_dates store_;
  tls_files node_files_;
  /// Accepts and refuses the same files as that of the node.
  std::optional<internal::tls_context> node_;
  monitor& monitor_;
  logger& log_;
  /// The texts of the last look.
  std::set<std::string> known_;
  std::atomic<steady_time> next_reminder_{};
  std::jthread thread_;
};

} // namespace leasehold::app
