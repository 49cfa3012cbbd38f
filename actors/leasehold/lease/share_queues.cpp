// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/share_queues.hpp"

#include "leasehold/fleet/places.hpp"
#include "leasehold/lease/refusals.hpp"

#include <ranges>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

std::string problem_of_call(const grant_call& x) {
  const auto& wanted = x.request;
  if (x.is_reader)
    return fleet::marked_name_problem(wanted.work_id, "shared lock");
  if (wanted.due != backend::due_rule{})
    return "a place of " + printable(wanted.work_id)
           + " keeps no past runs, so it cannot tell when work is due; hold "
             "the job's own lease inside the place";
  return fleet::semaphore_problem(wanted.work_id, wanted.places);
}

/// The token of a place in a list; 0 if it has no record.
std::int64_t token_of_place(const backend::listing& got,
                            const std::string& place) {
  auto pos
    = std::ranges::lower_bound(got.rows, place, {}, &backend::row::work_id);
  return pos != got.rows.end() && pos->work_id == place ? pos->number : 0;
}

} // namespace

// -- events -------------------------------------------------------------------

void share_queues::start(grant_call wanted) {
  auto& request = wanted.request;
  if (auto problem = problem_of_call(wanted); !problem.empty())
    return wanted.refuse(fail(ec::invalid_argument, std::move(problem)));
  auto terms = request.ttl > 0s ? own_terms(request.ttl, request.renew)
                                : default_terms(options_);
  if (!terms)
    return wanted.refuse(std::move(terms.error()));
  const fleet::line_claim claim{request.work_id,
                                wanted.is_reader ? 0 : request.places,
                                wanted.is_reader, request.is_nested};
  auto& line = queues_[claim];
  if (!line) {
    line = std::make_shared<queue>();
    line->at = lines_.open(claim);
    line->at->before_list
      = [this, own = line.get()] { own->listed_for = last_id_; };
    line->at->on_list = [this, claim](auto& got) {
      on_list(queue_ptr{queues_.at(claim)}, got);
    };
    line->at->on_write = [this, claim](auto& why) {
      auto own = queues_.at(claim);
      why ? fail_all(own, why) : own->outage.on_answer();
    };
  }
  auto& x = calls_[++last_id_];
  static_cast<grant_call&>(x) = std::move(wanted);
  x.id = last_id_;
  x.line = line;
  x.terms = std::make_shared<lease_terms>(*terms);
  x.began = self_->clock().now();
  tickets_.emplace(x.request.ticket, x.id);
  line->ids.insert(x.id);
  if (!x.request.wait)
    line->impatient.insert(x.id);
  if (x.request.timeout > 0s)
    deadlines_.set(x.id, x.began + std::min(x.request.timeout, max_duration));
  deadlines_.arm(self_, lease_impl{self_});
  if (!x.request.wait || line->ids.size() <= claim.room()
      || (claim.reads && line->at->records.empty()))
    lines_.look(line->at);
}

void share_queues::cancel(std::uint64_t ticket) {
  for (auto pos = tickets_.lower_bound({ticket, 0});
       ticket != 0 && pos != tickets_.end() && pos->first == ticket;) {
    auto& x = calls_.at(pos->second);
    pos = tickets_.erase(pos);
    x.refusal = cancelled_acquire(x.request.work_id);
    // An attempt in flight may go on for one store timeout.
    if (x.share)
      deadlines_.set(x.id,
                     self_->clock().now() + options_.store_timeout.value());
    else
      answer(x, x.refusal);
  }
  deadlines_.arm(self_, lease_impl{self_});
}

const grant* share_queues::share_for(std::uint64_t attempt) const {
  auto pos = attempts_.find(attempt);
  if (pos == attempts_.end())
    return nullptr;
  const auto& share = calls_.at(pos->second).share;
  return share ? &*share : nullptr;
}

void share_queues::on_wake() {
  while (auto id = deadlines_.pop_due(self_->clock().now()))
    on_deadline(calls_.at(*id));
  deadlines_.arm(self_, lease_impl{self_});
}

