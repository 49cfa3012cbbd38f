// SPDX-License-Identifier: Apache-2.0
#include "simulation/day.hpp"

#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/unit/reporter.hpp"

#include "simulation/peer_network.hpp"
#include "simulation/stage.hpp"

#include <array>

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

constexpr const char* stranger = "stranger";

/// How much delay an event may cause beyond its own length: a driver's timeout,
/// a poll, and the step that was under way.
constexpr ticks event_cost = 6 * second;

std::string span_text(ticks x) {
  return internal::approximate(duration{x / microsecond});
}

/// The program that each process on one machine runs.
class day_program : public node_program {
public:
  day_program(std::size_t place, std::vector<logbook>& books,
              simulated_peers::address_book& addresses)
    : place_(place), books_(books), addresses_(addresses) {
    // nop
  }

  peers_ptr open_peers(caf::actor_system& sys, site& at) override {
    return peers_ = std::make_shared<simulated_peers>(
             sys, at.outside, place_, at.luck.split(), addresses_);
  }

  std::vector<caf::actor> spawn_users(caf::actor_system& sys, site& at,
                                      const lease_actor& lease) override {
    home = std::make_unique<household>(
      household{at, place_, at.outside.name_of(at.me), false, books_.size()});
    std::vector<caf::actor> users;
    users.reserve(books_.size());
    for (auto& x : books_)
      users.push_back(x.how->spawn(sys, *home, x, lease));
    return users;
  }

  void on_death() override {
    std::exchange(peers_, nullptr)->leave();
    auto& outside = home->at.outside;
    for (auto prefix : {std::string_view{}, internal::reserved_prefix,
                        internal::entity_prefix})
      for (auto& x : outside.list_now({.prefix = std::string{prefix}}).rows)
        if (x.holder_id == home->holder_id
            && fleet::is_held(x, outside.store_time()))
          outside.complain(is_bookkeeping(x.work_id) ? "record" : "ttl",
                           x.work_id,
                           x.holder_id + " has ended without releasing it");
  }

  std::unique_ptr<household> home;

private:
  std::size_t place_;
  std::vector<logbook>& books_;
  simulated_peers::address_book& addresses_;
  std::shared_ptr<simulated_peers> peers_;
};

/// Sets up and plays the day. It also serves as the operator's session with the
/// store.
class ordinary_day : private backend::store {
public:
  ordinary_day(run_options how, const day_plan& what) : what_(what) {
    for (auto* x : what.ways)
      books_.push_back({x});
    result_.timings.resize(books_.size());
    plan script;
    script.luck = dice{dice{how.seed}.next()};
    script.ttl = duration{day_ttl / microsecond};
    script.tells_releases = how.seed % 2 == 1;
    script.in_bursts = 0.8;
    script.in_order = 0.5;
    for (std::size_t i = 0; i < what.processes; ++i) {
      auto& x = script.nodes.emplace_back();
      x.holder_id = std::string{static_cast<char>('a' + i)};
      x.ttl = script.ttl;
      x.seed = script.luck.next();
      x.grace = 10s;
      x.program = programs_.emplace_back(
        std::make_shared<day_program>(i, books_, addresses_));
    }
    how.faults.reset();
    stage_ = std::make_unique<stage>(how, std::move(script));
  }

  day_report play() {
    outside().begin({fault_kind::clock_forward, 0, clock_lead});
    for (auto* x : what_.ways)
      occupy(*x);
    outside().audit = std::bind_front(&ordinary_day::audit, this);
    if (what_.events.empty())
      outside().on_call = std::bind_front(&ordinary_day::note_call, this);
    watch();
    go_through_events();
    while (!is_done() && outside().now() < 8 * day_ttl)
      pass(1s);
    is_over_ = true;
    outside().on_call = nullptr;
    for (std::size_t i = 0; i < programs_.size(); ++i)
      stage_->restart(i, for_good);
    pass(30s);
    return conclude();
  }

private:
  // -- the day's events: rival leases, outages, restarts and handovers --------

