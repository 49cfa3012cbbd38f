// SPDX-License-Identifier: Apache-2.0
#include "leasehold/runner.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_poller.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/protocol/alarms.hpp"
#include "leasehold/protocol/batch_queue.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/protocol/run_series.hpp"
#include "leasehold/runner/runner.hpp"
#include "leasehold/settings/overrides.hpp"
#include "leasehold/slot/slot.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/unit/due_reading.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/plan_call.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold {

caf::error check(const runner_options& options) {
  if (!options.lease)
    return fail(ec::worker_lease_required, {}, ec::config_invalid);
  if (!options.work)
    return fail(ec::worker_work_fn_required, {}, ec::config_invalid);
  return {};
}

namespace internal {

/// Implements runner_actor and leader_actor; the README.md beside this file has
/// the stages of a call. The actor spawns one SLOT for each attempt. If it is
/// killed, its SLOTs are stopped as by stop_runs.
class runner : public runner_impl::base {
public:
  runner(caf::actor_config& cfg, std::shared_ptr<const slot_options> options,
         run_request common, run_policy policy, term_handler on_term)
    : runner_impl::base(cfg), options_(std::move(options)),
      common_(std::move(common)), policy_(std::move(policy)),
      on_term_(std::move(on_term)), is_leader_(on_term_ != nullptr) {
    connect_to_store();
    common_.owner = is_leader_ ? run_owner::service : run_owner::caller;
    common_.obeys_wishes = poller_.has_value();
  }

  const char* name() const override {
    return is_leader_ ? "leasehold.leader" : "leasehold.runner";
  }

protected:
  behavior_type make_behavior() override {
    return exit_aware(
      this, [this](const caf::exit_msg& x) { wind_down(x.reason); },
      [this](run_work& x) { return accept(std::move(x)); },
      [this](run_once& x) { return accept(std::move(x.work_id), *x.spec, 0); },
      [this](const stop_runs& x) { stop(x.ticket, x.how); },
      [this](elect& x) {
        return accept({std::move(x.name), x.wait, x.poll, x.timeout, x.ticket});
      },
      [this](const resign& x) { stop(x.ticket, x.how); },
      [this](const slot_asks& x) { on_grant(x); },
      [this](const batch_ready& batch) {
        for (auto& [id, got] : reports_.take(batch))
          on_answer(calls_.at(id), std::move(got));
      },
      [this](const wake&) {
        if (io_ && io_->on_wake() && poller_) {
          poller_->tick();
          if (!poller_->seen().wishes.empty())
            review_all();
        }
        while (auto id = alarms_.pop_due(clock().now()))
          on_alarm(calls_.at(*id));
        alarms_.arm(this, runner_impl{this});
      });
  }

  void on_exit() override {
    // Send slot_stop and not an exit message, because a SLOT must end its work
    // and give back its lease.
    for (auto& [id, x] : std::exchange(calls_, {})) {
      if (x.actor)
        post_anon(x.actor, slot_stop{});
      x.promise.deliver(ended());
    }
    poller_.reset();
    io_.reset();
    options_.reset();
    policy_ = {};
    on_term_ = nullptr;
  }

private:
  using time_point = caf::actor_clock::time_point;

  /// The time between reads of the operators' pause and handover requests
  /// ("wishes"), and between attempts during an outage.
  static constexpr duration poll_interval = std::chrono::seconds{1};

  /// How long to wait until the store has the history note about a lost lease.
  /// The time is short, since an outage of the store may be why it was lost.
  static constexpr duration loss_note_timeout = std::chrono::milliseconds{500};

  /// The order matters: pause and handover requests are polled in the stages up
  /// to `admitting`.
  enum class call_stage : std::uint8_t {
    reading,
    blocked,
    attempting,
    admitting,
    retrying,
    explaining,
    resting,
  };

