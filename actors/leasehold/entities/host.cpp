// SPDX-License-Identifier: Apache-2.0
//
// A HOST's shards, and the COURIERs that send to them.
#include "leasehold/entities/host.hpp"

#include "leasehold/entities/delivery.hpp"
#include "leasehold/entities/directory.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/worker/start.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// Requests wait while a shard has no holder, so its pool looks more often than
// others do.
constexpr duration shard_poll = 200ms;

// A shard that moves waits this long for its entities. If it waited for all of
// them, two that call each other could never move.
constexpr duration drain_limit = 250ms;

// An ending HOST waits this long until its COURIERs have read its last replies.
constexpr duration farewell_limit = 1s;

constexpr duration report_interval = 2s;

} // namespace

entity_host::entity_host(caf::actor_config& cfg, entity_options options,
                         caf::actor_addr owner)
  : host_impl::base(cfg), region(std::move(owner)),
    options_(std::move(options)), watches_(this),
    shards_(std::max(options_.shards, 1u)),
    first_ticket_(options_.random->next() >> 1) {
  for (std::uint32_t i = 0; i < shards_.size(); ++i)
    shards_[i].index = i;
  replies_ = inbox::make(
    system(), [this, self = address()](inbox&, envelope& what, executor* from) {
      auto alive = caf::actor_cast<caf::strong_actor_ptr>(self);
      if (alive && what.id.is_response())
        arrivals_.push(alive, std::move(what), from, [this](envelope& x) {
          on_reply(answered_request(x.id), std::move(x.content));
        });
    });
  // A singleton does not use the store, and may run under any LEASE.
  if (is_singleton()) {
    io_.emplace(this, backend_actor{}, 0s);
    return;
  }
  auto& facts = *fleet::facts_of(options_.lease);
  auto is_active = [this](std::string_view id) {
    return shards_[fleet::shard_of(id, options_.shards)].entities.contains(
      std::string{id});
  };
  scan_.emplace(io_.emplace(this, facts),
                lapsed_scan::settings{options_.type, options_.shards,
                                      facts.holder_id, facts.ttl, is_active});
}

const char* entity_host::name() const {
  return "leasehold.host";
}

caf::actor entity_host::spawn(caf::actor_system& sys,
                              const entity_options& options,
                              caf::actor_addr region) {
  return caf::actor_cast<caf::actor>(
    sys.spawn<entity_host>(options, std::move(region)));
}

caf::actor entity_host::serve(const caf::actor& host, assignment job) {
  auto* self = object_of<entity_host>(host);
  auto worker = inbox::make(
    self->home_system(),
    [self, to = host.address()](inbox& own, envelope& what, executor* from) {
      if (auto* exit = content_as<caf::exit_msg>(what.content))
        run_on(
          to,
          [self, id = own.id(), why = exit->reason] {
            self->on_shard_exit(id, why);
          },
          from);
      else
        answer_once(
          what, own.handle(),
          caf::make_message(fail(
            ec::not_delivered,
            "the work of `reachable` takes messages only through `reach`")),
          from);
    });
  // Ends the SHARD if the HOST is gone before it has seen it.
  std::shared_ptr<caf::strong_actor_ptr> pending{
    new caf::strong_actor_ptr{worker}, [](const caf::strong_actor_ptr* x) {
      inbox::close(*x, fail(ec::cancelled, "its entities have ended"));
      delete x;
    }};
  deliver(caf::actor_cast<caf::strong_actor_ptr>(host), nullptr,
          task{[self, job = std::move(job), pending] {
            self->open(job, std::exchange(*pending, nullptr));
          }});
  return caf::actor_cast<caf::actor>(std::move(worker));
}

void entity_host::stop(const caf::actor& host, stop_mode how) {
  post_anon(host, slot_stop{how});
}

