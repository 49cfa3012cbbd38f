// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/agent.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/member/own_problems.hpp"
#include "leasehold/member/timetable.hpp"
#include "leasehold/protocol/call_repeats.hpp"
#include "leasehold/spec/rerun.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// These times are counted in polls of the fleet. `gather`: how long the first
// member waits for others. `settle`: how long the members must stay the same
// before work moves. `takeover`: how long a member leaves a free unit to others
// before it exceeds its share. `record`: the bounds of the ttl of a member's
// record. `probe`: how long reads fail until the member tries another call.
constexpr int gather_polls = 3;
constexpr int settle_polls = 5;
constexpr int takeover_polls = 10;
constexpr int greedy_takeover_polls = 2;
constexpr int least_record_polls = 3;
constexpr int most_record_polls = 10;
constexpr int probe_polls = 5;

// A greedy pool (one that takes all the units it can get) waits only briefly
// for other members, and starts some units meanwhile.
constexpr duration greedy_gather = 250ms;
constexpr std::uint32_t greedy_first_units = 8;

// For this long, a unit that has failed here lowers `member::room`, the number
// of further units that this member would take. That keeps other members from
// interrupting their work to hand it to a broken machine.
constexpr duration failure_memory = 5min;

// A member that keeps failing takes work last. This long after its last
// failure, it tries one unit normally, to find out whether it works again.
constexpr duration trial_pause = 30s;

// How often successors try units that are being handed over.
constexpr duration handover_poll = 50ms;

// The longest that an ending pool waits for the removal of its record.
constexpr duration leave_limit = 1s;

member_settings with_defaults(member_settings how) {
  auto& x = how.pool;
  x.poll = x.poll <= 0s ? 1s : std::min<duration>(x.poll, 24h);
  if (x.weight != 0 && x.share == share_mode::greedy)
    x.share = share_mode::even;
  if (!x.observer)
    x.observer = stream_events_to({});
  return how;
}

} // namespace

agent::agent(port& io, dispatcher& permits, member_settings how)
  : io_(io), permits_(permits), how_(with_defaults(std::move(how))),
    view_poller_(io, internal::reserved_prefix, how_.pool.poll,
                 [this](const view_poller::news& x) { on_read(x); }),
    membership_(io,
                std::clamp(how_.ttl, least_record_polls * how_.pool.poll,
                           most_record_polls * how_.pool.poll),
                how_.random,
                [this](const backend::outcome& x) { on_membership(x); }),
    scan_(
      io, permits,
      {how_.holder_id, how_.idle,
       how_.pool.poll * (is_greedy() ? greedy_takeover_polls : takeover_polls),
       how_.random}),
    planner_(io, permits, how_, self_, view_poller_, track_,
             [this] { return removals_.list(); }),
    removals_(io, permits, planner_, how_, self_),
    prerequisites_(io, planner_, how_),
    completion_(io, permits, planner_, how_),
    given_(timetable_of(how_.pool, how_.rerun, how_.backoff)) {
  self_.pool = how_.pool.name;
  self_.holder_id = how_.holder_id;
  self_.contact = how_.contact;
  self_.version = LEASEHOLD_VERSION;
  self_.weight = std::max(how_.pool.weight, 1u);
  self_.semaphore = how_.pool.semaphore;
  self_.places = how_.pool.places;
}

// -- starting and stopping the pool -------------------------------------------

void agent::start() {
  running_ = true;
  gathering_ = false;
  gather_until_ = leave_until_ = not_planned;
  polled_us_.reset();
  plan_ = {};
  permits_.limit = 0;
  self_.stopping = planner_.is_stopping = false;
  self_.max_held = how_.max_held;
  prerequisites_.start();
  view_poller_.refresh();
}

void agent::stop() {
  if (std::exchange(self_.stopping, true))
    return;
  planner_.is_stopping = true;
  stopped_at_ = io_.now();
  count_remaining();
  membership_.report_now(self_);
}

