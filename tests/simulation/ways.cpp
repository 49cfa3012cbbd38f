// SPDX-License-Identifier: Apache-2.0
#include "simulation/ways.hpp"

#include "leasehold/entities.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/worker.hpp"

#include "support/observer.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

/// One process's context for one way of holding a lease.
struct desk {
  household& home;
  logbook& book;
  /// When the last work ended in this process. It is reset to `never` when the
  /// next run is requested.
  ticks ended_at = never;

  std::string name() const {
    return std::string{book.how->name};
  }

  ticks now() const {
    return home.at.outside.now();
  }

  void enter(moment x) {
    book.moments[home.place] = x;
    if (x == moment::end)
      ended_at = now();
  }

  void complain(const char* rule, const std::string& text) const {
    if (!home.at.is_dead)
      home.at.outside.complain(rule, name(), home.holder_id + ": " + text);
  }

  void secure(std::int64_t step) {
    book.safe_step = std::max(book.safe_step, step);
  }
};

using desk_ptr = std::shared_ptr<desk>;

// -- work ---------------------------------------------------------------------

/// A worker whose state is the number of steps that are done.
class counting_worker : public caf::event_based_actor {
public:
  counting_worker(caf::actor_config& cfg, assignment job, desk_ptr at)
    : caf::event_based_actor(cfg), job_(std::move(job)), desk_(std::move(at)),
      step_(is_place() ? desk_->book.safe_step
                       : std::stoll(job_.found.state.value_or("0"))) {
    end_with(this, job_.hold);
    desk_->enter(moment::work);
    desk_->home.at.note(mark_kind::begin, job_.tok);
    if (desk_->book.is_finished && desk_->book.how->kind == way_kind::once)
      desk_->complain("again", "a finished run began again");
    else if (step_ < desk_->book.safe_step)
      desk_->complain(
        "again", "a run began at step " + std::to_string(step_) + ", though "
                   + std::to_string(desk_->book.safe_step) + " were done");
    if (job_.info.attempt > 1)
      desk_->complain("failure", "an attempt was used up");
  }

protected:
  /// A place has no checkpoint, so its work keeps its progress elsewhere.
  bool is_place() const {
    return desk_->name() == "semaphore";
  }

  void on_exit() override {
    desk_->enter(moment::end);
    desk_->home.at.note(mark_kind::end, job_.tok);
    job_ = {};
  }

  assignment job_;
  desk_ptr desk_;
  std::int64_t step_;
};

/// A worker that takes a step each second. It checkpoints after the first step
/// and before the last, far enough apart for a renewal to fall between.
class job_worker : public counting_worker {
public:
  using counting_worker::counting_worker;

protected:
  caf::behavior make_behavior() override {
    go_on();
    return exit_aware(
      this, [this](caf::exit_msg&) { hand_in(); }, [this](int) { step(); });
  }

private:
  static constexpr std::int64_t steps = 19;

  void go_on() {
    post(this, 1).delay(1s).send(caf::actor{this});
  }

  void step() {
    step_ = std::min(step_ + 1, steps);
    if (step_ == steps)
      return hand_in();
    if (is_place())
      desk_->secure(step_);
    if ((step_ != 1 && step_ != steps - 1) || is_place())
      return go_on();
    checkpoint(this, job_, std::to_string(step_))
      .then([this](const confirmation&) {
        desk_->secure(step_);
        go_on();
      });
  }

  void hand_in() {
    desk_->secure(step_);
    auto state
      = is_place() ? std::nullopt : std::optional{std::to_string(step_)};
    desk_->book.is_finished = step_ == steps;
    finish(this, job_, step_ == steps ? completed(state) : succeeded(state));
  }
};

/// An entity or a singleton ends after this long without a request.
constexpr duration server_idle = 17s;

