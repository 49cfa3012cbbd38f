// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/store/certificates.hpp"
#include "leasehold/tls/tls.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <thread>

namespace leasehold::app {

class logger;

/// Watches the TLS certificates of the node and those named in the store's URL,
/// and logs when they expire or are renewed. It checks them in a thread of its
/// own, so that a slow file system does not delay the handling of signals.
class certificate_watch {
public:
  using on_check = std::function<void(std::vector<certificate_status>)>;

  /// `tell` gets the result of each check, and may be null. The first check
  /// comes after `delay`.
  certificate_watch(const backend::store_source& source,
                    const config::network_options& network, logger& log,
                    on_check tell, duration delay = {});

  /// Makes the next check log all problems again, which otherwise happens once
  /// a day.
  void remind() noexcept {
    next_reminder_.store({});
  }

private:
  void check_certificates();

  /// Rereads the certificate files that have changed. Returns why the node's
  /// new files are refused, or an empty string.
  std::string read_changes();

  void report(const internal::certificate_term& x, bool is_new);

  tls_files store_files_;
  std::string store_stamp_;
  internal::certificate_dates store_;
  tls_files node_files_;
  /// A TLS context like the node's own, which shows whether the node accepts
  /// the current files.
  std::optional<internal::tls_context> node_;
  on_check tell_;
  logger& log_;
  /// The messages of the last check, so that only new ones are logged.
  std::set<std::string> known_;
  std::atomic<std::chrono::steady_clock::time_point> next_reminder_{};
  std::jthread thread_;
};

} // namespace leasehold::app
