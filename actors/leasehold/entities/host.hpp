// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/batch_queue.hpp"
#include "leasehold/entities/host_context.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace leasehold::internal {

/// What the entities of a HOST may use from any thread.
struct host_facts {
  /// The REGION that has started it; null for a singleton.
  caf::actor_addr region;

  /// How far the store's clock is ahead of CAF's.
  std::atomic<duration> clock_ahead{};

  std::mutex mtx{};
  /// For REGIONs that only send. It has no LEASE once the HOST has ended.
  entity_options options{};
  /// Those REGIONs, by the types that its entities have named.
  std::map<std::string, region_actor> other_types{};
};

/// Runs the entities of one type in this process, or one run of a singleton. It
/// is the slot to which they report. This class only passes each message to the
/// part whose job it is, and decides when the HOST ends.
class entity_host : public host_impl::base, public shares<host_facts> {
public:
  /// With 0 shards, `type` is the work ID of a singleton.
  entity_host(caf::actor_config& cfg, entity_options options,
              caf::actor_addr region);

  ~entity_host() override;

  const char* name() const override;

  /// Returns the SHARD: the worker that stands for a grant towards its SLOT.
  static caf::actor serve(const host_impl& host, assignment job);

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  struct parts;

  void start_pool();

  void handle(shard_granted& x);

  void handle(shard_stopped& x);

  void handle(find_host& question);

  void handle(entity_requests& batch);

  void handle(batch_ready& answers);

  void handle(alarm_asked& x);

  void handle(work_result& result);

  void handle(entity_down& x);

  void handle(entity_released& x);

  void handle(slot_yields& x);

  void handle(slot_stop& x);

  void handle(wake&);

  /// The handler of a message: `handle`, and then `end_turn`.
  template <class Message>
  auto turn_for();

  /// Does what the parts have left for later.
  void end_turn();

  void end_if_done();

  /// Selects the releases of its shards and entities.
  await_releases own_releases() const;

  /// Its workers, timers and clients refer to it only weakly.
  caf::strong_actor_ptr keep_alive_;
  batch_queue<relayed_answer> answers_;
  watches watches_;
  /// Null once it has ended.
  std::unique_ptr<parts> parts_;
  pool_actor pool_;
  /// No new session will begin.
  bool is_ending_ = false;
  bool has_logged_stray_ = false;
  /// When it has told its clients of its end.
  fleet::moment left_at_ = fleet::not_planned;
  /// When its releases were over.
  fleet::moment released_at_ = fleet::not_planned;
  caf::error exit_reason_;
};

} // namespace leasehold::internal
