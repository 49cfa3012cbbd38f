// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/host_context.hpp"
#include "leasehold/protocol/batch_queue.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace leasehold::internal {

/// The data of a HOST (the actor that runs entities in this process) that its
/// entities may use from any thread.
struct host_facts {
  /// The REGION that has started the HOST; null for a singleton.
  caf::actor_addr region;

  /// How far the store's clock is ahead of CAF's.
  std::atomic<duration> clock_ahead{};

  std::mutex mtx{};
  /// The options with which the REGIONs in `other_types` are started.
  /// `options.lease` is null once the HOST has ended.
  entity_options options{};
  /// The REGION actors through which this HOST's entities send to entities of
  /// other types, by type name. They run no entities themselves.
  std::map<std::string, region_actor> other_types{};
};

/// Runs the entities of one type in this process, or one run of a singleton.
/// Their workers report to it as to a slot. This class only passes each message
/// to the part whose job it is, and decides when the HOST ends.
class entity_host : public host_impl::base, public shares<host_facts> {
public:
  /// With 0 shards, `type` is the work ID of a singleton.
  entity_host(caf::actor_config& cfg, entity_options options,
              caf::actor_addr region);

  ~entity_host() override;

  const char* name() const override;

  /// Passes the grant of a shard to `host`. Returns the SHARD: a stand-in
  /// worker that the shard's SLOT watches and stops.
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

  void handle(slot_stop& x);

  void handle(wake&);

  /// Makes the handler for a type of message, which calls `handle` and then
  /// `end_turn`.
  template <class Message>
  auto turn_for();

  /// Does the work that the parts have deferred to the end of the current
  /// message.
  void end_turn();

  void end_if_done();

  /// Builds the message that asks the LEASE to reply once the pending releases
  /// of this HOST's shards and entities are done.
  await_releases own_releases() const;

  /// A reference to itself, since its workers, timers and clients refer to the
  /// HOST only weakly.
  caf::strong_actor_ptr keep_alive_;
  batch_queue<relayed_answer> answers_;
  watches watches_;
  /// Null once the HOST has ended.
  std::unique_ptr<parts> parts_;
  pool_actor pool_;
  /// The HOST will get no further grant of a shard.
  bool is_ending_ = false;
  bool has_logged_stray_ = false;
  /// When the HOST has told its clients that it is ending.
  fleet::moment left_at_ = fleet::not_planned;
  /// When the wait for the HOST's last releases was over.
  fleet::moment released_at_ = fleet::not_planned;
  caf::error exit_reason_;
};

} // namespace leasehold::internal
