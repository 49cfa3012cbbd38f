// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/pool/agent.hpp"
#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/slot/place.hpp"
#include "leasehold/slot/slot.hpp"

#include <memory>
#include <optional>
#include <utility>

namespace leasehold::internal {

namespace {

caf::error gone_error() {
  return fail(ec::cancelled, "the lease actor of the pool ended");
}

} // namespace

using pool_impl = pool_actor::extend_with<typed_actor<
  // From SLOTs.
  caf::result<void>(slot_is), caf::result<void>(slot_sleeps),
  caf::result<void>(slot_asks),
  // From BACKEND.
  caf::result<void>(freed),
  // To itself: a pause is over.
  caf::result<void>(wake)>>;

/// See pool_actor. Hands out permits (max_held), keeps the pauses of all slots
/// behind one timer, and counts how slots end. If it is killed before them,
/// they are stopped as by stop_pool and end by themselves.
class pool : public pool_impl::base {
public:
  pool(caf::actor_config& cfg, pool_options options)
    : pool_impl::base(cfg),
      permits_(options.max_held,
               [this](const fleet::unit& x) {
                 // It is replaced as after a crash.
                 send_exit(slots_[x.index].actor, fail(ec::work_threw));
               }),
      watches_(this) {
    slot_options each{std::move(options.lease),
                      std::move(options.work),
                      options.timing,
                      std::move(options.observer),
                      std::move(options.random),
                      true,
                      options.fleet.name,
                      options.fleet.schedule || options.fleet.only_triggered,
                      options.fleet.places != 0,
                      options.current_failures};
    each.afresh = options.afresh;
    each.late_after = options.fleet.late_after;
    shared_ = share(std::move(each));
    auto* facts = fleet::facts_of(shared_->lease);
    if (auto& x = options.fleet; x.places != 0 && facts != nullptr)
      // A place must outlast the lease of its unit, which ends the work.
      place_request_ = {.work_id = x.semaphore,
                        .wait = true,
                        .poll = shared_->timing.idle,
                        .ttl = std::min(2 * facts->ttl, max_duration),
                        .renew = facts->ttl / 2,
                        .places = x.places,
                        .repeats = acquire_repeats::once_waiting};
    if (options.fleet.enabled && facts != nullptr
        && io_.emplace(this, *facts).store())
      agent_.emplace(
        *io_, permits_,
        fleet::agent::settings{std::move(options.fleet), facts->holder_id,
                               facts->contact, options.max_held, facts->ttl,
                               shared_->timing.idle, shared_->timing.rerun,
                               shared_->random, shared_->timing.backoff,
                               shared_->failures, shared_->observer});
    if (agent_)
      io_->after_answer = [this] { proceed(); };
    slots_.reserve(options.work_ids.size());
    permits_.units.reserve(options.work_ids.size());
    for (auto& work_id : options.work_ids)
      put(work_id);
  }

  const char* name() const override {
    return "leasehold.pool";
  }

protected:
  behavior_type make_behavior() override {
    watches_.add(this, shared_->lease, [this](const caf::error&) {
      // Without it no slot will ever run again.
      lease_is_gone_ = true;
      if (running_)
        stop(stop_mode::stop);
    });
    return exit_aware(
      this, [this](const caf::exit_msg& x) { wind_down(x.reason); },
      [this](const run_pool&) -> caf::result<pool_result> {
        if (exit_reason_)
          return fail(ec::cancelled, "the pool actor ended");
        if (running_)
          return fail(ec::pool_running);
        if (lease_is_gone_)
          return gone_error();
        auto promise = make_response_promise<pool_result>();
        run(promise);
        return promise;
      },
      [this](const stop_pool& request) {
        if (running_)
          stop(request.how);
        else if (exit_reason_ && request.how == stop_mode::now)
          quit(exit_reason_);
      },
      [this](const get_active_slots&) -> caf::result<active_slots> {
        active_slots result;
        for (auto& x : permits_.units)
          if (x.state.phase == unit_phase::running)
            result.work_ids.push_back(*x.id);
        return result;
      },
      [this](const add_work& x) -> caf::result<added_work> {
        if (auto err = add(x.work_ids))
          return err;
        return added_work{static_cast<std::uint32_t>(x.work_ids.size())};
      },
      [this](const remove_work& x) { return remove(x); },
      [this](const slot_is& x) {
        follow(x.index, {x.phase, x.yielded}, x.verdict);
      },
      [this](const slot_sleeps& x) { on_sleep(x); },
      [this](const slot_asks& x) {
        agent_->on_grant(x);
        obey_agent();
      },
      [this](const freed& x) {
        agent_->on_freed(x.work_ids);
        proceed();
      },
      [this](const wake&) {
        if (agent_ && io_->on_wake()) {
          agent_->tick();
          proceed();
        }
        while (auto index = alarms_.pop_due(clock().now()))
          if (*index == place_alarm)
            on_place(nullptr);
          else
            request_permit(permits_.units[*index]);
        alarms_.arm(this, pool_impl{this});
      });
  }

