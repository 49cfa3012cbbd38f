// SPDX-License-Identifier: Apache-2.0
//
// Finding a member of the cluster that works, and logging in there.
#pragma once

#include "leasehold/etcd/entry.hpp"
#include "leasehold/etcd/errors.hpp"
#include "leasehold/etcd/grpc_channel.hpp"
#include "leasehold/etcd/login_token.hpp"
#include "leasehold/etcd/member_date.hpp"
#include "leasehold/session/highest_number.hpp"
#include "leasehold/tls/store_tls.hpp"

#include <atomic>
#include <memory>
#include <stop_token>

namespace leasehold::internal::etcd {

inline constexpr std::string_view transaction_method = "KV/Txn";

struct host {
  std::string name;
  std::uint16_t port = 0;

  std::string authority() const {
    return url_host(name) + ':' + std::to_string(port);
  }
};

struct cluster_settings {
  std::vector<host> hosts;
  std::shared_ptr<store_tls> tls;
  std::shared_ptr<login_source> login;
  key_names keys;
  duration timeout{0};
};

/// What the sessions of a source have learned of their cluster.
struct cluster : cluster_settings {
  login_token token;
  server_clock clock;

  /// A counter that selects the etcd server to use. Raising it moves on to the
  /// next host and, after the last host, to each host's next address. All
  /// sessions share it, so only one of them waits for a frozen server.
  std::atomic<std::size_t> turn{0};

  /// Whether there is another member to try: the URL has several hosts, or its
  /// host has several addresses.
  std::atomic<bool> has_others{false};

  /// The cluster's ID and its highest revision so far. Both are 0 until the
  /// first member has been accepted.
  std::atomic<std::int64_t> id{0};
  highest_number seen_revision;

  /// The digest of the store's random name in the key `identity`; 0 if no such
  /// name is known.
  std::atomic<std::uint64_t> identity{0};
};

/// The values that tell one store from another.
struct store_fingerprint {
  /// etcd's own ID. It is not enough alone: separate servers that were started
  /// with the defaults have the same one.
  std::int64_t cluster_id = 0;
  /// The digest of the random name in the key `identity`; 0 without one.
  std::uint64_t identity = 0;

  friend bool operator==(const store_fingerprint&, const store_fingerprint&)
    = default;
};

/// A connection to one member.
class member {
public:
  member(std::shared_ptr<cluster> all, const host& to,
         const socket_address& address, socket_deadline end, int stop);

  /// Logs in, and checks that the member has a leader and lets us read. `stop`
  /// ends the wait for the first answer, but not the login, which other
  /// sessions share.
  /// @throws call_failed
  void log_in(socket_deadline end, int stop);

  /// Reads `fingerprint` from this member, with the login token of `own` if a
  /// login is needed. Returns false if the token does not work: a member of
  /// another cluster refuses it, or never answers.
  /// @throws call_failed if the member does not answer by `end`
  bool visit_as(const member& own, socket_deadline end, int stop);

  /// Reads `fingerprint` after a login that no other session shares.
  /// @throws call_failed
  void visit_with_new_login();

  void begin(std::string_view method, const std::string& request,
             bool is_stream = false);

  /// Sends one request, and returns the reply.
  /// @throws call_failed
  std::string call(std::string_view method, const std::string& request,
                   bool is_write, socket_deadline end, int stop = -1);

  grpc_channel& channel() noexcept {
    return channel_;
  }

  /// Reads `fingerprint`. Throws if the member has another cluster ID or an
  /// older revision than we have seen before.
  void probe(socket_deadline end, int stop = -1);

  store_fingerprint fingerprint;
  /// The `cluster::turn` that selects this member.
  std::size_t turn = 0;

private:
  /// Probes without a login. Returns false if the member requires one.
  bool probe_as_nobody(socket_deadline end, int stop);

  void take_token(login_token& from);

  /// Probes with the shared login token. Returns false if a new login may help:
  /// the token has expired, or its user may have been replaced.
  bool probe_with_token(bool may_change_user);

  const std::shared_ptr<cluster> cluster_;
  const std::string authority_;
  grpc_channel channel_;
  std::string user_;
  std::string token_;
};

/// Connects to a member, with TLS if the cluster has it.
server_socket open_socket(const cluster& all, const host& to,
                          const socket_address& address,
                          std::string_view protocol, socket_deadline end,
                          int stop);

/// Returns the first member that works. Tries each address once, from `turn`
/// on. Blocks.
/// @throws call_failed
std::unique_ptr<member> find_member(const std::shared_ptr<cluster>& all,
                                    std::size_t turn,
                                    const std::stop_token& stop);

} // namespace leasehold::internal::etcd
