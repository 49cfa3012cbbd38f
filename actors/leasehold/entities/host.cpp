// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/host.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/entities/alarm_triggers.hpp"
#include "leasehold/entities/delivery.hpp"
#include "leasehold/entities/entity_table.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// Requests wait while a shard has no holder, so the pool of shards polls more
// often than other pools do.
constexpr duration shard_poll = 200ms;

// A shard that is handed over waits at most this long for its entities to end.
// Without a limit, two entities that call each other could keep it from ever
// moving.
constexpr duration drain_limit = 250ms;

// An ending HOST waits at most this long for the routers that send it requests
// to read its last replies, and for each answer of the store.
constexpr duration end_wait_limit = 1s;

// Unless max_alarms is set, each scan for due alarms has at most this many in
// progress, not counting those whose handlers are waiting. A backlog of alarms
// then leaves room for requests and renewals.
constexpr std::uint32_t alarm_window = 1024;

} // namespace

/// The parts of a HOST, the actor that runs the entities of one type in this
/// process. Each part calls only the parts that are declared before it, and
/// reaches later ones through callbacks.
struct entity_host::parts {
  parts(entity_host* self, entity_options options,
        const fleet::lease_facts& facts)
    : io(self, facts), host{self, std::move(options), io},
      store(
        io,
        {host.options.type, facts.holder_id, facts.ttl, host.options.random},
        self->shared.clock_ahead),
      reporter(io, host.options, facts.holder_id),
      clients(host, self->watches_),
      requests(self->system(),
               [self, to = self->address()](relayed_answer x, executor* from) {
                 if (auto alive = caf::actor_cast<host_impl>(to))
                   self->answers_.push(alive, std::move(x), from);
               }) {
    io.after_answer = [self] { self->end_turn(); };
  }

  marker_scan scan_of(fleet::marker_list list) {
    auto is_own
      = [this](std::string_view id) { return shards.of_entity(id).is_open(); };
    auto on_due = [this](std::string_view id, due_marker_ptr marker) {
      auto now = host.now();
      entities.visit(
        shards.of_entity(id), std::string{id}, now,
        [&](activation& x) { x.enqueue({.marker = std::move(marker)}, now); });
    };
    auto is_waiting = [this](std::string_view id, duration patience) {
      auto& all = shards.of_entity(id).entities;
      auto pos = all.find(std::string{id});
      return pos != all.end()
             && pos->second->waits_since(host.now() - patience);
    };
    auto most = host.options.max_alarms;
    auto taken_by_others = [this, list, most](std::int64_t at_us) {
      auto& other = scans.at(list == fleet::marker_list::wake ? 1 : 0);
      return most == 0 ? 0 : other.claim_against(at_us);
    };
    // Unless max_alarms is set, alarms get only a part of max_active, since
    // requests need active entities too.
    auto room = host.options.max_active / 4;
    return {store,
            {list, most != 0 ? most : std::clamp(room, 1u, alarm_window),
             most != 0 ? 0 : room / 2, taken_by_others, is_waiting, is_own,
             on_due}};
  }

  fleet::actor_port<host_impl> io;
  host_context host;
  store_calls store;
  trouble_reporter reporter;
  host_clients clients;
  relay requests;
  shard_table shards{host};
  std::array<marker_scan, 2> scans{scan_of(fleet::marker_list::wake),
                                   scan_of(fleet::marker_list::retry)};
  activation_context runs{host,
                          clients,
                          shards,
                          requests,
                          store,
                          scans,
                          host.options.random->next() >> 1};
  entity_table entities{runs, reporter};
  /// Null for a singleton.
  std::shared_ptr<alarm_triggers> triggers;
};

entity_host::entity_host(caf::actor_config& cfg, entity_options options,
                         caf::actor_addr region)
  : host_impl::base(cfg), shares<host_facts>{{std::move(region)}},
    watches_(this) {
  shared.options = options;
  shared.options.make = nullptr;
  // A singleton (`shards` is 0) does not use the store directly. So it needs
  // none of the LEASE's settings, and works with any implementation of the
  // LEASE.
  auto facts = options.shards == 0 ? fleet::lease_facts{}
                                   : *fleet::facts_of(options.lease);
  parts_ = std::make_unique<parts>(this, std::move(options), facts);
}