entity_host::behavior_type entity_host::make_behavior() {
  keep_alive_ = caf::actor_cast<caf::strong_actor_ptr>(this);
  if (!is_singleton())
    start_pool();
  return {
    [this](work_result& result) {
      auto pos = workers_.find(current_sender() ? current_sender()->id() : 0);
      if (pos == workers_.end()) {
        if (!std::exchange(has_logged_stray_, true))
          log_stray_result(options_.type, result);
        return;
      }
      if (auto& end = pos->second->begin_end(); !end.result)
        end.result = std::move(result);
    },
    [this](const slot_stop& x) {
      // A shard never ends by itself, so there is nothing to drain.
      if (!pool_)
        return;
      post(this, stop_pool{std::max(x.how, stop_mode::stop)}).send(pool_);
      if (x.how != stop_mode::now || std::exchange(is_hurried_, true))
        return;
      repeats_->is_given_up = true;
      after_releases(this, options_.lease, own_releases(), [] {});
      for (auto& [serial, each] : entities_)
        alarms_.set(serial, each.alarm = clock().now());
      alarms_.arm(this, host_impl{this});
    },
    [this](const find_host& x) { on_find(x); },
    [this](entity_requests& x) { on_requests(x); },
    [this](const slot_yields& x) {
      if (auto& now = shards_.front().now; now && is_singleton())
        post_anon(caf::actor_cast<caf::actor>(now->job.slot), x);
    },
    [](const task& x) { x.run(); },
    [this](const flush&) {
      flushes_.on_flush(this);
      for (auto& [id, x] : clients_)
        if (!x->outbox.empty())
          send_outbox(*x);
    },
    [this](const wake&) {
      if (io_->on_wake())
        tick();
      while (auto serial = alarms_.pop_due(clock().now())) {
        auto& x = entities_.at(*serial);
        x.alarm = time_point::max();
        advance(x);
      }
      resume_stops();
      alarms_.arm(this, host_impl{this});
    },
  };
}

void entity_host::on_exit() {
  // Only after a failure is anything left. Its leases lapse.
  for (auto& [serial, x] : entities_) {
    if (x.worker)
      caf::anon_send_exit(x.worker, caf::exit_reason::kill);
    if (x.state == phase::acquiring)
      post_anon(options_.lease, cancel_acquire{first_ticket_ + serial});
    else if (!x.tok.empty())
      post_anon(options_.lease, stop_request{x.tok});
  }
  for (auto& x : shards_) {
    if (!x.now)
      continue;
    directory::remove(system(), x.now->job.tok);
    inbox::close(x.now->worker, fail(ec::work_threw, "its host actor failed"));
  }
  if (pool_)
    caf::anon_send_exit(pool_, caf::exit_reason::kill);
  pool_ = nullptr;
  entities_.clear();
  shards_.clear();
  clients_.clear();
  // An entity may have passed a request on to another process.
  inbox::close(std::exchange(replies_, nullptr));
  scan_.reset();
  io_.reset();
  options_ = {};
  keep_alive_ = nullptr;
}

// -- shards -------------------------------------------------------------------

void entity_host::start_pool() {
  pool_options shards;
  shards.lease = options_.lease;
  for (auto& x : shards_)
    shards.work_ids.push_back(fleet::shard_work_id(options_.type, x.index));
  shards.work = [self = caf::actor_cast<caf::actor>(this)](caf::actor_system&,
                                                           assignment job) {
    return serve(self, std::move(job));
  };
  shards.timing.idle = shards.timing.backoff = shard_poll;
  shards.timing.rerun = 1ms;
  shards.observer = options_.observer;
  shards.random = options_.random;
  shards.fleet.observer
    = std::dynamic_pointer_cast<fleet::observer>(options_.observer);
  shards.fleet.name = options_.type;
  shards.fleet.share = fleet::share_mode::move;
  shards.fleet.weight = options_.weight;
  shards.fleet.poll = shard_poll;
  pool_ = spawn_fixed_pool(system(), std::move(shards));
  auto on_end = [this](const caf::error& why) {
    exit_reason_ = why;
    is_ending_ = true;
    end_if_done();
  };
  post(this, run_pool{})
    .request(pool_, caf::infinite)
    .then([on_end](const pool_result&) { on_end({}); }, on_end);
}

void entity_host::open(assignment job, caf::strong_actor_ptr worker) {
  auto& x = shards_[is_singleton() ? 0
                                   : *fleet::shard_index_in(job.tok.work_id(),
                                                            options_.type)];
  // A SLOT that has failed leaves its SHARD behind.
  if (x.now) {
    close(x);
    end_session(x, {});
  }
  auto& now = x.now.emplace(session{});
  now.job = std::move(job);
  now.worker = std::move(worker);
  sessions_.emplace(now.worker->id(), &x);
  directory::add(system(), now.job.tok, address());
  if (is_singleton()) {
    is_ending_ = true;
    return start(add(x, {}), now.job);
  }
  now.job.hold->attach_functor(
    [this, self = address(), own = now.worker->id()](const caf::error& why) {
      if (why)
        run_on(self, [this, own, why] { on_shard_exit(own, why); });
    });
  if (auto found = now.job.found.exit;
      found == exit_mode::expired || found == exit_mode::abandoned)
    scan_->add(x.index);
  now.counts.number = now.job.tok.number();
  plan_report();
}