  void on_exit() override {
    if (agent_)
      if (auto ops = agent_->leave_operations(); !ops.empty())
        post_anon(io_->store(), store_request{std::move(ops)});
    if (place_request_.ticket != 0)
      post_anon(shared_->lease, cancel_acquire{place_request_.ticket});
    agent_.reset();
    io_.reset();
    // Not an exit message: it would end a SLOT before its worker, or before the
    // answer to its acquire, and nobody would give back what that brings.
    for (auto& x : slots_) {
      if (x.actor)
        post_anon(x.actor, slot_stop{});
      for (auto& call : x.leaving)
        if (call->promise.pending())
          call->promise.deliver(fail(ec::cancelled, "the pool actor ended"));
    }
    slots_.clear();
    alarms_.clear();
    if (running_)
      promise_.deliver(fail(ec::cancelled, "the pool actor ended"));
    // The promise holds a reference to this actor.
    promise_ = {};
    shared_.reset();
  }

private:
  /// A call to remove_work that is not answered yet.
  struct removal {
    caf::typed_response_promise<removed_work> promise;
    removed_work count;
    std::size_t missing = 0;
  };

  /// The SLOT of the unit with the same index in `permits_`. An index stays the
  /// same while its unit is in the pool.
  struct slot_entry {
    slot_impl actor;
    /// Not empty while it is being removed.
    std::vector<std::shared_ptr<removal>> leaving;
    /// It was added again before its removal had ended.
    bool returns = false;
    /// The place of its attempt and its run.
    std::shared_ptr<place> seat;
  };

  /// In `alarms_`: the pause after a failed request for a place.
  static constexpr auto place_alarm = std::numeric_limits<std::uint32_t>::max();

  void run(caf::typed_response_promise<pool_result> promise) {
    running_ = true;
    stopping_ = false;
    place_repeats_ = make_repeats();
    alive_ = 0;
    alarms_.clear();
    promise_ = std::move(promise);
    if (agent_) {
      if (!std::exchange(subscribed_, true))
        post(this, watch_freed{freed_sink{pool_impl{this}}}).send(io_->store());
      agent_->start();
    }
    for (auto& x : permits_.units) {
      if (x.id != nullptr) {
        ++alive_;
        start_slot(x.index);
      }
    }
  }

  void stop(stop_mode how) {
    stopping_ = true;
    // First, so that the others make room for its units.
    if (agent_)
      agent_->stop();
    if (how == stop_mode::now)
      place_repeats_->is_given_up = true;
    alarms_.clear();
    if (std::exchange(is_place_delayed_, false))
      place_request_.ticket = 0;
    for (auto& x : slots_)
      if (x.actor)
        post(this, slot_stop{how}).send(x.actor);
    finish_if_all_ended();
  }

  void wind_down(const caf::error& reason) {
    if (!reason || exit_reason_)
      return;
    exit_reason_ = reason;
    if (running_)
      stop(stop_mode::stop);
    else if (!place_repeats_)
      quit(reason); // It has never run.
    else
      finish_if_all_ended();
  }

  bool is_hurried() const {
    return place_repeats_->is_given_up;
  }