void agent::count_remaining() {
  self_.held = static_cast<std::uint32_t>(std::ranges::count_if(
    permits_.units, [](auto& x) { return x.state.has_grant(); }));
  self_.room = 0;
  self_.has_offers = false;
}

bool agent::finish(bool is_hurried, bool has_unreleased) {
  if (leave_until_ == not_planned) {
    auto is_store_away = has_unreleased && self_.stopping
                         && membership_.outage_at() > stopped_at_;
    leave_until_
      = is_store_away ? io_.now() : membership_.silent_since() + leave_limit;
    planner_.is_stopping = true;
    membership_.leave();
    removals_.finish();
    left_at_ = io_.now();
    if (!is_store_away && !is_hurried && !refused_)
      completion_.prepare_end();
  }
  if (!membership_.is_busy())
    completion_.finish(self_.id);
  running_ = false;
  view_poller_.stop();
  auto mark_limit = std::min(how_.ttl / 2, internal::longest_release_wait);
  auto is_marking = planner_.is_busy() || removals_.is_busy();
  auto until = is_marking && !is_hurried
                 ? std::max(leave_until_, stopped_at_ + mark_limit)
                 : leave_until_;
  if (completion_.is_busy() && !is_hurried)
    until = std::max(until, left_at_ + mark_limit);
  if (!(membership_.is_busy() || is_marking || completion_.is_busy())
      || io_.now() >= until)
    return true;
  io_.wake_at(until);
  return false;
}

void agent::tick() {
  planner_.repeat_calls();
  if (running_) {
    if (io_.now() >= gather_until_) {
      gather_until_ = not_planned;
      view_poller_.refresh();
    }
    if (io_.now() >= handovers_at_)
      follow_handovers();
    io_.wake_at(std::min(gather_until_, handovers_at_));
    planner_.tick();
    removals_.tick();
    view_poller_.tick();
    if (polled_us_ && !gathering_)
      scan_.tick();
  }
}

std::vector<orders::any> agent::take_orders() {
  auto found = planner_.take_findings();
  has_missed_history_ |= found.misses_history;
  if (found.misses_history)
    warn("each process keeps its own count of failures and due times",
         ec::store_failed,
         "the store keeps no history of runs; leave history= at 2 or more");
  if (found.awaits_list && running_ && !self_.stopping)
    prerequisites_.ask_for_list();
  for (auto index : found.allowed)
    review(permits_.units[index]);
  for (auto& x : found.checked)
    if (!x.verdict)
      answer_grant(std::move(x));
    else
      view_poller_.check(
        std::bind_front(&agent::answer_grant, this, std::move(x)));
  return std::exchange(orders_, {});
}

void agent::on_freed(const std::vector<std::string>& work_ids) {
  store_notifies_ = true;
  if (!running_)
    return;
  auto view_changed = work_ids.empty();
  if (work_ids.empty())
    scan_.hurry();
  for (auto& id : work_ids) {
    if (is_fleet_record(id))
      view_changed = true;
    else if (auto* x = permits_.find(id))
      may_be_free(*x);
  }
  if (view_changed)
    view_poller_.refresh();
}

// -- calls about the pool's slots ---------------------------------------------

void agent::admit(unit& x) {
  if (is_of_own_semaphore(self_, *x.id)) {
    permits_.step(x, unit_events::block{});
    return;
  }
  auto& all = view_poller_.seen();
  auto is_blocked = obstacle(all, *x.id, how_.holder_id) != nullptr;
  if (is_blocked)
    planner_.on_blocked(x);
  if (is_blocked || !planner_.allows(x)) {
    permits_.step(x, unit_events::block{});
    return;
  }
  if (!x.state.is_wanted())
    x.wanted_since = io_.now();
  permits_.step(x,
                unit_events::queue{is_invited(all, *x.id, how_.holder_id)
                                   || (planner_.is_urgent(x) && !plan_.drained
                                       && !track_.takes_work_last())});
}