void share_queues::on_deadline(call& x) {
  auto& line = *x.line;
  // This is the second deadline, for what was in flight at the first.
  if (x.refusal) {
    x.is_too_late = true;
    if (x.won)
      return turn_back(x);
    if (x.share)
      return post_anon(lease_impl{self_}, cancel_acquire{x.attempt});
    return answer(x, x.refusal, options_.store_timeout.value());
  }
  deadlines_.set(x.id, self_->clock().now() + overtime);
  x.refusal = line.outage.error()
                ? line.outage.error()
                : timeout_of_claim(line.at->claim, x.request.timeout);
  // However short its timeout, a call gets what is free at once.
  auto is_open = x.id > line.listed_for || line.at->pending > 0
                 || line.verdict.is_changing;
  if (is_open && !line.outage.error()) {
    line.impatient.insert(x.id);
    lines_.look(line.at);
  } else if (!x.share) {
    answer(x, x.refusal, options_.store_timeout.value());
  }
}

void share_queues::close() {
  attempts_.clear();
  while (!calls_.empty())
    answer(calls_.begin()->second, ended_error());
}

// -- rounds -------------------------------------------------------------------

std::vector<share_queues::call*>
share_queues::front_of(queue& line, std::set<std::string>& settled) {
  std::vector<call*> front;
  const auto& claim = line.at->claim;
  auto room = claim.reads ? line.ids.size() : claim.places;
  for (auto pos = line.ids.begin(); pos != line.ids.end() && room > 0; --room) {
    auto& x = calls_.at(*pos++);
    line.front_end = x.id;
    if (x.share)
      settled.insert({x.place, x.record.work_id()});
    else if (is_gone(x.caller))
      answer(x, cancelled_acquire(claim.name));
    else if (x.id > line.listed_for)
      lines_.look(line.at);
    else
      front.push_back(&x);
  }
  return front;
}

void share_queues::on_list(const queue_ptr& line, backend::listing& got) {
  if (got.code != ec::none)
    return fail_all(line, fail(got.code, got.detail, got.also));
  auto& at = *line->at;
  count_places(*line, got);
  std::set<std::string> settled;
  auto front = front_of(*line, settled);
  if (front.empty())
    return end_round(line, {});
  // The readers of a process stand in line as one.
  auto own = at.records;
  own.resize(at.claim.reads ? 1 : front.size());
  for (const auto& x : at.records)
    if (!std::ranges::contains(own, x))
      settled.insert(x.work_id());
  auto luck = line->refused.empty() ? 0 : options_.random->next();
  std::erase_if(line->refused, [&](auto& x) {
    return token_of_place(got, x.first) != x.second;
  });
  settled.insert_range(std::views::keys(line->refused));
  auto seen = lines_.judge(at, own, std::move(settled), got, luck);
  if (!seen.turns.front()) {
    line->refused.clear();
    line->verdict = {refusal_by_line(at.claim, seen)};
    return end_round(line, seen);
  }
  auto rows = std::make_shared<const backend::listing>(std::move(got));
  auto then
    = lines_.in_round(line->at, [=, this](const share_verdict& verdict) {
        on_verdict(line, seen, *rows, verdict);
      });
  auto share = readers_.open_share(at.claim);
  line->is_entering = !share;
  if (!share)
    share = std::make_shared<lock_share>(store_calls_, at.claim,
                                         front.front()->terms);
  line->asked = share;
  share->outlasts_outages
    = front.front()->request.repeats > acquire_repeats::in_doubt;
  line->is_entering ? share->enter(*rows, line->barred, then)
                    : share->admit(then);
}

void share_queues::count_places(queue& line, const backend::listing& got) {
  const auto& claim = line.at->claim;
  auto held = fleet::held_places(claim, got);
  std::vector<call*> counted;
  for (auto pos = line.ids.begin();
       claim.places != 0 && pos != line.ids.end() && *pos <= line.front_end;
       ++pos)
    if (auto& x = calls_.at(*pos); x.won && x.won_at <= line.listed_for)
      counted.push_back(&x);
  // Each of two callers writes before it lists, so at least one sees the other.
  // A list that lacks the caller's own place is out of date.
  for (auto* x : counted)
    if (x->won && held.size() <= claim.places
        && token_of_place(got, x->place) == x->won->tok.number())
      answer(*x, *x->won);
    else
      turn_back(*x);
}

