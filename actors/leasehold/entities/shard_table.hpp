// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/host_context.hpp"
#include "leasehold/entity_records/shards.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace leasehold::internal {

class activation;

/// The grant of a shard on its way to the HOST. If the HOST is gone and never
/// takes it, the destructor ends the SHARD.
struct shard_offer {
  assignment job;
  /// The SHARD: a stand-in worker that the shard's SLOT watches and stops.
  caf::strong_actor_ptr worker;

  ~shard_offer() {
    inbox::close(worker, fail(ec::cancelled, "its entities have ended"));
  }
};

/// One grant of a shard. It lasts as long as the SHARD, the stand-in worker
/// that the shard's SLOT watches.
struct shard_session {
  assignment job;
  caf::strong_actor_ptr worker;
  bool is_open = true;
  /// The exit reason to send to a singleton, once it has answered its current
  /// request.
  caf::error stop_reason;
  /// Until when a closed session waits for its entities.
  fleet::moment ends_at = fleet::not_planned;
  std::uint64_t requests = 0;
  /// The shard's counts as of the last report.
  fleet::shard_report counts;
  bool is_reported = false;
  /// The cache that lease_window::held_cheaply keeps between its calls.
  mutable std::int64_t safe_tick = 0;
};

struct hosted_shard {
  std::uint32_t index = 0;
  std::unique_ptr<shard_session> session;
  /// The shard's entities, by ID. They may outlive the session.
  std::unordered_map<std::string, activation*> entities;
  /// The number of requests in the queues of those entities.
  std::size_t pending = 0;

  bool is_open() const {
    return session && session->is_open
           && session->job.window->held_cheaply(session->safe_tick);
  }
};

/// Tracks which shards a HOST holds, and stores a report with the counts of
/// entities and requests in the record of each.
class shard_table {
public:
  explicit shard_table(host_context& host);

  /// Ends the stand-in workers (SHARDs) of all shards that are still held,
  /// which happens only if the HOST has failed.
  ~shard_table();

  hosted_shard& of_entity(std::string_view id);

  /// The shard with this work ID; null if it is not a shard of this type.
  hosted_shard* of_work(const std::string& work_id);

  /// The shard whose SHARD actor has this ID; null if that session is over.
  hosted_shard* of_session(std::uint64_t id);

  bool has_sessions() const {
    return !sessions_.empty();
  }

  void open(hosted_shard& x, shard_offer& offer);

  /// Makes the shard refuse further requests.
  void close(hosted_shard& x);

  /// Ends the SHARD, so that its SLOT releases the lease.
  void end_session(hosted_shard& x, std::optional<work_result> result,
                   caf::error reason = {});

  /// Schedules a report, because the counts of a shard may have changed.
  void plan_report();

  void tick();

private:
  /// Ends the session of a closed shard, once its entities have ended or its
  /// time is up.
  void end_if_drained(hosted_shard& x);

  /// Stores the counts of a shard, if they have changed.
  void report(hosted_shard& x, duration period);

  host_context& host_;
  std::vector<hosted_shard> all_;
  std::unordered_map<std::uint64_t, hosted_shard*> sessions_;
  /// The number of sessions that are closed but have not ended.
  std::size_t draining_ = 0;
  fleet::moment report_at_ = fleet::not_planned;
};

} // namespace leasehold::internal
