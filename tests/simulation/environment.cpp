// SPDX-License-Identifier: Apache-2.0
#include "simulation/environment.hpp"

#include "leasehold/duration.hpp"

#include "simulation/buggy_store.hpp"
#include "simulation/bugs.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace leasehold::proof {

using backend::op_kind;

namespace {

template <class... Ts>
void mix(std::uint64_t& hash, const Ts&... xs) {
  ((hash = (hash ^ std::hash<Ts>{}(xs)) * 0x100000001b3), ...);
}

constexpr std::array<std::string_view, 24> fault_names{
  "cut",           "slow",    "lose-requests", "lose-replies",  "deliver-late",
  "deliver-twice", "down",    "read-only",     "clock-forward", "clock-back",
  "sweep",         "fence",   "forget",        "pause",         "suspend",
  "crash",         "restart", "starve",        "failover",      "split",
  "stall",         "stop",    "exit",          "handover",
};

std::string time_text(ticks x) {
  return internal::format_duration(duration{x / microsecond});
}

// What a driver makes of a call without an answer.
ec no_answer() {
  if (planted == bug::lost_reply_as_fenced)
    return ec::fenced;
  if (planted == bug::lost_reply_as_refused)
    return ec::unavailable;
  return ec::unknown_outcome;
}

} // namespace

std::string_view to_string(fault_kind kind) {
  return fault_names.at(static_cast<std::size_t>(kind));
}

std::string to_string(const fault& x) {
  std::string result = "at " + time_text(x.at) + " ";
  result += to_string(x.kind);
  result += " #" + std::to_string(x.who);
  if (x.lasts > 0)
    result += " for " + time_text(x.lasts);
  if (x.rate < 1)
    result += " at " + std::to_string(static_cast<int>(x.rate * 100)) + " %";
  return result;
}

environment::environment(dice luck, options how)
  : luck_(luck), how_(std::move(how)) {
  how_.store = std::make_unique<buggy_store>(std::move(how_.store));
}

// -- time ---------------------------------------------------------------------

void environment::after(ticks pause, std::function<void()> what) {
  events_.push({now_ + pause, ++last_event_, std::move(what)});
}

void environment::advance(ticks to) {
  now_ = std::max(now_, to);
  while (!events_.empty() && events_.top().at <= now_) {
    // It may add others.
    auto what = std::move(const_cast<event&>(events_.top()).what);
    events_.pop();
    what();
  }
}

// -- processes ----------------------------------------------------------------

std::size_t environment::join(std::size_t place, std::string name,
                              on_freed hears) {
  members_.emplace_back();
  auto& x = members_.back();
  x.name = std::move(name);
  x.place = place;
  x.hears = std::move(hears);
  return members_.size() - 1;
}

void environment::leave(std::size_t who) {
  auto& x = members_.at(who);
  if (!std::exchange(x.alive, false))
    return;
  x.hears = nullptr;
  note(mark_kind::gone, who);
}

void environment::note(mark_kind kind, std::size_t who, const std::string& work,
                       std::int64_t token, instant until, instant since) {
  if (kind != mark_kind::gone && !members_.at(who).alive)
    return;
  story_.marks.push_back(
    {kind, at(), members_.at(who).name, work, token, since, until});
}

// -- the network --------------------------------------------------------------

double environment::rate(fault_kind kind, std::size_t place) const {
  double result = 0;
  for (auto& x : active_)
    if (x.kind == kind && (x.who == place || x.who >= how_.processes))
      result = std::max(result, x.rate);
  return result;
}

ticks environment::latency(std::size_t place) {
  auto slow = rate(fault_kind::slow, place);
  auto most
    = slow > 0 ? static_cast<ticks>(slow * 2.0 * second) : 3 * millisecond;
  return luck_.between(100 * microsecond, most);
}

void environment::reach_store(ticks pause, std::function<void()> give_up,
                              std::function<void()> what) {
  after(pause, [this, late = std::move(give_up), then = std::move(what)] {
    auto stall = std::ranges::find(active_, fault_kind::stall, &fault::kind);
    if (stall == active_.end())
      return then();
    auto left = stall->at + stall->lasts - now_;
    if (left > how_.limit)
      after(how_.limit, late);
    after(left, then);
  });
}

