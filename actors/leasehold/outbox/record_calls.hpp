// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/conversation/outage.hpp"
#include "leasehold/conversation/task.hpp"
#include "leasehold/outbox/pending_releases.hpp"

namespace leasehold::internal {

/// Runs the conversations that a LEASE has with the store about its own
/// records, such as those of lines and stakes. It owns their tasks, sends their
/// calls, and repeats those during an outage.
class record_calls {
public:
  /// The result of the last attempt.
  struct answer {
    std::vector<backend::outcome> outcomes;
    /// A time before that attempt was sent.
    window_time sent;
    /// An earlier attempt has met an outage.
    bool is_repeat = false;
  };

  /// All arguments must outlive this object.
  record_calls(lease_impl::base* self, outbox& out,
               const lease_options& options);

  void start(task<> conversation) {
    tasks_.start(std::move(conversation));
  }

  task<backend::listing> list(backend::list_query query, patience how = {});

  /// If one operation meets an outage, all are repeated.
  task<answer> execute(std::vector<backend::operation> ops, patience how = {});

  task<answer> execute(backend::operation op, patience how = {});

  /// Deletes a record if that works at once.
  void drop(const token& tok);

  void on_wake();

  /// Destroys all conversations. No further one starts.
  void close();

  bool is_closed() const noexcept {
    return is_closed_;
  }

  const backend_actor& store() const noexcept {
    return outbox_.store();
  }

  const lease_options& options;

private:
  awaited<backend::listing> list_once(const backend::list_query& query);

  awaited<std::vector<backend::outcome>>
  execute_once(const std::vector<backend::operation>& ops);

  awaited<> pause();

  lease_impl::base* self_;
  outbox& outbox_;
  fleet::actor_port<lease_impl> io_;
  std::unordered_map<std::uint64_t, std::function<void()>> paused_;
  std::uint64_t last_pause_ = 0;
  alarms<std::uint64_t> alarms_;
  task_set tasks_;
  bool is_closed_ = false;
};

} // namespace leasehold::internal
