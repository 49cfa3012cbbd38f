// SPDX-License-Identifier: Apache-2.0
//
// The scene "entities": all processes send requests to a few entities, and
// perhaps to a singleton. Every process but the first also serves these.
// Requests set, move and cancel alarms.
#include "leasehold/entities.hpp"
#include "leasehold/entity_records/shards.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/worker.hpp"

#include "simulation/bugs.hpp"
#include "simulation/entity_calls.hpp"
#include "simulation/peer_network.hpp"
#include "simulation/stage.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

namespace {

constexpr const char* singleton_name = "singleton";

/// What the processes of a run have in common.
struct entity_play {
  entity_options options{.type = "n"};
  std::uint64_t entities = 1;
  bool has_singleton = false;
  /// Faults happen until `trouble_until`, and from `healed_at` on each request
  /// must succeed.
  ticks trouble_until = 0;
  ticks healed_at = 0;
  ticks last_call_at = 0;
  /// By entity, the last request that has set or cancelled its alarm.
  std::map<std::string, std::int64_t> last_setter;
  /// How far the store's clock may be set back in all.
  std::int64_t clock_back_us = 0;
  entity_history story;
  simulated_peers::address_book addresses;
};

class listing_entity : public caf::event_based_actor {
public:
  listing_entity(caf::actor_config& cfg, assignment job, site* at,
                 entity_play* play)
    : caf::event_based_actor(cfg), job_(std::move(job)), at_(*at), play_(*play),
      state_(job_.found.state.value_or("")) {
    end_with(this, job_.hold);
    at_.own(address());
  }

protected:
  caf::behavior make_behavior() override {
    at_.note(mark_kind::begin, job_.tok);
    return {[this](std::int64_t id) { return handle(id); },
            [this](const entity_alarm& x) { return wake_up(x); }};
  }

  void on_exit() override {
    at_.note(mark_kind::end, job_.tok);
    job_ = {};
  }

private:
  caf::result<std::int64_t> handle(std::int64_t id) {
    if (at_.is_dead)
      return caf::delegated<std::int64_t>{};
    play_.story.delivered.push_back(id);
    at_.note(mark_kind::wrote, job_.tok);
    at_.note_window(job_.tok, *job_.window);
    if (!entity_id(job_).empty() && at_.outside.now() < 50 * second
        && at_.luck.chance(0.5))
      change_alarm(id);
    if (at_.outside.now() < play_.trouble_until && at_.luck.chance(0.01)) {
      // The entity fails, or else it hangs.
      if (at_.luck.chance(0.8))
        quit(fail(ec::work_failed));
      return caf::delegated<std::int64_t>{};
    }
    if (at_.luck.chance(0.01) && at_.outside.now() < play_.trouble_until)
      finish(this, job_, succeeded());
    auto reply = apply_request(state_, id);
    if (planted != bug::reply_comes_before_the_store)
      return store_then(this, job_, state_, reply);
    checkpoint(this, job_, state_).then([](const confirmation&) {});
    return reply;
  }

