// SPDX-License-Identifier: Apache-2.0
//
// Readers and writers contend for one lock, while they crash, pause, lose the
// store and get stale lists, and an operator breaks the lock. Afterwards the
// readers always overlap, and the writers must still get their turns.
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/lock_actor.hpp"
#include "leasehold/waiting/beacons.hpp"

#include "simulation/stage.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class shares_scene : public node_program {
public:
  run_report play(const run_options& how) {
    luck_ = dice{dice{how.seed}.next()};
    auto what = make_plan();
    stage world{how, std::move(what)};
    auto& outside = *(outside_ = &world.outside());
    outside.audit = std::bind_front(&shares_scene::on_write, this);
    outside.on_list = std::bind_front(&shares_scene::make_stale, this);
    outside.hold_back = std::bind_front(&shares_scene::delay_release, this);
    for (ticks time = 2 * second; time < 90 * second;
         time += luck_.between(200 * millisecond, 2 * second)) {
      world.run_until(time);
      begin_fault(world);
    }
    world.run_until(100 * second);
    stale_rate_ = 0;
    focus_ = focus::none;
    world.run_until(115 * second);
    is_calm_ = true;
    world.run_until(125 * second);
    turns_.clear();
    longest_wait_ = 0;
    world.run_until(155 * second);
    if (turns_.size() < users_per_process * processes)
      complain("fair", std::to_string(turns_.size()) + " users had a turn");
    if (longest_wait_ > 2 * second + longest_calm_hold)
      complain("fair",
               "a writer has waited for "
                 + internal::format_duration(duration{longest_wait_ / 1000}));
    if (most_readers_ < processes)
      complain("shared", "the readers have not overlapped");
    is_over_ = true;
    world.run_until(165 * second);
    for (auto& x : outside.list_now({}).rows)
      if (fleet::is_held(x, outside.store_time()))
        complain("left", x.work_id + " is still held");
    // The checker of histories allows only one holder for each token.
    outside.story() = {};
    return world.report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto place = std::stoul(at.outside.name_of(at.me).substr(5));
    for (std::size_t i = 0; i < users_per_process; ++i) {
      lock_settings settings;
      // The readers of one lock may have different ttls.
      settings.expiration = at.ttl * (place == 1 ? 2 : 1);
      settings.polls_sooner_at_first = true;
      settings.random = std::make_shared<dice_source>(at.luck.split());
      auto is_reader = place >= writers || i > 0;
      auto* spawn = is_reader ? spawn_shared_lock : spawn_lock;
      auto lock = *spawn(sys, lease, name, settings);
      at.own(lock.address());
      const user who{&at, lock, is_reader, place * users_per_process + i};
      at.own(sys
               .spawn([this, who](caf::event_based_actor* self) {
                 return use_lock(self, who);
               })
               .address());
    }
    return {};
  }

