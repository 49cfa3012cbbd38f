// SPDX-License-Identifier: Apache-2.0
#include "simulation/entity_checker.hpp"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

namespace leasehold::proof {

namespace {

class entity_judge {
public:
  explicit entity_judge(const entity_history& what) : calls_(what.calls) {
    for (const auto& [entity, state] : what.states) {
      std::istringstream in{state};
      auto& all = stored_[entity];
      all.assign(std::istream_iterator<std::int64_t>{in}, {});
      check_sequence(all, "stored");
      for (auto id : all)
        if (call(id).entity != entity)
          complain("at-most-once", id, "was stored by " + entity);
    }
    check_sequence(what.delivered, "delivered");
    for (std::int64_t id = 0; id < std::ssize(calls_); ++id)
      check_answer(id);
    check_alarms(what);
    std::ranges::stable_sort(found, {}, &violation::at);
  }

  std::vector<violation> found;

private:
  const entity_call& call(std::int64_t id) const {
    return calls_.at(static_cast<std::size_t>(id));
  }

  void complain(const char* rule, std::int64_t id, const std::string& text) {
    const auto& x = call(id);
    found.push_back({rule, x.entity, x.sent,
                     "request " + std::to_string(id) + ", sent by " + x.by
                       + " at " + internal::format_duration(duration{x.sent})
                       + ", " + text});
  }

  void check_sequence(std::vector<std::int64_t> ids, const std::string& verb) {
    std::map<std::pair<std::string, std::string>, std::int64_t> latest;
    for (auto id : ids) {
      const auto& x = call(id);
      if (x.code == ec::not_delivered)
        complain("not-delivered", id, "was " + verb + ", but " + x.detail);
      auto& last = latest[{x.by, x.entity}];
      // A request with an unknown outcome may still arrive after its sender has
      // sent later ones.
      if (id < last && x.code != ec::unknown_outcome)
        complain("order", id, "was " + verb + " after " + std::to_string(last));
      last = std::max(last, id);
    }
    std::ranges::sort(ids);
    if (auto twin = std::ranges::adjacent_find(ids); twin != ids.end())
      complain("at-most-once", *twin, "was " + verb + " twice");
  }

  void check_alarms(const entity_history& what) {
    for (const auto& x : what.alarms) {
      if (x.set_by < 0 || x.may_be_another || call(x.set_by).reply == 0)
        continue;
      if (auto at_us = what.alarm_times.at(x.set_by);
          at_us == 0 || x.store_us < at_us)
        complain("alarm-early", x.set_by,
                 "was confirmed, and then an alarm came before its own");
    }
    for (const auto& [entity, state] : what.states)
      if (auto id = what.alarm_setter(state);
          !what.has_alarm_come(id)
          && what.alarm_times.at(id) < what.alarms_until_us)
        complain("alarm-comes", id, "is stored, but its alarm never came");
  }

  void check_answer(std::int64_t id) {
    const auto& x = call(id);
    if (x.answers > 1 || x.answered > x.due)
      complain("one-answer", id,
               x.answers == 1
                 ? "was answered too late"
                 : "got " + std::to_string(x.answers) + " answers");
    if (x.answers == 0)
      return;
    if (x.code == ec::none)
      return check_reply(id);
    auto is_known
      = x.code == ec::not_delivered || x.code == ec::unknown_outcome;
    if (x.must_succeed || !is_known)
      complain(is_known ? "no-failure" : "one-answer", id,
               "failed with " + to_string(x.code) + ": " + x.detail);
  }

  void check_reply(std::int64_t id) {
    const auto& x = call(id);
    const auto& all = stored_[x.entity];
    auto there = x.reply >= 1 && x.reply <= std::ssize(all)
                   ? all[static_cast<std::size_t>(x.reply - 1)]
                   : -1;
    if (there == id)
      return;
    if (there >= 0 && call(there).reply == x.reply)
      complain("one-writer", id,
               "was confirmed on the same state as " + std::to_string(there));
    else
      complain("durable", id, "was confirmed, but is not stored in its place");
  }

  const std::deque<entity_call>& calls_;
  std::map<std::string, std::vector<std::int64_t>> stored_;
};

} // namespace

std::int64_t entity_history::alarm_setter(const std::string& state) const {
  std::int64_t last = -1;
  std::istringstream in{state};
  for (std::int64_t id = 0; in >> id;)
    if (alarm_times.contains(id))
      last = id;
  return last;
}

bool entity_history::has_alarm_come(std::int64_t set_by) const {
  auto at_us = set_by < 0 ? 0 : alarm_times.at(set_by);
  return at_us == 0 || std::ranges::any_of(alarms, [&](const alarm_call& x) {
           return x.set_by == set_by && x.has_succeeded && x.store_us >= at_us;
         });
}

std::int64_t apply_request(std::string& state, std::int64_t request) {
  state += std::to_string(request) + ' ';
  return std::ranges::count(state, ' ');
}

std::vector<violation> check(const entity_history& what) {
  return entity_judge{what}.found;
}

} // namespace leasehold::proof