  /// Whether an exit still waits for releases that have outlasted their SLOTs.
  bool awaits_releases() {
    if (!exit_reason_ || is_hurried())
      return false;
    if (!std::exchange(has_asked_for_releases_, true))
      after_releases(this, shared_->lease, {}, [this] {
        are_releases_over_ = true;
        finish_if_all_ended();
      });
    return !are_releases_over_;
  }

  caf::error add(const std::vector<std::string>& work_ids) {
    if (auto err = check_work_ids(work_ids))
      return err;
    auto is_in = [this](const std::string& work_id) {
      auto pos = permits_.index_of.find(work_id);
      if (pos == permits_.index_of.end())
        return false;
      auto& x = slots_[pos->second];
      return x.leaving.empty() || x.returns;
    };
    for (auto& work_id : work_ids)
      if (is_in(work_id))
        return fail(ec::pool_duplicate_work_id,
                    "work ID " + printable(work_id) + " is already in the pool",
                    ec::config_invalid);
    for (auto& work_id : work_ids)
      put(work_id);
    return {};
  }

  void put(const std::string& work_id) {
    if (auto pos = permits_.index_of.find(work_id);
        pos != permits_.index_of.end()) {
      // It is on its way out.
      slots_[pos->second].returns = true;
      return;
    }
    auto index = static_cast<std::uint32_t>(slots_.size());
    if (vacant_.empty()) {
      slots_.emplace_back();
      permits_.units.emplace_back();
    } else {
      index = vacant_.back();
      vacant_.pop_back();
    }
    permits_.units[index]
      = {&permits_.index_of.emplace(work_id, index).first->first, index};
    if (running_ && !stopping_) {
      // All other units had ended, and the pool was about to.
      if (agent_ && agent_->has_finished())
        agent_->start();
      ++alive_;
      start_slot(index);
    }
  }

  caf::result<removed_work> remove(const remove_work& request) {
    for (auto& work_id : request.work_ids)
      if (permits_.index_of.count(work_id) == 0)
        return fail(ec::invalid_argument,
                    "work ID " + printable(work_id) + " is not in the pool");
    auto call = std::make_shared<removal>();
    for (auto& work_id : request.work_ids) {
      auto pos = permits_.index_of.find(work_id);
      if (pos == permits_.index_of.end())
        continue; // A duplicate.
      auto& x = slots_[pos->second];
      if (!x.leaving.empty() && x.leaving.back() == call)
        continue;
      ++call->count.count;
      x.returns = false;
      if (x.actor) {
        ++call->missing;
        x.leaving.push_back(call);
        permits_.step(permits_.units[pos->second],
                      unit_events::withdraw{request.how});
        post(this, slot_stop{request.how}).send(x.actor);
      } else {
        erase(pos->second);
      }
    }
    if (call->missing == 0)
      return call->count;
    call->promise = make_response_promise<removed_work>();
    return call->promise;
  }

  /// Makes room for another unit.
  void erase(std::uint32_t index) {
    auto work_id = *std::exchange(permits_.units[index], {}).id;
    slots_[index] = {};
    permits_.index_of.erase(work_id);
    vacant_.push_back(index);
  }

  void start_slot(std::uint32_t index) {
    auto& x = slots_[index];
    auto& unit = permits_.units[index];
    x.actor = spawn<slot>(
      *unit.id, index, slot_keeper{pool_impl{this}},
      agent_ ? slot_admission{pool_impl{this}} : slot_admission{}, shared_);
    watches_.add(this, x.actor,
                 [this, index](const caf::error&) { on_slot_down(index); });
    permits_.open(unit);
    if (agent_)
      unit.added = io_->now();
    request_permit(unit);
  }

  void follow(std::uint32_t index, unit_events::follow report,
              run_verdict verdict) {
    permits_.step(permits_.units[index], report);
    if (agent_) {
      agent_->on_verdict(permits_.units[index], verdict);
      agent_->review(permits_.units[index]);
    }
    auto& seat = slots_[index].seat;
    if (seat && report.phase == unit_phase::running)
      seat->is_used = true;
    auto is_over = report.phase == unit_phase::resting
                   || permits_.units[index].state.has_ended();
    hand_out_permits(is_over ? std::move(seat) : nullptr);
  }

