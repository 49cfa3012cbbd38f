// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/etcd/member.hpp"
#include "leasehold/session/session_opener.hpp"

#include <memory>

namespace leasehold::internal::etcd {

/// A session with a cluster, through one member at a time. It reconnects after
/// a failure. Errors are thrown as `call_failed`. Not thread-safe.
class connection {
public:
  explicit connection(const std::shared_ptr<cluster>& to);

  /// Starts the time limit that the next requests share, and connects.
  void begin_call();

  limit_clock::time_point end() const noexcept {
    return end_;
  }

  /// Runs steps that are safe to repeat after a failure. Reads are
  /// linearizable.
  transaction_result read(const transaction& steps);

  transaction_result write(const transaction& steps);

  std::int64_t start_timer(std::chrono::seconds length);

  /// Writes a random name to the key `identity`, if the URL has several hosts
  /// and the store has no such name yet. The name reveals a host that belongs
  /// to another cluster (ADR 80).
  void give_identity();

  /// Begins a watch on a new connection, which then serves nothing else.
  grpc_channel& watch(const std::string& key);

  /// Whether another session with this cluster has switched to a different etcd
  /// server than this one uses. This session must be connected.
  bool has_moved() const noexcept {
    return member_->turn != cluster_->turn;
  }

private:
  void connect();

  limit_clock::time_point end_of_request() const;

  transaction_result run(const transaction& steps, bool is_write);

  std::string call(std::string_view method, const std::string& request,
                   bool is_write);

  const std::shared_ptr<cluster> cluster_;
  session_opener<member> opener_;
  std::unique_ptr<member> member_;
  limit_clock::time_point end_;
  int patient_calls_ = 0;
  std::optional<window_time> denied_at_;
};

} // namespace leasehold::internal::etcd
