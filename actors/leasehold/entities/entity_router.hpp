// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities.hpp"
#include "leasehold/entities/flush_timer.hpp"
#include "leasehold/entities/routes.hpp"
#include "leasehold/entities/trouble_reporter.hpp"
#include "leasehold/protocol/batch_queue.hpp"
#include "leasehold/support/immovable.hpp"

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

using entity_router_impl = actor_with<
  // `stop_entities` comes when the router's REGION ends. `slot_stop` comes when
  // the LEASE ends after the REGION.
  caf::result<void>(stop_entities), caf::result<void>(slot_stop),
  // From HOSTs.
  caf::result<void>(host_found), caf::result<void>(entity_replies),
  // From handles and peers, and to itself.
  caf::result<void>(batch_ready), caf::result<void>(route_failed),
  caf::result<void>(flush), caf::result<void>(wake)>;

/// Routes each request for an entity to the HOST actor that runs its shard, in
/// this or another process. It keeps the request until it is answered, so that
/// one which a HOST hands back can go to the shard's next HOST. It belongs to a
/// REGION (see spawn_entities), and outlives it for as long as both its LEASE
/// and a handle to an entity exist.
///
/// One rule keeps the requests in order: all unanswered requests that were sent
/// to one entity went by the same route.
class entity_router : public entity_router_impl::base {
public:
  /// If `learns_shards` is true, the router takes the number of shards from the
  /// first HOST that it finds, in place of `options.shards`.
  entity_router(caf::actor_config& cfg, entity_options options,
                bool learns_shards);

  const char* name() const override;

  /// Makes the handle of the entity `id`. `owner` refers to an `entity_router`;
  /// if it is null, all requests fail. The handle keeps `region` and the LEASE
  /// alive.
  static caf::actor make_handle(caf::actor_system& sys,
                                caf::strong_actor_ptr owner,
                                caf::strong_actor_ptr region, std::string id,
                                duration timeout);

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  struct call;

  /// The unanswered requests, by serial number.
  using call_map = std::map<std::uint64_t, std::unique_ptr<call>>;

  /// The connection to one HOST, with the requests that wait to be sent to it.
  struct link {
    caf::actor host;
    std::vector<entity_request> outbox;
    std::size_t in_flight = 0;
    /// When the last message from the HOST arrived, or else when the wait for
    /// its reply began.
    fleet::moment heard_at{0};
    bool is_leaving = false;
  };

  /// The unanswered requests to one entity, oldest first.
  struct lane {
    std::list<call*> calls;
    std::size_t in_flight = 0;
    /// The route::epoch at which the requests in flight were sent. That number
    /// grows whenever the entity's shard gets a new HOST.
    std::uint64_t epoch = 0;
  };

  struct shard_lanes {
    std::unordered_map<std::string, lane> lanes;
    std::size_t pending = 0;
    /// Whether requests wait for this shard's HOST to be found, and the search
    /// for it has begun.
    bool is_searching = false;
  };

  /// A message that was sent to an entity's handle. If it is an unanswered
  /// request, the destructor answers it with an error. That also covers calls
  /// left in the mailbox of a router that has ended.
  struct call : immovable {
    call(caf::strong_actor_ptr to, const std::string& id, envelope message);
    ~call();

    /// The error for this request: not_delivered, or unknown_outcome if it is
    /// in flight.
    caf::message failure(std::string_view name, const std::string& why,
                         ec also) const;

    caf::strong_actor_ptr handle;
    /// The ID of the entity. The string lives as long as `handle`.
    const std::string& entity;
    envelope what;
    duration timeout{0};
    fleet::moment deadline{0};
    /// The deadline was already extended by one ttl, the time that a takeover
    /// from a crashed holder takes.
    bool is_extended_by_ttl = false;
    call_map::iterator entry;
    std::uint32_t shard = 0;
    lane* home = nullptr;
    std::list<call*>::iterator place;
    /// While the request is in flight: the HOST that it went to, and the token
    /// of that HOST's grant of the shard.
    link* via = nullptr;
    std::int64_t number = 0;
  };

  void accept(std::unique_ptr<call> fresh);

  /// Appends a request to its entity's `lane`, the queue of unanswered requests
  /// to that entity.
  void add_to_lane(call& x);

  void set_deadline(call& x, fleet::moment when);

  /// Sends the waiting requests to one entity, unless they could overtake
  /// requests that are in flight to an earlier HOST of its shard.
  void advance(std::uint32_t shard, lane& x, fleet::moment now);

  void send_outbox(link& to);

  /// Records that the request is not in flight any more.
  void land(call& x);

  /// Answers a request and forgets it.
  void settle(call& x, caf::message answer);

  void answer(call& x, caf::message content);

  caf::message failure(const call& x, const std::string& why,
                       ec also = ec::none) const;

  /// Fails the requests that `is_hit` selects.
  template <class Predicate>
  void give_up(const std::string& why, Predicate is_hit, ec also = ec::none);

  /// Sends the requests that were waiting for earlier ones to the same entity,
  /// and quits if the router is closing and has no requests left. Call it at
  /// the end of each handler that may have ended requests in flight.
  void proceed();

  void seek_route(std::uint32_t shard);

  void on_found(const host_found& what);

  /// Redistributes all requests after the number of shards has changed to
  /// `count`.
  void change_shards(std::uint32_t count);

  void on_replies(entity_replies& batch);

  void on_reply(call& x, entity_reply& reply);

  void drop_routes(const link& to, const std::string& problem);

  void watch_host(const caf::actor& host);

  void tick();

  /// Fails a request whose time is up, unless it may wait longer.
  void expire(call& x, fleet::moment now);

  /// Asks a HOST that owes replies for a sign of life. If it has been silent
  /// for too long, the router also looks up the holders of its shards again.
  void probe(link& to);

  /// Takes no more requests, fails those that were not sent yet, and ends once
  /// those in flight are answered. With stop_mode::now, it ends at once.
  void close(stop_mode how);

  /// The const members below may be read from any thread.
  const caf::actor_addr lease_;
  const duration timeout_;
  /// The length of the prefix that an entity's work ID has before the entity's
  /// ID.
  const std::size_t prefix_bytes_;
  const bool learns_shards_;
  duration ttl_{0};
  /// The REGION's options, with the LEASE and the worker factory cleared.
  entity_options options_;
  /// The sender that HOSTs see in place of this actor, so that they do not keep
  /// it alive.
  caf::strong_actor_ptr port_;
  std::optional<fleet::actor_port<entity_router_impl>> io_;
  std::optional<routes> routes_;
  std::optional<trouble_reporter> trouble_reporter_;
  watches watches_;
  batch_queue<std::unique_ptr<call>> arrivals_;
  call_map calls_;
  /// The deadlines and serial numbers of the calls that had arrived by the last
  /// tick, which are those up to the serial number `last_ticked_`. Most calls
  /// are answered before the next tick, and never get here.
  std::set<std::pair<fleet::moment, std::uint64_t>> deadlines_;
  std::uint64_t last_ticked_ = 0;
  std::uint64_t last_serial_ = 0;
  std::vector<shard_lanes> shards_;
  std::map<caf::actor_addr, link> links_;
  /// The shards and IDs of the entities whose waiting requests `proceed` must
  /// try to send, because earlier requests are no longer in flight.
  std::vector<std::pair<std::uint32_t, std::string>> unblocked_;
  fleet::moment probe_at_ = fleet::long_ago;
  flush_timer<entity_router_impl> flushes_;
  /// The router takes no more requests, and waits only for those in flight.
  bool is_closing_ = false;
  bool has_region_ = true;
};

} // namespace leasehold::internal