  void occupy(const way& how) {
    for (auto& id : how.occupied) {
      auto got
        = execute(std::array{backend::operation::acquire(id, stranger, 1h)})
            .front();
      auto release = backend::operation::release(
        internal::token_access::make(id, stranger, got.number, got.expires_us),
        exit_mode::abandoned);
      release.reason = release_reason::unused;
      if (id == how.occupied.front())
        at(4200 * millisecond, [this, release] { execute({&release, 1}); });
    }
  }

  void go_through_events() {
    auto last = outside().now();
    for (auto& x : what_.events) {
      last = std::max(last, x.at + x.lasts % for_good + event_cost);
      if (hits_store(x)) {
        at(x.at, [this, x] { outside().begin(x); });
        at(x.at + x.lasts, [this, x] { outside().end(x); });
      } else if (x.kind != fault_kind::handover) {
        at(x.at, [this, x] {
          programs_[x.who]->home->stops_by_exit = x.kind == fault_kind::exit;
          stage_->restart(x.who, x.lasts);
        });
      }
    }
    // Handovers are not scheduled with `at`, because `hand_over` blocks and
    // advances the simulated time itself.
    for (auto& x : what_.events)
      if (x.kind == fault_kind::handover) {
        stage_->run_until(x.at);
        hand_over();
      }
    stage_->run_until(last);
  }

  void hand_over() {
    fleet::handover_request request;
    for (auto* x : what_.ways)
      request.work_ids.push_back(x->unit);
    request.timeout = std::ranges::none_of(what_.events, hits_store) ? 5s : 25s;
    auto got = fleet::hand_over(*this, request, [this](duration time) {
      pass(time);
      return true;
    });
    if (!got.ok())
      return stage_->complain("handover", {}, "the call failed");
    for (auto& x : got->units)
      if (x.result >= fleet::handover_result::ignored)
        stage_->complain("handover", x.work_id, to_string(x.result));
  }

  // -- recording and checking the store's calls and records -------------------

  void note_call(std::size_t place, const backend::operation* op,
                 const std::string& subject) {
    auto when = books_.front().moments[place];
    if (when == moment::work && op != nullptr
        && op->kind == backend::op_kind::checkpoint && !is_bookkeeping(subject))
      when = moment::checkpoint;
    auto verb = op == nullptr                            ? "list"
                : op->kind == backend::op_kind::annotate ? "note"
                                                         : to_string(op->kind);
    result_.calls.push_back(
      {outside().now(), place, when,
       verb + " " + subject.substr(0, subject.find('/'))});
  }

  void audit(const backend::operation& op, const backend::outcome& got) {
    if (op.kind != backend::op_kind::acquire || is_bookkeeping(op.work_id))
      return;
    if (got.previous.exit == exit_mode::expired)
      stage_->complain("ttl", op.work_id,
                       op.holder_id + " got it after it had lapsed");
    // Recorded calls are labelled with the phase (`moment`) of their process.
    // An acquire belongs to the phase `start` only if it is granted, which is
    // known only now, so its label is corrected here.
    auto place = static_cast<std::size_t>(op.holder_id.front() - 'a');
    auto& now = books_.front().moments[place];
    if (now == moment::work)
      return;
    now = moment::start;
    auto& calls = result_.calls;
    auto own = std::find_if(calls.rbegin(), calls.rend(), [&](auto& x) {
      return x.place == place && x.what.starts_with("acquire");
    });
    if (own != calls.rend())
      own->when = moment::start;
  }

  /// Looks at the store each second, as monitoring does.
  void watch() {
    if (is_over_)
      return;
    outside().after(second, [this] { watch(); });
    auto now = outside().now();
    for (std::size_t i = 0; i < books_.size(); ++i)
      if (result_.timings[i].done_at == never && is_done(books_[i]))
        result_.timings[i].done_at = now;
    if (was_away_within(0))
      return;
    auto got = list(fleet::overview_query());
    for (auto& x : fleet::to_overview(got, fleet::to_view(got)).units) {
      auto is_unclaimed = (x.condition == fleet::unit_condition::uncovered
                           || x.condition == fleet::unit_condition::late)
                          && was_away_within(event_cost);
      if (internal::is_trouble(x.condition))
        stage_->complain(is_unclaimed ? "unclaimed" : "alert", x.work_id,
                         "it is " + to_string(x.condition));
    }
  }