void share_queues::on_verdict(const queue_ptr& line,
                              const fleet::line_view& seen,
                              const backend::listing& got,
                              const share_verdict& verdict) {
  auto own = line->asked.lock();
  auto is_new = std::exchange(line->is_entering, false);
  const auto& at = line->at;
  // The holders of the share may all have left during the round.
  if (!is_new && readers_.open_share(at->claim) != own)
    return lines_.look(at);
  if (verdict.number != line->verdict.number
      || verdict.is_changing != line->verdict.is_changing)
    at->moved_at = line->refused_since = self_->clock().now();
  line->verdict = verdict;
  line->barred = verdict.is_barred ? verdict.number : line->barred;
  if (!verdict.why || verdict.why == ec::lease_held)
    line->outage.on_answer();
  if (!verdict.why && !admit(*line, seen, got, own, is_new) && is_new) {
    auto settle = line->settle ? std::exchange(line->settle, nullptr)
                               : readers_.owe(own, at->claim.name, overtime);
    own->leave([settle](auto&) { settle(); });
  } else if (line->settle) {
    line->settle();
  }
  if (verdict.why && verdict.why != ec::lease_held)
    return fail_all(line, verdict.why);
  end_round(line, seen);
}

bool share_queues::admit(queue& line, const fleet::line_view& seen,
                         const backend::listing& got,
                         const readers::share_ptr& own, bool is_new) {
  auto& at = *line.at;
  std::size_t count = 0;
  for (auto pos = line.ids.begin(); pos != line.ids.end();) {
    auto& x = calls_.at(*pos++);
    if (at.claim.reads) {
      // A new share is confirmed after all calls that are there.
      if (x.id > line.listed_for && !is_new)
        break;
      if (!at.records.empty())
        x.record = std::exchange(at.records, {}).front();
      ++count;
      answer(x, readers_.add(own));
    } else if (count == seen.turns.size() || !seen.turns[count]) {
      break;
    } else if (!x.share) {
      x.place = seen.turns[count++].value_or("");
      x.share = readers_.add(own);
      if (!at.records.empty()) {
        x.record = at.records.front();
        at.records.erase(at.records.begin());
      }
      line.front_end = std::max(line.front_end, x.id);
      try_place(x, token_of_place(got, x.place));
    }
  }
  return count > 0;
}

void share_queues::end_round(const queue_ptr& line,
                             const fleet::line_view& seen) {
  const auto& at = line->at;
  const auto& verdict = line->verdict;
  auto now = self_->clock().now();
  // Those who share the name are no reason to refuse even an impatient call.
  for (auto id : std::set{line->impatient})
    if (auto& x = calls_.at(id);
        id <= line->listed_for && !x.share
        && !(verdict.is_changing
             && now - x.began < options_.store_timeout.value()))
      answer(x, x.refusal             ? x.refusal
                : at->claim.is_nested ? own_lock_refusal(at->claim.name)
                : verdict.why         ? verdict.why
                                      : refusal_by_line(at->claim, seen));
  std::size_t records = 0;
  // The pause for a change is too short to be worth a record.
  auto room = verdict.is_changing && at->records.empty() ? 0 : at->claim.room();
  for (auto pos = line->ids.begin(); pos != line->ids.end() && room > 0;
       ++pos) {
    const auto& x = calls_.at(*pos);
    if (!x.share && line->impatient.contains(x.id))
      continue;
    --room;
    if (!x.share && x.id <= line->listed_for) {
      ++records;
      lines_.plan(at, seen, x.request);
    }
  }
  if (at->is_over)
    return;
  lines_.keep(at, records);
  if (verdict.is_changing)
    lines_.look(at, now
                      + std::chrono::floor<duration>(
                        quick_poll(now - line->refused_since, moving_line_poll)
                        * (1 - options_.random->fraction() / 2)));
  if (verdict.number != 0)
    lines_.look(at, now + std::clamp(verdict.left, duration{0}, default_poll)
                      + 1ms);
}

// -- calls --------------------------------------------------------------------

