// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/kubernetes/expiry.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/tls/store_tls.hpp"
#include "leasehold/url/default_timeout.hpp"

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
  /// The user has not chosen it, so it is lowered to fit each renewal.
  bool is_default_timeout = false;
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
  server_clock clock;
  /// How long the latest write took.
  std::atomic<limit_clock::duration> write_time{};
  /// A bit for each verb that the API server has ever allowed.
  std::atomic<unsigned> allowed{0};
  /// The header Date of the latest reply, less the uptime; 0 if it had none.
  std::atomic<std::int64_t> date_offset_us{0};
  /// Is added to all clocks, so that tests need not wait.
  std::atomic<std::int64_t> skipped_us{0};

  moment now() const {
    auto at = clock.read();
    return {at.now_us + skipped_us, at.running_us + skipped_us};
  }

  /// The time by the header Date, or 0, and by this machine's wall clock. The
  /// earlier one comes first.
  std::pair<std::int64_t, std::int64_t> wall_times() const {
    auto own = read_machine_time();
    auto offset_us = date_offset_us.load();
    return std::minmax(
      {offset_us == 0 ? 0 : own.running_us + offset_us + skipped_us,
       own.wall_us + skipped_us});
  }
};

/// Parses a kubernetes: URL. Throws `invalid_input`.
std::shared_ptr<cluster> cluster_of(const std::string& url,
                                    const backend::store_options& options);

} // namespace leasehold::internal::kubernetes
