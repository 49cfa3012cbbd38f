// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/entities/batch_queue.hpp"
#include "leasehold/entities/complaints.hpp"
#include "leasehold/entities/flush_timer.hpp"
#include "leasehold/entities/routes.hpp"

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace leasehold::internal {

using entity_router_impl = typed_actor<
  // From its REGION, when that ends; and when its LEASE ends after that.
  caf::result<void>(stop_entities), caf::result<void>(slot_stop),
  // From HOSTs.
  caf::result<void>(host_found), caf::result<void>(entity_replies),
  // From handles and peers, and to itself.
  caf::result<void>(batch_ready), caf::result<void>(route_failed),
  caf::result<void>(flush), caf::result<void>(wake)>;

/// Carries the requests of a REGION. Keeps each until it is answered, so that
/// one which a HOST returns can go to the next. It outlives the REGION for as
/// long as its LEASE and a handle are left.
///
/// The order rests on one rule: the unanswered requests that were sent to one
/// entity all went by the same route.
class entity_router : public entity_router_impl::base {
public:
  /// The arguments are those of its `region`.
  entity_router(caf::actor_config& cfg, entity_options options,
                bool learns_shards);

  const char* name() const override;

  /// `owner` is the handle of a `entity_router`. If it is null, all requests
  /// fail. The result keeps `region` and the LEASE alive.
  static caf::actor make_handle(caf::actor_system& sys,
                                caf::strong_actor_ptr owner,
                                caf::strong_actor_ptr region, std::string id,
                                duration timeout);

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  struct call;

  /// By serial number.
  using call_map = std::map<std::uint64_t, std::unique_ptr<call>>;

  /// The way to one HOST.
  struct link {
    caf::actor host;
    std::vector<entity_request> outbox;
    std::size_t in_flight = 0;
    /// When the HOST was last heard, or else when the wait for it began.
    fleet::moment heard_at{0};
    bool is_leaving = false;
  };

  /// The unanswered requests to one entity, oldest first.
  struct lane {
    std::list<call*> calls;
    std::size_t in_flight = 0;
    /// Of the route by which those in flight went.
    std::uint64_t epoch = 0;
  };

  struct shard_lanes {
    std::unordered_map<std::string, lane> lanes;
    std::size_t pending = 0;
    /// Requests have waited for a route since the last tick.
    bool is_searching = false;
  };

  /// A message from a handle. It is answered at the latest when it is
  /// destroyed, which may be in the mailbox of an ENTITY_ROUTER that has ended.
  struct call {
    call(caf::strong_actor_ptr to, const std::string& id, envelope message);
    call(const call&) = delete;
    call& operator=(const call&) = delete;
    ~call();

    /// not_delivered, or unknown_outcome if it is in flight.
    caf::message failure(std::string_view name, const std::string& why,
                         ec also) const;

    caf::strong_actor_ptr handle;
    /// Lives as long as `handle`.
    const std::string& entity;
    envelope what;
    duration timeout{0};
    fleet::moment deadline{0};
    /// It has had the time that a crash of its holder takes.
    bool has_outwaited_ttl = false;
    call_map::iterator entry;
    std::uint32_t shard = 0;
    lane* home = nullptr;
    std::list<call*>::iterator place;
    /// While it is in flight: to which HOST, under which grant.
    link* via = nullptr;
    std::int64_t number = 0;
  };

  void accept(std::unique_ptr<call> fresh);

  /// Puts a request at the end of its lane.
  void line_up(call& x);

  void set_deadline(call& x, fleet::moment when);

  /// Sends what the order allows.
  void advance(std::uint32_t shard, lane& x, fleet::moment now);

  void send_outbox(link& to);

  /// The request is no longer in flight.
  void land(call& x);

  /// Answers a request and forgets it.
  void settle(call& x, caf::message answer);

  void answer(call& x, caf::message content);

  caf::message failure(const call& x, const std::string& why,
                       ec also = ec::none) const;

  /// Fails the requests that `is_hit` selects.
  template <class Predicate>
  void give_up(const std::string& why, Predicate is_hit, ec also = ec::none);

  /// Ends each handler in which requests may have landed.
  void proceed();

  void seek_route(std::uint32_t shard);

  void on_found(const host_found& what);

  /// Moves all requests to their shards, of which there are now this many.
  void change_shards(std::uint32_t count);

  void on_replies(entity_replies& batch);

  void on_reply(call& x, entity_reply& reply);

  void drop_routes(const link& to, const std::string& problem);

  void watch_host(const caf::actor& host);

  void tick();

  /// Fails a request whose time is up, unless it may wait longer.
  void expire(call& x, fleet::moment now);

  /// Asks a HOST that owes replies for a sign of life, or routes around it.
  void probe(link& to);

  /// Takes no more requests, and ends after those in flight or, for `now`, at
  /// once.
  void close(stop_mode how);

  /// Any thread may read the constants.
  const caf::actor_addr lease_;
  const duration timeout_;
  /// What the work ID of an entity has before its ID.
  const std::size_t prefix_bytes_;
  const bool learns_shards_;
  duration ttl_{0};
  /// Without the LEASE and the factory.
  entity_options options_;
  /// Stands for this actor towards HOSTs, which must not keep it alive.
  caf::strong_actor_ptr port_;
  std::optional<fleet::actor_port<entity_router_impl>> io_;
  std::optional<routes> routes_;
  std::optional<shard_complaints> complaints_;
  watches watches_;
  batch_queue<std::unique_ptr<call>> arrivals_;
  call_map calls_;
  /// The deadlines and serial numbers of the calls up to `last_ticked_`. Most
  /// calls are answered before the next tick, and never get here.
  std::set<std::pair<fleet::moment, std::uint64_t>> deadlines_;
  std::uint64_t last_ticked_ = 0;
  std::uint64_t last_serial_ = 0;
  std::vector<shard_lanes> shards_;
  std::map<caf::actor_addr, link> links_;
  /// Lanes that have nothing in flight any more, by shard and entity.
  std::vector<std::pair<std::uint32_t, std::string>> unblocked_;
  fleet::moment probe_at_ = fleet::long_ago;
  flush_timer<entity_router_impl> flushes_;
  /// Only the requests in flight are still awaited.
  bool is_closing_ = false;
  bool has_region_ = true;
};

} // namespace leasehold::internal
