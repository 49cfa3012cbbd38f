// SPDX-License-Identifier: Apache-2.0
#include "simulation/checker.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

namespace leasehold::proof {

namespace {

using backend::op_kind;

/// When something happened that is only known to lie between two instants.
struct span {
  instant low = 0;
  instant high = never;
};

/// When the store looked at a call. What nobody heard of may come at any time.
span effect_of(const call& x) {
  if (x.effect != 0)
    return {x.effect, x.effect};
  return {x.begin, x.got == answer::unknown ? never : x.end};
}

/// Whether a call moves the expiry.
bool extends(const call& x) {
  return x.op == op_kind::acquire || x.op == op_kind::renew
         || x.op == op_kind::checkpoint;
}

/// The lease between one acquisition and the next one that is known of.
struct era {
  std::int64_t token = 0;
  const call* won = nullptr;
  span granted;
  /// All calls with its token, by the time they were made.
  std::vector<const call*> calls;
};

/// How a process stood still, by process and time.
using pauses = std::unordered_map<std::string, std::vector<const mark*>>;

/// What holds for all units of work.
struct surroundings {
  check_options options;
  /// The last instant of the history.
  instant last = 0;
  pauses stood_still;
  std::unordered_map<std::string, instant> gone;
  std::vector<const mark*> sweeps;
  std::vector<instant> steps;
  /// The names that readers or places have shared.
  std::set<std::string> shared;

  /// The latest time at which `by` may do what is due at `when`.
  instant excused(const std::string& by, instant when) const {
    auto result = when + options.slack;
    if (auto pos = stood_still.find(by); pos != stood_still.end())
      for (auto* x : pos->second)
        if (x->since <= result && x->at > when)
          result = std::max(result, x->at + options.slack);
    return result;
  }

  /// The earliest expiry, and the latest time of a decision, on one clock.
  instant expiry_of(const call& x) const {
    return options.client_clocks ? x.begin + x.expires - x.now : x.expires;
  }

  instant time_of(const call& x) const {
    return options.client_clocks ? x.end : x.now;
  }

  bool clock_was_set(instant from, instant to) const {
    auto pos = std::lower_bound(steps.begin(), steps.end(), from);
    return pos != steps.end() && *pos <= to;
  }
};

std::string ago(instant x) {
  return std::to_string(x) + " us";
}

/// Checks all that concerns one work ID.
class unit {
public:
  unit(const std::string& work, std::vector<const call*> calls,
       std::vector<const mark*> marks, const surroundings& all,
       std::vector<violation>& out)
    : work_(work), calls_(std::move(calls)), marks_(std::move(marks)),
      all_(all), out_(out) {
    for (auto* m : marks_)
      if (m->kind == mark_kind::undone)
        failovers_.push_back(m);
  }

  const std::vector<era>& eras() const {
    return eras_;
  }

  void check() {
    find_eras();
    for (std::size_t i = 0; i < eras_.size(); ++i) {
      if (i == 0 || !is_undone(eras_[i - 1]))
        check_grant(i);
      if (!is_undone(eras_[i]))
        check_calls(i);
    }
    check_windows();
    check_runs();
    check_events();
    check_wanted();
  }

private:
  void report(const char* rule, instant at, std::string text) {
    out_.push_back({rule, work_, at, std::move(text)});
  }

  static std::string name_of(const call& x) {
    return to_string(x.op) + " of " + x.by + " with token "
           + std::to_string(x.token) + " at " + ago(x.begin);
  }

  // -- who held it when -------------------------------------------------------