private:
  static constexpr auto name = "archive";
  static constexpr std::size_t processes = 5;
  static constexpr std::size_t users_per_process = 2;
  static constexpr std::size_t writers = 2;
  static constexpr ticks longest_calm_hold = 400 * millisecond;

  /// Faults that must coincide to do harm are frequent in some runs.
  enum class focus : std::uint8_t { none, late_releases, slow_lists };

  struct user {
    site* at = nullptr;
    lock_actor lock;
    bool is_reader = false;
    std::size_t index = 0;
  };

  struct worker {
    const site* at = nullptr;
    bool is_reader = false;
    lock_view_ptr view;

    bool is_at_work() const {
      return !at->is_dead && view->locked();
    }
  };

  plan make_plan() {
    plan what;
    what.luck = luck_.split();
    what.ttl = 3s;
    what.tells_releases = luck_.chance(0.5);
    what.same_names = luck_.chance(0.5);
    what.in_bursts = 0.5;
    what.in_order = 0.5;
    for (std::size_t i = 0; i < processes; ++i) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = "node-" + std::to_string(i);
      x.ttl = what.ttl;
      x.seed = luck_.next();
      x.program = {std::shared_ptr<void>{}, this};
    }
    focus_ = static_cast<focus>(luck_.below(3));
    stale_rate_ = focus_ != focus::none || luck_.chance(0.5) ? 0.4 : 0;
    longest_rest_ = luck_.chance(0.5) ? 0.1 : 2;
    return what;
  }

  void begin_fault(stage& world) {
    using enum fault_kind;
    constexpr std::array kinds{
      crash,        pause,         pause,        suspend,       cut,
      slow,         slow,          lose_replies, lose_requests, deliver_late,
      deliver_late, deliver_twice, down,         fence};
    const fault x{kinds.at(luck_.below(kinds.size())), outside_->now(),
                  luck_.between(100 * millisecond, 5 * second),
                  luck_.below(processes + 1),
                  static_cast<double>(luck_.between(2, 40)) / 100};
    if (x.kind == fence)
      return break_lock(luck_.chance(0.7));
    world.begin(x);
    if (x.kind < clock_forward)
      outside_->after(x.lasts, [this, x] { outside_->end(x); });
  }

  /// Does what `leasehold break` does. Only with --wait does that keep others
  /// out until the holders have stopped.
  void break_lock(bool waits) {
    for (auto& x : outside_->list_now({.work_id = name}).rows) {
      broken_.insert(x.number);
      if (!waits)
        given_up_below_ = x.number + 1;
      outside_->execute_now(std::array{backend::operation::fence(
        fleet::token_of_row(x), waits ? duration{1h} : duration{0})});
    }
  }

  // -- stale lists and late releases ------------------------------------------

  void on_write(const backend::operation& op, const backend::outcome&) {
    past_.emplace_back(outside_->now(),
                       outside_->list_now(internal::beacon_query(name)));
    for (auto& [id, x] : workers_)
      if (is_release(op) && x.is_at_work()
          && x.view->tok().number() == op.number)
        complain("released", "the token was released under a reader");
  }

  /// A replica shows the records of an earlier time, by its own clock. It may
  /// also have the newest beacon, but a clock that is ahead, or be slow to
  /// answer.
  void make_stale(backend::listing& got, ticks& delay) {
    if (past_.empty() || !luck_.chance(stale_rate_))
      return;
    auto lag = luck_.between(0, luck_.chance(0.3) ? second : 5 * second);
    if (focus_ == focus::slow_lists) {
      delay += luck_.chance(0.5) ? lag : 0;
      got.now_us += lag / microsecond;
      return;
    }
    auto pos = std::ranges::lower_bound(past_, outside_->now() - lag, {},
                                        &snapshot::first);
    got.rows = std::prev(pos, pos == past_.begin() ? 0 : 1)->second.rows;
  }

  /// All attempts to release one token arrive late, or none does.
  ticks delay_release(const backend::operation& op) {
    auto is_hit = focus_ == focus::late_releases && is_release(op)
                  && op.holder_id.ends_with(')') && op.number % 2 == 0;
    return is_hit ? 4 * second : 0;
  }

  static bool is_release(const backend::operation& op) {
    return op.work_id == name
           && (op.kind == backend::op_kind::release
               || op.kind == backend::op_kind::forget);
  }

  // -- users ------------------------------------------------------------------

  caf::behavior use_lock(caf::event_based_actor* self, const user& who) {
    auto& at = *who.at;
    auto rest = [this, self, &at, who] {
      auto time = !is_calm_       ? at.pause(0, longest_rest_)
                  : who.is_reader ? duration{1ms}
                                  : at.pause(1, 2);
      post(self, 0).delay(time).send(caf::actor{self});
    };
    auto on_grant = [this, self, &at, who](const lock_grant& won, ticks asked) {
      begin_work(who, won.view, asked);
      auto time = is_calm_ ? at.pause(0.1, 0.13)
                  : at.luck.chance(focus_ == focus::none ? 0.03 : 0.2)
                    ? at.pause(1, 3)
                    : at.pause(0, 0.03);
      post(self, std::string{}).delay(time).send(caf::actor{self});
    };
    self->attach_functor([this, index = who.index] { workers_.erase(index); });
    rest();
    return {
      [=, this, &at](int) {
        if (is_over_)
          return;
        lock_request call;
        if (!is_calm_ && at.luck.chance(0.3))
          call.wait = at.luck.chance(0.3) ? duration{0} : at.pause(0, 0.3);
        if (!is_calm_ && at.luck.chance(0.1))
          post(self, cancel_lock{}).delay(at.pause(0, 0.01)).send(who.lock);
        post(self, call)
          .request(who.lock, caf::infinite)
          .then([=, asked = at.outside.now()](
                  const lock_grant& won) { on_grant(won, asked); },
                [=](const caf::error&) { rest(); });
      },
      [=, this](const std::string&) {
        workers_.erase(who.index);
        post(self, unlock_request{})
          .request(who.lock, caf::infinite)
          .then([=](const unlocked&) { rest(); },
                [=](const caf::error&) { rest(); });
      },
    };
  }

  void begin_work(const user& who, const lock_view_ptr& view, ticks asked) {
    const worker own{who.at, who.is_reader, view};
    auto number = view->tok().number();
    if (!own.is_at_work() || number < given_up_below_)
      return;
    auto rows = outside_->list_now({.work_id = name}).rows;
    if (!broken_.contains(number)
        && (rows.empty() || rows.front().number != number
            || !fleet::is_held(rows.front(), outside_->store_time())))
      complain("unheld", "work begins under a token that is gone");
    std::size_t readers = 1;
    for (auto& [other, x] : workers_) {
      if (!x.is_at_work() || x.view->tok().number() < given_up_below_)
        continue;
      ++readers;
      if (!x.is_reader || !who.is_reader)
        complain("overlap", "a writer works beside another holder");
    }
    if (!who.is_reader && number <= highest_)
      complain("order", "a writer's token is not above all earlier ones");
    highest_ = std::max(highest_, number);
    most_readers_ = std::max(most_readers_, readers);
    if (!who.is_reader)
      longest_wait_ = std::max(longest_wait_, outside_->now() - asked);
    turns_.insert(who.index);
    workers_[who.index] = own;
  }

  void complain(std::string rule, std::string text) {
    outside_->complain(std::move(rule), name, std::move(text));
  }

  using snapshot = std::pair<ticks, backend::listing>;

  dice luck_{0};
  environment* outside_ = nullptr;
  focus focus_ = focus::none;
  double stale_rate_ = 0;
  /// As a part of the ttl.
  double longest_rest_ = 0;
  bool is_calm_ = false;
  bool is_over_ = false;
  std::vector<snapshot> past_;
  std::map<std::size_t, worker> workers_;
  std::set<std::int64_t> broken_;
  /// A break that does not wait lets others work beside the tokens below this.
  std::int64_t given_up_below_ = 0;
  std::int64_t highest_ = 0;
  std::size_t most_readers_ = 0;
  ticks longest_wait_ = 0;
  std::set<std::size_t> turns_;
};

} // namespace

run_report simulate_shares(const run_options& how) {
  return shares_scene{}.play(how);
}

} // namespace leasehold::proof