/// A worker that counts one step for each request, and stores the count before
/// it replies.
class serving_worker : public counting_worker {
public:
  using counting_worker::counting_worker;

protected:
  caf::behavior make_behavior() override {
    return {[this](std::int64_t id) {
              if (!desk_->book.handled.insert(id).second)
                desk_->complain("again", "a request was handled twice");
              ++step_;
              if (entity_id(job_).empty())
                post(this, static_cast<int>(step_))
                  .delay(server_idle)
                  .send(caf::actor{this});
              return store_then(this, job_, std::to_string(step_), step_);
            },
            [this](int idle_since) {
              if (idle_since == step_)
                finish(this, job_, succeeded());
            }};
  }
};

class alert_observer : public leasehold::test::observer {
public:
  explicit alert_observer(desk_ptr at) : desk_(std::move(at)) {
    // nop
  }

  void hear(const event_view& x) override {
    if (x.kind == event_kind::slot_dead)
      desk_->complain("alert", "a slot died: " + std::string{x.result.detail});
    else if (x.kind == event_kind::slot_stuck)
      desk_->complain("alert", "its work is stuck");
    else if (x.kind == event_kind::entity_failed)
      desk_->complain("alert",
                      "an entity failed: " + std::string{x.result.detail});
    else if (x.kind == event_kind::slot_gave_up)
      desk_->complain("alert", "it was given up: " + x.note->detail);
  }

private:
  desk_ptr desk_;
};

// -- application actors, one for each way of holding a lease ------------------

/// Plays the application: spawns the actor that holds leases (`holder_`), and
/// sends it requests. To stop, it ends `holder_` and waits for the open
/// answers. The last such actor of a process then ends the lease actor.
class way_user : public caf::event_based_actor {
public:
  way_user(caf::actor_config& cfg, desk_ptr at, lease_actor lease)
    : caf::event_based_actor(cfg), desk_(std::move(at)),
      lease_(std::move(lease)), watches_(this) {
    // nop
  }

protected:
  /// Spawns the actor that holds the leases, such as a pool or a lock.
  virtual void open() = 0;

  /// Takes the application's next step. It is called once after `open`, and
  /// again whenever a pause that was set with `act_in` has passed.
  virtual void act() = 0;

  virtual void stop_by_message() = 0;

  bool was_used(std::int64_t number) const {
    return std::ranges::any_of(desk_->home.at.outside.story().marks,
                               [=](auto& x) { return x.token == number; });
  }

  virtual void stop_by_exit() {
    ++awaited_;
    watches_.add(this, holder_, [this](const caf::error&) {
      for (auto& x : held_leases(desk_->home.at.outside, *desk_->book.how))
        if (x.holder_id == desk_->home.holder_id)
          desk_->complain(was_used(x.number) ? "order" : "unused-grant",
                          "its actor was down before the release of "
                            + x.work_id);
      on_answer();
    });
    send_exit(holder_, caf::exit_reason::user_shutdown);
  }

  template <class Handle>
  void keep_holder(const Handle& x) {
    holder_ = caf::actor_cast<caf::actor>(x);
  }

  random_source_ptr random() {
    return std::make_shared<dice_source>(desk_->home.at.luck.split());
  }

  void act_in(std::chrono::nanoseconds pause) {
    post(this, 1).delay(pause).send(caf::actor{this});
  }

  /// Sends a request to `holder_`. A stop of this actor waits for the answer.
  template <class Answer, class Request>
  void ask(Request what, std::function<void(const caf::error&)> then) {
    ++awaited_;
    auto answered = [this, fn = std::move(then)](const caf::error& why) {
      fn(why);
      on_answer();
    };
    post(this, std::move(what))
      .request(holder_, caf::infinite)
      .then([answered](const Answer&) { answered({}); }, answered);
  }