  void change_alarm(std::int64_t id) {
    auto& story = play_.story;
    auto before = story.alarm_setter(state_);
    auto now = entity_now(job_);
    auto last
      = entity_time{duration{before < 0 ? 0 : story.alarm_times[before]}};
    // Leave an alarm unchanged if it is due and has not fired, so that the
    // checker notices if it gets lost.
    if (last <= now && !story.has_alarm_come(before))
      return;
    play_.last_setter[entity_id(job_)] = id;
    story.alarm_times[id] = 0;
    if (at_.luck.chance(0.1))
      return cancel_entity_alarm(job_);
    auto when = last > now && at_.luck.chance(0.7)
                  ? last + duration{at_.luck.between(0, 200'000)}
                  : now + duration{at_.luck.between(0, 4'000'000)};
    story.alarm_times[id]
      = set_entity_alarm(job_, when).time_since_epoch().count();
  }

  caf::result<void> wake_up(const entity_alarm& x) {
    if (at_.is_dead)
      return caf::delegated<void>{};
    auto fails = x.attempt < 3 && at_.outside.now() < play_.trouble_until
                 && at_.luck.chance(0.2);
    auto set_by = play_.story.alarm_setter(state_);
    // The store's clock may have been set back since the actor that fired this
    // alarm read it. Allow for that, so that the alarm does not look early.
    auto store_us = at_.outside.store_time();
    store_us = std::clamp(x.due_us, store_us, store_us + play_.clock_back_us);
    play_.story.alarms.push_back(
      {set_by, set_by != play_.last_setter[entity_id(job_)], store_us, !fails});
    if (fails && at_.luck.chance(0.5))
      return fail(ec::work_failed);
    if (fails)
      quit(fail(ec::work_failed));
    return caf::unit;
  }

  assignment job_;
  site& at_;
  entity_play& play_;
  std::string state_;
};

/// Sends bursts of requests, and stops the entities of its process in the end.
class entity_caller : public caf::event_based_actor {
public:
  entity_caller(caf::actor_config& cfg, site& at, entity_play& play,
                region_actor region, caf::actor singleton)
    : caf::event_based_actor(cfg), at_(at), play_(play),
      region_(std::move(region)), singleton_(std::move(singleton)),
      answers_(internal::inbox::make(
        system(), [&at, &play](auto&, internal::envelope& got, auto*) {
          if (at.is_dead)
            return;
          auto& x = note_answer(play.story, got, at.outside.at());
          x.must_succeed = x.must_succeed && !at.stopping;
        })) {
    // nop
  }

protected:
  caf::behavior make_behavior() override {
    burst();
    return {[this](int) { burst(); },
            [this](const std::string&) {
              auto is_hurried = at_.outside.now() < play_.trouble_until
                                && at_.luck.chance(0.2);
              post(this,
                   stop_entities{is_hurried ? stop_mode::now : stop_mode::stop})
                .request(region_, caf::infinite)
                .then([this](entities_stopped) { quit(); });
            }};
  }

  void on_exit() override {
    --at_.users;
    region_ = nullptr;
    singleton_ = nullptr;
  }

private:
  void burst() {
    auto& outside = at_.outside;
    if (at_.is_dead || at_.stopping || outside.now() > play_.last_call_at)
      return;
    play_.story.alarms_until_us = outside.store_time();
    if (at_.luck.chance(0.2))
      target_ = at_.luck.below(play_.entities);
    auto is_single = play_.has_singleton && target_ == 0;
    auto id = std::to_string(target_);
    for (auto n = at_.luck.between(1, 2); n > 0; --n) {
      // The deadline allows for a sender's clock that is slow by one percent.
      play_.story.calls.push_back(
        {outside.name_of(at_.me),
         is_single ? singleton_name : fleet::entity_work_id("n", id),
         outside.at(), outside.at() + play_.options.timeout.count() / 50 * 51,
         outside.now() >= play_.healed_at});
      send_call(is_single ? singleton_ : entity(region_, id), answers_,
                play_.story.calls.size() - 1);
    }
    post(this, 1)
      .delay(
        duration{at_.luck.between(1, at_.luck.chance(0.5) ? 20'000 : 800'000)})
      .send(caf::actor{this});
  }

  site& at_;
  entity_play& play_;
  region_actor region_;
  caf::actor singleton_;
  caf::strong_actor_ptr answers_;
  std::uint64_t target_ = 0;
};

class entity_program : public node_program {
public:
  entity_program(entity_play& play, std::size_t place)
    : play_(play), place_(place) {
    // nop
  }

  peers_ptr open_peers(caf::actor_system& sys, site& at) override {
    return peers_ = std::make_shared<simulated_peers>(
             sys, at.outside, place_, at.luck.split(), play_.addresses);
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto options = play_.options;
    options.lease = lease;
    options.observer = stream_events_to({});
    options.random = std::make_shared<dice_source>(at.luck.split());
    if (place_ > 0)
      options.make = worker_of<listing_entity>(&at, &play_);
    auto region = *spawn_entities(sys, options);
    at.own(region.address());
    std::vector<caf::actor> users{sys.spawn<entity_caller>(
      at, play_, region, *reach(sys, lease, singleton_name, options.timeout))};
    if (place_ > 0 && play_.has_singleton) {
      auto pool = *spawn_pool(sys, {lease,
                                    {singleton_name},
                                    reachable(options.make),
                                    {.grace = at.ttl},
                                    0,
                                    nullptr,
                                    options.random});
      at.own(pool.address());
      users.push_back(spawn_pool_user(sys, at, pool, {singleton_name}, 0));
    }
    return users;
  }

  void on_death() override {
    std::exchange(peers_, nullptr)->leave();
  }

private:
  entity_play& play_;
  std::size_t place_;
  std::shared_ptr<simulated_peers> peers_;
};

void plan_restarts(plan& what, ticks until) {
  for (auto at = 3 * second; at < until;
       at += what.luck.between(2 * second, 8 * second))
    what.faults.push_back(
      {fault_kind::restart, at, 0, what.luck.below(what.nodes.size())});
}

void plan_trouble(plan& what, entity_play& play) {
  auto& luck = what.luck;
  auto ttl = what.ttl.count() * microsecond;
  play.trouble_until = 60 * second;
  play.options.timeout = std::chrono::seconds{luck.chance(0.5) ? 3 : 10};
  what.add_faults(luck, play.trouble_until, 3);
  // Leave out the faults that delete states by design.
  std::erase_if(what.faults, [&](const fault& x) {
    return x.kind == fault_kind::forget
           || (x.kind == fault_kind::sweep && play.has_singleton);
  });
  for (auto n = luck.below(5); n > 0; --n) {
    fault x{fault_kind::split, luck.between(2 * second, 50 * second),
            luck.between(millisecond, 10 * second),
            luck.below(what.nodes.size())};
    what.faults.push_back(x);
    x.kind = fault_kind::cut;
    if (luck.chance(0.5))
      what.faults.push_back(x);
  }
  // Requests must succeed again from `healed_at` on. The time after the last
  // fault allows for an acquire that arrives late, for the expiry of its lease,
  // and for an entity that hangs.
  play.healed_at = play.trouble_until + 3 * ttl + 12 * second;
  for (auto& x : what.faults)
    if (x.kind == fault_kind::clock_back)
      play.clock_back_us += x.lasts / microsecond;
  play.healed_at += play.clock_back_us * microsecond;
}

/// Adjusts the deadlines of requests whose sender could not take the answer. A
/// deadline is removed if the sender died, and extended if it was paused.
void excuse_senders(entity_history& calls, const history& story) {
  for (const auto& x : story.marks) {
    if (x.kind != mark_kind::gone && x.kind != mark_kind::resumed)
      continue;
    for (auto& each : calls.calls) {
      if (each.by != x.by || each.due == never || each.sent > x.at)
        continue;
      if (x.kind == mark_kind::gone && x.at <= each.due)
        each.due = never;
      else if (x.kind == mark_kind::resumed && x.since <= each.due)
        each.due += x.at - x.since;
    }
  }
}

} // namespace

run_report simulate_entities(run_options how) {
  plan what{how.seed, how.length};
  auto& luck = what.luck;
  what.ttl = std::chrono::seconds{luck.chance(0.5) ? 2 : 5};
  what.faults.clear();
  entity_play play;
  play.entities = 2 + luck.below(12);
  play.has_singleton = luck.chance(0.5);
  play.options.shards = static_cast<std::uint32_t>(luck.between(1, 8));
  play.options.idle
    = std::chrono::milliseconds{luck.chance(0.5) ? 300 : 20'000};
  what.nodes.assign(3 + luck.below(2), {});
  for (std::size_t i = 0; auto& x : what.nodes) {
    x.holder_id = std::string{static_cast<char>('a' + i)};
    x.ttl = what.ttl;
    x.seed = luck.next();
    x.rate = 1 + static_cast<double>(luck.between(-9, 9)) / 1000;
    x.grace = 2 * internal::default_entity_timeout;
    x.program = std::make_shared<entity_program>(play, i++);
  }
  if (how.seed % 4 == 0)
    plan_restarts(what, 60 * second);
  else
    plan_trouble(what, play);
  play.last_call_at = std::max(play.healed_at, 55 * second) + 5 * second;
  // The stage stops all processes a minute before the end.
  how.length = play.last_call_at + 71 * second;

  auto world = std::make_unique<stage>(how, std::move(what));
  world->run();
  auto result = world->report();
  for (const auto& prefix :
       {fleet::entity_work_id("n", ""), std::string{singleton_name}})
    for (auto& row :
         world->outside().list_now({.prefix = prefix, .with_state = true}).rows)
      play.story.states[row.work_id] = row.state.value_or("");
  excuse_senders(play.story, result.story);
  for (auto& x : check(play.story))
    result.violations.push_back(std::move(x));
  return result;
}

} // namespace leasehold::proof