void agent::on_tally(const unit& x, internal::run_tally tally) {
  using enum internal::run_tally;
  if (x.id == nullptr)
    return;
  if (x.state.phase == unit_phase::running || x.state.has_ended())
    refusals_.erase(*x.id);
  if (tally == succeeded)
    track_.on_success(io_.now());
  else if (tally != none && how_.failures)
    track_.on_failure(*x.id, x.number, tally == unstarted, x.granted_at,
                      io_.now());
  // Check at once whether the failures are this member's own fault, or it could
  // fail many more units before the next poll.
  if (tally >= failed && polled_us_ && !self_.stopping
      && self_.own_failures == 0) {
    track_.review(view_poller_.seen(), self_, io_.now());
    if (track_.takes_work_last())
      replan();
  }
}

void agent::review(unit& x) {
  auto& all = view_poller_.seen();
  auto is_blocked
    = [&] { return obstacle(all, *x.id, how_.holder_id) != nullptr; };
  if (x.state.phase == unit_phase::blocked || x.state.phase == unit_phase::ready
      || (x.state.phase == unit_phase::parked
          && (!permits_.limit || is_blocked()))) {
    admit(x);
  } else if (x.state.phase == unit_phase::acquiring) {
    if (x.state.waits && (permits_.limit || is_blocked()))
      orders_.emplace_back(orders::recall{x.index});
  } else if (x.state.phase == unit_phase::running && !all.wishes.empty()) {
    auto notice = handover_poll + (store_notifies_ ? 0s : how_.pool.poll);
    if (auto* cause = interruption(all, *x.id, x.number,
                                   view_poller_.store_now() - notice.count()))
      interrupt(x, veto_of(*cause, *x.id));
  }
}

void agent::on_grant(const internal::slot_asks& what) {
  auto& granted = permits_.units[what.index];
  permits_.step(granted, unit_events::follow{unit_phase::checking});
  granted.number = what.number;
  granted.failed_at = long_ago;
  granted.granted_at = io_.now();
  granted.is_refused = false;
  // A unit that comes back because the members have changed may move again,
  // even if the former members return, as they do at the end of a drain.
  if (granted.given_in != plan_.epoch)
    granted.given_in = 0;
  ignores_rerun_ = what.due_ignored == ec::schema_outdated;
  if (ignores_rerun_)
    warn("rerun applies to each process, not to each unit", what.due_ignored,
         std::string{explain(what.due_ignored)});
  // If an operator has handed the unit to this member, keep it here when shares
  // are evened out. Check that now, because the operator's command withdraws
  // the handover request as soon as it sees the grant.
  granted.pinned = is_named_successor(granted);
  planner_.check(granted, what);
}

bool agent::is_named_successor(const unit& x) const {
  return is_invited(view_poller_.seen(), *x.id, how_.holder_id)
         && !is_evacuated(view_poller_.seen(), *x.id);
}

void agent::answer_grant(orders::answer what) {
  auto& x = permits_.units[what.index];
  auto& verdict = what.verdict;
  if (x.state.phase != unit_phase::checking || x.number != what.start.number)
    return;
  x.pinned = x.pinned || is_named_successor(x);
  if (verdict)
    verdict = plan_.drained && !x.state.urgent
                ? internal::fail_with(ec::handover, {})
                : view_poller_.verdict(*x.id, how_.holder_id);
  if (verdict)
    planner_.on_start(x);
  what.start.list = removals_.list();
  orders_.emplace_back(std::move(what));
}

