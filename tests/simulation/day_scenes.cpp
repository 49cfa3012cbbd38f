// SPDX-License-Identifier: Apache-2.0
//
// Chooses the outages, stops and handovers of a simulated day (see day.hpp).
// The scene "table" tries each of them at each kind of call to the store. The
// scene "ordinary" draws them at random.
#include "simulation/day.hpp"
#include "simulation/day_limits.hpp"

#include <array>
#include <tuple>

namespace leasehold::proof {

namespace {

constexpr std::size_t everybody = 99;

constexpr ticks longest_outage = day_ttl / 3;

constexpr std::array moment_names{"waiting", "start", "work", "checkpoint",
                                  "end"};

/// An event, such as a restart of the store, made of one or more faults. Their
/// times are relative to the start of the event. Their process numbers are
/// relative to the process that the event is aimed at.
struct ordinary_event {
  std::string name;
  std::vector<fault> parts;
};

std::vector<ordinary_event> outages_of(ticks length) {
  // This is long enough for the calls in flight to arrive.
  constexpr auto flight = 4 * millisecond;
  auto suffix = "-" + std::to_string(length / second) + "s";
  return {
    {"restart" + suffix, {{fault_kind::down, 0, length, everybody}}},
    {"commit-and-restart" + suffix,
     {{fault_kind::lose_replies, 0, flight, everybody},
      {fault_kind::down, flight, length - flight, everybody}}},
    {"stall" + suffix, {{fault_kind::stall, 0, length, everybody}}},
    {"drop" + suffix, {{fault_kind::lose_replies, 0, length, everybody}}},
  };
}

std::vector<ordinary_event> table_events() {
  fault restart{fault_kind::down, 0, 8 * second, everybody};
  fault drop{fault_kind::lose_replies, 0, longest_outage, everybody};
  std::vector<ordinary_event> result{
    {"stop", {{fault_kind::stop, 0, for_good}}},
    {"exit", {{fault_kind::exit, 0, for_good}}},
    {"handover", {{fault_kind::handover}}},
    // The first process is back before the second stops.
    {"rolling",
     {{fault_kind::stop, 0, second},
      {fault_kind::exit, 6 * second, second, 1}}},
    {"stop-in-restart", {restart, {fault_kind::stop, second, for_good}}},
    {"exit-in-restart", {restart, {fault_kind::exit, second, for_good}}},
    {"exit-in-drop", {drop, {fault_kind::exit, second / 10, for_good}}},
  };
  for (auto length : {second, longest_outage})
    for (auto& x : outages_of(length))
      result.push_back(std::move(x));
  return result;
}

void add_event(day_plan& to, const ordinary_event& what, ticks at,
               std::size_t place) {
  for (auto x : what.parts) {
    x.at += at;
    if (x.who != everybody)
      x.who = (x.who + place) % to.processes;
    to.events.push_back(x);
  }
}

/// A time at which the call has left its process, but has not yet reached the
/// store.
ticks in_flight(const day_call& x) {
  return x.at + 50 * microsecond;
}

/// Selects the store calls of a day without faults at which to inject events.
/// Polls and renewals repeat, so it keeps only the first two calls of each kind
/// per process and phase (`moment`), and one of those that are simultaneous.
std::vector<day_call> distinct_calls(const day_report& quiet) {
  std::map<std::tuple<std::size_t, moment, std::string>, int> seen;
  std::set<std::tuple<std::size_t, moment, ticks>> times;
  std::vector<day_call> result;
  for (auto& x : quiet.calls)
    if (++seen[{x.place, x.when, x.what}] <= 2
        && times.emplace(x.place, x.when, x.at).second)
      result.push_back(x);
  return result;
}

bool has_overlap(const std::vector<fault>& events) {
  // A stop or a handover also counts as overlapping an outage if it begins up
  // to 2 s before the outage, since a stop takes time, or up to 4 s after its
  // end, while the processes recover from it.
  for (auto& x : events)
    for (auto& y : events)
      if (hits_store(x) && !hits_store(y) && y.at > x.at - 2 * second
          && y.at < x.at + x.lasts + 4 * second)
        return true;
  return false;
}

/// Removes the violations that an entry of `day_limits` allows, and returns
/// those entries.
std::set<const day_limit*> excuse(run_report& got) {
  std::set<const day_limit*> result;
  for (auto& x : day_limits) {
    auto is_meant = [&](const violation& y) {
      auto name = y.work.substr(0, y.work.find('#')) + " ";
      return y.rule == x.rule
             && (x.ways.empty()
                 || (!y.work.empty()
                     && x.ways.find(name) != std::string_view::npos));
    };
    if ((!x.needs_overlap || has_overlap(got.faults))
        && std::erase_if(got.violations, is_meant) > 0)
      result.insert(&x);
  }
  return result;
}

class event_table {
public:
  explicit event_table(const run_options& how) : how_(how) {
    // nop
  }