  void find_eras() {
    // An acquisition may be the answer to any earlier one of the same process
    // that nobody heard of: repeats carry the number of the first.
    std::unordered_map<std::string, instant> unheard;
    for (auto* x : calls_) {
      if (x->op != op_kind::acquire)
        continue;
      if (x->got == answer::unknown) {
        unheard.try_emplace(x->by, x->begin);
        first_ghost_ = std::min(first_ghost_, x->begin);
      } else if (x->got == answer::ok) {
        auto when = effect_of(*x);
        if (auto pos = unheard.find(x->by); pos != unheard.end())
          when.low = std::min(when.low, pos->second);
        eras_.push_back({x->token, x, when, {}});
      }
    }
    std::stable_sort(eras_.begin(), eras_.end(),
                     [](auto& a, auto& b) { return a.token < b.token; });
    // The repeat of an acquisition finds what the first one got.
    auto same = [&](const era& a, const era& b) {
      if (a.token != b.token)
        return false;
      if (a.won->by != b.won->by)
        report("tokens", b.won->end,
               "token " + std::to_string(b.token) + " was granted to "
                 + a.won->by + " and to " + b.won->by);
      return true;
    };
    eras_.erase(std::unique(eras_.begin(), eras_.end(), same), eras_.end());
    for (auto* x : calls_) {
      if (x->op == op_kind::acquire && x->got != answer::ok)
        continue;
      if (auto* held = find(x->token))
        held->calls.push_back(x);
      else if (x->op == op_kind::forget || x->op == op_kind::fence)
        strangers_.push_back(x);
    }
    next_.resize(eras_.size());
    span next{never, never};
    for (auto i = eras_.size(); i-- > 0;) {
      next_[i] = next;
      next.low = std::min(next.low, eras_[i].granted.low);
      next.high = std::min(next.high, eras_[i].granted.high);
    }
  }

  era* find(std::int64_t token) {
    auto pos = std::lower_bound(eras_.begin(), eras_.end(), token,
                                [](auto& x, auto t) { return x.token < t; });
    return pos != eras_.end() && pos->token == token ? &*pos : nullptr;
  }

  /// When a later token was granted: surely after `low`, known at `high`.
  span next_after(const era& x) const {
    return next_[static_cast<std::size_t>(&x - eras_.data())];
  }

  /// Whether a failover took back writes during an era. Its holder is then
  /// bound only by what it was told.
  bool is_undone(const era& x) const {
    return std::any_of(failovers_.begin(), failovers_.end(), [&](auto* m) {
      return x.granted.low <= m->at && next_after(x).high >= m->since;
    });
  }

  // -- what a holder finds ----------------------------------------------------

  /// What the stored state may be.
  struct possible {
    std::set<std::string> states;
    /// The history does not say what was there before.
    bool anything = false;

    bool has(const std::string& state) const {
      return anything || states.count(state) != 0;
    }
  };

  /// As seen by a reader between `from` and `to`.
  static possible states(const era& x, instant from, instant to) {
    possible result{{x.won->state}, !x.won->knows_state};
    std::vector<const call*> writes;
    for (auto* w : x.calls)
      if ((w->op == op_kind::checkpoint
           || (w->op == op_kind::release && w->sequence != 0))
          && w->got != answer::refused && effect_of(*w).low <= to)
        writes.push_back(w);
    // A delayed or repeated one does not undo a later one.
    if (std::ranges::count(writes, 0, &call::sequence) == 0)
      std::ranges::stable_sort(writes, {}, &call::sequence);
    for (auto* w : writes) {
      if (w->got == answer::ok && effect_of(*w).high <= from)
        result = {};
      result.states.insert(w->state);
    }
    return result;
  }

  /// Whether somebody may have deleted the record of an era before `to`.
  bool may_be_deleted(const era& x, instant to) const {
    for (auto* c : x.calls)
      if (c->op == op_kind::forget && c->got != answer::refused
          && c->begin <= to)
        return true;
    for (auto* c : strangers_)
      if (c->begin <= to && c->begin >= x.granted.low)
        return true;
    auto over = [&](instant at) {
      for (auto* c : x.calls)
        if ((c->op == op_kind::release || c->op == op_kind::fence)
            && c->begin <= at)
          return true;
      return at >= confirmed_until(x, at)
             || all_.clock_was_set(x.granted.low, at);
    };
    return std::any_of(all_.sweeps.begin(), all_.sweeps.end(), [&](auto* s) {
      return s->since <= to && s->at >= x.granted.low && over(s->at);
    });
  }

