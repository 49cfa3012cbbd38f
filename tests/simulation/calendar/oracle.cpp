// SPDX-License-Identifier: Apache-2.0
#include "simulation/calendar/oracle.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/support/format.hpp"

#include <ranges>

namespace leasehold::proof {

using namespace std::chrono_literals;

namespace {

using internal::due_text;

/// An operator's order explains the grants of so long after it.
constexpr duration order_life = 90s;

std::optional<period> period_of_work(const calendar_job& job,
                                     const diary_grant& x) {
  return x.work && x.work->due ? job.period_of(*x.work->due) : std::nullopt;
}

/// Replays the grants of one unit.
class unit_judge {
public:
  unit_judge(const calendar_diary& all, const calendar_job& job,
             const std::string& id)
    : all_(all), job_(job), id_(id), unit_(all.units.at(id)),
      orders_(unit_.orders) {
    // nop
  }

  std::optional<violation> run(store_time end) {
    for (const auto& [number, x] : unit_.grants) {
      number_ = number;
      now_ = x.granted;
      take_orders(x);
      if (x.line)
        read_line(x, *x.line);
      if (x.work)
        check_work(x, *x.work);
    }
    number_ = 0;
    check_exits();
    auto last = job_.rule().period_at(end);
    for (auto x = job_.first; x < last; ++x)
      expect(is_settled(x), "silence", x,
             "has neither a success nor a line in the history");
    expect(done_.contains(last) || ahead_.contains(last)
             || is_left_out(job_, unit_, last),
           "due", last, "has not succeeded, although nothing has gone wrong");
    return first_;
  }

private:
  void expect(bool holds, const char* rule, period x, const std::string& text) {
    if (holds || first_)
      return;
    auto where = number_ == 0 ? "" : formatted(", at token {}", number_);
    first_ = {rule, id_, 0,
              formatted("period {} {}{}", x - job_.first, text, where)};
  }

  std::optional<period> period_in(std::int64_t due_us) const {
    return due_us == 0 ? std::nullopt
                       : job_.period_of(internal::to_time(due_us));
  }

  bool is_settled(period x) const {
    return settled_.contains(x) || is_left_out(job_, unit_, x);
  }

  // -- operators --------------------------------------------------------------

  bool is_in_force(const diary_order& x) const {
    return x.at <= now_ && now_ <= x.at + order_life;
  }

  /// Notes the periods that an operator has knowingly started anew.
  void take_orders(const diary_grant& x) {
    auto own = x.line ? period_in(x.line->note.due_us) : std::nullopt;
    for (auto& order : orders_) {
      if (!is_in_force(order))
        continue;
      auto is_ordinary = x.work && !x.work->is_by_hand && !x.work->is_triggered;
      if (order.again && own == order.named && !is_ordinary) {
        order.again = !x.work;
        done_.erase(order.named);
        anew_.insert(order.named);
      }
      // A pool's pending time stays pending.
      if (order.discards && x.has_cleared && unfinished_
          && *unfinished_ > order.named)
        anew_.insert(*unfinished_);
    }
    if (x.has_cleared)
      unfinished_.reset();
  }

  bool is_ordered(std::optional<period> x) const {
    return std::ranges::any_of(orders_, [&](const diary_order& order) {
      return is_in_force(order) && order.named == x;
    });
  }

  // -- the history ------------------------------------------------------------

  bool is_past_deadline(period x) const {
    return job_.deadline > 0s
           && std::ranges::any_of(job_.rules, [&](const auto& each) {
                return each.rule.start(x) + job_.deadline <= now_ + 5s;
              });
  }

  /// Takes note that the history says that a period gets no further run.
  void give_up(std::optional<period> x, bool has_cause) {
    if (!x || *x < job_.first)
      return;
    expect(!job_.runs_all() || has_cause || is_settled(*x)
             || is_past_deadline(*x),
           "all", *x, "is left out without a cause");
    settled_.insert(*x);
    if (now_ < job_.rule().start(*x))
      ahead_.insert(*x);
  }