  struct call {
    std::uint32_t id = 0;
    std::string work_id;
    /// A date in it is replaced by its due time before the first attempt.
    run_spec spec;
    std::uint64_t ticket = 0;
    caf::typed_response_promise<run_result> promise;
    call_stage stage = call_stage::resting;
    /// The call's SLOT. Set in the stages `attempting` and `admitting`.
    slot_impl actor{};
    /// The fencing token of the SLOT's lease. It is 0 until the lease is
    /// granted and the pause and handover requests have been read after that.
    std::int64_t number = 0;
    time_point deadline{};
    time_point began{};
    /// The report of the last run.
    run_report report{};
    /// Present if this actor makes the sequels of the call's runs. Those who
    /// send `run_once` make them themselves.
    std::optional<run_series> series{};
    /// What the plan of the present attempt has said: its sequel, or how long
    /// the call waits for its clock.
    sequel then = sequel::none;
    std::optional<duration> clock_wait{};
    /// The schedule by which the call's date was read.
    std::optional<calendar> times_of_pool{};
    bool awaits_holder = false;
    bool is_stopped = false;
  };

  void connect_to_store() {
    auto* facts = fleet::facts_of(options_->lease);
    if (facts == nullptr
        || !(options_->obeys_wishes || policy_.explains_losses))
      return;
    holder_id_ = facts->holder_id;
    if (!io_.emplace(this, *facts).store())
      io_.reset();
    else if (options_->obeys_wishes)
      poller_.emplace(*io_, wish_prefix, poll_interval,
                      [this](auto& news) { on_wishes(news); });
  }

  // -- accepting, stopping and tracking calls ---------------------------------

  caf::result<run_result> accept(run_work request) {
    if (exit_reason_)
      return ended();
    auto spec
      = resolve(request_of(common_, request), to_time(system_store_clock()()));
    if (!spec)
      return fail(spec.error().code, std::move(spec.error().detail));
    return accept(std::move(request.work_id), std::move(*spec), request.ticket,
                  run_series{});
  }

  caf::result<run_result> accept(std::string work_id, run_spec spec,
                                 std::uint64_t ticket,
                                 std::optional<run_series> series = {}) {
    if (exit_reason_)
      return ended();
    is_hurried_ = false;
    do
      ++last_id_;
    while (calls_.contains(last_id_));
    auto promise = make_response_promise<run_result>();
    tickets_.emplace(ticket, last_id_);
    auto& x = calls_[last_id_];
    x = {last_id_, std::move(work_id), std::move(spec), ticket, promise};
    x.series = std::move(series);
    begin_next_run(x);
    return promise;
  }

  void stop(std::uint64_t ticket, stop_mode how) {
    if (ticket == 0 && how == stop_mode::now) {
      is_hurried_ = true;
      quit_if_done();
    }
    for (auto* x : calls_with(ticket)) {
      x->is_stopped = true;
      if (x->actor)
        post(this, slot_stop{how}).send(x->actor);
      else if (x->stage == call_stage::resting)
        answer(*x);
      else if (x->stage != call_stage::explaining)
        decide(*x);
    }
  }

  void answer(call& x) {
    enter(x, call_stage::resting);
    if (exit_reason_)
      x.promise.deliver(ended());
    else if (auto& got = x.report; got.code == ec::none)
      x.promise.deliver(run_result{got.recorded, got.tok.number()});
    else
      x.promise.deliver(fail(got.code, std::move(got.detail), got.also));
    tickets_.erase({x.ticket, x.id});
    calls_.erase(calls_.find(x.id));
    quit_if_done();
  }

  caf::error ended() const {
    return fail(ec::cancelled,
                is_leader_ ? "the leader actor ended" : "the runner ended");
  }

  void wind_down(const caf::error& reason) {
    if (!reason || exit_reason_)
      return;
    exit_reason_ = reason;
    // Drop the policy's callbacks, because the sender of the exit message may
    // be destroying what they refer to.
    policy_ = {};
    if (calls_.empty())
      quit_if_done();
    else if (!is_hurried_)
      stop(0, stop_mode::stop);
  }