  /// Reports any error that this actor's own stop does not explain.
  void expect_success(const caf::error& why) {
    auto code = code_of(why);
    if (!why || (is_stopping_ && (code == ec::cancelled || code == ec::closed)))
      return;
    // If a stop interrupts the wait for a lease during an outage, the error may
    // name either the stop or the outage.
    if (is_stopping_ && is_outage(code) && desk_->ended_at == never)
      return;
    auto is_cleanup_over
      = desk_->now() - 5 * second >= desk_->ended_at
        && (is_outage(code) || code == ec::deadline_exceeded
            || (code == ec::cancelled
                && (detail_of(why).starts_with("unavailable")
                    || detail_of(why).starts_with("unknown_outcome"))));
    desk_->complain(is_cleanup_over ? "cleanup" : "request", render(why));
  }

  void on_answer() {
    if (--awaited_ > 0 || !is_stopping_)
      return;
    holder_ = nullptr;
    if (--desk_->home.users > 0)
      return quit();
    watches_.add(this, lease_, [this](const caf::error&) { quit(); });
    send_exit(lease_, caf::exit_reason::user_shutdown);
  }

  /// Marks this actor as busy or idle. The simulated day does not end while an
  /// actor is busy.
  void set_busy(bool is_busy) {
    if (std::exchange(is_busy_, is_busy) != is_busy)
      desk_->book.open += is_busy ? 1 : -1;
  }

  caf::behavior make_behavior() override {
    desk_->enter(moment::waiting);
    keep_alive_ = caf::actor{this};
    open();
    act();
    return {[this](int) {
              if (!is_stopping_)
                act();
            },
            [this](const std::string&) {
              is_stopping_ = true;
              ++awaited_;
              if (desk_->home.stops_by_exit)
                stop_by_exit();
              else
                stop_by_message();
              on_answer();
            }};
  }

  void on_exit() override {
    set_busy(false);
    --desk_->home.at.users;
    // `holder_` is still set here only if the process has failed to stop it.
    if (holder_)
      caf::anon_send_exit(std::exchange(holder_, nullptr),
                          caf::exit_reason::kill);
    lease_ = nullptr;
    keep_alive_ = nullptr;
  }

  void open_pool(pool_options options) {
    options.lease = lease_;
    options.work_ids = {desk_->name()};
    options.fleet.name = desk_->name();
    options.observer = std::make_shared<alert_observer>(desk_);
    options.random = random();
    keep_holder(*spawn_pool(system(), std::move(options)));
    ask<pool_result>(run_pool{}, [this](auto& why) { expect_success(why); });
  }

  desk_ptr desk_;
  lease_actor lease_;
  caf::actor holder_;
  int awaited_ = 0;
  bool is_stopping_ = false;

private:
  internal::watches watches_;
  /// A reference to this actor, since waiting for a down message does not keep
  /// it alive.
  caf::actor keep_alive_;
  bool is_busy_ = false;
};

class pool_way : public way_user {
public:
  using tuning = void (*)(pool_options&);

  pool_way(caf::actor_config& cfg, desk_ptr at, lease_actor lease, tuning tune)
    : way_user(cfg, std::move(at), std::move(lease)), tune_(tune) {
    // nop
  }

  static void hourly(pool_options& x) {
    x.timing.rerun = 1h;
  }

  static void scheduled(pool_options& x) {
    x.fleet.schedule.emplace("1 8 * * *", "UTC");
    x.failures.attempts = 1;
  }

  static void with_places(pool_options& x) {
    hourly(x);
    x.fleet.places = 2;
    x.fleet.semaphore = "places-limit";
  }

private:
  void open() override {
    pool_options options;
    options.work = worker_of<job_worker>(desk_);
    options.afresh = false;
    tune_(options);
    open_pool(std::move(options));
  }

  void act() override {
    // nop
  }

  void stop_by_message() override {
    post(this, stop_pool{}).send(holder_);
  }

  tuning tune_;
};

