// SPDX-License-Identifier: Apache-2.0
//
// The part of the scene "due" that has 400 nights of a cron job. Nights are
// left out, made up and repeated. Locks and dry runs take the job's name, and
// the process is killed at any step. Each call must start exactly if its night
// is neither done nor has lost its checkpoint, and no later night is
// unfinished. It must find only its own checkpoint.
#include "leasehold/lock_actor.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/worker.hpp"

#include "simulation/bystander.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class due_year_scene : public node_program {
public:
  explicit due_year_scene(const run_options& how)
    : luck_(dice{how.seed}.split()), world_(how, make_plan()) {
    world_.outside().audit = std::bind_front(&due_year_scene::audit, this);
  }

  run_report play() {
    first_ = std::chrono::ceil<std::chrono::days>(
      duration{world_.outside().store_time()});
    for (int night = 1; night <= nights; ++night) {
      world_.outside().begin({fault_kind::clock_forward, 0,
                              (due_of(night) + 1h).count() * microsecond
                                - world_.outside().store_time() * microsecond});
      if (luck_.chance(0.95))
        call(way::run, night);
      if (luck_.chance(0.2))
        call(luck_.chance(0.5) ? way::lock : way::dry_run, night);
      if (luck_.chance(0.1))
        take_without_run(world_, 1, luck_, "job");
      if (luck_.chance(0.3))
        call(luck_.chance(0.1) ? way::again : way::run,
             luck_.chance(0.5) ? night
                               : static_cast<int>(luck_.between(1, night)));
    }
    if (done_.size() < nights / 2)
      world_.complain("due", "job", "most nights had no run");
    return world_.report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    auto random = std::make_shared<dice_source>(at.luck.split());
    std::map<way, internal::runner_impl> runners;
    for (auto how : {way::run, way::again, way::dry_run}) {
      runner_options options{
        .lease = lease,
        .work = worker_from([this, &at, how](caf::event_based_actor* self,
                                             const assignment& job) {
          at.own(self->address());
          return work(self, at, job, how);
        }),
        .random = random};
      options.policy.on_old_state = [](const std::string&) {};
      runners[how] = internal::spawn_runner_impl(sys, options);
      at.own(runners[how].address());
    }
    auto lock
      = *spawn_lock(sys, lease, "job", {.expiration = ttl, .random = random});
    at.own(lock.address());
    auto follow = [=, this](caf::event_based_actor* self) {
      post(self, 0).send(caf::actor{self});
      return caf::behavior{[=, this](int) {
        post(self, 0).delay(500ms).send(caf::actor{self});
        auto how = std::exchange(wanted_, {});
        if (how == way::lock)
          post(self, lock_request{})
            .request(lock, caf::infinite)
            .then([=](const lock_grant&) { post_anon(lock, unlock_request{}); },
                  [](const caf::error&) {});
        else if (how)
          post_anon(runners.at(*how), internal::run_once{"job", spec_of(*how)});
      }};
    };
    at.own(sys.spawn(follow).address());
    return {};
  }

private:
  static constexpr int nights = 400;
  static constexpr int steps = 2;
  static constexpr duration ttl = 2s;

  enum class way : std::uint8_t { run, again, dry_run, lock };

  internal::run_spec_ptr spec_of(way how) const {
    const internal::run_request request{.due
                                        = internal::store_time{due_of(night_)},
                                        .again = how == way::again,
                                        .afresh = true,
                                        .dry_run = how == way::dry_run};
    return std::make_shared<internal::run_spec>(
      internal::resolve(request, {}).value());
  }

  plan make_plan() {
    plan what;
    what.luck = luck_.split();
    what.ttl = ttl;
    what.in_bursts = what.in_order = 0.5;
    auto& x = what.nodes.emplace_back();
    x.holder_id = "cron";
    x.ttl = ttl;
    x.seed = luck_.next();
    x.program = {std::shared_ptr<void>{}, this};
    return what;
  }

  duration due_of(int night) const {
    return first_ + night * 24h;
  }

  void pass(ticks time) {
    world_.run_until(world_.outside().now() + time);
  }

  void complain(const char* rule, const std::string& text) {
    world_.complain(rule, "job",
                    "night " + std::to_string(night_) + ' ' + text);
  }

  void call(way how, int night) {
    wanted_ = how;
    night_ = night;
    has_started_ = false;
    may_start_ = how != way::lock
                 && (how == way::again
                     || !(done_.contains(night) || dropped_.contains(night)))
                 && state_.first <= night;
    // A kill follows one of the first few writes to the store.
    auto is_killed = luck_.chance(how >= way::dry_run ? 0.5 : 0.1);
    writes_left_ = is_killed ? luck_.between(1, 5) : -1;
    pass(is_killed ? 4 * second : second);
    writes_left_ = -1;
    if (may_start_ && !has_started_ && !is_killed)
      complain("make-up", "is open, and did not start");
  }

  caf::behavior work(caf::event_based_actor* self, site& at,
                     const assignment& job, way how) {
    auto night = night_;
    auto done = state_.first == night ? state_.second : 0;
    if (!at.is_dead) {
      has_started_ = true;
      if (!may_start_)
        complain("once", "has started");
      if (job.found.state
          != (done == 0 ? std::nullopt : std::optional{text_of(night, done)}))
        complain("resume",
                 "found the state " + job.found.state.value_or("none"));
    }
    auto last = how == way::dry_run ? done
                : at.luck.chance(0.1)
                  ? static_cast<int>(at.luck.between(done, steps))
                  : -1;
    post(self, done).send(caf::actor{self});
    return {[=](int count) {
      if (count == last || count == steps)
        return finish(self, job,
                      count == last ? failed("not today") : succeeded());
      checkpoint(self, job, text_of(night, count + 1))
        .then(
          [=](const confirmation&) {
            post(self, count + 1).send(caf::actor{self});
          },
          [](const caf::error&) {});
    }};
  }

  static std::string text_of(int night, int count) {
    return std::to_string(count) + std::to_string(night);
  }

  void audit(const backend::operation& op, const backend::outcome&) {
    if (op.work_id != "job" || op.kind == backend::op_kind::read)
      return;
    if (op.kind == backend::op_kind::annotate && !op.standing.empty()
        && internal::decode_note(op.note).due_us != 0) {
      done_.erase(night_);
      dropped_.erase(night_);
    }
    if (op.kind == backend::op_kind::checkpoint && !op.state)
      dropped_.insert(state_.first);
    if (op.kind == backend::op_kind::checkpoint)
      state_ = op.state ? std::pair{night_, op.state->front() - '0'}
                        : std::pair{0, 0};
    if (op.kind == backend::op_kind::release && op.exit == exit_mode::finished
        && op.reason == release_reason::none) {
      done_.insert(night_);
      state_ = {};
    }
    if (--writes_left_ == 0)
      world_.outside().after(0, [this] {
        world_.begin({fault_kind::crash, 0, second, 0});
      });
  }

  dice luck_;
  duration first_{0};
  /// The call in progress.
  std::optional<way> wanted_;
  int night_ = 0;
  bool may_start_ = false;
  bool has_started_ = false;
  std::int64_t writes_left_ = -1;
  std::set<int> done_;
  /// The nights whose checkpoints were discarded.
  std::set<int> dropped_;
  /// The night of the stored checkpoint, and its number of steps.
  std::pair<int, int> state_;
  stage world_;
};

} // namespace

run_report simulate_due_year(const run_options& how) {
  return due_year_scene{how}.play();
}

} // namespace leasehold::proof