entity_host::~entity_host() = default;

const char* entity_host::name() const {
  return "leasehold.host";
}

caf::actor entity_host::serve(const host_impl& host, assignment job) {
  auto offer = std::make_shared<shard_offer>();
  offer->job = std::move(job);
  auto worker = offer->worker = make_stand_in(
    host->home_system(),
    fail(ec::not_delivered,
         "the work of `reachable` takes messages only through `reach`"),
    [to = host.address()](caf::actor_id own, const caf::error& why) {
      tell_host(to, shard_stopped{own, why});
    });
  post_anon(host, shard_granted{std::move(offer)});
  return caf::actor_cast<caf::actor>(std::move(worker));
}

template <class Message>
auto entity_host::turn_for() {
  return [this](Message& x) {
    handle(x);
    end_turn();
  };
}

entity_host::behavior_type entity_host::make_behavior() {
  keep_alive_ = caf::actor_cast<caf::strong_actor_ptr>(this);
  if (!parts_->host.is_singleton())
    start_pool();
  return {
    turn_for<batch_ready>(),
    turn_for<entity_requests>(),
    [this](const flush&) { parts_->clients.on_flush(); },
    turn_for<wake>(),
    turn_for<alarm_asked>(),
    turn_for<work_result>(),
    turn_for<entity_down>(),
    turn_for<entity_released>(),
    turn_for<find_host>(),
    turn_for<shard_granted>(),
    turn_for<shard_stopped>(),
    turn_for<slot_stop>(),
  };
}

void entity_host::handle(wake&) {
  if (auto markers = parts_->triggers ? parts_->triggers->take() : std::nullopt)
    for (auto& x : parts_->scans)
      x.trigger(*markers);
  if (parts_->io.on_wake()) {
    parts_->store.tick();
    parts_->shards.tick();
    if (!is_ending_)
      for (auto& x : parts_->scans)
        x.tick();
  }
  parts_->entities.on_wake();
}

void entity_host::end_turn() {
  for (;;) {
    parts_->entities.settle();
    auto& scans = parts_->scans;
    if (is_ending_ || std::ranges::none_of(scans, &marker_scan::has_returns))
      break;
    // The two scans for due alarms may share one limit on the alarms in
    // progress. So both first account for their finished alarms, and only then
    // start new ones.
    for (auto& x : scans)
      x.take_returns();
    for (auto& x : scans)
      x.tick();
  }
  end_if_done();
  parts_->store.flush();
}

// -- shards -------------------------------------------------------------------

void entity_host::start_pool() {
  auto& options = parts_->host.options;
  pool_options shards;
  shards.lease = options.lease;
  for (std::uint32_t i = 0; i < options.shards; ++i)
    shards.work_ids.push_back(fleet::shard_work_id(options.type, i));
  shards.work = [self = host_impl{this}](caf::actor_system&, assignment job) {
    return serve(self, std::move(job));
  };
  shards.timing.idle = shards.timing.backoff = shard_poll;
  shards.timing.rerun = 1ms;
  shards.afresh = false;
  shards.observer = options.observer;
  shards.random = options.random;
  parts_->triggers = std::make_shared<alarm_triggers>(
    options.type, [to = address()] { tell_host(to, wake{}); });
  shards.fleet.observer
    = stream_events_to({[next = options.observer,
                         triggers = parts_->triggers](const event_view& x) {
        next->on_event(x);
        if (x.kind == event_kind::fleet_wish)
          triggers->on_wish(*x.wish, x.in_force);
      }});
  shards.fleet.name = options.type;
  shards.fleet.share = fleet::share_mode::move;
  shards.fleet.weight = options.weight;
  shards.fleet.poll = shard_poll;
  pool_ = spawn_fixed_pool(system(), std::move(shards), {},
                           {.takes_retired = true});
  auto on_end = [this](const caf::error& why) {
    exit_reason_ = why;
    is_ending_ = true;
    end_turn();
  };
  post(this, run_pool{})
    .request(pool_, caf::infinite)
    .then([on_end](const pool_result&) { on_end({}); }, on_end);
}

