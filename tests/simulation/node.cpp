// SPDX-License-Identifier: Apache-2.0
#include "simulation/node.hpp"

#include "leasehold/backend/backend_serializer.hpp"
#include "leasehold/caf_extensions/placement.hpp"
#include "leasehold/caf_extensions/virtual_time.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/lock_actor.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/worker.hpp"

#include "simulation/bugs.hpp"
#include "simulation/fleet_users.hpp"
#include "simulation/users.hpp"
#include "support/observer.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace leasehold::proof {

namespace {

using std::chrono::nanoseconds;

/// The clocks of a process: those of its actors stand still while the machine
/// is suspended, its window clock does not.
class local_clock : public window_clock {
public:
  local_clock(const environment& outside, double rate, ticks ttl)
    : outside_(outside), rate_(rate), ttl_(ttl), start_(outside.now()) {
    // nop
  }

  void sleep(ticks time) {
    asleep_ += time;
  }

  ticks actor_time() const {
    return run(outside_.now() - start_ - asleep_);
  }

  /// True time at which the clock of the actors shows `x`.
  ticks when(ticks x) const {
    auto time = static_cast<ticks>(std::ceil(static_cast<double>(x) / rate_));
    // Rounding must not put it too early, or the timer would never fire. After
    // a hundred days, a double is off by more than one tick.
    do
      ++time;
    while (run(time) < x);
    return start_ + asleep_ + time;
  }

  window_time now() const noexcept override {
    // Far from zero, and different in each process.
    auto x = nanoseconds{start_ * 7 + run(outside_.now() - start_)};
    if (planted == bug::clock_stops_in_suspend)
      return nanoseconds{start_ * 7 + actor_time()};
    if (planted == bug::clock_is_the_wall)
      return x - nanoseconds{x.count() / (ttl_ * 10) * ttl_};
    return x;
  }

  /// The end of a window on the clock of the history.
  instant end_of(const lease_window& x) const {
    auto left = static_cast<double>(x.until_end().count()) / rate_;
    return outside_.instant_of(outside_.now() + static_cast<ticks>(left));
  }

private:
  ticks run(ticks time) const {
    return static_cast<ticks>(static_cast<double>(time) * rate_);
  }

  const environment& outside_;
  double rate_;
  ticks ttl_;
  ticks start_;
  ticks asleep_ = 0;
};

/// Where the answers of the store wait for their process.
struct mailroom {
  struct letter {
    std::uint64_t id;
    std::vector<backend::outcome> outcomes;
  };

  std::vector<letter> arrived;
  std::vector<std::pair<std::uint64_t, backend::listing>> listed;
  std::vector<std::string> freed;
  /// Null before the start and after the end.
  internal::backend_impl owner;