  void quit_if_done() {
    if (!exit_reason_ || !calls_.empty())
      return;
    if (is_hurried_)
      return quit(exit_reason_);
    after_releases(this, options_->lease, {}, [this] { quit(exit_reason_); });
  }

  /// Returns the calls with this ticket, or all calls for 0. Loop over these
  /// and not over `calls_`, since a call may end and be erased during the loop.
  std::vector<call*> calls_with(std::uint64_t ticket) {
    std::vector<call*> result;
    for (auto pos = tickets_.lower_bound({ticket, 0});
         pos != tickets_.end() && (ticket == 0 || pos->first == ticket); ++pos)
      result.push_back(&calls_.at(pos->second));
    return result;
  }

  /// The call with this ID; null if it has ended or is in another stage.
  call* call_in(call_stage stage, std::uint32_t id) {
    auto pos = calls_.find(id);
    return pos != calls_.end() && pos->second.stage == stage ? &pos->second
                                                             : nullptr;
  }

  /// Changes the stage of a call. If the call is still in that stage at
  /// `until`, on_alarm is called.
  void enter(call& x, call_stage stage, time_point until = time_point::max()) {
    auto polled = std::exchange(x.stage, stage) <= call_stage::admitting;
    auto polls = stage <= call_stage::admitting;
    if (poller_ && polls && !polled && ++polling_calls_ == 1)
      poller_->start();
    if (poller_ && polled && !polls && --polling_calls_ == 0)
      poller_->stop();
    if (until == time_point::max())
      return alarms_.clear(x.id);
    alarms_.set(x.id, until);
    alarms_.arm(this, runner_impl{this});
  }

  void on_alarm(call& x) {
    if (x.stage == call_stage::blocked)
      decide(x);
    else if (x.stage == call_stage::retrying)
      prepare(x, time_left(x));
    else if (policy_.repeat)
      begin_next_run(x);
    else
      answer(x);
  }

  // -- the stages of a call before its lease is granted -----------------------

  void begin_next_run(call& x) {
    auto timeout = std::min(x.spec.wait.timeout, max_duration);
    x.awaits_holder = false;
    x.began = clock().now();
    x.deadline = timeout > duration::zero() ? clock().now() + timeout
                                            : time_point::max();
    prepare(x, timeout);
  }

  void prepare(call& x, duration timeout) {
    if (const auto* named = x.spec.named_time();
        named != nullptr && named->is_date)
      read_date(x);
    else if (poller_
             && (policy_.reads_wishes_first || obstacle_to(x) != nullptr))
      read_wishes(x, call_stage::reading, [this](call& y) { decide(y); });
    else
      attempt(x, timeout);
  }

  /// Replaces the call's date by the due time that it names, and goes on.
  void read_date(call& first) {
    enter(first, call_stage::reading);
    list_for(first, fleet::view_query(), [this](call& x, auto& members) {
      list_for(x, past_query(x.work_id),
               [this, all = fleet::to_view(members)](call& y, auto& own) {
                 if (own.rows.empty())
                   own.rows.emplace_back().work_id = y.work_id;
                 take_date(y, all, own.rows.front());
               });
    });
  }

  void take_date(call& x, const fleet::view& all, const backend::row& record) {
    auto& named = *x.spec.named_time();
    auto is_offer = x.spec.runs<when::each_period>();
    auto got = is_offer ? read_date_in_pool(named.due, all, record)
                        : internal::read_date(named.due, all, record);
    if (!got)
      return end_run(x, failed_run(got.error()));
    named.is_date = false;
    if (const auto* who = unit_reporter{all}.member_for(x.work_id, &record))
      x.times_of_pool = calendar::from_text(who->schedule);
    // The schedule of the unit's pool takes the place of the caller's.
    if (*got != named.due)
      x.spec.when = when::named_time{*got, false, named.again, named.gap};
    prepare(x, time_left(x));
  }