  run_report play() {
    for (auto& x : all_ways())
      play_row(x);
    if (runs_ == 0)
      all_.violations.push_back(
        {"table", {}, 0, "no run has \"" + how_.only + "\" in its name"});
    all_.figures += std::to_string(runs_) + " runs in "
                    + std::to_string(cells_.size()) + " cells\n";
    for (auto& [x, count] : excused_)
      all_.figures += "  " + std::to_string(count)
                      + " times: " + std::string{x->reason} + "\n";
    return std::move(all_);
  }

private:
  void play_row(const way& row) {
    std::string name{row.name};
    auto quiet = play_day(how_, {{&row}});
    auto calls = distinct_calls(quiet);
    for (std::size_t i = 0; i < moment_names.size(); ++i)
      if (std::ranges::count(calls, static_cast<moment>(i), &day_call::when)
          == 0)
        quiet.run.violations.push_back({std::string{"no-"} + moment_names.at(i),
                                        name, 0,
                                        "it never comes to this moment"});
    enter(name + "/quiet", quiet.run);
    for (auto& event : table_events())
      for (std::size_t i = 0; i < calls.size(); ++i) {
        auto& x = calls[i];
        auto cell = name + "/" + event.name + "/"
                    + moment_names.at(static_cast<std::size_t>(x.when));
        auto run = cell + "/" + std::to_string(i) + " (" + x.what + ")";
        if (run.find(how_.only) == std::string::npos)
          continue;
        day_plan what{{&row}};
        add_event(what, event, in_flight(x), x.place);
        auto got = judge_day(how_, what, quiet);
        all_.story = std::move(got.story);
        enter(run, got);
        cells_.insert(cell);
        ++runs_;
      }
  }

  void enter(const std::string& name, run_report& got) {
    all_.hash = all_.hash * 31 + got.hash;
    all_.steps += got.steps;
    for (auto* x : excuse(got))
      ++excused_[x];
    std::set<std::string> rules;
    for (auto& x : got.violations)
      if (rules.insert(x.rule).second) {
        all_.figures
          += name + ": " + x.rule + " " + x.work + ": " + x.text + "\n";
        all_.violations.push_back(x);
      }
  }

  const run_options& how_;
  run_report all_;
  std::size_t runs_ = 0;
  std::set<std::string> cells_;
  std::map<const day_limit*, int> excused_;
};

/// Draws random outages, with time to recover between them. Independently of
/// these, it draws handovers, and stops of one process at a time.
void draw_events(day_plan& what, dice& luck, const day_report& quiet) {
  constexpr auto evening = 45 * second;
  auto calls = distinct_calls(quiet);
  auto some_call = [&] { return in_flight(calls[luck.below(calls.size())]); };
  for (auto at = some_call(); at < evening;) {
    auto length = luck.between(second, longest_outage);
    auto kinds = outages_of(length);
    add_event(what, kinds[luck.below(kinds.size())], at, 0);
    at += length + luck.between(longest_outage, day_ttl);
  }
  constexpr std::array kinds{fault_kind::stop, fault_kind::exit,
                             fault_kind::handover};
  for (auto at = some_call(); at < evening;
       at += luck.between(3 * second, day_ttl))
    what.events.push_back({kinds.at(luck.below(kinds.size())), at,
                           luck.between(0, 2 * second),
                           luck.below(what.processes)});
  std::ranges::stable_sort(what.events, {}, &fault::at);
}

} // namespace

run_report simulate_table(const run_options& how) {
  return event_table{how}.play();
}

run_report simulate_ordinary(const run_options& how) {
  auto luck = dice{how.seed}.split().split();
  auto ways = all_ways();
  day_plan what{{&ways[how.seed % ways.size()]}, 3};
  for (auto& x : ways)
    if (&x != what.ways.front() && luck.chance(0.25))
      what.ways.push_back(&x);
  auto quiet = play_day(how, what);
  if (!quiet.run.violations.empty())
    return std::move(quiet.run);
  if (how.faults)
    what.events = *how.faults;
  else
    draw_events(what, luck, quiet);
  auto result = judge_day(how, what, quiet);
  excuse(result);
  return result;
}

} // namespace leasehold::proof
