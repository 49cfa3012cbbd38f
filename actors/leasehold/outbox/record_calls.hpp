// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/outbox/pending_releases.hpp"

namespace leasehold::internal {

/// Sends the store calls of a LEASE's stakes and lines, and repeats them during
/// an outage. After `close` it calls nothing back.
class record_calls {
public:
  using outcomes = std::vector<backend::outcome>;

  /// Gets the error of an attempt that met an outage, and says whether to try
  /// again.
  using patience = std::function<bool(const caf::error&)>;

  /// The patience of a call that is not repeated.
  static bool never(const caf::error&) {
    return false;
  }

  /// All arguments must outlive this object.
  record_calls(lease_impl::base* self, outbox& out,
               const lease_options& options);

  void list(const backend::list_query& query, const patience& repeats,
            const std::function<void(backend::listing&)>& then);

  /// If one operation meets an outage, all are repeated. `then` also gets a
  /// time before the last attempt was sent.
  void execute(const std::vector<backend::operation>& ops,
               const patience& repeats,
               const std::function<void(outcomes&, window_time)>& then);

  /// Deletes a record if that works at once.
  void drop(const token& tok);

  void on_wake();

  void close();

  bool is_closed() const noexcept {
    return is_closed_;
  }

  const backend_actor& store() const noexcept {
    return outbox_.store();
  }

  const lease_options& options;

private:
  void after_pause(std::function<void()> retry);

  lease_impl::base* self_;
  outbox& outbox_;
  fleet::actor_port<lease_impl> io_;
  std::unordered_map<std::uint64_t, std::function<void()>> retries_;
  std::uint64_t last_retry_ = 0;
  alarms<std::uint64_t> alarms_;
  bool is_closed_ = false;
};

} // namespace leasehold::internal
