// SPDX-License-Identifier: Apache-2.0
//
// Tests `leasehold check`. The pools' lists of units are edited by reloads and
// deploys, two pools get the same unit, and machines are lost for good. Each
// second, what `check` would say is compared with what the workers have done.
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/unit/reporter.hpp"
#include "leasehold/worker.hpp"

#include "simulation/stage.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class operator_session : public backend::store {
public:
  explicit operator_session(environment& outside) : outside_(outside) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    return outside_.execute_now(ops);
  }

  backend::listing list(const backend::list_query& query) override {
    return outside_.list_now(query);
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return {};
  }

private:
  environment& outside_;
};

class check_scene : public node_program {
public:
  explicit check_scene(std::uint64_t seed) : luck_(dice{seed}.next()) {
    // nop
  }

  run_report play(const run_options& how) {
    make_lists();
    stage world{how, make_plan()};
    world_ = &world;
    for (int i = 0; i < events; ++i) {
      watch(40 * second + luck_.between(0, 10 * second));
      disturb();
    }
    watch(40 * second);
    machines_.back().file = machines_.back().running = {"own"};
    watch(80 * second);
    if (std::ranges::any_of(machines_, &machine::is_gone))
      declare_losses();
    if (auto why = alarm(); !why.empty())
      world.complain("check", {}, "the fleet has healed, but " + why);
    return world.report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto place = static_cast<std::size_t>(at.outside.name_of(at.me)[5] - '0');
    auto& own = machines_.at(place);
    own.running = own.file;
    pool_options options;
    options.lease = lease;
    options.work_ids = own.file;
    options.fleet = {.name = pool_of(place), .share = share_};
    options.fleet.places = place < members && has_semaphore_ ? 2 : 0;
    options.timing.rerun = rerun;
    options.afresh = false;
    options.random = std::make_shared<dice_source>(at.luck.split());
    options.work = worker_from(
      [this, &at, place](caf::event_based_actor* self, const assignment& job) {
        at.own(self->address());
        if (!at.is_dead)
          ran_at_[{pool_of(place), job.tok.work_id()}] = at.outside.now();
        finish(self, job, succeeded("done"));
        return caf::behavior{};
      });
    auto pool = *spawn_pool(sys, std::move(options));
    at.own(pool.address());
    auto follow = [&own, pool](caf::event_based_actor* self) {
      post(self, 0).send(caf::actor{self});
      return caf::behavior{[&own, pool, self](int) {
        post_anon(work_list_of(pool), replace_work_ids{own.running});
        post(self, 0).delay(1s).send(caf::actor{self});
      }};
    };
    at.own(sys.spawn(follow).address());
    return {spawn_pool_user(sys, at, pool, own.file, 0)};
  }

private:
  using list = std::vector<std::string>;

  /// The members of the pool "p". One more machine has the pool "q".
  static constexpr std::size_t members = 3;
  static constexpr int events = 4;
  static constexpr duration rerun = 20s;

  /// How long a unit may go without a run before `check` must notice. It covers
  /// `rerun`, the delay that `check` tolerates before it calls a unit late, and
  /// the ttl of a lease whose work never ran.
  static constexpr ticks allowance = 36 * second;

  struct machine {
    /// `file` lists the units that a new process would start with. `running`
    /// lists those that the running process should have.
    list file;
    list running;
    bool is_gone = false;
  };

  static std::string pool_of(std::size_t place) {
    return place < members ? "p" : "q";
  }

