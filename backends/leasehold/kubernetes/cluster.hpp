// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/kubernetes/expiry.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/tls/store_tls.hpp"

#include <array>

namespace leasehold::internal::kubernetes {

/// The rights on Leases that the store needs, as a Role names them.
enum class verb : std::uint8_t { get, list, create, update, erase };

inline constexpr std::array verb_names{"get", "list", "create", "update",
                                       "delete"};

inline constexpr auto account_folder
  = "/var/run/secrets/kubernetes.io/serviceaccount";

/// Tokens stay below this, so that JSON carries them exactly.
inline constexpr std::int64_t token_limit = std::int64_t{1} << 53;

/// What all sessions of one store URL share. Thread-safe once it is in use.
struct cluster {
  table_options options;
  duration timeout{0};
  /// A token is the resourceVersion of its grant, plus this.
  std::int64_t token_offset = 0;

  /// The URL has no host, so the pod's service account logs in.
  bool is_in_pod = false;
  /// Empty if `is_in_pod`, but this process is in no pod.
  std::string host;
  std::uint16_t port = 0;
  /// Empty for the namespace of the pod.
  std::string name_space;
  std::shared_ptr<store_tls> tls;
  /// Has the bearer token as its password.
  std::shared_ptr<login_source> login;

  lease_cache cache;
  /// After a 429, nothing is sent before this time.
  std::atomic<limit_clock::time_point> quiet_until{};
  /// A bit for each verb that the API server has ever allowed.
  std::atomic<unsigned> allowed{0};
  /// The header Date of the latest reply, less the uptime; 0 if it had none.
  std::atomic<std::int64_t> date_offset_us{0};
  /// Is added to all clocks, so that tests need not wait.
  std::atomic<std::int64_t> skipped_us{0};

  moment now() const {
    auto own = read_machine_time();
    auto running_us = own.running_us + skipped_us;
    auto offset_us = date_offset_us.load();
    return {own.wall_us + skipped_us, running_us,
            offset_us == 0 ? 0 : running_us + offset_us};
  }
};

/// Parses a kubernetes: URL. Throws `invalid_url`.
std::shared_ptr<cluster> cluster_of(const std::string& url,
                                    const backend::store_options& options);

} // namespace leasehold::internal::kubernetes