void share_queues::try_place(call& x, std::int64_t listed_number) {
  const auto& wanted = x.request;
  x.attempt = options_.random->next() | 1;
  attempts_.emplace(x.attempt, x.id);
  auto then = [this, &x, listed_number,
               ticket = x.attempt](const caf::expected<grant>& won) {
    if (attempts_.erase(ticket) == 0)
      return;
    auto& line = *x.line;
    if (won) {
      x.won = *won;
      x.won_at = ++last_id_;
      // A single place has its name alone, so there is nothing to count.
      return x.request.places == 1 ? answer(x, won) : lines_.look(line.at);
    }
    if (won.error() != ec::lease_held)
      return turn_back(x, x.is_too_late ? caf::error{} : won.error());
    line.refused[x.place] = listed_number;
    turn_back(x);
  };
  post(self_, acquire_request{.work_id = x.place,
                              .managed = wanted.managed,
                              .ticket = x.attempt,
                              .ttl = wanted.ttl,
                              .renew = wanted.renew,
                              .repeats = std::min(wanted.repeats,
                                                  acquire_repeats::in_doubt),
                              .is_run = false,
                              .of_places = wanted.places})
    .request(lease_impl{self_}, caf::infinite)
    .then([then](grant& won) { then(won); },
          [then](caf::error& why) { then(why); });
}

void share_queues::turn_back(call& x, const caf::error& failure) {
  // The release of a place ends its share too.
  if (x.won)
    post_anon(lease_impl{self_},
              release_request{x.won->tok, exit_mode::finished});
  if (x.share && !x.won)
    readers_.release(x.share->tok, exit_mode::finished, nullptr, [](auto&) {});
  x.won.reset();
  x.share.reset();
  if (!x.record.empty())
    lines::put_back(*x.line->at, std::exchange(x.record, {}));
  // Two callers that have counted each other must not meet again.
  auto pause = moving_line_poll * (1 - options_.random->fraction() / 2);
  lines_.look(x.line->at,
              self_->clock().now() + std::chrono::floor<duration>(pause));
  wait_on(x, failure);
}

void share_queues::fail_all(const queue_ptr& line, const caf::error& failure) {
  for (auto id : std::set{line->ids})
    if (auto& x = calls_.at(id); x.won)
      turn_back(x, failure);
    else if (!x.share && (id <= line->listed_for || x.refusal))
      wait_on(x, failure);
}

void share_queues::wait_on(call& x, const caf::error& failure) {
  if (failure) {
    auto& line = *x.line;
    auto now = self_->clock().now();
    lines_.retry(line.at);
    if (line.impatient.contains(x.id)
        || !line.outage.outlasts(failure, x.request.repeats, x.terms->ttl, now,
                                 now))
      return answer(x, failure);
  }
  if (x.refusal)
    answer(x, failure && x.refusal != ec::cancelled ? failure : x.refusal);
}

void share_queues::answer(call& x, caf::expected<grant> what, duration limit) {
  auto node = calls_.extract(x.id);
  auto& line = *x.line;
  auto& at = *line.at;
  line.ids.erase(x.id);
  line.impatient.erase(x.id);
  tickets_.erase({x.request.ticket, x.id});
  deadlines_.clear(x.id);
  // The debts come first, because the answer may make the process exit.
  if (!x.record.empty())
    lines_.erase(x.record);
  if (line.ids.empty()) {
    if (auto own = line.asked.lock(); own && line.is_entering) {
      // A token that is left half opened keeps everybody out for its ttl.
      if (at.claim.places != 0 || own->lock.number() != 0)
        limit = outage_wait::settle_limit(own->terms->ttl,
                                          options_.store_timeout.value());
      line.settle = readers_.owe(own, at.claim.name, limit);
    }
    lines_.close(line.at);
    queues_.erase(at.claim);
  } else if (x.id <= line.front_end) {
    lines_.look(line.at);
  }
  if (what && is_gone(x.caller))
    post_anon(lease_impl{self_},
              release_request{what->tok, exit_mode::finished});
  if (what)
    x.promise.deliver(std::move(*what));
  else
    x.promise.deliver(std::move(what.error()));
}

} // namespace leasehold::internal