void entity_host::handle(shard_granted& x) {
  auto& shard = *parts_->shards.of_work(x.offer->job.tok.work_id());
  // A `session` lasts for one lease of the shard. If the shard's previous SLOT
  // has failed, its session is still here, so end that first.
  if (shard.session) {
    parts_->shards.end_session(shard, {});
    parts_->entities.advance_all(&shard);
  }
  parts_->shards.open(shard, *x.offer);
  auto& job = shard.session->job;
  if (parts_->host.is_singleton()) {
    is_ending_ = true;
    return parts_->entities.visit(
      shard, {}, clock().now(),
      [&](activation& only) { only.on_granted(job); });
  }
  parts_->store.guess_time(job.tok);
  for (auto& scan : parts_->scans)
    scan.rewind();
}

void entity_host::handle(shard_stopped& x) {
  auto* shard = parts_->shards.of_session(x.worker);
  if (shard == nullptr)
    return;
  auto is_repeated = !shard->session->is_open;
  shard->session->stop_reason = x.reason;
  parts_->shards.close(*shard);
  if (!parts_->host.is_singleton()) {
    parts_->entities.advance_all(shard);
    auto now = parts_->io.now();
    shard->session->ends_at = now + (is_repeated ? 0s : drain_limit);
    return parts_->io.wake_at(now);
  }
  // For a singleton, the SLOT measures the time that the worker has to stop,
  // and repeats the stop request (`is_repeated`) when that time is up. Even
  // after a kill, the session ends only with the worker, which keeps the lease
  // for as long as it runs.
  parts_->entities.visit(*shard, {}, clock().now(), [&](activation& only) {
    if (is_repeated && only.state().is_down)
      // The worker is gone, and only its state is still being stored. The
      // SLOT's release will queue behind that write.
      only.end_session();
    else if (is_repeated || x.reason != caf::exit_reason::user_shutdown)
      only.dismiss(x.reason);
  });
}

// -- ENTITY_ROUTERs -----------------------------------------------------------

void entity_host::handle(find_host& question) {
  // On a connection that the application has made, CAF can deliver a message
  // without its sender. Such a question cannot be answered.
  if (!current_sender())
    return;
  host_found found{question.work_id, question.number, 0,
                   parts_->host.options.shards};
  if (auto* shard = parts_->shards.of_work(question.work_id);
      shard != nullptr && shard->is_open()
      && shard->session->job.tok.number() == question.number) {
    found.session = shard->session->worker->id();
    parts_->clients.current(0);
  }
  post(this, std::move(found))
    .send(caf::actor_cast<actor_with<caf::result<void>(host_found)>>(
      current_sender()));
}

void entity_host::handle(entity_requests& batch) {
  auto& clients = parts_->clients;
  auto& options = parts_->host.options;
  if (!current_sender())
    return;
  if (batch.is_last)
    return clients.forget(caf::actor_cast<caf::actor_addr>(current_sender()));
  auto from = clients.current(batch.items.size());
  if (batch.items.empty())
    return clients.send_outbox(*from);
  auto now = clock().now();
  for (auto& what : batch.items) {
    auto* home = parts_->shards.of_session(what.session);
    if (home == nullptr || !home->is_open()) {
      clients.reply(from, {what.id, true, {}});
      continue;
    }
    parts_->entities.visit(
      *home, std::move(what.entity), now, [&](activation& x) {
        auto accepted
          = check_room(home->pending, x.queue_size(), options.max_pending);
        if (what.body.is_damaged)
          accepted = fail_with(ec::not_delivered,
                               "it cannot cross the network; register the same "
                               "message types in all processes",
                               ec::invalid_argument);
        if (!accepted) {
          auto error
            = undelivered(entity_name(work_id_of(options, x.id)),
                          accepted.error().detail, accepted.error().also);
          return clients.reply(
            from, {what.id, false, {any_message(std::move(error))}});
        }
        ++home->session->requests;
        x.enqueue({from, what.id, std::move(what.body.content), nullptr,
                   what.time_left >= max_duration,
                   now + std::min(what.time_left, max_duration)},
                  now);
      });
  }
}

// -- entities -----------------------------------------------------------------