void entity_host::on_shard_exit(caf::actor_id worker,
                                const caf::error& reason) {
  auto pos = sessions_.find(worker);
  if (pos == sessions_.end())
    return;
  auto& x = *pos->second;
  auto is_repeated = !x.now->is_open;
  x.now->stop_reason = reason;
  close(x);
  if (!is_singleton()) {
    x.now->ends_at = clock().now() + (is_repeated ? 0s : drain_limit);
    io_->wake_at(io_->now());
    return;
  }
  // Its SLOT keeps the time, and insists when the grace period is over.
  for (auto& [serial, only] : entities_) {
    if (is_repeated && only.end && only.end->down)
      // Only its state waits for the store, and the release will follow that.
      return end_session(x, only.end->result, *only.end->down);
    if (is_repeated
        || (only.state == phase::busy
            && reason != caf::exit_reason::user_shutdown))
      stop(only, reason);
  }
  if (x.now && reason == caf::exit_reason::kill)
    end_session(x, {}, reason);
}

void entity_host::close(shard& x) {
  if (!std::exchange(x.now->is_open, false))
    return;
  directory::remove(system(), x.now->job.tok);
  for (auto pos = x.entities.begin(); pos != x.entities.end();)
    advance(*(pos++)->second);
}

void entity_host::end_session(shard& x, std::optional<work_result> result,
                              caf::error reason) {
  auto over = std::move(*x.now);
  x.now.reset();
  sessions_.erase(over.worker->id());
  if (result)
    deliver(caf::actor_cast<caf::strong_actor_ptr>(over.job.slot), over.worker,
            std::move(*result));
  inbox::close(over.worker, std::move(reason));
}

void entity_host::end_if_drained(shard& x) {
  if (!x.now || x.now->ends_at == time_point::max())
    return;
  auto left = x.now->ends_at - clock().now();
  if (!x.entities.empty() && left > 0s)
    return io_->wake_at(io_->now() + std::chrono::ceil<duration>(left));
  work_result result;
  result.reason = x.now->job.control->stop_reason();
  // `abandoned` makes the next holder look for lapsed entities.
  if ((scan_->remove(x.index) || !x.entities.empty())
      && x.now->job.window->held())
    result.exit = exit_mode::abandoned;
  end_session(x, std::move(result));
}

void entity_host::plan_report() {
  if (report_at_ != fleet::not_planned || is_singleton())
    return;
  report_at_ = io_->now() + report_interval;
  io_->wake_at(report_at_);
}

void entity_host::report() {
  auto period = io_->now() - report_at_ + report_interval;
  report_at_ = fleet::not_planned;
  for (auto& x : shards_) {
    if (!x.is_open())
      continue;
    auto& counts = x.now->counts;
    auto before = counts;
    counts.entities = x.entities.size();
    counts.recent
      = x.now->requests - std::exchange(counts.requests, x.now->requests);
    counts.period = counts.recent == 0 ? 0s : period;
    if (std::exchange(x.now->is_reported, true) && counts == before)
      continue;
    plan_report();
    post(this, checkpoint_request{x.now->job.tok, encode(counts)})
      .request(options_.lease, caf::infinite)
      .then([](const confirmation&) {},
            [this, &x](const caf::error&) {
              if (x.now)
                x.now->is_reported = false;
              plan_report();
            });
  }
}

void entity_host::tick() {
  if (io_->now() >= report_at_)
    report();
  for (auto& x : shards_)
    end_if_drained(x);
  if (scan_)
    scan_->tick();
  io_->wake_at(report_at_);
  if (io_->now() < leave_at_)
    io_->wake_at(leave_at_);
  end_if_done();
}