  void on_sleep(const slot_sleeps& x) {
    follow(x.index, {unit_phase::resting}, x.verdict);
    if (stopping_ || permits_.units[x.index].state.stop)
      return;
    if (agent_ && !agent_->on_sleep(x)) {
      hand_out_permits();
    } else if (x.pause == duration::zero()) {
      request_permit(permits_.units[x.index]);
    } else {
      alarms_.set(x.index, clock().now() + x.pause);
      alarms_.arm(this, pool_impl{this});
    }
  }

  void request_permit(fleet::unit& x) {
    if (x.state.phase != unit_phase::resting)
      return;
    if (agent_)
      agent_->admit(x);
    else
      permits_.step(x, unit_events::queue{});
    hand_out_permits();
  }

  /// With a semaphore, each permit takes a place: `seat`, or a new one.
  void hand_out_permits(std::shared_ptr<place> seat = nullptr) {
    obey_agent();
    // After a run, other waiters have their turn.
    if (seat
        && (seat->is_used || !seat->held.window->held() || stopping_
            || !permits_.has_next()))
      vacate(*std::exchange(seat, nullptr));
    while (!stopping_ && permits_.has_next()) {
      if (shared_->needs_place && !seat)
        return request_place();
      auto* x = permits_.next();
      auto& entry = slots_[x->index];
      entry.seat = std::exchange(seat, nullptr);
      post(this, slot_go{x->state.waits,
                         agent_ ? agent_->rule_for(*x) : backend::due_rule{},
                         entry.seat})
        .send(entry.actor);
    }
    if (place_request_.ticket != 0 && !is_place_delayed_)
      post(this, cancel_acquire{place_request_.ticket}).send(shared_->lease);
  }

  /// The POOL outlasts the release, since its process may end with it.
  void vacate(place& seat) {
    if (seat.lapses)
      return;
    ++vacating_;
    auto go_on = [this] {
      --vacating_;
      finish_if_all_ended();
    };
    auto release = seat.take_release();
    release.repeats = place_repeats_;
    post(this, std::move(release))
      .request(shared_->lease, shared_->timing.cleanup)
      .then([go_on](const confirmation&) { go_on(); },
            [go_on](const caf::error&) { go_on(); });
  }

  void request_place() {
    if (place_request_.ticket != 0)
      return;
    place_request_.ticket = shared_->random->next() | 1;
    post(this, place_request_)
      .request(shared_->lease, caf::infinite)
      .then(
        [this](grant& won) {
          on_place(std::make_shared<place>(shared_->lease, std::move(won)));
        },
        [this](const caf::error& err) {
          if (stopping_ || (err == ec::cancelled && !lease_is_gone_))
            return on_place(nullptr);
          auto pause = shared_->timing.idle;
          shared_->observer->on_slot_backoff(
            place_request_.work_id, {}, code_of(err), detail_of(err), pause);
          is_place_delayed_ = true;
          alarms_.set(place_alarm, clock().now() + pause);
          alarms_.arm(this, pool_impl{this});
        });
  }

  void on_place(std::shared_ptr<place> seat) {
    place_request_.ticket = 0;
    is_place_delayed_ = false;
    hand_out_permits(std::move(seat));
    finish_if_all_ended();
  }

  void obey_agent() {
    if (agent_)
      for (auto& each : agent_->take_orders())
        std::visit([this](auto& x) { this->obey(x); }, each);
  }

  void obey(const fleet::orders::revive& order) {
    auto& work_id = order.work_id;
    auto pos = permits_.index_of.find(work_id);
    if (pos == permits_.index_of.end() || stopping_ || slots_[pos->second].actor
        || permits_.units[pos->second].state.phase != unit_phase::dead)
      return;
    ++alive_;
    start_slot(pos->second);
    agent_->follow_trigger(work_id);
  }

  // If an observer throws in the slot, CAF 1.1 would end a named sender too.
  void obey(const fleet::orders::recall& x) {
    post_anon(slots_[x.index].actor, slot_recall{ec::lease_held});
  }

