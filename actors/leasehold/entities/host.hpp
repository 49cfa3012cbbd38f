// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/compat/gate.hpp"
#include "leasehold/entities.hpp"
#include "leasehold/entities/flush_timer.hpp"
#include "leasehold/entities/lapsed_scan.hpp"
#include "leasehold/entities/task.hpp"
#include "leasehold/fleet/shards.hpp"
#include "leasehold/protocol/run_end.hpp"

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace leasehold::internal {

using host_impl = slot_actor::extend_with<typed_actor<
  // From COURIERs.
  caf::result<void>(find_host), caf::result<void>(entity_requests),
  // From a singleton.
  caf::result<void>(slot_yields),
  // From SHARDs, entities and the LEASE, and to itself.
  caf::result<void>(task), caf::result<void>(flush), caf::result<void>(wake)>>;

/// Runs the entities of one type in this process, or one run of a singleton.
/// It keeps their queues, and is the slot to which they report.
class entity_host : public host_impl::base {
public:
  /// With 0 shards, `type` is the work ID of a singleton.
  entity_host(caf::actor_config& cfg, entity_options options,
              caf::actor_addr region);

  const char* name() const override;

  /// Starts a HOST, and for a type the POOL of its shards.
  static caf::actor spawn(caf::actor_system& sys, const entity_options& options,
                          caf::actor_addr region);

  /// Returns the SHARD: the worker that stands for a grant towards its SLOT.
  static caf::actor serve(const caf::actor& host, assignment job);

  static void stop(const caf::actor& host, stop_mode how);

  /// The REGION that started it, if any. Any thread may read it.
  const caf::actor_addr region;

protected:
  behavior_type make_behavior() override;

  void on_exit() override;

private:
  using time_point = caf::actor_clock::time_point;

  /// A COURIER that has a route to this HOST.
  struct client {
    caf::strong_actor_ptr port;
    std::vector<entity_reply> outbox;
  };

  using client_ptr = std::shared_ptr<client>;

  struct queued {
    client_ptr from;
    std::uint64_t id = 0;
    caf::message content;
    time_point deadline;
  };

  /// A grant of a shard, from the start of its SHARD to the end.
  struct session {
    assignment job;
    caf::strong_actor_ptr worker;
    bool is_open = true;
    /// What a singleton is told, once it has answered its request.
    caf::error stop_reason;
    /// Until when a closed session waits for its entities.
    time_point ends_at = time_point::max();
    std::uint64_t requests = 0;
    /// As of the last report.
    fleet::shard_report counts;
    bool is_reported = false;
    /// For lease_window::held_cheaply.
    mutable std::int64_t safe_tick = 0;
  };

  struct activation;

  struct shard {
    std::uint32_t index = 0;
    std::optional<session> now;
    /// They may outlive the session.
    std::unordered_map<std::string, activation*> entities;
    std::size_t pending = 0;

    bool is_open() const {
      return now && now->is_open
             && now->job.window->held_cheaply(now->safe_tick);
    }
  };

  /// See the README.
  enum class phase : std::uint8_t {
    waiting,
    acquiring,
    idle,
    busy,
    stopping,
    releasing,
  };

  /// From the first sign that a run ends until its worker is down.
  struct ending {
    std::optional<work_result> result;
    /// The worker is down for this reason, but store_then will still answer.
    std::optional<caf::error> down;
    /// How often the worker was asked to stop.
    int stops = 0;
  };

  /// An entity that has a lease, a request, or both.
  struct activation {
    std::uint64_t serial = 0;
    shard* home = nullptr;
    const std::string* id = nullptr;
    phase state = phase::waiting;
    /// Its worker has begun a request.
    bool has_served = false;
    /// Its worker was given the first request of the queue.
    bool has_call = false;
    /// Failed acquires in a row.
    int attempts = 0;
    /// Counts its requests, to tell their replies apart.
    std::uint32_t calls = 0;
    std::list<queued> queue;
    /// When the phase is over, and when its alarm is set for.
    time_point due;
    time_point alarm = time_point::max();
    /// No queued request expires before this.
    time_point first_deadline = time_point::max();
    token tok;
    lease_window_ptr window;
    std::shared_ptr<work_control> control;
    caf::actor worker;
    detail::gate* gate = nullptr;
    std::unique_ptr<ending> end;
    /// Why its last acquire failed; mostly null.
    std::unique_ptr<std::string> problem;

    ending& begin_end() {
      if (!end)
        end = std::make_unique<ending>();
      return *end;
    }
  };

  // -- shards and COURIERs: host.cpp ------------------------------------------

  bool is_singleton() const noexcept {
    return options_.shards == 0;
  }

  void start_pool();

  void open(assignment job, caf::strong_actor_ptr worker);

  /// A SHARD got an exit message, or its lease is lost.
  void on_shard_exit(caf::actor_id worker, const caf::error& reason);

  /// Takes no more requests, and returns those that wait.
  void close(shard& x);

  /// Ends the SHARD, so that its SLOT releases the lease.
  void end_session(shard& x, std::optional<work_result> result,
                   caf::error reason = {});

  /// The same for a closed shard of a type, if it need not wait any longer.
  void end_if_drained(shard& x);

  void on_find(const find_host& question);

  /// The sender of the current message.
  const client_ptr& current_client();

  void forget_client(const caf::actor_addr& port);

  void on_requests(entity_requests& batch);

  void accept(const client_ptr& from, entity_request& what);

  void reply(const client_ptr& to, entity_reply what);

  void send_outbox(client& to, bool is_last = false);

  void tick();

  void plan_report();

  /// Stores the counts of each shard, if they have changed.
  void report();

  void end_if_done();

  /// Selects the releases of its shards and entities.
  await_releases own_releases() const;

  // -- the life of an entity: activation.cpp ----------------------------------

  activation& add(shard& home, std::string id);

  /// Takes the next step, if there is one. May destroy `x`.
  void advance(activation& x, time_point now);

  void advance(activation& x) {
    advance(x, clock().now());
  }

  void arm(activation& x);

  void remove(activation& x);

  /// Answers the first request in the queue.
  void answer(activation& x, caf::message content);

  /// Removes the requests that wait, and for which `judge` has a reply.
  template <class Judge>
  void remove_waiting(activation& x, Judge judge);

  void return_waiting(activation& x);

  /// Fails those that expire by `until`.
  void refuse_waiting(activation& x, const std::string& why, ec also,
                      time_point until = time_point::max());

  void expire_waiting(activation& x);

  /// The number of the request that `x` was given last.
  static std::uint64_t current_call(const activation& x);

  /// Whether it is certain that `x` has not begun that request.
  static bool has_not_begun(const activation& x);

  /// Whether store_then has taken that request over.
  static bool is_promised(const activation& x);

  void on_reply(std::uint64_t number, caf::message content);

  void acquire(activation& x);

  void on_acquired(activation& x, caf::message& got);

  void start(activation& x, assignment job);

  void dispatch(activation& x, time_point now);

  void on_answer(activation& x, caf::message content);

  void on_overdue(activation& x);

  void stop(activation& x, const caf::error& reason);

  void resume_stops();

  void forget_worker(activation& x);

  /// Kills a worker that has not stopped, and the next time leaves it behind.
  void insist(activation& x);

  void on_worker_down(activation& x, const caf::error& reason);

  /// Its SLOT takes over from here. Destroys `x`.
  void end_singleton(activation& x, std::optional<work_result> result,
                     const caf::error& reason);

  void release(activation& x, work_result result);

  void on_released(std::uint64_t serial, const shard& home,
                   const run_report& got, const caf::error& of_state);

  /// Its run is over, and the next may begin. May destroy `x`.
  void rest(activation& x);

  entity_options options_;
  /// Its workers, timers and clients refer to it only weakly.
  caf::strong_actor_ptr keep_alive_;
  /// The sender of all requests to entities and to the LEASE. CAF would search
  /// its own outstanding requests one by one.
  caf::strong_actor_ptr replies_;
  task_queue<envelope> arrivals_;
  std::optional<fleet::actor_port<host_impl>> io_;
  /// Absent for a singleton.
  std::optional<lapsed_scan> scan_;
  pool_actor pool_;
  watches watches_;
  std::vector<shard> shards_;
  /// By the ID of their SHARD.
  std::unordered_map<std::uint64_t, shard*> sessions_;
  /// By serial number.
  std::unordered_map<std::uint64_t, activation> entities_;
  std::unordered_map<caf::actor_id, activation*> workers_;
  std::uint64_t last_serial_ = 0;
  /// How many entities are stopping, and those that wait their turn.
  std::size_t stopping_ = 0;
  std::deque<std::uint64_t> deferred_stops_;
  /// Plus a serial number, it names an acquire.
  std::uint64_t first_ticket_;
  alarms<std::uint64_t> alarms_;
  std::map<caf::actor_addr, client_ptr> clients_;
  flush_timer<host_impl> flushes_;
  std::size_t unanswered_ = 0;
  fleet::moment report_at_ = fleet::not_planned;
  /// No new session will begin.
  bool is_ending_ = false;
  /// Set by stop_mode::now.
  bool is_hurried_ = false;
  bool has_logged_stray_ = false;
  /// For the releases of all entities.
  repeats_ptr repeats_ = make_repeats();
  bool are_releases_over_ = false;
  /// Until when it waits for its clients' last words.
  fleet::moment leave_at_ = fleet::not_planned;
  caf::error exit_reason_;
};

} // namespace leasehold::internal