  void read_line(const diary_grant& x, const run_record& line) {
    const auto& note = line.note;
    auto own = period_in(note.due_us);
    if (line.ending == run_ending::cancelled)
      give_up(own, true);
    if (note.detail.contains("gave up"))
      give_up(own, job_.attempts != 0);
    give_up(period_in(note.discarded_us),
            is_ordered(own) || (x.work && x.work->is_triggered));
    give_up(period_in(note.given_up_us), false);
    auto end = own || !note.standing ? own : period_in(note.standing->owed_us);
    if (auto first = period_in(note.skipped_us))
      read_skips(*first, note.skipped, end.value_or(last_come() + 1));
    if (line.ending == run_ending::scheduled)
      read_move(note.detail);
  }

  period last_come() const {
    period result = 0;
    for (const auto& each : job_.rules)
      if (each.since <= now_)
        result = std::max(result, each.rule.period_at(now_ + 5s));
    return result;
  }

  void read_skips(period first, std::uint32_t count, period end) {
    for (auto x = first; count > 0 && x < end; ++x)
      if (x == first || !is_settled(x)) {
        give_up(x, false);
        --count;
      }
  }

  /// Reads "due at TIME instead of TIME".
  void read_move(const std::string& detail) {
    auto period_after = [&](std::string_view words) -> std::optional<period> {
      auto pos = detail.rfind(words);
      if (pos == detail.npos)
        return std::nullopt;
      auto text = detail.substr(pos + words.size());
      return period_in(
        internal::parse_due(text.substr(0, text.find(' '))).value_or(0));
    };
    auto from = period_after(" instead of ");
    auto to = period_after("; due at ");
    for (auto x = from.value_or(0); from && to && x < *to; ++x)
      give_up(x, false);
  }

  // -- the work ---------------------------------------------------------------

  void check_work(const diary_grant& x, const diary_grant::start& work) {
    auto own = period_of_work(job_, x);
    if (!own || !work.due) {
      if (!work.state)
        timeless_since_ = work.at;
      expect(!work.due && work.is_triggered, "time", last_come(),
             "has a run for no time of its calendars");
      return;
    }
    check_time(work, *own, *work.due);
    expect(!done_.contains(*own), "once", *own, "runs after its success");
    auto is_named = work.is_by_hand || work.is_triggered || is_ordered(own);
    if (job_.runs_all() && !is_named && !named_.contains(*own))
      for (auto earlier = job_.first; earlier < *own; ++earlier)
        expect(is_settled(earlier), "all", earlier, "is overtaken");
    if (is_named)
      named_.insert(*own);
    if (!job_.after.empty() && !work.is_triggered)
      expect(may_follow(work.at, *own, *work.due), "after", *own,
             "begins before what it follows");
    check_rows(x, work, *own);
    if (!x.succeeded)
      return;
    done_.insert(*own);
    settled_.insert(*own);
    unfinished_.reset();
  }

  void check_time(const diary_grant::start& work, period own, store_time due) {
    auto has_come = false;
    auto has_date = false;
    for (const auto& [rule, since] : job_.rules)
      if (rule.due(own) == due) {
        has_come |= rule.start(own) <= work.at;
        has_date |= rule.date(own) == work.date;
      }
    // An operator may name a date that has come in any zone.
    expect(has_come || work.is_by_hand, "time", own, "runs before it is due");
    // The zone of a former rule may be forgotten.
    expect(has_date || job_.rules.size() > 1, "time", own,
           "has the date " + work.date);
  }

