// SPDX-License-Identifier: Apache-2.0
//
// Simulates pools that run as services while their list of units changes. Their
// processes are killed just after calls to the store and steps of the work. The
// workers write into a ledger what they really did, and the store must claim no
// more than that. No run may repeat the steps before a confirmed checkpoint.
#include "leasehold/backend/due.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/worker/child.hpp"

#include "simulation/stage.hpp"
#include "simulation/users.hpp"

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

class service_scene : public node_program {
public:
  explicit service_scene(std::uint64_t seed) : luck_(dice{seed}.next()) {
    // nop
  }

  run_report play(const run_options& how) {
    plan what;
    what.luck = luck_.split();
    what.ttl = 4s;
    what.tells_releases = luck_.chance(0.5);
    what.same_names = luck_.chance(0.5);
    what.in_bursts = 0.5;
    what.in_order = 0.5;
    for (std::size_t i = 0; i < members; ++i) {
      auto& x = what.nodes.emplace_back();
      x.holder_id = "node-" + std::to_string(i);
      x.ttl = what.ttl;
      x.seed = luck_.next();
      x.program = {std::shared_ptr<void>{}, this};
    }
    internal::log_taker = [](const std::string& text) {
      return text.find("but a child was") != text.npos;
    };
    stage world{how, std::move(what)};
    world_ = &world;
    auto& outside = world.outside();
    outside.audit = [this](auto& op, auto&) { judge(op); };
    outside.on_call = [this](std::size_t place, auto* op, auto&) {
      auto is_look = op != nullptr && retired_.contains(op->work_id);
      may_kill(place, is_look ? 0.1 : 0.005);
    };
    for (ticks time = 2 * second; time < calm; time += second) {
      world.run_until(time);
      change_list();
      if (luck_.chance(0.05)) {
        fault x{luck_.chance(0.5) ? fault_kind::cut : fault_kind::lose_replies,
                0, luck_.between(second, 6 * second), luck_.below(members)};
        world.begin(x);
        outside.after(x.lasts, [&outside, x] { outside.end(x); });
      }
    }
    world.run_until(calm + 60 * second);
    for (auto& id : list_)
      if (id.starts_with("once") && !retired_.contains(id))
        world.complain("ledger", id, "it is listed, and was never done");
    return world.report();
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    pool_options options;
    options.lease = lease;
    options.work = worker_from(
      [this, &at](caf::event_based_actor* self, const assignment& job) {
        return work(self, at, job);
      });
    options.random = std::make_shared<dice_source>(at.luck.split());
    options.fleet = {.name = "service", .share = share_};
    options.timing.grace = 2s;
    options.max_held = max_held_;
    options.afresh = afresh_;
    options.outlives_units = true;
    options.progress_within = 3s;
    options.failures.time_limit = time_limit_;
    auto pool = *spawn_pool(sys, std::move(options));
    at.own(pool.address());
    post_anon(pool, run_pool{});
    // Each process hears of a new list at a time of its own.
    auto follow = [this, &at, pool, lease](caf::event_based_actor* self) {
      post(self, 0).send(caf::actor{self});
      return caf::behavior{[this, &at, pool, lease, self](int) {
        post_anon(work_list_of(pool), replace_work_ids{list_});
        if (at.luck.chance(0.1))
          self->spawn(
            [lease](caf::event_based_actor* me) { me->link_to(lease); });
        post(self, 0).delay(at.pause(0.1, 0.5)).send(caf::actor{self});
      }};
    };
    at.own(sys.spawn(follow).address());
    return {};
  }

private:
  static constexpr std::size_t members = 3;
  static constexpr ticks calm = 60 * second;
  static constexpr int last_step = 4;

  struct unit_progress {
    /// The last step that the store has confirmed since the last success.
    int confirmed = 0;
    /// The token of a run that has asked to discard the checkpoint. A release
    /// that denies its success makes this 0 again.
    std::int64_t cleared_by = 0;
    /// The token of the last release, which the store may confirm again.
    std::int64_t released = 0;
  };

  bool is_calm() const {
    return world_->outside().now() >= calm;
  }

  void may_kill(std::size_t place, double chance) {
    if (is_calm() || !luck_.chance(chance))
      return;
    fault x{luck_.chance(0.8) ? fault_kind::crash : fault_kind::pause, 0,
            luck_.between(millisecond, 6 * second), place};
    auto& outside = world_->outside();
    outside.after(luck_.between(0, 2 * outside.latency(place)),
                  [this, x] { world_->begin(x); });
  }

  /// Units come and go, and some that have gone come back.
  void change_list() {
    std::erase_if(list_, [this](auto&) { return luck_.chance(0.08); });
    list_.push_back("once-" + std::to_string(++last_unit_));
    list_.push_back(luck_.chance(0.7)
                      ? "once-" + std::to_string(1 + luck_.below(last_unit_))
                      : "again-" + std::to_string(luck_.below(3)));
  }