  void ring() {
    if (owner)
      post_anon(owner, internal::flush{});
  }
};

/// In the place of the BACKEND: the driver, and the network behind it.
class line : public internal::backend_impl::base,
             public internal::shares<const internal::store_facts> {
public:
  line(caf::actor_config& cfg, environment& outside, std::size_t me,
       std::shared_ptr<mailroom> mail, bool is_in_memory)
    : internal::backend_impl::base(cfg),
      internal::shares<const internal::store_facts>{
        {.is_in_memory = is_in_memory}},
      outside_(outside), me_(me), mail_(std::move(mail)) {
    // nop
  }

protected:
  behavior_type make_behavior() override {
    return {
      [this](store_request& x) -> caf::result<store_reply> {
        auto promise = make_response_promise<store_reply>();
        auto id = ++last_id_;
        waiting_.emplace(id, promise);
        outside_.send(me_, std::move(x.ops),
                      [id, mail = mail_](std::vector<backend::outcome>& got) {
                        mail->arrived.push_back({id, std::move(got)});
                        mail->ring();
                      });
        return promise;
      },
      [this](const list_request& x) -> caf::result<backend::listing> {
        auto id = ++last_id_;
        outside_.list(me_, x.query, [id, mail = mail_](backend::listing& got) {
          mail->listed.emplace_back(id, std::move(got));
          mail->ring();
        });
        return listing_[id] = make_response_promise<backend::listing>();
      },
      [](const sweep_request&) -> caf::result<backend::sweep_result> {
        return backend::sweep_result{};
      },
      [this](const watch_freed& x) { listeners_.push_back(x.whom); },
      [this](const internal::flush&) {
        for (auto& x : std::exchange(mail_->arrived, {}))
          if (auto node = waiting_.extract(x.id))
            node.mapped().deliver(store_reply{std::move(x.outcomes)});
        for (auto& [id, got] : std::exchange(mail_->listed, {}))
          listing_.extract(id).mapped().deliver(std::move(got));
        auto ids = std::exchange(mail_->freed, {});
        if (!ids.empty())
          for (auto& whom : listeners_)
            post(this, freed{ids}).send(whom);
      },
      [](const internal::wake&) {},
    };
  }

  void on_exit() override {
    mail_->owner = nullptr;
    listeners_.clear();
    waiting_.clear();
    // Whoever shares a listing among actors lives until it is answered.
    for (auto& [id, promise] : std::exchange(listing_, {}))
      promise.deliver(fail(ec::unavailable, "the store's actor ended"));
  }

private:
  environment& outside_;
  std::size_t me_;
  std::shared_ptr<mailroom> mail_;
  std::unordered_map<std::uint64_t, caf::typed_response_promise<store_reply>>
    waiting_;
  std::unordered_map<std::uint64_t,
                     caf::typed_response_promise<backend::listing>>
    listing_;
  std::vector<freed_sink> listeners_;
  std::uint64_t last_id_ = 0;
};

class note_losses : public leasehold::test::observer {
public:
  explicit note_losses(site& at) : at_(at) {
    // nop
  }

  void hear(const event_view& x) override {
    if (x.kind == event_kind::lost) {
      at_.note(mark_kind::lost, x.tok);
      auto pos = at_.stop_tokens.find({x.tok.work_id(), x.tok.number()});
      if (pos != at_.stop_tokens.end() && !pos->second.stop_requested())
        at_.outside.complain("stop-token", x.tok.work_id(),
                             "it was lost, and its work has not been told");
    }
  }

private:
  site& at_;
};

class note_slots : public leasehold::test::observer {
public:
  explicit note_slots(site& at) : at_(at) {
    // nop
  }

  void hear(const event_view& x) override {
    if (x.kind == event_kind::slot_retired) {
      at_.done.insert(x.tok.work_id());
      at_.note(mark_kind::retired, x.tok);
    } else if (x.kind == event_kind::slot_dead) {
      at_.done.insert(std::string{x.work_id});
      at_.outside.note(mark_kind::retired, at_.me, std::string{x.work_id});
    }
  }

private:
  site& at_;
};

class note_leaders : public leasehold::test::observer {
public:
  explicit note_leaders(site& at) : at_(at) {
    // nop
  }