  void check_rows(const diary_grant& x, const diary_grant::start& work,
                  period own) {
    auto& rows = rows_[own];
    if (anew_.erase(own) > 0 && !work.state)
      rows.clear();
    auto found = work.state.value_or("");
    // A triggered run without a time counts for one that had come before it.
    if (found.ends_with(" 0") && work.due <= timeless_since_)
      rows.insert_range(std::views::iota(1, found.front() - '0' + 1));
    else if (!found.empty())
      expect(period_in(std::stoll(found.substr(2))) == own, "state", own,
             "finds the checkpoint " + found);
    for (auto row : x.rows)
      expect(rows.insert(row).second, "rows", own,
             formatted("has its row {} twice", row));
    expect(!x.succeeded || rows.size() == rows_of_run, "rows", own,
           "succeeds without all its rows");
    if (!x.rows.empty())
      unfinished_ = own;
  }

  /// A call that ends without an error says that its period needs nothing more.
  void check_exits() {
    for (const auto& [at, x] : unit_.exits) {
      auto has_line = std::ranges::any_of(unit_.grants, [&](const auto& each) {
        const auto& line = each.second.line;
        return line && line->ending == run_ending::cancelled
               && period_in(line->note.due_us) == x;
      });
      // A success under another expression leaves out earlier times.
      auto is_overtaken = job_.rules.size() > 1
                          && (has_succeeded(job_, unit_, x + 1, at)
                              || has_succeeded(job_, unit_, x + 2, at));
      expect(has_succeeded(job_, unit_, x, at) || has_line || is_overtaken
               || is_left_out(job_, unit_, x),
             "exit", x, "is not done at the good end of " + due_text(at));
    }
  }

  // -- after ------------------------------------------------------------------

  bool is_complete(const calendar_job& head, period x, store_time at) const {
    return std::ranges::all_of(head.units, [&](const std::string& id) {
      const auto& unit = all_.units.at(id);
      auto needed = x;
      while (is_left_out(head, unit, needed)
             && !has_succeeded(head, unit, needed, at))
        --needed;
      auto last = head.runs_all() && needed >= head.first
                    ? needed
                    : head.rule().period_at(at) + 2;
      for (; needed <= last; ++needed)
        if (has_succeeded(head, unit, needed, at))
          return true;
      return false;
    });
  }

  bool may_follow(store_time at, period own, store_time due) const {
    const auto& head = all_.job(job_.after);
    if (job_.inherits_times)
      return is_complete(head, own, at);
    // Any rule counts that was in force between the head's last time before the
    // due time, and the run.
    auto is_too_late = [due](const calendar_job::deployed_rule& x) {
      return x.since + 1min > x.rule.start(x.rule.period_at(due));
    };
    const auto& rules = head.rules;
    for (std::size_t i = 0; i < rules.size() && rules[i].since <= at; ++i)
      if ((i + 1 == rules.size() || is_too_late(rules[i + 1]))
          && is_complete(head, rules[i].rule.period_at(due), at))
        return true;
    return false;
  }