bool agent::on_sleep(const internal::slot_sleeps& what) {
  auto& x = permits_.units[what.index];
  auto is_held = what.cause == ec::lease_held;
  auto seen = std::exchange(x.seen, is_held ? availability::elsewhere
                                            : availability::none);
  if (!is_outage(what.cause))
    x.is_refused = what.cause == ec::store_failed;
  if (!what.refusal.empty())
    refusals_[*x.id] = what.refusal;
  else if (!is_outage(what.cause) && what.cause != ec::lease_held)
    refusals_.erase(*x.id);
  if (what.cause == ec::work_failed)
    x.failed_at = io_.now();
  auto is_planned = how_.failures && planner_.on_sleep(x, what);
  auto parks = is_held && permits_.limit;
  if (!parks && !is_planned && what.pause > 0s)
    return true;
  admit(x);
  if (parks && seen != availability::freed
      && x.state.phase == unit_phase::ready)
    permits_.step(x, unit_events::park{});
  return false;
}

void agent::may_be_free(unit& x) {
  x.freed_at = io_.now();
  if (x.state.is_active())
    x.seen = availability::freed;
  else if (x.state.phase == unit_phase::parked)
    admit(x);
}

void agent::interrupt(unit& x, internal::failure why) {
  if (permits_.step(x, unit_events::interrupt{why.code})
      == internal::unit_effect::none)
    return;
  how_.pool.observer->on_event({.kind = event_kind::fleet_interrupt,
                                .work_id = *x.id,
                                .result = {.detail = why.detail},
                                .reason = why.code == ec::paused
                                            ? release_reason::pause
                                            : release_reason::handover});
  orders_.emplace_back(
    orders::interrupt{x.index, {x.number, why.code, std::move(why.detail)}});
}

// -- handling the store's answers ---------------------------------------------

void agent::on_read(const view_poller::news& what) {
  if (!running_)
    return;
  if (what.got.records.code != ec::none) {
    on_failure(what.got);
    return;
  }
  failed_reads_ = 0;
  warned_.erase(std::string{unread_pauses});
  // Tell the planner also about failed writes of the member record. Reads alone
  // may miss an outage, since a store may answer them while writes fail.
  planner_.note_outage(membership_.outage_at());
  planner_.note_time(internal::to_time(view_poller_.store_now()));
  if (what.former != nullptr) {
    announce(*what.former);
    for (auto& x : permits_.units)
      review(x);
    handovers_at_ = long_ago;
  }
  if (self_.stopping) {
    if (what.is_poll && polled_us_) {
      count_remaining();
      describe_work();
      membership_.update(self_, what.got, what.tidies);
    }
  } else if (what.is_poll) {
    follow_timetable(what.got);
    if (planner_.awaits_view)
      prerequisites_.on_first_poll(what.got);
    prerequisites_.ask_for_list();
    begin_planning();
    gather();
    replan();
    give_surplus();
    removals_.on_poll(what.got);
    describe_work();
    completion_.on_poll(what.got, self_, removals_.is_list_in_doubt);
    membership_.update(self_, what.got, what.tidies);
  } else if (polled_us_ && what.former != nullptr) {
    replan();
  }
  if (what.is_poll || what.former != nullptr)
    how_.pool.observer->on_event(
      {.kind = event_kind::fleet_view, .view = &view_poller_.seen()});
  tick();
}

void agent::on_refusal(const snapshot& read) {
  begin_planning();
  auto& got = read.records;
  if (got.also == ec::schema_missing) {
    // The slots try their leases, and report what is missing.
    if (how_.pool.schedule)
      warn("members and wishes cannot be read", got.code, got.detail);
    set_limit(std::nullopt);
  } else if (!read.has_members) {
    warn(std::string{unread_pauses}, got.code, got.detail);
    set_limit(0);
  } else {
    view_poller_.check([this, code = got.code, detail = got.detail] {
      if (!running_ || !view_poller_.failure().ok())
        return;
      warn("the members cannot be read", code, detail);
      set_limit(std::nullopt);
    });
  }
}