  /// Passes a listing to `then`, unless it fails or the call has left the stage
  /// `reading` meanwhile.
  void list_for(call& x, backend::list_query query,
                std::function<void(call&, backend::listing&)> then) {
    io_->list(std::move(query),
              [this, id = x.id, fn = std::move(then)](backend::listing& got) {
                auto* own = call_in(call_stage::reading, id);
                if (own != nullptr && got.code != ec::none)
                  on_report(*own, failed_run(to_failure(got)));
                else if (own != nullptr)
                  fn(*own, got);
              });
  }

  /// Starts an attempt, waits or gives up, according to the pause and handover
  /// requests that were read last.
  void decide(call& x) {
    if (x.is_stopped)
      return end_run(x, stopped_before_start());
    if (policy_.reads_wishes_first && poller_->failure().code != ec::none)
      return on_report(x, failed_run(to_failure(poller_->failure())));
    const auto* cause = obstacle_to(x);
    if (cause == nullptr)
      return attempt(x, time_left(x));
    auto veto = fleet::veto_of(*cause, x.work_id);
    auto refusal
      = failed_run(veto.code == ec::paused ? ec::paused : ec::lease_held,
                   std::move(veto.detail));
    if (waits_after(x, refusal))
      enter(x, call_stage::blocked, x.deadline);
    else
      end_run(x, std::move(refusal));
  }

  /// Whether the next attempt is a probe: one that does not wait, so that
  /// on_wait learns who the holder is. Work behind the C interface (`foreign`)
  /// never probes, because it often serves as a lock and must keep its position
  /// among the waiters.
  bool is_probe(const call& x) const {
    return x.spec.wait.waits_at_all() && policy_.on_wait && !x.awaits_holder
           && !options_->foreign;
  }

  void attempt(call& x, duration timeout) {
    enter(x, call_stage::attempting);
    auto spec = std::make_shared<run_spec>(x.spec);
    auto& wait = spec->wait;
    auto style = spec->owner == run_owner::service && wait.waits_at_all()
                   ? wait_style::standby
                   : style_for(wait.waits_at_all(), wait.poll);
    if (wait.poll <= duration::zero())
      wait.poll = policy_.slowest_poll;
    wait.timeout = timeout;
    if (is_probe(x)) {
      wait.waits = wait_rule::extent::none;
      // Only a reader or a place may have to wait even in a probe.
      if (!spec->is<held_as::reader>() && !spec->is<held_as::place>())
        wait.timeout = duration::zero();
    }
    x.number = 0;
    x.then = sequel::none;
    x.clock_wait.reset();
    x.actor = spawn<slot>(
      x.work_id, x.id, slot_keeper{},
      poller_ ? slot_admission{runner_impl{this}} : slot_admission{}, options_);
    // No timeout: work may take days, and a SLOT answers also when it fails.
    // It is no request of this actor, since CAF searches those one by one.
    ask_then<run_report>(
      x.actor, run_once{{}, std::move(spec), style},
      [this, alive = runner_impl{this}, id = x.id](auto got) {
        reports_.push(alive, {id, std::move(got)}, nullptr);
      });
  }

  void on_answer(call& x, caf::expected<run_report> got) {
    if (got)
      return on_report(x, std::move(*got));
    x.actor = nullptr;
    end_run(x, failed_run(code_of(got.error()), render(got.error())));
  }