  void hear(const event_view& x) override {
    if (x.kind == event_kind::elected)
      at_.note(mark_kind::elected, x.tok);
    else if (x.kind == event_kind::leader_lost)
      at_.note(mark_kind::deposed, x.tok);
    else if (x.kind == event_kind::relinquished)
      at_.note(mark_kind::relinquished, x.tok);
  }

private:
  site& at_;
};

class real_node : public node,
                  private detail::test_engine<caf::id_block::leasehold> {
public:
  real_node(environment& outside, std::size_t place, std::string name,
            node_plan plan)
    : outside_(outside), plan_(std::move(plan)),
      clock_(outside, plan_.rate, plan_.ttl.count() * microsecond),
      actor_start_(engine::now()),
      mail_(std::make_shared<mailroom>()), site_{outside, dice{plan_.seed},
                                                 plan_.ttl} {
    site_.me = outside.join(place, std::move(name),
                            [mail = mail_](const std::string& work_id) {
                              mail->freed.push_back(work_id);
                              mail->ring();
                            });
    site_.end_of = [this](const lease_window& x) { return clock_.end_of(x); };
    none_ = alive();
    if (plan_.has_load)
      site_.take_time = [this](duration time) {
        if (outside_.now() < plan_.calm)
          occupy(time.count() * microsecond);
      };
    auto store
      = internal::spawn_placed<line>(sys, internal::own_thread, outside_,
                                     site_.me, mail_, plan_.has_clock_of_store);
    mail_->owner = internal::backend_impl{store};
    own(store);
    spawn_actors(backend_actor{mail_->owner});
  }

  ~real_node() override {
    crash();
  }

  bool can_run() override {
    return is_occupied() ? !jobs_with_threads().empty() : has_job();
  }

  void step(std::uint64_t pick) override {
    set_time(local_now());
    if (is_occupied()) {
      auto able = jobs_with_threads();
      pick = able[pick % able.size()];
    }
    engine::step(pick);
  }

  ticks next_timer() override {
    auto due = engine::next_timer();
    auto free = is_occupied() ? occupied_until_ : never;
    if (!due)
      return free;
    return std::min(free,
                    clock_.when(nanoseconds{*due - actor_start_}.count()));
  }

  void occupy(ticks time) override {
    auto until = outside_.now() + time;
    if (!can_starve() || site_.stopping || until <= occupied_until_)
      return;
    occupied_until_ = until;
    // Its workers cannot end meanwhile.
    outside_.story().marks.push_back({mark_kind::resumed,
                                      outside_.instant_of(until),
                                      outside_.name_of(site_.me),
                                      {},
                                      0,
                                      outside_.at(),
                                      0});
  }

  void fire_timers() override {
    set_time(local_now());
    for (auto due = engine::next_timer(); due && *due <= local_now();
         due = engine::next_timer())
      fire_next_timer();
  }

  void slept(ticks time) override {
    clock_.sleep(time);
  }

  void stop() override {
    site_.stopping = true;
    occupied_until_ = 0;
    for (auto& user : users_)
      post_anon(user, std::string{"stop"});
    users_.clear();
  }

  ticks stop_limit() const override {
    // Grace, three steps of half a second, final state and release, slack; and
    // no less than a store may take.
    return plan_.grace.count() * microsecond + 15 * second;
  }

  bool ended() override {
    if (site_.users == 0 && site_.stopping && !end_all_)
      end_everything(caf::exit_reason::user_shutdown);
    return end_all_ && alive() == none_;
  }

  std::vector<std::string> wants() const override {
    std::vector<std::string> result;
    if (!site_.stopping && plan_.max_held == 0)
      for (auto& x : plan_.units)
        if (site_.done.count(x) == 0 && x != site_.away)
          result.push_back(x);
    return result;
  }

  std::size_t crash() override {
    outside_.leave(site_.me);
    if (!std::exchange(site_.is_dead, true) && plan_.program)
      plan_.program->on_death();
    end_everything(caf::exit_reason::kill);
    // What is left waits for something that does not come any more.
    for (int i = 0; i < 10'000 && alive() != none_; ++i) {
      while (engine::step())
        ;
      end_everything(caf::exit_reason::kill);
      while (engine::next_timer() && !has_job())
        fire_next_timer();
    }
    while (engine::step())
      ;
    drop_timers();
    while (engine::step())
      ;
    auto left = alive() - none_;
    if (left > 0)
      sys.await_actors_before_shutdown(false);
    return left;
  }

private:
  using engine = detail::test_engine<caf::id_block::leasehold>;

  bool is_occupied() const {
    return outside_.now() < occupied_until_;
  }

  std::vector<std::uint64_t> jobs_with_threads() {
    return find_jobs([](auto* job) {
      auto* tag = dynamic_cast<internal::placement_tag*>(job);
      return tag != nullptr && !tag->needs_scheduler;
    });
  }

  caf::actor_clock::time_point local_now() const {
    return actor_start_
           + std::chrono::duration_cast<caf::actor_clock::duration_type>(
             nanoseconds{clock_.actor_time()});
  }

  template <class Handle>
  void own(const Handle& what) {
    site_.own(what.address());
  }

  void add_user(caf::actor user) {
    ++site_.users;
    users_.push_back(user);
    own(user);
  }

  void end_everything(caf::exit_reason why) {
    end_all_ = true;
    users_.clear();
    mail_->owner = nullptr;
    for (auto& addr : std::exchange(site_.owned, {}))
      caf::anon_send_exit(addr, why);
  }

  void spawn_actors(const backend_actor& store) {
    auto randomness
      = [this] { return std::make_shared<dice_source>(site_.luck.split()); };
    lease_options how;
    how.holder_id = plan_.holder_id;
    how.ttl = plan_.ttl;
    if (planted == bug::no_margin)
      how.margin = duration::zero();
    how.observer = std::make_shared<note_losses>(site_);
    how.on_release_wait = [](const std::string&) {};
    how.clock = &clock_;
    how.random = randomness();
    if (plan_.program)
      how.peers = plan_.program->open_peers(sys, site_);
    auto lease = *spawn_lease(sys, store, std::move(how));
    own(lease);
    if (plan_.program)
      for (auto& user : plan_.program->spawn_users(sys, site_, lease))
        add_user(user);
    if (!plan_.units.empty()) {
      pool_options pool;
      pool.lease = lease;
      pool.work_ids = plan_.units;
      pool.work = plan_.book != nullptr ? steady_work(site_, *plan_.book)
                                        : simulated_work(site_);
      pool.fleet = plan_.fleet;
      pool.timing.idle = plan_.idle;
      pool.timing.rerun = plan_.rerun;
      pool.afresh = false;
      pool.timing.backoff = plan_.backoff;
      pool.timing.grace = plan_.grace;
      pool.max_held = plan_.max_held;
      pool.observer = std::make_shared<note_slots>(site_);
      pool.random = randomness();
      auto hdl = *spawn_pool(sys, std::move(pool));
      own(hdl);
      add_user(spawn_pool_user(sys, site_, hdl, plan_.units, plan_.calm));
    }
    if (!plan_.elections.empty()) {
      leader_options leader;
      leader.lease = lease;
      leader.work = simulated_work(site_);
      leader.obeys_wishes = plan_.fleet.enabled;
      leader.idle = plan_.idle;
      leader.backoff = plan_.backoff;
      leader.grace = plan_.grace;
      leader.observer = std::make_shared<note_leaders>(site_);
      leader.random = randomness();
      auto hdl = *spawn_leader(sys, std::move(leader));
      own(hdl);
      for (auto& name : plan_.elections)
        add_user(spawn_candidate(sys, site_, hdl, name));
    }
    if (plan_.has_cron) {
      runner_options runner;
      runner.lease = lease;
      runner.work = steady_work(site_, *plan_.book);
      runner.random = randomness();
      runner.afresh = false;
      auto hdl = *spawn_runner(sys, std::move(runner));
      own(hdl);
      own(spawn_cron(sys, site_, *plan_.book, hdl, plan_.cron_delay));
    }
    for (auto& name : plan_.locks) {
      lock_settings settings;
      settings.expiration = plan_.ttl;
      settings.poll = plan_.idle;
      settings.random = randomness();
      auto hdl = *spawn_lock(sys, lease, name, std::move(settings));
      own(hdl);
      add_user(spawn_lock_user(sys, site_, hdl));
    }
    for (auto& name : plan_.by_hand)
      add_user(spawn_lease_user(sys, site_, lease, name));
  }

  environment& outside_;
  node_plan plan_;
  local_clock clock_;
  caf::actor_clock::time_point actor_start_;
  std::shared_ptr<mailroom> mail_;
  site site_;
  std::size_t none_ = 0;
  ticks occupied_until_ = 0;
  bool end_all_ = false;
  std::vector<caf::actor> users_;
};

} // namespace

bool can_starve() {
  return detail::test_engine<caf::id_block::leasehold>::knows_jobs;
}

std::unique_ptr<node> start_node(environment& outside, std::size_t place,
                                 std::string name, node_plan plan) {
  return std::make_unique<real_node>(outside, place, std::move(name),
                                     std::move(plan));
}

} // namespace leasehold::proof