  void judge(const backend::operation& op) {
    if (op.work_id.starts_with(internal::reserved_prefix))
      return;
    if (op.kind == backend::op_kind::checkpoint)
      note_checkpoint(op);
    if (op.kind != backend::op_kind::release)
      return;
    auto& unit = progress_[op.work_id];
    if (op.number <= unit.released)
      return;
    unit.released = op.number;
    auto note = internal::decode_note(op.note);
    if (!internal::is_success(op.exit, op.reason)) {
      // The request stands if only the store's answer to it was lost.
      auto is_denied = op.reason != release_reason::none || note.is_overdue
                       || note.detail.starts_with("no checkpoint within");
      if (is_denied && unit.cleared_by == op.number)
        unit.cleared_by = 0;
      return;
    }
    unit.confirmed = 0;
    if (!book_.runs[op.number].complete)
      world_->complain("ledger", op.work_id,
                       "the store has a success that no worker has earned");
    if (note.detail.starts_with("a child was") != (rows_left_[op.number] > 0))
      world_->complain("ledger", op.work_id,
                       "the history is wrong about the rows of a child");
    if (op.exit == exit_mode::retired)
      retired_.insert(op.work_id);
  }

  void note_checkpoint(const backend::operation& op) {
    auto& unit = progress_[op.work_id];
    if (op.state && !op.state->empty())
      unit.confirmed = std::max(unit.confirmed, std::stoi(*op.state));
    else if (!afresh_)
      unit.cleared_by = op.number;
  }

  /// Checks that a run does not begin before a confirmed checkpoint.
  void judge_start(const assignment& job) {
    auto& unit = progress_[job.tok.work_id()];
    if (unit.cleared_by != 0)
      unit = {.released = unit.released};
    if (std::stoi(job.found.state.value_or("0")) < unit.confirmed)
      world_->complain("ledger", job.tok.work_id(),
                       "it repeats the steps before a confirmed checkpoint");
  }

  /// A child that writes some rows. For each, it sends itself a message or asks
  /// the store.
  caf::behavior write_rows(caf::event_based_actor* self, const assignment& job,
                           bool asks) {
    return {[=, this](int) {
      auto write = [=, this] {
        if (--rows_left_[job.tok.number()] > 0)
          post(self, 0).send(caf::actor{self});
      };
      if (!asks)
        return write();
      post(self, read_request{job.tok})
        .request(job.lease, caf::infinite)
        .then([write](const prior&) { write(); },
              [write](const caf::error&) { write(); });
    }};
  }

  /// The worker writes its last row to the ledger through a child actor.
  caf::behavior work(caf::event_based_actor* self, site& at,
                     const assignment& job) {
    at.own(self->address());
    auto& id = job.tok.work_id();
    if (!at.is_dead && job.window->held()) {
      if (retired_.contains(id))
        world_->complain("ledger", id, "it has begun after its retirement");
      judge_start(job);
    }
    auto writer = spawn_worker_child(self, job, [this, tok = job.tok] {
      return caf::behavior{[this, tok](int step) {
        book_.runs[tok.number()].complete = step >= last_step;
      }};
    });
    auto next = [self, &at](int step) {
      post(self, step).delay(at.pause(0.02, 0.1)).send(caf::actor{self});
    };
    next(std::stoi(job.found.state.value_or("0")) + 1);
    auto on_exit = [self, job, &at](caf::exit_msg&) {
      // The worker was asked to stop, so leasehold must not count its work as
      // complete, whether it just quits or reports a success.
      if (at.luck.chance(0.5))
        self->quit();
      else
        finish(self, job, at.luck.chance(0.5) ? succeeded() : succeeded(""));
    };
    return exit_aware(self, on_exit, [=, this, &at](int step) {
      post(self, step).send(writer);
      may_kill(std::stoul(job.tok.holder_id().substr(5)), 0.01);
      if (step >= last_step && at.luck.chance(0.3)) {
        rows_left_[job.tok.number()] = at.luck.between(1, 5);
        auto child
          = [this, job, asks = at.luck.chance(0.5)](
              caf::event_based_actor* me) { return write_rows(me, job, asks); };
        post(self, 0).send(spawn_worker_child(self, job, child));
      }
      if (step >= last_step)
        return finish(self, job,
                      job.tok.work_id().starts_with("once") ? retired()
                      : at.luck.chance(0.5)                 ? completed("")
                                                            : succeeded(""));
      if (!is_calm() && at.luck.chance(0.05))
        return finish(self, job, failed("bad luck"));
      if (!is_calm() && at.luck.chance(0.02))
        return post_anon(job.lease, stop_request{job.tok});
      // If this condition is false, no next step follows, so the worker hangs.
      if (is_calm() || at.luck.chance(0.97))
        checkpoint(self, job, std::to_string(step))
          .then([next, step](confirmation) { next(step + 1); });
    });
  }

  dice luck_;
  fleet::share_mode share_ = static_cast<fleet::share_mode>(luck_.below(3));
  std::uint32_t max_held_ = luck_.chance(0.3) ? 3 : 0;
  bool afresh_ = luck_.chance(0.5);
  duration time_limit_ = luck_.chance(0.5) ? 1s : 0s;
  stage* world_ = nullptr;
  std::vector<std::string> list_;
  std::size_t last_unit_ = 0;
  ledger book_;
  std::map<std::string, unit_progress> progress_;
  /// The rows that the child of each run has not written, by token.
  std::map<std::int64_t, std::int64_t> rows_left_;
  /// The units whose retirement the store has confirmed.
  std::set<std::string> retired_;
};

} // namespace

run_report simulate_service(const run_options& how) {
  return service_scene{how.seed}.play(how);
}

} // namespace leasehold::proof