void agent::on_failure(const snapshot& read) {
  if (!is_outage(read.records.code))
    return on_refusal(read);
  planner_.note_outage(io_.now());
  // If the store answers other calls, nothing else reports this failure.
  if (++failed_reads_ % probe_polls == 0)
    io_.list(internal::probe_query(), [this](const backend::listing& got) {
      if (auto& why = view_poller_.failure(); got.code == ec::none && !why.ok())
        warn(std::string{unread_pauses}, why.code, why.detail);
    });
  if (!polled_us_) {
    // The store has been unreachable since the start. Let slots try their
    // leases all the same, so that they report the outage.
    set_limit(is_greedy() ? std::nullopt : std::optional{1u});
  } else {
    // The outage hit the other members too, so do not take over their units
    // yet.
    scan_.delay_takeovers_from(io_.now());
  }
}

void agent::on_membership(const backend::outcome& got) {
  refused_ = is_refusal(got.code);
  // A table of plain locks refuses member records with invalid_argument. A
  // greedy pool, which is the default, needs no warning about that.
  if (refused_ && (got.code != ec::invalid_argument || !is_greedy()))
    warn("the pool cannot become a member and takes all units that it gets",
         got.code, got.detail);
  if (refused_ && !plan_.drained)
    set_limit(std::nullopt);
}

void agent::warn(const std::string& part, ec code, const std::string& detail) {
  if (warned_.insert(part).second)
    how_.pool.observer->on_event(
      {.kind = event_kind::fleet_warning,
       .result = {.code = code, .detail = part + ": " + detail}});
}

void agent::announce(const std::vector<wish>& former) {
  auto tell = [this](auto& these, auto& unless_in, bool in_force) {
    std::set<std::tuple<wish_kind, std::string_view, std::int64_t>> known;
    for (auto& x : unless_in)
      known.emplace(x.kind, x.subject, x.since_us);
    for (auto& x : these)
      if (!known.contains({x.kind, x.subject, x.since_us})) {
        how_.pool.observer->on_event(
          {.kind = event_kind::fleet_wish, .wish = &x, .in_force = in_force});
        if (in_force && x.kind == wish_kind::trigger && how_.failures)
          for (auto& each : x.units)
            follow_trigger(each.first);
      }
  };
  tell(former, view_poller_.seen().wishes, false);
  tell(view_poller_.seen().wishes, former, true);
}

// -- shares -------------------------------------------------------------------

void agent::gather() {
  auto& all = view_poller_.seen();
  auto before = std::exchange(polled_us_, all.now_us);
  auto wait = is_greedy() ? greedy_gather : gather_polls * how_.pool.poll;
  if (gathering_) {
    gathering_ = gather_until_ != not_planned;
    return;
  }
  if (!before) {
    self_.started_us = all.now_us;
    self_.digest = 0;
    for (auto& x : permits_.units)
      self_.digest += x.digest;
    auto oldest = std::ranges::find_if(
      all.members, [this](auto& x) { return are_peers(x, self_); });
    if (oldest != all.members.end())
      wait -= std::clamp<duration>(duration{all.now_us - oldest->joined_us}, 0s,
                                   wait);
    if (is_greedy() && wait > 0s && permits_.limit == 0u)
      permits_.limit = greedy_first_units;
  } else if (is_greedy() || all.now_us - *before <= wait.count()) {
    return;
  }
  scan_.delay_takeovers_from(io_.now() + wait);
  gathering_ = wait > 0s
               && !(is_greedy() && permits_.units.size() <= greedy_first_units);
  if (gathering_)
    gather_until_ = io_.now() + wait;
}