  /// Whether an operator ended the lease while its holder knew nothing of it.
  static bool taken_away(const era& x) {
    return std::any_of(x.calls.begin(), x.calls.end(), [&](auto* c) {
      return (c->op == op_kind::forget || c->op == op_kind::fence)
             && c->got != answer::refused && c->by != x.won->by;
    });
  }

  /// Where the lease ends by what its holder had been told by `at`, on the
  /// clock of the history. `never` if the history does not say.
  static instant confirmed_until(const era& x, instant at) {
    instant result = 0;
    for (auto* c : x.calls)
      if (extends(*c) && c->got == answer::ok && c->end <= at) {
        if (c->expires == 0 || c->now == 0)
          return never;
        result = std::max(result, effect_of(*c).high + c->expires - c->now);
      }
    return result;
  }

  void check_grant(std::size_t i) {
    if (i == 0)
      return; // Who knows what was there before.
    auto& x = eras_[i];
    auto& before = eras_[i - 1];
    auto& won = *x.won;
    auto who = won.by + " got token " + std::to_string(x.token);
    auto deleted = may_be_deleted(before, x.granted.high);
    auto ended = deleted;
    std::set<exit_mode> exits{exit_mode::expired};
    // A grant that is no run hands on what it has found, also if it lapses.
    if (before.won->reason == release_reason::unused)
      exits = {before.won->exit.value_or(exit_mode::expired)};
    std::int64_t expiry = 0;
    for (auto* c : before.calls) {
      if (c->op == op_kind::release && c->got != answer::refused) {
        ended = true;
        if (c->got == answer::ok)
          exits.clear();
        if (c->exit)
          exits.insert(*c->exit);
        if (c->reason == release_reason::unused && before.won->exit)
          exits.insert(*before.won->exit);
      }
      if (c->op == op_kind::fence && c->got != answer::refused)
        ended = true;
      if (c->got == answer::ok && extends(*c))
        expiry = std::max(expiry, all_.expiry_of(*c));
    }
    // The repeat of an older call is answered with the time of the repeat.
    auto is_first = x.granted.low >= won.begin;
    if (!ended && is_first && won.now != 0 && all_.time_of(won) < expiry)
      report("early", won.end,
             who + " while token " + std::to_string(before.token)
               + " had another " + ago(expiry - all_.time_of(won)) + " left");
    auto ghost = first_ghost_ <= x.granted.high;
    if (won.knows_state) {
      auto left = states(before, x.granted.high, x.granted.high);
      if (!left.has(won.state) && !(deleted && won.state.empty()))
        report("state", won.end,
               who + " and found state \"" + won.state + "\", but token "
                 + std::to_string(before.token) + " left \""
                 + *left.states.begin() + "\"");
    }
    if (won.exit) {
      if (ghost)
        exits.insert(exit_mode::expired);
      if (deleted)
        exits.insert(exit_mode::none);
      if (exits.count(*won.exit) == 0)
        report("exit", won.end,
               who + " and found exit " + to_string(*won.exit) + ", but token "
                 + std::to_string(before.token) + " ended "
                 + to_string(*exits.begin()));
    }
  }

  // -- calls with a token -----------------------------------------------------

