// SPDX-License-Identifier: Apache-2.0
//
// Finding a member of the cluster that works, and logging in there.
#pragma once

#include "leasehold/etcd/cluster_clock.hpp"
#include "leasehold/etcd/entry.hpp"
#include "leasehold/etcd/errors.hpp"
#include "leasehold/etcd/grpc_channel.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/tls/store_tls.hpp"

#include <atomic>
#include <memory>
#include <mutex>

namespace leasehold::internal::etcd {

inline constexpr std::string_view transaction_method = "KV/Txn";

struct host {
  std::string name;
  std::uint16_t port = 0;
};

/// How the sessions of a source reach etcd.
struct cluster {
  std::vector<host> hosts;
  std::shared_ptr<store_tls> tls;
  std::shared_ptr<login_source> login;
  key_names keys;
  duration timeout{0};
  cluster_clock clock;

  /// Counts through the hosts, and then through the addresses of each. All
  /// sessions follow it, so only one of them waits for a frozen member.
  std::atomic<std::size_t> turn{0};

  /// There is more than one address.
  std::atomic<bool> has_others{false};

  /// Of the last login, which costs the server a password hash.
  std::string token;
  std::mutex token_mtx;
};

/// A connection to one member.
class member {
public:
  member(std::shared_ptr<cluster> all, const host& to,
         const socket_address& address, socket_deadline end);

  /// Makes sure that the member has a leader and lets us read.
  /// @throws call_failed
  void log_in(socket_deadline end);

  void begin(std::string_view method, const std::string& request);

  /// @throws call_failed
  std::string call(std::string_view method, const std::string& request,
                   bool is_write, socket_deadline end);

  grpc_channel& channel() noexcept {
    return channel_;
  }

private:
  /// Returns why the credentials were refused, or nothing.
  std::string authenticate(const credentials& as, socket_deadline end);

  /// Whether the server knows who we are.
  bool tries_shared_token(socket_deadline end);

  void probe(socket_deadline end);

  void share_token(const std::string& token);

  const std::shared_ptr<cluster> cluster_;
  const std::string authority_;
  grpc_channel channel_;
  std::string token_;
};

/// A member that works, or why the cluster will not serve us.
struct found_member {
  std::unique_ptr<member> link;
  std::size_t turn = 0;
  std::optional<call_failed> refusal = {};
};

/// Tries each address once, from `turn` on. Blocks. Throws in an outage.
found_member find_member(const std::shared_ptr<cluster>& all, std::size_t turn);

} // namespace leasehold::internal::etcd