/// Asks for a run until the work is finished.
class single_run_way : public way_user {
public:
  using way_user::way_user;

protected:
  template <class Request>
  void run(Request what) {
    set_busy(true);
    desk_->ended_at = never;
    ask<run_result>(std::move(what), [this](const caf::error& why) {
      if (code_of(why) != ec::handover && code_of(why) != ec::not_due)
        expect_success(why);
      set_busy(false);
      if (!desk_->book.is_finished)
        act_in(1s);
    });
  }
};

class runner_way : public single_run_way {
public:
  using single_run_way::single_run_way;

private:
  void open() override {
    runner_options options;
    options.lease = lease_;
    options.work = worker_of<job_worker>(desk_);
    options.random = random();
    options.afresh = false;
    keep_holder(*spawn_runner(system(), std::move(options)));
  }

  void act() override {
    run(run_work{.work_id = desk_->name(), .wait = true, .at_most_every = 1h});
  }

  void stop_by_message() override {
    post(this, stop_runs{}).send(holder_);
  }
};

class semaphore_way : public runner_way {
public:
  using runner_way::runner_way;

private:
  void act() override {
    run(run_work{.work_id = desk_->name(), .wait = true, .places = 2});
  }
};

class leader_way : public single_run_way {
public:
  using single_run_way::single_run_way;

private:
  void open() override {
    leader_options options;
    options.lease = lease_;
    options.work = worker_of<job_worker>(desk_);
    options.observer = nullptr;
    options.random = random();
    keep_holder(*spawn_leader(system(), std::move(options)));
  }

  void act() override {
    run(elect{.name = desk_->name(), .wait = true});
  }

  void stop_by_message() override {
    post(this, resign{}).send(holder_);
  }
};

/// Takes a step each second while it holds a lock. A lock has no checkpoint, so
/// the progress is kept in the logbook.
class lock_way : public way_user {
public:
  using way_user::way_user;

private:
  static constexpr std::int64_t steps = 12;

  void open() override {
    keep_holder(
      *spawn_lock(system(), lease_, desk_->name(),
                  {.expiration = desk_->home.at.ttl, .random = random()}));
    set_busy(true);
  }

  void act() override {
    if (!is_locked_)
      return lock();
    if (++desk_->book.safe_step < steps)
      return act_in(1s);
    desk_->book.is_finished = true;
    unlock(unlock_request{});
  }

  void lock() {
    ask<lock_grant>(lock_request{}, [this, since = desk_->now()](auto& why) {
      // A failure within 10 ms means that the lock gave up after its first
      // attempt, which day_limits.hpp allows.
      if (code_of(why) == ec::unavailable
          && desk_->now() < since + 10 * millisecond)
        desk_->complain("first-attempt", render(why));
      else
        expect_success(why);
      is_locked_ = !why;
      if (is_locked_)
        desk_->enter(moment::work);
      act_in(1s);
    });
  }

  template <class Request>
  void unlock(Request what) {
    if (desk_->ended_at == never)
      desk_->enter(moment::end);
    ask<unlocked>(what, [this](auto& why) {
      expect_success(why);
      set_busy(false);
    });
  }

  void stop_by_message() override {
    unlock(close_lock{.end = true});
  }

  /// An exit message does not release a lock, so its user does that first.
  void stop_by_exit() override {
    unlock(close_lock{});
    ask<unlocked>(close_lock{}, [this](auto&) {
      send_exit(holder_, caf::exit_reason::user_shutdown);
    });
  }

  bool is_locked_ = false;
};

/// The base for entities and singletons. It serves requests, and also sends
/// some: before anybody has the lease, while the worker runs, and after the
/// worker has ended.
class server_way : public way_user {
public:
  using way_user::way_user;

protected:
  /// No ordinary event takes this long, but a wait for a lease to lapse does.
  static constexpr duration timeout = 25s;

  void on_exit() override {
    target_ = nullptr;
    way_user::on_exit();
  }