void agent::replan() {
  auto now = io_.now();
  std::uint32_t waiting = 0;
  std::uint32_t failing = 0;
  self_.id = membership_.record().work_id();
  self_.number = membership_.record().number();
  self_.digest = self_.units = self_.held = 0;
  for (auto& x : permits_.units) {
    self_.digest += x.digest;
    if (x.state.has_ended() || x.state.stop)
      continue;
    ++self_.units;
    // A stuck or interrupted unit does not count as held. That lets the other
    // members see the gap: they scan for free units more often if the members'
    // counts show that some units are not held.
    auto is_stuck = x.state.is_stuck();
    self_.held
      += x.state.has_grant() && x.state.veto == ec::none && !is_stuck ? 1u : 0u;
    waiting += x.state.is_wanted() ? 1u : 0u;
    failing += is_stuck || now - x.failed_at < failure_memory ? 1u : 0u;
    if (x.state.phase == unit_phase::running)
      track_.on_running(x.granted_at, now);
  }
  track_.review(view_poller_.seen(), self_, now);
  self_.own_failures = track_.own_failures();
  self_.is_succeeding = track_.is_succeeding();
  scan_.comes_last = track_.takes_work_last();
  // A member that keeps failing takes work last, and publishes a low
  // `max_held`. That enlarges the shares of the others.
  self_.max_held = scan_.comes_last ? std::max(self_.held, 1u) : how_.max_held;
  auto before = std::exchange(
    plan_, plan_share(view_poller_.seen(), self_, how_.pool.share, gave_us_));
  if (scan_.comes_last && !plan_.drained)
    plan_.limit = now - track_.failed_at() < trial_pause ? 0u : 1u;
  planner_.head_start = plan_.members > 1 ? how_.pool.poll + how_.idle : 0s;
  if (plan_.epoch != before.epoch || gathering_)
    epoch_began_ = now;
  if (plan_.members != before.members || plan_.share != before.share)
    how_.pool.observer->on_event({.kind = event_kind::fleet_share,
                                  .members = plan_.members,
                                  .share = plan_.share});
  if (refused_ && !plan_.drained)
    set_limit(std::nullopt);
  else if (!gathering_ || plan_.drained)
    set_limit(plan_.limit);
  auto most = plan_.limit.value_or(
    how_.max_held != 0 ? std::min(how_.max_held, self_.units) : self_.units);
  self_.room = most - std::min(most, self_.held + failing);
  self_.has_offers = planner_.has_offers();
  scan_.offering = offering_peers();
  scan_.plan(waiting, plan_.held_by_others, plan_.members, self_.held < most);
  for (auto& x : permits_.units)
    if (x.state.is_wanted()
        && (x.seen == availability::elsewhere
            || waiting <= plan_.held_by_others)
        && !std::exchange(x.told_elsewhere, true))
      how_.pool.observer->on_event(
        {.kind = event_kind::fleet_elsewhere, .work_id = *x.id});
}

std::set<std::string> agent::offering_peers() const {
  std::set<std::string> result;
  auto is_full = how_.max_held != 0 && self_.held >= how_.max_held;
  if (is_full || plan_.drained || track_.takes_work_last())
    return result;
  for (auto& x : view_poller_.seen().members)
    if (x.has_offers && x.id != self_.id && are_peers(x, self_))
      result.insert(x.holder_id);
  return result;
}

void agent::set_limit(std::optional<std::uint32_t> limit) {
  auto before = std::exchange(permits_.limit, limit);
  if (limit && limit > before)
    scan_.hurry();
  if (limit.has_value() != before.has_value()) {
    for (auto& x : permits_.units)
      review(x);
  } else if (before == 0u && limit > before) {
    // Units that were never tried wait until a scan finds them free.
    for (auto& x : permits_.units)
      if (x.state.phase == unit_phase::ready && !x.state.urgent
          && x.freed_at == long_ago)
        permits_.step(x, unit_events::park{});
  }
}