void environment::send(std::size_t who, std::vector<backend::operation> ops,
                       on_reply then) {
  auto& from = members_.at(who);
  if (!from.alive || ops.empty())
    return;
  auto x = std::make_shared<flight>();
  x->who = who;
  x->first_call = story_.calls.size();
  x->then = std::move(then);
  for (auto& op : ops) {
    if (on_call)
      on_call(from.place, &op, op.work_id);
    call c;
    c.by = from.name;
    c.work = op.work_id;
    c.op = op.kind;
    c.begin = at();
    c.token = op.number;
    c.ttl = op.ttl.count();
    if (op.kind == op_kind::checkpoint && op.state)
      c.state = *op.state;
    if (op.kind == op_kind::release)
      c.exit = op.exit;
    // A release that clears the state is its last write.
    c.sequence = op.clears_state ? std::numeric_limits<std::int32_t>::max()
                                 : op.sequence;
    c.reason = op.reason;
    story_.calls.push_back(std::move(c));
  }
  x->ops = std::move(ops);
  auto place = from.place;
  auto give_up
    = [this, x] { answer_all(x, no_answer(), "no answer came in time"); };
  if (is(fault_kind::cut, place)) {
    after(how_.limit, give_up);
    return;
  }
  if (auto time = hold_back ? hold_back(x->ops.front()) : 0; time > 0) {
    after(latency(place), give_up);
    after(time, [this, x] { apply(*x, true); });
    return;
  }
  // Renewals have a session of their own.
  auto session = x->ops.front().kind == op_kind::renew ? 1 : 0;
  if (luck_.chance(rate(fault_kind::lose_requests, place))) {
    after(luck_.between(millisecond, how_.limit), [this, x, give_up] {
      if (planted != bug::lost_request_as_done) {
        give_up();
        return;
      }
      // The answer of an acquisition cannot be made up.
      for (auto& op : x->ops)
        if (op.kind == op_kind::acquire)
          return give_up();
      std::vector<backend::outcome> made_up(x->ops.size());
      for (std::size_t i = 0; i < made_up.size(); ++i) {
        made_up[i].now_us = store_time();
        made_up[i].expires_us = store_time() + x->ops[i].ttl.count();
      }
      answer(x, std::move(made_up), 0);
    });
    return;
  }
  if (luck_.chance(rate(fault_kind::deliver_late, place))) {
    // A server may take up a statement that nobody waits for any more.
    after(how_.limit, give_up);
    auto most = how_.ttl.count() * microsecond * 2;
    after(how_.limit + luck_.between(0, most), [this, x] { apply(*x, true); });
    return;
  }
  auto arrival
    = std::max(now_ + latency(place), from.arrived[session] + microsecond);
  if (arrival - now_ < how_.limit)
    from.arrived[session] = arrival;
  else
    after(how_.limit, give_up);
  reach_store(arrival - now_, give_up, [this, x, place, session, give_up] {
    if (is(fault_kind::down, place)) {
      answer_all(x, ec::unavailable, "the server is down");
      return;
    }
    if (is(fault_kind::read_only, place)) {
      answer_all(x, ec::unavailable, "the server is read-only");
      return;
    }
    auto got = apply(*x, true);
    auto effect = at();
    if (luck_.chance(rate(fault_kind::deliver_twice, place))) {
      auto is_acquire = [](auto& op) { return op.kind == op_kind::acquire; };
      auto done = [](auto& y) { return y.ok(); };
      // A number for a repeat must not be used again after the answer, and a
      // refused acquire must not win what its own request has freed since.
      if (std::any_of(x->ops.begin(), x->ops.end(), is_acquire)) {
        auto again = *x;
        again.ops.clear();
        for (std::size_t i = 0; i < got.size(); ++i)
          if (got[i].ok() || !is_acquire(x->ops[i]))
            again.ops.push_back(x->ops[i]);
        apply(again, true);
      } else if (std::all_of(got.begin(), got.end(), done)) {
        after(luck_.between(0, how_.ttl.count() * microsecond),
              [this, x] { apply(*x, true); });
      }
    }
    if (luck_.chance(rate(fault_kind::lose_replies, place))) {
      after(luck_.between(millisecond, how_.limit), give_up);
      return;
    }
    auto& to = members_.at(x->who);
    auto back
      = std::max(now_ + latency(place), to.answered[session] + microsecond);
    if (back - now_ > how_.limit) {
      after(how_.limit, give_up);
      return;
    }
    to.answered[session] = back;
    after(back - now_, [this, x, got = std::move(got), effect]() mutable {
      answer(x, std::move(got), effect);
    });
  });
}

void environment::list(std::size_t who, const backend::list_query& query,
                       std::function<void(backend::listing&)> then) {
  auto place = members_.at(who).place;
  if (on_call)
    on_call(place, nullptr, query.prefix + query.work_id);
  auto once = std::make_shared<decltype(then)>(std::move(then));
  auto reply = [once](backend::listing& got) {
    if (*once)
      std::exchange(*once, nullptr)(got);
  };
  auto give_up = [reply] {
    backend::listing none;
    none.code = ec::unknown_outcome;
    reply(none);
  };
  reach_store(latency(place), give_up, [this, place, query, reply] {
    backend::listing got;
    auto back = latency(place);
    if (is(fault_kind::cut, place)
        || luck_.chance(rate(fault_kind::lose_replies, place))) {
      got.code = ec::unknown_outcome;
      back = how_.limit;
    } else if (is(fault_kind::down, place)) {
      got.code = ec::unavailable;
    } else {
      got = list_now(query);
      mix(hash_, got.now_us, query.prefix, query.work_id, query.after,
          query.limit);
      rows_listed += got.rows.size();
      if (on_list)
        on_list(got, back);
    }
    after(back, [reply, page = std::move(got)]() mutable { reply(page); });
  });
}

std::vector<backend::outcome>
environment::execute_now(std::span<const backend::operation> ops) {
  flight x;
  x.ops.assign(ops.begin(), ops.end());
  return apply(x, true);
}