  plan make_plan() {
    plan what;
    what.luck = luck_.split();
    what.ttl = 4s;
    what.tells_releases = luck_.chance(0.5);
    what.same_names = luck_.chance(0.5);
    what.in_bursts = what.in_order = 0.5;
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = "node-" + std::to_string(i);
      x.host = shares_host_ ? "host" : x.holder_id;
      x.ttl = what.ttl;
      x.seed = luck_.next();
      x.program = {std::shared_ptr<void>{}, this};
    }
    return what;
  }

  /// Returns a new work ID. Some resemble the names of leasehold's own records.
  std::string new_name() {
    auto number = std::to_string(++last_name_ + 2);
    switch (is_large_ ? 0 : luck_.below(5)) {
      case 0:
        return std::string(300, 'x') + internal::hex_digits(luck_.next()) + "-";
      case 1:
        return "p#" + number;
      case 2:
        return "p#wait-" + internal::hex_digits(luck_.next());
      case 3:
        return "leasehold.p" + number + "#alarm:1";
      default:
        return "unit-" + number;
    }
  }

  void make_lists() {
    for (std::size_t i = 0; i < members; ++i)
      for (int k = 0; k < (is_large_ ? 10 : 4); ++k)
        machines_.at(i).file.push_back(shares_list_ && i > 0
                                         ? machines_[0].file.at(std::size_t(k))
                                         : new_name());
    machines_.back().file = {"own"};
  }

  // -- edits, deploys, crashes and lost machines ------------------------------

  void disturb() {
    auto place = luck_.below(members);
    auto& outside = world_->outside();
    if (machines_.at(place).is_gone)
      return;
    switch (luck_.below(9)) {
      case 0:
      case 1:
        for (auto i : edit(place))
          outside.after(luck_.between(0, 3 * second), [this, i] {
            machines_.at(i).running = machines_.at(i).file;
          });
        return may_cut_off();
      case 2:
      case 3:
        return deploy(edit(place));
      case 4:
        return world_->begin(
          {fault_kind::crash, 0, luck_.between(second, 30 * second), place});
      case 5:
        return world_->restart(place);
      case 6:
        return lose_machine(place);
      case 7:
        // All members stop, and one does not return.
        lose_machine(place);
        for (std::size_t i = 0; i < members; ++i)
          if (!machines_.at(i).is_gone)
            world_->restart(i, 8 * second);
        return;
      default:
        // Only the members' published lists of units reveal that two pools have
        // the same unit, and large lists are not published.
        if (!is_large_ && machines_.back().file.size() == 1)
          machines_.back().file = machines_.back().running
            = {"own", machines_.at(place).file.front()};
    }
  }

  /// Edits a machine's list of units. Returns the machines whose files have
  /// changed.
  std::vector<std::size_t> edit(std::size_t place) {
    auto fresh = machines_.at(place).file;
    // The first unit stays, because the other pool may have it too. The second
    // stays, because a list on another host that has run none of the old units
    // cannot be told from an additional one.
    fresh.erase(fresh.begin() + luck_.between(2, std::ssize(fresh) - 1));
    if (fresh.size() < 3 || luck_.chance(0.5))
      fresh.push_back(new_name());
    std::vector<std::size_t> changed;
    for (std::size_t i = 0; i < members; ++i)
      if ((i == place || shares_list_) && !machines_.at(i).is_gone) {
        machines_.at(i).file = fresh;
        changed.push_back(i);
      }
    return changed;
  }

  void deploy(const std::vector<std::size_t>& places) {
    auto step = luck_.chance(0.5) ? 0 : luck_.between(0, 8 * second);
    auto pause = luck_.between(0, 3 * second);
    ticks delay = 0;
    for (auto i : places)
      world_->outside().after(std::exchange(delay, delay + step),
                              [this, i, pause] { world_->restart(i, pause); });
  }

  void may_cut_off() {
    if (luck_.chance(0.5))
      return;
    auto& outside = world_->outside();
    fault x{luck_.chance(0.5) ? fault_kind::cut : fault_kind::lose_replies, 0,
            luck_.between(second, 6 * second), luck_.below(members + 2)};
    world_->begin(x);
    outside.after(x.lasts, [&outside, x] { outside.end(x); });
  }

  void lose_machine(std::size_t place) {
    if (std::ranges::count_if(machines_, &machine::is_gone) + 1 == members)
      return;
    machines_.at(place).is_gone = true;
    if (luck_.chance(0.5))
      world_->begin({fault_kind::crash, 0, night, place});
    else
      world_->restart(place, night);
    // If all members share one list, the others still have this machine's
    // units, so `declare_losses` must not declare them removed.
    if (shares_list_)
      machines_.at(place).file.clear();
  }

  void declare_losses() {
    operator_session session{world_->outside()};
    for (auto& x : machines_)
      if (x.is_gone && !x.file.empty()
          && !fleet::declare_removed(session, {std::exchange(x.file, {})}).ok())
        world_->complain("check", {}, "a removal could not be declared");
    watch(2 * second);
  }

  // -- the judge --------------------------------------------------------------

  fleet::overview overview() {
    auto got = world_->outside().list_now(fleet::overview_query());
    return fleet::to_overview(got, fleet::to_view(got));
  }

  /// Returns why `check` would not say OK for the unit `id`, or for any unit if
  /// `id` is empty. The result is empty if it would say OK.
  std::string alarm(const fleet::overview& all, const std::string& id = {}) {
    for (const auto& x : all.units)
      if (internal::is_trouble(x.condition) && (id.empty() || id == x.work_id))
        return internal::printable(x.work_id) + " is " + to_string(x.condition);
    for (const auto& x : all.problems)
      if (id.empty() || id == x.work_id)
        return x.text;
    return {};
  }

  std::string alarm() {
    return alarm(overview());
  }

  void watch(ticks time) {
    auto& outside = world_->outside();
    for (auto end = outside.now() + time; outside.now() < end;) {
      world_->run_until(outside.now() + second);
      judge();
    }
  }

  void judge() {
    auto now = world_->outside().now();
    std::optional<fleet::overview> all;
    for (std::size_t i = 0; i < machines_.size(); ++i)
      for (auto& id : machines_.at(i).file) {
        auto ran = ran_at_.find({pool_of(i), id});
        if (ran == ran_at_.end() || now - ran->second <= allowance
            || is_shared_in_silence(id, now)
            || (machines_.at(i).is_gone && has_moved(id)))
          continue;
        if (!all)
          all = overview();
        if (alarm(*all, id).empty() && !is_starting(*all, id)
            && !std::exchange(has_complained_, true))
          world_->complain("check", id,
                           "pool " + pool_of(i)
                             + " has not run it since second "
                             + std::to_string(ran->second / second)
                             + ", and check says OK at second "
                             + std::to_string(now / second));
      }
  }

  /// Whether the unit was just granted, so that its worker may not have started
  /// yet.
  static bool is_starting(const fleet::overview& all, const std::string& id) {
    auto x = std::ranges::find(all.units, id, &fleet::unit_report::work_id);
    return x != all.units.end() && x->record
           && x->condition == fleet::unit_condition::running
           && duration{all.fleet.now_us - x->record->acquired_us} < 1s;
  }

  /// Whether the pool "q" has run the unit since "p" last did. To the store, a
  /// unit whose machine is gone has then moved to "q", which may remove it.
  bool has_moved(const std::string& id) {
    auto q = ran_at_.find({"q", id});
    return q != ran_at_.end() && q->second > ran_at_.at({"p", id});
  }

  /// Whether both pools have run the unit, one of them recently, but the store
  /// does not show both as having it. `check` need not report such a unit. This
  /// happens while one pool has no running member, and when one pool drops the
  /// unit, whose next run then waits for `rerun` after that pool's last.
  bool is_shared_in_silence(const std::string& id, ticks now) {
    auto p = ran_at_.find({"p", id});
    auto q = ran_at_.find({"q", id});
    if (p == ran_at_.end() || q == ran_at_.end()
        || now - std::max(p->second, q->second) > allowance)
      return false;
    std::set<std::string> pools;
    for (auto all = overview(); auto& who : all.fleet.members)
      if (!who.stopping && fleet::is_in_roster(who.roster, id))
        pools.insert(who.pool);
    return pools.size() < 2;
  }

  dice luck_;
  fleet::share_mode share_ = static_cast<fleet::share_mode>(luck_.below(2));
  bool shares_list_ = luck_.chance(0.5);
  /// Whether the lists of units are too long for members to publish.
  bool is_large_ = luck_.chance(0.4);
  bool has_semaphore_ = luck_.chance(0.3);
  /// Whether all processes run on one host.
  bool shares_host_ = luck_.chance(0.3);
  bool has_complained_ = false;
  std::array<machine, members + 1> machines_;
  stage* world_ = nullptr;
  int last_name_ = 0;
  /// When a worker last ran, by pool name and work ID.
  std::map<std::pair<std::string, std::string>, ticks> ran_at_;
};

} // namespace

run_report simulate_check(const run_options& how) {
  auto nights = simulate_check_nights(how);
  return nights.violations.empty() ? check_scene{how.seed}.play(how) : nights;
}

} // namespace leasehold::proof