  void on_report(call& x, run_report got) {
    x.actor = nullptr;
    auto code = got.tok.empty() ? got.code : ec::none;
    if (code == ec::not_due && x.clock_wait)
      return x.is_stopped
               ? end_run(x, stopped_before_start())
               : enter(x, call_stage::retrying, clock().now() + *x.clock_wait);
    got.then = got.tok.empty() ? sequel::none : x.then;
    if (code == ec::not_due && x.spec.runs<when::once>()
        && got.also != ec::retire)
      got.detail = printable(x.work_id)
                   + " has already succeeded; to repeat it, use run --again, "
                     "or `again` in code";
    // Report a failure of the store. `deadline_exceeded` at the call's own
    // deadline is not such a failure, but only the end of the wait.
    if ((is_outage(code) || code == ec::store_failed) && !x.is_stopped
        && (code != ec::deadline_exceeded || clock().now() < x.deadline))
      options_->observer->on_event(
        {.kind = event_kind::slot_backoff,
         .work_id = x.work_id,
         .result = {.code = code, .detail = got.detail}});
    if (poller_ && (code == ec::paused || code == ec::handover))
      decide(x);
    else if (code == ec::lease_held && is_probe(x) && waits_after(x, got))
      attempt(x, time_left(x));
    else if (is_outage(code) && outlasts_outage(x) && waits_after(x, got))
      enter(x, call_stage::retrying, clock().now() + poll_interval);
    else if (is_outage(code) && policy_.waits_out_outages
             && x.spec.wait.waits_at_all() && x.is_stopped)
      // The call would have waited out the outage, so report the stop instead.
      end_run(x, stopped_before_start());
    else
      end_run(x, std::move(got));
  }

  /// Whether the call may keep waiting despite an outage. Unless the policy
  /// waits out all outages, it may for one ttl from the start of the run. That
  /// is how long the LEASE retries a waiting acquire, so the steps before that
  /// acquire (checking for pauses, and a first attempt that does not wait) get
  /// the same time.
  bool outlasts_outage(const call& x) {
    auto* facts = fleet::facts_of(options_->lease);
    return policy_.waits_out_outages
           || (facts != nullptr && clock().now() < x.began + facts->ttl);
  }

  /// Whether the call keeps waiting after this refusal. If so, tells on_wait.
  bool waits_after(call& x, const run_report& refusal) {
    if (!x.spec.wait.waits_at_all() || x.is_stopped
        || clock().now() >= x.deadline || refusal.also == ec::already_locked)
      return false;
    if (refusal.code == ec::paused && x.awaits_holder)
      return true;
    if (refusal.code == ec::paused
        && x.spec.wait.waits != wait_rule::extent::for_holder_and_pause)
      return false;
    x.awaits_holder = refusal.code == ec::lease_held;
    if (policy_.on_wait)
      policy_.on_wait(x.work_id, refusal.code, refusal.detail);
    return true;
  }

  /// The time until the call's deadline, or zero if it has no deadline.
  duration time_left(const call& x) {
    if (x.deadline == time_point::max())
      return duration::zero();
    return std::max(std::chrono::ceil<duration>(x.deadline - clock().now()),
                    duration{1});
  }

  // -- obeying wishes: operators' requests to pause, hand over or drain -------

  const fleet::wish* obstacle_to(const call& x) const {
    return fleet::obstacle(poller_->seen(), x.work_id, holder_id_);
  }

  /// Puts the call into `stage`, reads the wishes from the store, and then
  /// calls `then`, unless the call has left `stage` meanwhile.
  void read_wishes(call& x, call_stage stage, std::function<void(call&)> then) {
    enter(x, stage);
    poller_->check([this, id = x.id, stage, fn = std::move(then)] {
      if (auto* own = call_in(stage, id))
        fn(*own);
    });
  }

  void on_grant(const slot_asks& what) {
    // The call may be over: the report of a SLOT that was stopped can overtake
    // its slot_asks.
    auto pos = calls_.find(what.index);
    if (pos == calls_.end() || !pos->second.actor)
      return;
    auto& x = pos->second;
    if ((what.state == 0 && (what.is_new || !policy_.keeps_schedule))
        || x.spec.is_lock())
      return admit(x, {what.number});
    io_->list(past_query(x.work_id),
              [this, what, asker = x.actor.id()](const backend::listing& got) {
                auto own = calls_.find(what.index);
                if (own != calls_.end() && own->second.actor
                    && own->second.actor.id() == asker)
                  on_record(own->second, what, got);
              });
  }