  bool was_away_within(ticks time) {
    return std::ranges::any_of(
      what_.events, [&, now = outside().now()](auto& x) {
        return hits_store(x) && x.at <= now && now <= x.at + x.lasts + time;
      });
  }

  bool is_done(const logbook& x) {
    return x.is_finished && x.open == 0
           && (x.how->kind == way_kind::server
               || std::ranges::all_of(
                 held_leases(outside(), *x.how),
                 [](auto& y) { return y.holder_id == stranger; }));
  }

  bool is_done() {
    return std::ranges::all_of(books_, [this](auto& x) { return is_done(x); })
           && std::ranges::count(result_.timings, never,
                                 &day_report::timing::done_at)
                == 0;
  }

  day_report conclude() {
    for (auto& row : list(fleet::overview_query()).rows)
      for (auto& x : runs_of(row, outside().store_time()))
        if (!is_bookkeeping(row.work_id) && is_failure(x.ending))
          stage_->complain("failure", row.work_id,
                           "the run of " + x.holder_id + " is recorded as "
                             + to_string(x.ending) + " " + x.note.detail);
    for (auto& x : outside().story().marks)
      if (x.kind == mark_kind::lost)
        stage_->complain("failure", x.work, x.by + " lost its lease");
    for (std::size_t i = 0; i < books_.size(); ++i) {
      result_.timings[i].slowest_answer = books_[i].slowest_answer;
      if (result_.timings[i].done_at == never)
        stage_->complain("delay", std::string{books_[i].how->name},
                         "the work was never done");
    }
    result_.run = stage_->report();
    result_.run.faults = what_.events;
    return std::move(result_);
  }

  // -- time, and the operator's session ---------------------------------------

  environment& outside() {
    return stage_->outside();
  }

  void at(ticks when, std::function<void()> what) {
    outside().after(when - outside().now(), std::move(what));
  }

  void pass(duration time) {
    stage_->run_until(outside().now() + time.count() * microsecond);
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    return outside().execute_now(ops);
  }

  backend::listing list(const backend::list_query& query) override {
    return outside().list_now(query);
  }

  backend::sweep_result sweep(const backend::sweep_query&) override {
    return {};
  }

  const day_plan& what_;
  day_report result_;
  std::vector<logbook> books_;
  simulated_peers::address_book addresses_;
  std::vector<std::shared_ptr<day_program>> programs_;
  std::unique_ptr<stage> stage_;
  bool is_over_ = false;
};

} // namespace

bool hits_store(const fault& x) {
  return x.kind < fault_kind::stop;
}

day_report play_day(const run_options& how, const day_plan& what) {
  return ordinary_day{how, what}.play();
}

run_report judge_day(const run_options& how, const day_plan& what,
                     const day_report& quiet) {
  auto got = play_day(how, what);
  ticks allowed = 0;
  for (auto& x : what.events)
    allowed += hits_store(x) ? x.lasts + std::min(x.lasts * 10, event_cost)
                             : event_cost;
  for (std::size_t i = 0; i < what.ways.size(); ++i) {
    auto compare = [&](const char* subject, ticks day_report::timing::*field) {
      auto time = got.timings[i].*field;
      if (auto late = time - quiet.timings[i].*field;
          time != never && late > allowed)
        got.run.violations.push_back(
          {"delay", std::string{what.ways[i]->name}, 0,
           subject + (" took " + span_text(late))
             + " longer, of which the events explain " + span_text(allowed)});
    };
    compare("the work", &day_report::timing::done_at);
    compare("a request", &day_report::timing::slowest_answer);
  }
  return std::move(got.run);
}

} // namespace leasehold::proof