  caf::actor target_;

private:
  void act() override {
    if (std::exchange(has_begun_, true))
      send_request();
    for (auto at : {2, 7, 8, 27, 29})
      if (auto left = at * second - desk_->now(); left > 0)
        return act_in(std::chrono::nanoseconds{left});
    desk_->book.is_finished = true;
  }

  void send_request() {
    ++awaited_;
    ++desk_->book.open;
    auto answered = [this, since = desk_->now()](const caf::error& why) {
      auto& book = desk_->book;
      if (why)
        desk_->complain("request", render(why));
      --book.open;
      book.slowest_answer = std::max(book.slowest_answer, desk_->now() - since);
      on_answer();
    };
    post(this, desk_->book.sent++)
      .request(target_, caf::infinite)
      .then(
        [this, answered](std::int64_t step) {
          desk_->secure(step);
          answered({});
        },
        answered);
  }

  bool has_begun_ = false;
};

class entity_way : public server_way {
public:
  using server_way::server_way;

private:
  void open() override {
    entity_options options;
    options.type = desk_->name();
    options.lease = lease_;
    options.make = worker_of<serving_worker>(desk_);
    options.shards = 1;
    options.timeout = timeout;
    options.idle = server_idle;
    options.observer = std::make_shared<alert_observer>(desk_);
    options.random = random();
    auto region = *spawn_entities(system(), std::move(options));
    keep_holder(region);
    target_ = entity(region, "1");
  }

  void stop_by_message() override {
    ask<entities_stopped>(stop_entities{},
                          [this](auto& why) { expect_success(why); });
  }
};

class singleton_way : public server_way {
public:
  using server_way::server_way;

private:
  void open() override {
    pool_options options;
    options.work = reachable(worker_of<serving_worker>(desk_));
    open_pool(std::move(options));
    target_ = *reach(system(), lease_, desk_->name(), timeout);
  }

  void stop_by_message() override {
    post(this, stop_pool{}).send(holder_);
  }
};

template <class User, auto... Arguments>
caf::actor used_by(caf::actor_system& sys, household& home, logbook& book,
                   const lease_actor& lease) {
  return sys.spawn<User>(std::make_shared<desk>(desk{home, book}), lease,
                         Arguments...);
}

} // namespace

std::span<const way> all_ways() {
  using enum way_kind;
  static const std::vector<way> rows{
    {"pool", once, used_by<pool_way, pool_way::hourly>, "pool", {"pool"}},
    {"scheduled",
     once,
     used_by<pool_way, pool_way::scheduled>,
     "scheduled",
     {}},
    {"places",
     once,
     used_by<pool_way, pool_way::with_places>,
     "places",
     {"places-limit#1", "places-limit#2"}},
    {"runner", once, used_by<runner_way>, "runner", {"runner"}},
    {"leader", in_turn, used_by<leader_way>, "leader", {"leader"}},
    {"entity", server, used_by<entity_way>, "entity#0", {"entity#0"}},
    {"singleton", server, used_by<singleton_way>, "singleton", {"singleton"}},
    {"lock", in_turn, used_by<lock_way>, "lock", {"lock"}},
    {"semaphore",
     in_turn,
     used_by<semaphore_way>,
     "semaphore#1",
     {"semaphore#1", "semaphore#2"}},
  };
  return rows;
}

bool is_bookkeeping(std::string_view work_id) {
  return work_id.starts_with(internal::reserved_prefix)
         || work_id.find("#wait-") != std::string_view::npos;
}

std::vector<backend::row> held_leases(environment& outside, const way& how) {
  auto got = outside.list_now({.prefix = std::string{how.name}});
  for (auto& x :
       outside
         .list_now(
           {.prefix = std::string{internal::entity_prefix}.append(how.name)})
         .rows)
    got.rows.push_back(std::move(x));
  std::erase_if(got.rows, [&](auto& x) {
    return !fleet::is_held(x, got.now_us) || is_bookkeeping(x.work_id);
  });
  return std::move(got.rows);
}

} // namespace leasehold::proof