  void obey(fleet::orders::answer& x) {
    answer_grant(slots_[x.index].actor, std::move(x.start), std::move(x.why));
  }

  void obey(fleet::orders::interrupt& x) {
    post_anon(slots_[x.index].actor, std::move(x.what));
  }

  void obey(fleet::orders::hint& x) {
    post(this, freed{std::move(x.work_ids)})
      .send(caf::actor_cast<freed_sink>(shared_->lease));
  }

  void proceed() {
    hand_out_permits();
    finish_if_all_ended();
  }

  void on_slot_down(std::uint32_t index) {
    auto& x = slots_[index];
    x.actor = nullptr;
    // A new slot must not inherit its pause or its place in the queue.
    alarms_.clear(index);
    auto& unit = permits_.units[index];
    unit.has_slot = false;
    if (auto seat = std::exchange(x.seat, nullptr))
      vacate(*seat);
    if (agent_)
      agent_->forget(unit);
    auto has_crashed = !unit.state.has_ended();
    if (has_crashed)
      permits_.step(unit, unit_events::follow{unit_phase::stopped});
    auto calls = std::exchange(x.leaving, {});
    auto returns = std::exchange(x.returns, false);
    for (auto& call : calls)
      if (--call->missing == 0)
        call->promise.deliver(call->count);
    if (!calls.empty() && !returns) {
      --alive_;
      erase(index);
    } else if (!stopping_
               && (has_crashed
                   || (returns && unit.state.phase == unit_phase::stopped))) {
      // The unit was added again and has not retired or died since; or its slot
      // crashed, for example in an observer, and the unit must not be orphaned.
      start_slot(index);
      return;
    } else {
      --alive_;
    }
    proceed();
  }

  void finish_if_all_ended() {
    if (!running_ && exit_reason_ && !awaits_releases())
      return quit(exit_reason_);
    if (!running_ || alive_ > 0 || (permits_.index_of.empty() && !stopping_))
      return;
    if (place_request_.ticket != 0 || vacating_ > 0 || awaits_releases()
        || (agent_ && !agent_->finish(is_hurried())))
      return;
    if (exit_reason_)
      return quit(exit_reason_);
    running_ = false;
    pool_result result;
    for (auto& x : permits_.units) {
      result.retired += x.state.phase == unit_phase::retired ? 1 : 0;
      result.dead += x.state.phase == unit_phase::dead ? 1 : 0;
    }
    // One that has no caller would keep this actor alive after its delivery.
    auto promise = std::exchange(promise_, {});
    if (lease_is_gone_)
      promise.deliver(gone_error());
    else if (result.dead > 0 && result.dead == permits_.index_of.size())
      promise.deliver(fail(ec::pool_all_slots_dead));
    else
      promise.deliver(result);
  }

  fleet::dispatcher permits_;
  std::optional<fleet::actor_port<pool_impl>> io_;
  /// Absent if the pool is no member of a fleet.
  std::optional<fleet::agent> agent_;
  bool subscribed_ = false;
  /// Its ticket is set from the request until the next may be made.
  acquire_request place_request_;
  bool is_place_delayed_ = false;
  std::size_t vacating_ = 0;
  /// For the releases of places. stop_mode::now gives them up.
  repeats_ptr place_repeats_;
  std::shared_ptr<const slot_options> shared_;
  watches watches_;
  std::vector<slot_entry> slots_;
  /// Indexes without a unit.
  std::vector<std::uint32_t> vacant_;
  std::uint32_t alive_ = 0;
  bool running_ = false;
  bool stopping_ = false;
  bool lease_is_gone_ = false;
  /// Set by an exit message.
  caf::error exit_reason_;
  bool has_asked_for_releases_ = false;
  bool are_releases_over_ = false;
  caf::typed_response_promise<pool_result> promise_;
  alarms<std::uint32_t> alarms_;
};

pool_actor spawn_fixed_pool(caf::actor_system& sys, pool_options options) {
  return pool_actor{sys.spawn<pool>(std::move(options))};
}

} // namespace leasehold::internal