  void check_calls(std::size_t i) {
    auto& x = eras_[i];
    auto next = next_[i];
    // From when on the token is surely dead: fenced by an operator, deleted.
    auto dead = never;
    auto fenced = never;
    auto released = never;
    auto given_up = never;
    // A grant that was given back in vain may be found again.
    instant last_won = 0;
    for (auto* c : x.calls)
      if (c->op == op_kind::acquire)
        last_won = std::max(last_won, c->end);
    for (auto* c : x.calls) {
      auto when = effect_of(*c);
      if (c->op == op_kind::fence || c->op == op_kind::forget) {
        if (c->got == answer::ok)
          dead = std::min(dead, when.high);
        if (c->got != answer::refused)
          fenced = std::min(fenced, c->begin);
      }
      if (c->op == op_kind::release && c->got == answer::ok)
        released = std::min(released, when.high);
      if ((c->op == op_kind::release || c->op == op_kind::forget)
          && c->by == x.won->by && c->begin >= last_won)
        given_up = std::min(given_up, c->begin);
    }
    // What was surely there when a call was made.
    std::int64_t expiry = 0;
    std::vector<std::pair<instant, std::int64_t>> expiries;
    for (auto* c : x.calls)
      if (c->got == answer::ok && extends(*c))
        expiries.emplace_back(effect_of(*c).high, all_.expiry_of(*c));
    std::sort(expiries.begin(), expiries.end());
    auto known = expiries.begin();
    for (auto* c : x.calls) {
      auto when = effect_of(*c);
      for (; known != expiries.end() && known->first <= c->begin; ++known)
        expiry = std::max(expiry, known->second);
      if (c->got == answer::ok) {
        if (c->op != op_kind::acquire && when.low > next.high)
          report("fencing", c->end,
                 name_of(*c)
                   + " took effect, though a later token was granted "
                     "by "
                   + ago(next.high));
        else if (c->op != op_kind::acquire && when.low > dead)
          report("fencing", c->end,
                 name_of(*c) + " took effect, though the token was dead by "
                   + ago(dead));
        else if ((c->op == op_kind::renew || c->op == op_kind::checkpoint)
                 && when.low > released)
          report("fencing", c->end,
                 name_of(*c) + " took effect, though the lease was released by "
                   + ago(released));
        if (extends(*c) && c->ttl != 0 && c->now != 0
            && c->op != op_kind::acquire && c->expires < c->now + c->ttl - 1000)
          report("atomic", c->end,
                 name_of(*c) + " did not extend the lease by its ttl");
        // A write of the same instant, as in its batch, may follow a read.
        if (c->op == op_kind::read && c->knows_state
            && !states(x, when.low - 1, when.high).has(c->state))
          report("state", c->end,
                 name_of(*c) + " found state \"" + c->state
                   + "\", which was not stored last");
      } else if (c->code == ec::fenced) {
        auto why = std::min({next.low, fenced, first_ghost_});
        if (why > when.high && !may_be_deleted(x, when.high))
          report("refusal", c->end,
                 name_of(*c)
                   + " was fenced, but nobody else had got the lease");
      } else if (c->code == ec::lease_expired && c->now != 0) {
        if (all_.time_of(*c) < expiry && given_up > when.high)
          report("refusal", c->end,
                 name_of(*c) + " found the lease expired, which had another "
                   + ago(expiry - all_.time_of(*c)) + " left");
      }
      // Who joins a share renews its token to find out whether that is gone.
      if (c->op == op_kind::renew && c->by == x.won->by && c->begin > given_up
          && !all_.shared.contains(work_)
          && c->begin > all_.excused(c->by, given_up) - all_.options.slack)
        report("stray-renewal", c->begin,
               name_of(*c) + " came after the lease was given up at "
                 + ago(given_up));
    }
  }

  // -- what holders believe ---------------------------------------------------

  void check_windows() {
    struct view {
      std::vector<const call*> answers;
      std::size_t next = 0;
      instant end = 0;
    };

    std::unordered_map<std::int64_t, view> views;
    for (auto* m : marks_) {
      if (m->kind != mark_kind::held && m->kind != mark_kind::wrote)
        continue;
      auto* held = find(m->token);
      if (held == nullptr)
        continue;
      auto other = next_after(*held).high;
      auto late = m->kind == mark_kind::wrote ? all_.options.slack : 0;
      if (m->at > other + (other == never ? 0 : late) && !taken_away(*held)
          && !is_undone(*held) && !all_.clock_was_set(held->granted.low, m->at))
        report("window", m->at,
               m->by + (late != 0 ? " worked" : " believed that it holds")
                 + " with token " + std::to_string(m->token) + " at "
                 + ago(m->at) + ", after a later one was granted by "
                 + ago(other));
      if (m->kind != mark_kind::held || m->until == 0)
        continue;
      auto [pos, fresh] = views.try_emplace(m->token);
      auto& x = pos->second;
      if (fresh) {
        for (auto* c : held->calls)
          if (c->got == answer::ok && extends(*c))
            x.answers.push_back(c);
        std::sort(x.answers.begin(), x.answers.end(),
                  [](auto* a, auto* b) { return a->end < b->end; });
      }
      for (; x.next < x.answers.size() && x.answers[x.next]->end <= m->at;
           ++x.next) {
        auto& c = *x.answers[x.next];
        auto left
          = c.expires != 0 && c.now != 0 ? c.expires - c.now : never / 2;
        x.end = std::max(x.end, effect_of(c).high + left);
      }
      if (m->until > x.end)
        report("window", m->at,
               m->by + " believed that it holds with token "
                 + std::to_string(m->token) + " until " + ago(m->until)
                 + ", but the store had said " + ago(x.end));
    }
  }