  void on_record(call& x, const slot_asks& grant, const backend::listing& got) {
    auto refuse = [&](failure why) {
      answer_grant(x.actor, {grant.number}, std::unexpected{std::move(why)});
    };
    if (is_outage(got.code) || got.also == ec::schema_outdated)
      return refuse({got.code, ec::none, got.detail});
    backend::row none;
    none.work_id = x.work_id;
    auto now = to_time(got.now_us);
    // A store in memory may have a simulated clock.
    auto own_time
      = is_in_memory(io_->store()) ? now : to_time(system_store_clock()());
    auto facts = facts_of_call(x.spec, got.rows.empty() ? none : got.rows[0],
                               if_set(grant.state), now, own_time);
    auto plan = plan_run(x.spec, facts);
    if (plan.act == next_run::action::refuse)
      return refuse(std::move(plan.refusal));
    if (plan.until) {
      x.spec.call_at(*plan.until);
      x.clock_wait = std::clamp(*plan.until - own_time, {}, tolerated_skew);
      return refuse({ec::not_due, ec::none, {}});
    }
    x.then = plan.then;
    if (!plan.times)
      plan.times = x.times_of_pool;
    admit(x, {grant.number, std::make_shared<planned_run>(to_planned_run(
                              std::move(plan), std::move(facts)))});
  }

  void admit(call& whom, const slot_start& start) {
    read_wishes(whom, call_stage::admitting, [this, start](call& x) {
      enter(x, call_stage::attempting);
      x.number = start.number;
      auto verdict = poller_->verdict(x.work_id, holder_id_);
      // Unlike an outage, a refusal to list the pauses ends the call.
      if (auto why = poller_->failure().code;
          !is_outage(why) && why != ec::none)
        verdict = fail_with(why, poller_->failure().detail);
      if (verdict && start.plan)
        warn_of_unfinished(x, *start.plan);
      answer_grant(x.actor, start, verdict);
    });
  }

  /// The policy's callbacks run only in this actor, so the SLOT cannot do this.
  void warn_of_unfinished(const call& x, const planned_run& plan) const {
    if (auto text = unfinished_warning(x.spec, plan, x.work_id); !text.empty())
      (policy_.on_old_state ? policy_.on_old_state : log_line)(text);
  }

  void on_wishes(const fleet::view_poller::news& news) {
    if (news.former != nullptr
        || (news.is_poll && !poller_->seen().wishes.empty()))
      review_all();
  }

  void review_all() {
    for (auto* x : calls_with(0))
      if (x->stage == call_stage::blocked)
        decide(*x);
      else if (x->stage == call_stage::attempting)
        review_slot(*x);
  }

  void review_slot(const call& x) {
    auto& work_id = x.work_id;
    auto* cause
      = x.number == 0
          ? obstacle_to(x)
          : fleet::interruption(poller_->seen(), work_id, x.number,
                                poller_->store_now() - poll_interval.count());
    if (cause == nullptr)
      return;
    auto veto = fleet::veto_of(*cause, work_id);
    if (x.number == 0)
      post(this, slot_recall{veto.code, veto.detail}).send(x.actor);
    else
      post(this, slot_interrupt{x.number, veto.code, veto.detail})
        .send(x.actor);
  }

  // -- after the run ----------------------------------------------------------

  void end_run(call& x, run_report got) {
    enter(x, call_stage::explaining);
    x.report = std::move(got);
    auto& run = x.report;
    auto lapses = !run.tok.empty() && run.recorded == exit_mode::none
                  && (run.lost != ec::none || run.code == ec::lease_expired);
    if (!policy_.explains_losses || !lapses)
      return explain_fence(x);
    // Record the loss in the unit's history, and wait for the answer. The LEASE
    // records it too, but the process may exit before the LEASE has done so.
    post(this, note_request(run.tok, loss_note(run.code)))
      .request(options_->lease, loss_note_timeout)
      .then([this, &x](const confirmation&) { explain_fence(x); },
            [this, &x](const caf::error&) { explain_fence(x); });
  }

  void explain_fence(call& x) {
    if (!policy_.explains_losses || !io_ || x.report.code != ec::fenced)
      return rest(x);
    io_->list({.work_id = x.report.tok.work_id()},
              [this, &x](const backend::listing& got) {
                if (got.code == ec::none)
                  x.report.detail = describe_successor(x, got.rows);
                rest(x);
              });
  }