void entity_host::handle(batch_ready& answers) {
  for (auto& got : answers_.take(answers)) {
    auto now = clock().now();
    parts_->entities.visit(got.key.subject, now,
                           [&](activation& x) { x.on_answer(got, now); });
  }
}

void entity_host::handle(alarm_asked& x) {
  parts_->entities.visit(x.serial, clock().now(),
                         [](activation& own) { own.on_alarm_asked(); });
}

void entity_host::handle(work_result& result) {
  auto& workers = parts_->runs.workers;
  if (auto pos = workers.find(current_sender() ? current_sender()->id() : 0);
      pos != workers.end())
    parts_->entities.visit(pos->second, clock().now(), [&](activation& x) {
      x.on_result(std::move(result));
    });
  else if (!std::exchange(has_logged_stray_, true))
    log_stray_result(parts_->host.options.type, result);
}

void entity_host::handle(entity_down& x) {
  auto& workers = parts_->runs.workers;
  if (auto pos = workers.find(x.worker); pos != workers.end())
    parts_->entities.visit(pos->second, clock().now(), [&](activation& own) {
      own.on_worker_down(x.reason);
    });
}

void entity_host::handle(entity_released& x) {
  if (x.of_state)
    report_failure(*parts_->host.options.observer, x.report.tok.work_id(),
                   lease_code(x.of_state),
                   "its final state was not stored: "
                     + describe_error(x.of_state));
  parts_->entities.visit(x.serial, clock().now(),
                         [&](activation& own) { own.on_released(x.report); });
}

// -- the end ------------------------------------------------------------------

void entity_host::handle(slot_stop& x) {
  if (!pool_)
    return;
  // A shard never ends by itself, so stop_mode::drain would wait for ever and
  // is turned into a stop.
  post(this, stop_pool{std::max(x.how, stop_mode::stop)}).send(pool_);
  if (x.how != stop_mode::now || std::exchange(parts_->host.is_hurried, true))
    return;
  parts_->runs.repeats->is_given_up = true;
  after_releases(this, parts_->host.options.lease, own_releases(), [] {});
  parts_->entities.advance_all(nullptr);
}

void entity_host::end_if_done() {
  auto& host = parts_->host;
  auto& clients = parts_->clients;
  if (!is_ending_ || !parts_->entities.empty() || parts_->shards.has_sessions()
      || (clients.unanswered() > 0 && !host.is_hurried))
    return;
  // Tell the clients (the ENTITY_ROUTERs) that the HOST is ending, and wait for
  // them. If the process exited at once, they would miss the replies that are
  // still buffered, and get none for requests that are on their way.
  if (left_at_ == fleet::not_planned) {
    left_at_ = host.io.now();
    clients.announce_end();
    if (host.is_singleton())
      released_at_ = left_at_;
    else
      after_releases(this, host.options.lease, own_releases(), [this] {
        released_at_ = parts_->io.now();
        for (auto& x : parts_->scans)
          x.close();
        end_turn();
      });
  }
  if (released_at_ == fleet::not_planned)
    return;
  auto since = clients.empty() ? fleet::long_ago : left_at_;
  if (!parts_->store.is_idle())
    since = std::max(released_at_, parts_->store.succeeded_at());
  if (host.io.now() < since + end_wait_limit)
    host.io.wake_at(since + end_wait_limit);
  else
    quit(exit_reason_);
}

await_releases entity_host::own_releases() const {
  auto& options = parts_->host.options;
  return {[type = options.type,
           prefix = work_id_of(options, "")](const std::string& id) {
            return id.starts_with(prefix) || fleet::shard_index_in(id, type);
          },
          parts_->host.is_hurried};
}

void entity_host::on_exit() {
  auto how
    = parts_ && parts_->host.is_hurried ? stop_mode::now : stop_mode::stop;
  parts_.reset();
  if (pool_)
    caf::anon_send_exit(std::exchange(pool_, nullptr), caf::exit_reason::kill);
  {
    std::lock_guard guard{shared.mtx};
    shared.options = {};
    for (auto& [type, x] : std::exchange(shared.other_types, {}))
      post_anon(x, stop_entities{how});
  }
  keep_alive_ = nullptr;
}

} // namespace leasehold::internal