void agent::give_surplus() {
  // A scheduled run ends by itself, and without a checkpoint it would begin
  // again.
  if (plan_.surplus == 0 || refused_ || how_.pool.schedule
      || io_.now() - epoch_began_ < settle_polls * how_.pool.poll)
    return;
  std::vector<unit*> movable;
  for (auto& x : permits_.units)
    if (x.state.phase == unit_phase::running && !x.state.stop
        && x.state.veto == ec::none && !x.pinned && x.given_in != plan_.epoch
        && pause_of(view_poller_.seen(), *x.id) == nullptr)
      movable.push_back(&x);
  // Hand over the youngest runs first. They have the least progress to lose,
  // and after another member's restart they are the ones that came from it.
  std::ranges::sort(movable, std::greater{}, &unit::number);
  movable.resize(std::min<std::size_t>(movable.size(), plan_.surplus));
  for (auto* x : movable) {
    x->given_in = plan_.epoch;
    gave_us_ = view_poller_.seen().now_us;
    interrupt(*x, {.code = ec::handover,
                   .detail = internal::printable(*x->id)
                             + " is being handed over to even out the shares"});
  }
}

// -- following the timetable, handovers and triggers --------------------------

void agent::follow_timetable(const snapshot& got) {
  if (how_.pool.current_timetable) {
    auto fresh = how_.pool.current_timetable();
    auto is_known = fresh.after == given_.after && fresh.schedule
                    && given_.schedule
                    && fresh.schedule->text() == given_.schedule->text();
    timetable_problem_ = is_known ? "" : timetable_problem(fresh, self_.pool);
    if (timetable_problem_.empty())
      given_ = std::move(fresh);
    else
      warn("the pool keeps its timetable", ec::config_invalid,
           timetable_problem_);
  } else if (given_.after.empty()) {
    return;
  }
  auto times = given_;
  prerequisites_.on_poll(got, times);
  times.rerun = internal::rerun_in_force(times.rerun);
  if (!apply_timetable(times, how_.pool, how_.rerun, how_.backoff))
    return;
  self_.rerun = {};
  self_.due_us = self_.next_us = self_.schedule_id = 0;
  self_.schedule.clear();
  for (auto& x : permits_.units)
    if (x.id != nullptr && !x.state.has_ended())
      plan_anew(x);
}

void agent::begin_planning() {
  if (std::exchange(planner_.awaits_view, false))
    for (auto& x : permits_.units)
      review(x);
}

void agent::plan_anew(unit& x) {
  planner_.invalidate(x);
  if (x.state.is_waiting())
    admit(x);
}

void agent::follow_handovers() {
  std::vector<std::string> awaited;
  std::int64_t count = 0;
  for (auto& each : view_poller_.seen().wishes) {
    for (auto& [id, what] : each.units) {
      auto* x = permits_.find(id);
      if (x == nullptr || each.kind != wish_kind::handover)
        continue;
      ++count;
      // A handover that names this member as the successor ends the unit's
      // backoff after a failure, once.
      if (what.to == how_.holder_id && x->number < what.number
          && std::exchange(x->failed_at, long_ago) != long_ago
          && x->state.is_waiting())
        x->seen = availability::elsewhere;
      if (x->state.phase == unit_phase::running)
        review(*x);
      else if (x->state.phase == unit_phase::acquiring && x->state.waits
               && !store_notifies_)
        awaited.push_back(id);
      else if (x->state.phase == unit_phase::parked
               || (x->state.phase == unit_phase::resting
                   && x->seen == availability::elsewhere))
        admit(*x);
    }
  }
  if (!awaited.empty())
    orders_.emplace_back(orders::hint{std::move(awaited)});
  handovers_at_
    = count == 0 ? not_planned : io_.now() + handover_poll * (1 + count / 200);
}

void agent::follow_trigger(const std::string& work_id) {
  if (kind_of(work_id) == record_kind::marker)
    return;
  // If this member's roster (its published list of work IDs) is incomplete, an
  // operator may have recorded the unit as removed although this member has it.
  // So check the unit's history, and undo such a removal.
  if (!is_whole_roster(self_.roster))
    removals_.recheck(work_id);
  if (auto* x = permits_.find(work_id))
    plan_anew(*x);
  else
    orders_.emplace_back(orders::revive{work_id});
}

} // namespace leasehold::fleet