  void check_runs() {
    struct run {
      instant begin = 0;
      std::int64_t token = 0;
    };

    std::map<std::string, run> running;
    std::set<std::string> done;
    auto close = [&](const std::string& by, const run& x, instant end) {
      auto* held = find(x.token);
      if (held == nullptr)
        return;
      auto due = confirmed_until(*held, end);
      if (due != never && end > all_.excused(by, due))
        report("late-end", end,
               "the work of " + by + " with token " + std::to_string(x.token)
                 + " went on until " + ago(end) + ", but the lease was over at "
                 + ago(due));
    };
    for (auto* m : marks_) {
      if (m->kind == mark_kind::begin) {
        auto [pos, fresh] = running.try_emplace(m->by, run{m->at, m->token});
        if (!fresh)
          report("one-run", m->at,
                 m->by + " began with token " + std::to_string(m->token)
                   + " while it still worked with "
                   + std::to_string(pos->second.token));
        if (done.count(m->by) != 0)
          report("one-run", m->at,
                 m->by + " began again at " + ago(m->at)
                   + " after the work was done for good");
      } else if (m->kind == mark_kind::end) {
        auto pos = running.find(m->by);
        if (pos == running.end() || pos->second.token != m->token)
          continue;
        close(m->by, pos->second, m->at);
        running.erase(pos);
      } else if (m->kind == mark_kind::retired) {
        done.insert(m->by);
      }
    }
    for (auto& [by, x] : running) {
      auto gone = all_.gone.find(by);
      close(by, x, gone == all_.gone.end() ? all_.last : gone->second);
    }
  }

  void check_events() {
    std::set<std::pair<std::string, std::int64_t>> lost;
    std::map<std::pair<std::string, std::int64_t>, bool> leads;
    for (auto* m : marks_) {
      std::pair key{m->by, m->token};
      auto twice = m->kind == mark_kind::lost && !lost.insert(key).second;
      auto unpaired = false;
      if (m->kind == mark_kind::elected)
        unpaired = !leads.emplace(key, true).second;
      if (m->kind == mark_kind::deposed || m->kind == mark_kind::relinquished) {
        auto pos = leads.find(key);
        unpaired = pos == leads.end() || !std::exchange(pos->second, false);
      }
      if (twice || unpaired)
        report("events", m->at,
               m->by + " was told \"" + std::string{to_string(m->kind)}
                 + "\" of token " + std::to_string(m->token)
                 + (twice ? " twice" : " out of turn"));
    }
  }

  void check_wanted() {
    for (auto* m : marks_) {
      if (m->kind != mark_kind::wanted)
        continue;
      auto served = std::any_of(calls_.begin(), calls_.end(), [&](auto* c) {
        return c->got == answer::ok && extends(*c) && c->end >= m->at
               && c->end <= m->until;
      });
      for (auto* other : marks_)
        served = served
                 || (other->kind == mark_kind::retired && other->at >= m->at
                     && other->at <= m->until);
      if (!served)
        report("idle", m->until,
               "nobody held it between " + ago(m->at) + " and "
                 + ago(m->until));
    }
  }