  std::string describe_successor(const call& x,
                                 const std::vector<backend::row>& rows) const {
    if (rows.empty())
      return "its record was deleted; nobody holds it now";
    // The record of a shared lock may name another reader.
    if (x.spec.is<held_as::reader>()
        && is_shared_holder(rows.front().holder_id))
      return "it was revoked (leasehold break), or other readers have opened "
             "it anew";
    if (rows.front().holder_id == holder_id_)
      return "it was revoked (leasehold break); nobody holds it now";
    return printable(rows.front().holder_id) + " has taken it over (token "
           + std::to_string(rows.front().number) + ")";
  }

  /// Reports the run, then pauses before the next one or before the reply.
  void rest(call& x) {
    if (x.series && x.series->add(x.report)) {
      if (!x.is_stopped)
        return begin_next_run(x);
      x.series->add(stopped_before_start());
    }
    if (x.series)
      x.report = x.series->take_result();
    std::optional<duration> pause;
    if (auto time
        = on_term_ ? on_term_(x.report, x.is_stopped) : duration::zero();
        time > duration::zero())
      pause = time;
    if (policy_.repeat)
      pause = policy_.repeat(x.work_id, x.report, x.is_stopped);
    if (!pause || x.is_stopped)
      return answer(x);
    enter(x, call_stage::resting,
          clock().now() + std::clamp(*pause, duration::zero(), max_duration));
  }

  std::shared_ptr<const slot_options> options_;
  /// What the RUNNER's options say about each `run_work`.
  run_request common_;
  run_policy policy_;
  term_handler on_term_;
  const bool is_leader_;
  /// Callbacks may keep a reference to a call, because no call is erased while
  /// it awaits a reply.
  std::unordered_map<std::uint32_t, call> calls_;
  /// The answers of the SLOTs, with the IDs of their calls.
  batch_queue<std::pair<std::uint32_t, caf::expected<run_report>>> reports_;
  /// The ticket and the ID of each call.
  std::set<std::pair<std::uint64_t, std::uint32_t>> tickets_;
  std::uint32_t last_id_ = 0;
  std::size_t polling_calls_ = 0;
  alarms<std::uint32_t> alarms_;
  std::string holder_id_;
  std::optional<fleet::actor_port<runner_impl>> io_;
  /// Reads the operators' pause and handover requests. Absent if those do not
  /// apply.
  std::optional<fleet::view_poller> poller_;
  /// Set by an exit message.
  caf::error exit_reason_;
  /// All calls were stopped with stop_mode::now.
  bool is_hurried_ = false;
};

runner_impl spawn_runner_impl(caf::actor_system& sys, runner_options options,
                              event_stream_ptr observer, term_handler on_term,
                              std::optional<foreign_work> foreign) {
  auto common = request_of(options);
  slot_timing timing{.cleanup = options.cleanup, .grace = options.grace};
  slot_options shared{
    std::move(options.lease), std::move(options.work),   timing,
    std::move(observer),      std::move(options.random), options.obeys_wishes};
  shared.foreign = std::move(foreign);
  shared.reports_outages = options.policy.waits_out_outages;
  shared.waits_for_release = options.policy.waits_for_release;
  if (!on_term)
    shared.failures = [] { return failure_policy{}; };
  return sys.spawn<runner>(with_defaults(std::move(shared)), std::move(common),
                           std::move(options.policy), std::move(on_term));
}

} // namespace internal

spawned<runner_actor> spawn_runner(caf::actor_system& sys,
                                   runner_options options) {
  if (auto err = check(options))
    return err;
  if (auto err = internal::apply_overrides(
        sys, {{"cleanup", &options.cleanup}, {"grace", &options.grace}}))
    return err;
  return runner_actor{internal::spawn_runner_impl(sys, std::move(options))};
}

} // namespace leasehold