void entity_host::end_if_done() {
  if (!is_ending_ || !entities_.empty() || !sessions_.empty())
    return;
  // A process that exits with replies in its buffers would leave their
  // outcomes unknown, and those of the requests that are on their way.
  if (leave_at_ == fleet::not_planned) {
    leave_at_ = io_->now() + farewell_limit;
    io_->wake_at(leave_at_);
    for (auto& [id, x] : clients_)
      send_outbox(*x, true);
    if (!is_singleton())
      after_releases(this, options_.lease, own_releases(), [this] {
        are_releases_over_ = true;
        end_if_done();
      });
  }
  if ((are_releases_over_ || is_singleton())
      && (clients_.empty() || io_->now() >= leave_at_))
    quit(exit_reason_);
}

await_releases entity_host::own_releases() const {
  return {[type = options_.type,
           prefix = work_id_of(options_, "")](const std::string& id) {
            return id.starts_with(prefix) || fleet::shard_index_in(id, type);
          },
          is_hurried_};
}

// -- COURIERs -----------------------------------------------------------------

void entity_host::on_find(const find_host& question) {
  host_found found{question.work_id, question.number, 0, options_.shards};
  auto index = is_singleton()
                 ? 0
                 : fleet::shard_index_in(question.work_id, options_.type)
                     .value_or(max_shards);
  if (index < shards_.size() && shards_[index].is_open()
      && shards_[index].now->job.tok.number() == question.number) {
    found.session = shards_[index].now->worker->id();
    current_client();
  }
  deliver(current_sender(), caf::actor_cast<caf::strong_actor_ptr>(this),
          std::move(found), context());
}

const entity_host::client_ptr& entity_host::current_client() {
  auto port = caf::actor_cast<caf::actor>(current_sender());
  auto& x = clients_[port.address()];
  if (!x) {
    x = std::make_shared<client>(client{current_sender(), {}});
    watches_.add(this, port, [this, id = port.address()](const caf::error&) {
      forget_client(id);
    });
  }
  return x;
}

void entity_host::forget_client(const caf::actor_addr& port) {
  watches_.remove(this, port);
  // Its requests may still be queued.
  if (auto node = clients_.extract(port))
    *node.mapped() = {};
  end_if_done();
}

void entity_host::on_requests(entity_requests& batch) {
  if (batch.is_last)
    return forget_client(caf::actor_cast<caf::actor_addr>(current_sender()));
  auto from = current_client();
  unanswered_ += batch.items.size();
  for (auto& x : batch.items)
    accept(from, x);
  // A sign of life for a COURIER that asks for one.
  if (batch.items.empty())
    send_outbox(*from);
}

void entity_host::accept(const client_ptr& from, entity_request& what) {
  auto found = sessions_.find(what.session);
  if (found == sessions_.end() || !found->second->is_open())
    return reply(from, {what.id, true, {}});
  auto& home = *found->second;
  auto pos = home.entities.find(what.entity);
  auto is_new = pos == home.entities.end();
  auto why = overload(home.pending, is_new ? 0 : pos->second->queue.size(),
                      options_.max_pending);
  if (is_new && entities_.size() >= options_.max_active)
    why = "its holder has " + std::to_string(entities_.size())
          + " active entities; add processes, shorten idle or raise max_active";
  if (what.body.is_damaged)
    why = "it cannot cross the network; register the same message types in "
          "all processes";
  if (!why.empty()) {
    auto error
      = undelivered(entity_name(work_id_of(options_, what.entity)), why,
                    what.body.is_damaged ? ec::invalid_argument : ec::none);
    return reply(from, {what.id, false, {caf::make_message(std::move(error))}});
  }
  auto& x = is_new ? add(home, std::move(what.entity)) : *pos->second;
  auto now = clock().now();
  auto deadline = now + std::min(what.time_left, max_duration);
  x.queue.push_back({from, what.id, std::move(what.body.content), deadline});
  x.first_deadline = std::min(x.first_deadline, deadline);
  ++home.pending;
  ++home.now->requests;
  plan_report();
  advance(x, now);
}

void entity_host::reply(const client_ptr& to, entity_reply what) {
  --unanswered_;
  if (!to->port)
    return;
  to->outbox.push_back(std::move(what));
  if (to->outbox.size() >= max_entity_batch)
    send_outbox(*to);
  else
    flushes_.add(this, unanswered_);
}

void entity_host::send_outbox(client& to, bool is_last) {
  deliver(to.port, caf::actor_cast<caf::strong_actor_ptr>(this),
          entity_replies{take_items(to.outbox), is_last}, context());
}

} // namespace leasehold::internal