  const std::string& work_;
  std::vector<const call*> calls_;
  std::vector<const mark*> marks_;
  const surroundings& all_;
  std::vector<violation>& out_;
  std::vector<const mark*> failovers_;
  std::vector<era> eras_;
  /// When a token later than that of an era was granted.
  std::vector<span> next_;
  /// What ended leases that nobody knew of.
  std::vector<const call*> strangers_;
  /// The first acquisition that may have succeeded without anybody knowing.
  instant first_ghost_ = never;
};

/// Numbers grow: whoever asked after another one had its token gets a greater
/// one, on whatever work.
void check_tokens(std::vector<std::pair<const era*, const std::string*>> all,
                  std::vector<violation>& out) {
  std::sort(all.begin(), all.end(), [](auto& a, auto& b) {
    return a.first->granted.high < b.first->granted.high;
  });
  std::vector<std::int64_t> greatest;
  for (auto& [x, work] : all)
    greatest.push_back(greatest.empty() ? x->token
                                        : std::max(greatest.back(), x->token));
  for (auto& [x, work] : all) {
    auto low = x->granted.low;
    auto pos = std::partition_point(all.begin(), all.end(), [low](auto& y) {
      return y.first->granted.high < low;
    });
    if (pos == all.begin())
      continue;
    auto before = greatest[static_cast<std::size_t>(pos - all.begin()) - 1];
    if (before >= x->token)
      out.push_back({"tokens", *work, x->won->end,
                     x->won->by + " got token " + std::to_string(x->token)
                       + " after " + std::to_string(before)
                       + " had been granted"});
  }
}

void check_shutdowns(const history& what, const surroundings& all,
                     std::vector<violation>& out) {
  for (auto& m : what.marks) {
    if (m.kind != mark_kind::stopping)
      continue;
    auto pos = all.gone.find(m.by);
    if (pos == all.gone.end() || pos->second > m.until)
      out.push_back({"shutdown",
                     {},
                     m.until,
                     m.by + " was told to end at " + ago(m.at)
                       + " and was still there at " + ago(m.until)});
  }
}

} // namespace

std::vector<violation> check(const history& what, check_options options) {
  surroundings all;
  all.options = options;

  struct parts {
    std::vector<const call*> calls;
    std::vector<const mark*> marks;
  };

  std::map<std::string, parts> by_work;
  for (auto& x : what.calls) {
    by_work[x.work].calls.push_back(&x);
    if (auto end = x.work.find("#share#"); end != std::string::npos)
      all.shared.insert(x.work.substr(0, end));
    all.last = std::max({all.last, x.begin, x.end == never ? 0 : x.end});
  }
  for (auto& x : what.marks) {
    all.last = std::max(all.last, x.at);
    if (x.kind == mark_kind::gone)
      all.gone.try_emplace(x.by, x.at);
    else if (x.kind == mark_kind::resumed)
      all.stood_still[x.by].push_back(&x);
    else if (x.kind == mark_kind::swept)
      all.sweeps.push_back(&x);
    else if (x.kind == mark_kind::stepped)
      all.steps.push_back(x.at);
    else if (!x.work.empty())
      by_work[x.work].marks.push_back(&x);
  }
  std::sort(all.steps.begin(), all.steps.end());
  for (auto& [by, marks] : all.stood_still)
    std::ranges::stable_sort(marks, {}, &mark::since);
  std::vector<violation> out;
  std::vector<unit> units;
  units.reserve(by_work.size());
  std::vector<std::pair<const era*, const std::string*>> eras;
  for (auto& [work, x] : by_work) {
    std::stable_sort(x.calls.begin(), x.calls.end(),
                     [](auto* a, auto* b) { return a->begin < b->begin; });
    std::stable_sort(x.marks.begin(), x.marks.end(),
                     [](auto* a, auto* b) { return a->at < b->at; });
    auto& added = units.emplace_back(work, std::move(x.calls),
                                     std::move(x.marks), all, out);
    added.check();
    for (auto& held : added.eras())
      eras.emplace_back(&held, &work);
    if (options.tokens_per_unit)
      check_tokens(std::exchange(eras, {}), out);
  }
  check_tokens(std::move(eras), out);
  check_shutdowns(what, all, out);
  std::stable_sort(out.begin(), out.end(),
                   [](auto& a, auto& b) { return a.at < b.at; });
  return out;
}

} // namespace leasehold::proof