  const calendar_diary& all_;
  const calendar_job& job_;
  const std::string& id_;
  const unit_diary& unit_;
  std::vector<diary_order> orders_;
  std::optional<violation> first_;
  /// The grant that is being judged.
  std::int64_t number_ = 0;
  store_time now_;
  /// The periods that must not run again.
  std::set<period> done_;
  /// Those that have ever succeeded, or have been given up in the history.
  std::set<period> settled_;
  /// Those that were given up before their time came by the last rule.
  std::set<period> ahead_;
  /// Those that an operator has begun, and those whose rows may come again.
  std::set<period> named_;
  std::set<period> anew_;
  /// The period of the stored checkpoint.
  std::optional<period> unfinished_;
  std::map<period, std::set<int>> rows_;
  /// When the last run without a due time began.
  std::optional<store_time> timeless_since_;
};

// -- text ---------------------------------------------------------------------

std::string time_text(const calendar_job& job, std::int64_t due_us) {
  auto x = job.period_of(internal::to_time(due_us));
  return (x ? std::to_string(*x - job.first) : "?") + '=' + due_text(due_us);
}

std::string grant_text(const calendar_job& job, const diary_grant& x) {
  std::string text;
  auto add = [&](const char* name, std::int64_t due_us) {
    if (due_us != 0)
      text += formatted(" {} {}", name, time_text(job, due_us));
  };
  if (x.line) {
    const auto& note = x.line->note;
    text += ' ' + x.line->holder_id + ' ' + to_string(x.line->ending);
    text += note.pool.empty() ? "" : " in its pool";
    add("for", note.due_us);
    add("gives up", note.given_up_us);
    add("discards", note.discarded_us);
    add(formatted("skips {} from", note.skipped).c_str(), note.skipped_us);
    text += note.detail.empty() ? "" : " (" + note.detail + ')';
  }
  text += x.has_cleared ? " clears" : "";
  if (x.work)
    text += x.work->is_triggered ? " is triggered"
            : x.work->is_by_hand ? " runs by hand"
                                 : " runs";
  for (auto row : x.rows)
    text += ' ' + std::to_string(row);
  return text;
}

} // namespace

bool has_succeeded(const calendar_job& job, const unit_diary& unit, period x,
                   store_time at) {
  return std::ranges::any_of(unit.grants, [&](const auto& each) {
    const diary_grant& grant = each.second;
    return grant.succeeded && grant.succeeded <= at
           && period_of_work(job, grant) == x;
  });
}

bool is_left_out(const calendar_job& job, const unit_diary& unit, period x) {
  const auto& rules = job.rules;
  for (std::size_t i = 0; i + 1 < rules.size(); ++i) {
    const auto& old = rules[i].rule;
    auto is_put_before = [&](const auto& changed) {
      return changed.rule.start(x) <= old.start(x - 1);
    };
    if (std::ranges::none_of(rules | std::views::drop(i + 1), is_put_before))
      continue;
    auto before_us = internal::to_us(old.due(x - 1));
    auto since = rules[i + 1].since;
    auto is_past_it = [&](const auto& each) {
      const diary_grant& grant = each.second;
      const auto& line = grant.line;
      return line && (grant.succeeded || grant.granted >= since)
             && (line->note.due_us == before_us
                 || line->note.skipped_us == before_us);
    };
    if (old.period_at(since) == x - 1
        || std::ranges::any_of(unit.grants, is_past_it))
      return true;
  }
  return false;
}

std::vector<violation> judge_diary(const calendar_diary& all, store_time end) {
  std::vector<violation> result;
  for (const auto& job : all.jobs)
    for (const auto& id : job.units)
      if (auto broken = unit_judge{all, job, id}.run(end))
        result.push_back(std::move(*broken));
  return result;
}

std::string diary_text(const calendar_diary& all) {
  std::string text;
  std::multimap<store_time, std::string> lines;
  for (const auto& job : all.jobs) {
    text += formatted("{}: missed {}, attempts {}, deadline {}, after {}{}\n",
                      job.name, to_string(job.missed), job.attempts,
                      internal::format_duration(job.deadline),
                      job.after.empty() ? "nothing" : job.after,
                      job.inherits_times ? " and at its times" : "");
    for (const auto& [rule, since] : job.rules)
      lines.emplace(since, formatted("{} gets {} in {}", job.name, rule.every(),
                                     rule.zone));
    for (const auto& id : job.units) {
      const auto& unit = all.units.at(id);
      for (const auto& x : unit.orders)
        lines.emplace(x.at,
                      formatted("{} is ordered for {}{}{}", id,
                                x.named - job.first, x.again ? " again" : "",
                                x.discards ? " with discard" : ""));
      for (const auto& [number, x] : unit.grants)
        if (auto what = grant_text(job, x); !what.empty())
          lines.emplace(x.granted, formatted("{} #{}{}", id, number, what));
    }
  }
  for (const auto& [at, line] : lines)
    text += due_text(at) + ' ' + line + '\n';
  return text;
}

} // namespace leasehold::proof