std::vector<backend::outcome> environment::apply(const flight& x, bool tell) {
  auto got = execute(x.ops);
  operations += got.size();
  for (std::size_t i = 0; audit && i < got.size(); ++i)
    if (got[i].ok())
      audit(x.ops[i], got[i]);
  for (std::size_t i = 0; tell && i < got.size(); ++i)
    if (got[i].ok()
        && (x.ops[i].kind == op_kind::release
            || x.ops[i].kind == op_kind::forget))
      tell_freed(x.ops[i].work_id);
  return got;
}

void environment::answer_all(const flight_ptr& x, ec code, const char* detail) {
  backend::outcome none;
  none.code = code;
  none.detail = detail;
  answer(x, std::vector<backend::outcome>(x->ops.size(), none), 0);
}

void environment::answer(const flight_ptr& x, std::vector<backend::outcome> got,
                         instant effect) {
  if (std::exchange(x->over, true) || !members_.at(x->who).alive)
    return;
  for (std::size_t i = 0; i < got.size(); ++i) {
    auto& c = story_.calls[x->first_call + i];
    auto& y = got[i];
    c.end = at();
    c.code = y.code;
    c.got = y.ok()                          ? answer::ok
            : y.code == ec::unknown_outcome ? answer::unknown
                                            : answer::refused;
    c.now = y.now_us;
    const auto& op = x->ops[i];
    mix(hash_, y.now_us, y.number, op.kind, op.work_id, op.holder_id, op.number,
        op.ttl.count(), op.state, op.exit, op.reason, op.is_repeat, op.note,
        op.standing, op.skips_retired, op.clears_state,
        op.due.since_end.count(), op.due.since_begin.count(), op.due.at_us,
        op.due.missed_us, op.due.schedule);
    // A note reads nothing, and is accepted with any token.
    if (x->ops[i].kind == op_kind::annotate)
      c.got = answer::unknown;
    if (c.got != answer::ok)
      continue;
    c.effect = effect;
    c.expires = y.expires_us;
    if (c.op == op_kind::acquire)
      c.token = y.number;
    if (c.op == op_kind::acquire || c.op == op_kind::read) {
      c.knows_state = true;
      c.state = y.previous.state.value_or("");
      c.exit = y.previous.exit;
    }
  }
  x->then(got);
}

void environment::tell_freed(const std::string& work_id) {
  if (!how_.tells_releases)
    return;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    auto& x = members_[i];
    // Hints may be lost.
    if (!x.alive || !x.hears || is(fault_kind::cut, x.place)
        || luck_.chance(rate(fault_kind::lose_replies, x.place)))
      continue;
    after(latency(x.place), [this, i, work_id] {
      if (members_[i].hears)
        members_[i].hears(work_id);
    });
  }
}

// -- the store ----------------------------------------------------------------

std::vector<backend::outcome>
environment::execute(const std::vector<backend::operation>& ops) {
  return how_.store->execute(ops);
}

void environment::operate(fault_kind kind) {
  if (kind == fault_kind::sweep) {
    backend::sweep_query query;
    query.retention = duration{luck_.between(0, 2 * how_.ttl.count())};
    query.include_expired = luck_.chance(0.5);
    how_.store->sweep(query);
    story_.marks.push_back(
      {mark_kind::swept, at(), "operator", {}, 0, at(), 0});
    return;
  }
  auto rows = how_.store->list({}).rows;
  if (rows.empty())
    return;
  operate(kind, rows[luck_.below(rows.size())]);
}

void environment::operate(fault_kind kind, const backend::row& row) {
  auto tok = internal::token_access::make(row.work_id, row.holder_id,
                                          row.number, row.expires_us);
  auto op = kind == fault_kind::fence ? backend::operation::fence(tok)
                                      : backend::operation::forget(tok);
  auto got = execute({op}).front();
  call c;
  c.by = "operator";
  c.work = row.work_id;
  c.op = op.kind;
  c.begin = at();
  c.end = at();
  c.effect = at();
  c.token = row.number;
  c.got = got.ok() ? answer::ok : answer::refused;
  c.code = got.code;
  story_.calls.push_back(std::move(c));
}

void environment::begin(const fault& x) {
  switch (x.kind) {
    case fault_kind::sweep:
    case fault_kind::fence:
    case fault_kind::forget:
      operate(x.kind);
      return;
    case fault_kind::clock_forward:
      store_offset_ += x.lasts / microsecond;
      story_.marks.push_back(
        {mark_kind::stepped, at(), "operator", {}, 0, 0, 0});
      return;
    case fault_kind::clock_back:
      store_offset_ -= x.lasts / microsecond;
      return;
    case fault_kind::down:
      static_cast<buggy_store&>(*how_.store).restart();
      break;
    default:
      break;
  }
  active_.push_back(x);
}

void environment::end(const fault& x) {
  auto same = [&](const fault& y) {
    return y.kind == x.kind && y.at == x.at && y.who == x.who;
  };
  auto pos = std::find_if(active_.begin(), active_.end(), same);
  if (pos != active_.end())
    active_.erase(pos);
}

} // namespace leasehold::proof
