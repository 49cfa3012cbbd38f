// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/joint_turns.hpp"

#include "leasehold/waiting/places.hpp"
#include "leasehold/waiting/refusals.hpp"

#include <ranges>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

fallible<> check_joint_call(const grant_call& x) {
  const auto& wanted = x.request;
  if (x.is_reader)
    return fleet::check_joint_name(wanted.work_id, "shared lock");
  if (wanted.due != backend::due_rule{})
    return fail_with(
      ec::invalid_argument,
      "a place of " + printable(wanted.work_id)
        + " keeps no past runs, so it cannot tell when work is due; hold "
          "the job's own lease inside the place");
  return check_semaphore(wanted.work_id, wanted.places);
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

void joint_turns::start(grant_call wanted) {
  auto& request = wanted.request;
  if (auto valid = check_joint_call(wanted); !valid)
    return wanted.refuse(to_error(valid.error()));
  auto terms = request.ttl > 0s ? own_terms(request.ttl, request.renew)
                                : default_terms(options_);
  if (!terms)
    return wanted.refuse(std::move(terms.error()));
  const line_claim claim{request.work_id, wanted.is_reader ? 0 : request.places,
                         wanted.is_reader, request.is_nested};
  auto& queue = queues_[claim];
  if (!queue) {
    queue = std::make_shared<call_queue>();
    queue->at = lines_.open(claim);
    queue->at->before_list
      = [this, own = queue.get()] { own->listed_for = last_id_; };
    queue->at->on_list = [this, claim](auto& got) {
      on_list(queue_ptr{queues_.at(claim)}, got);
    };
    queue->at->on_write = [this, claim](auto& why) {
      auto own = queues_.at(claim);
      why ? fail_all(own, why) : own->outage.on_answer();
    };
  }
  auto& x = calls_[++last_id_];
  static_cast<grant_call&>(x) = std::move(wanted);
  x.id = last_id_;
  x.queue = queue;
  x.terms = std::make_shared<lease_terms>(*terms);
  x.began = self_->clock().now();
  tickets_.emplace(x.request.ticket, x.id);
  queue->ids.insert(x.id);
  if (!x.request.wait)
    queue->impatient.insert(x.id);
  if (x.request.timeout > 0s)
    deadlines_.set(x.id, x.began + std::min(x.request.timeout, max_duration));
  deadlines_.arm(self_, lease_impl{self_});
  if (!x.request.wait || queue->ids.size() <= claim.room()
      || (claim.reads && queue->at->records.empty()))
    lines_.look(queue->at);
}

void joint_turns::cancel(std::uint64_t ticket) {
  for (auto pos = tickets_.lower_bound({ticket, 0});
       ticket != 0 && pos != tickets_.end() && pos->first == ticket;) {
    auto& x = calls_.at(pos->second);
    pos = tickets_.erase(pos);
    x.refusal = cancelled_acquire(x.request.work_id);
    // An attempt in flight may go on for one store timeout.
    if (x.reader)
      deadlines_.set(x.id,
                     self_->clock().now() + options_.store_timeout.value());
    else
      answer(x, x.refusal);
  }
  deadlines_.arm(self_, lease_impl{self_});
}

const grant* joint_turns::reader_for(std::uint64_t attempt) const {
  auto pos = attempts_.find(attempt);
  if (pos == attempts_.end())
    return nullptr;
  const auto& reader = calls_.at(pos->second).reader;
  return reader ? &*reader : nullptr;
}

void joint_turns::on_wake() {
  while (auto id = deadlines_.pop_due(self_->clock().now()))
    on_deadline(calls_.at(*id));
  deadlines_.arm(self_, lease_impl{self_});
}

void joint_turns::on_deadline(call& x) {
  auto& queue = *x.queue;
  // This is the second deadline, for what was in flight at the first.
  if (x.refusal) {
    x.is_too_late = true;
    if (x.won)
      return turn_back(x);
    if (x.reader)
      return post_anon(lease_impl{self_}, cancel_acquire{x.attempt});
    return answer(x, x.refusal, options_.store_timeout.value());
  }
  deadlines_.set(x.id, self_->clock().now() + overtime);
  x.refusal = queue.outage.error()
                ? queue.outage.error()
                : timeout_of_claim(queue.at->claim, x.request.timeout);
  // However short its timeout, a call gets what is free at once.
  auto is_open = x.id > queue.listed_for || queue.at->pending > 0
                 || queue.verdict.is_changing;
  if (is_open && !queue.outage.error()) {
    queue.impatient.insert(x.id);
    lines_.look(queue.at);
  } else if (!x.reader) {
    answer(x, x.refusal, options_.store_timeout.value());
  }
}

void joint_turns::close() {
  attempts_.clear();
  while (!calls_.empty())
    answer(calls_.begin()->second, ended_error());
}

// -- rounds -------------------------------------------------------------------

std::vector<joint_turns::call*>
joint_turns::front_of(call_queue& queue, std::set<std::string>& settled) {
  std::vector<call*> front;
  const auto& claim = queue.at->claim;
  auto room = claim.reads ? queue.ids.size() : claim.places;
  for (auto pos = queue.ids.begin(); pos != queue.ids.end() && room > 0;
       --room) {
    auto& x = calls_.at(*pos++);
    queue.front_end = x.id;
    if (x.reader)
      settled.insert({x.place, x.record.work_id()});
    else if (is_gone(x.caller))
      answer(x, cancelled_acquire(claim.name));
    else if (x.id > queue.listed_for)
      lines_.look(queue.at);
    else
      front.push_back(&x);
  }
  return front;
}

void joint_turns::on_list(const queue_ptr& queue, backend::listing& got) {
  if (got.code != ec::none)
    return fail_all(queue, to_error(to_failure(got)));
  auto& at = *queue->at;
  count_places(*queue, got);
  std::set<std::string> settled;
  auto front = front_of(*queue, settled);
  if (front.empty())
    return end_round(queue, {});
  // The readers of a process stand in line as one.
  auto own = at.records;
  own.resize(at.claim.reads ? 1 : front.size());
  for (const auto& x : at.records)
    if (!std::ranges::contains(own, x))
      settled.insert(x.work_id());
  auto luck = queue->refused.empty() ? 0 : options_.random->next();
  std::erase_if(queue->refused, [&](auto& x) {
    return token_of_place(got, x.first) != x.second;
  });
  settled.insert_range(std::views::keys(queue->refused));
  auto seen = lines_.judge(at, own, std::move(settled), got, luck);
  if (!seen.turns.front()) {
    queue->refused.clear();
    queue->verdict = {.why = refusal_by_line(at.claim, seen)};
    return end_round(queue, seen);
  }
  const auto& first = *front.front();
  lines_.in_round(queue->at,
                  take_turn(queue, std::move(seen), std::move(got), first.terms,
                            first.request.repeats > acquire_repeats::in_doubt));
}

void joint_turns::count_places(call_queue& queue, const backend::listing& got) {
  const auto& claim = queue.at->claim;
  auto held = held_places(claim, got);
  std::vector<call*> counted;
  for (auto pos = queue.ids.begin();
       claim.places != 0 && pos != queue.ids.end() && *pos <= queue.front_end;
       ++pos)
    if (auto& x = calls_.at(*pos); x.won && x.won_at <= queue.listed_for)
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

task<> joint_turns::take_turn(queue_ptr queue, line_view seen,
                              backend::listing got, lease_terms_ptr terms,
                              bool outlasts_outages) {
  const auto& claim = queue->at->claim;
  auto own = readers_.open_stake(claim);
  auto is_new = own == nullptr;
  stake_verdict verdict;
  if (is_new) {
    own = std::make_shared<stake>(record_calls_, claim, std::move(terms));
    queue->entering = own;
    verdict = co_await own->enter(got, queue->barred, outlasts_outages);
    queue->entering = nullptr;
  } else {
    verdict = co_await own->admit();
    // The holders of the stake may all have left during the round.
    if (readers_.open_stake(claim) != own)
      co_return lines_.look(queue->at);
  }
  note_verdict(*queue, verdict);
  if (verdict.admits() && !admit(*queue, seen, got, own, is_new) && is_new) {
    auto settle = queue->settle ? std::exchange(queue->settle, nullptr)
                                : readers_.owe(own, claim.name, overtime);
    record_calls_.start(leave_unused(own, std::move(settle)));
  } else if (queue->settle) {
    queue->settle();
  }
  if (verdict.admits() || verdict.why.code == ec::lease_held)
    end_round(queue, seen);
  else
    fail_all(queue, to_error(verdict.why));
}

void joint_turns::note_verdict(call_queue& queue,
                               const stake_verdict& verdict) {
  if (verdict.number != queue.verdict.number
      || verdict.is_changing != queue.verdict.is_changing)
    queue.at->moved_at = queue.refused_since = self_->clock().now();
  queue.verdict = verdict;
  if (verdict.is_barred)
    queue.barred = verdict.number;
  if (verdict.admits() || verdict.why.code == ec::lease_held)
    queue.outage.on_answer();
}

task<> joint_turns::leave_unused(stake_ptr own, std::function<void()> settle) {
  std::ignore = co_await own->leave();
  settle();
}

bool joint_turns::admit(call_queue& queue, const line_view& seen,
                        const backend::listing& got, const stake_ptr& own,
                        bool is_new) {
  auto& at = *queue.at;
  std::size_t count = 0;
  for (auto pos = queue.ids.begin(); pos != queue.ids.end();) {
    auto& x = calls_.at(*pos++);
    if (at.claim.reads) {
      // A new stake is confirmed after all calls that are there.
      if (x.id > queue.listed_for && !is_new)
        break;
      if (!at.records.empty())
        x.record = std::exchange(at.records, {}).front();
      ++count;
      answer(x, readers_.add(own));
    } else if (count == seen.turns.size() || !seen.turns[count]) {
      break;
    } else if (!x.reader) {
      x.place = seen.turns[count++].value_or("");
      x.reader = readers_.add(own);
      if (!at.records.empty()) {
        x.record = at.records.front();
        at.records.erase(at.records.begin());
      }
      queue.front_end = std::max(queue.front_end, x.id);
      try_place(x, token_of_place(got, x.place));
    }
  }
  return count > 0;
}

void joint_turns::end_round(const queue_ptr& queue, const line_view& seen) {
  const auto& at = queue->at;
  const auto& verdict = queue->verdict;
  auto now = self_->clock().now();
  // Those who hold the name together are no reason to refuse even an impatient
  // call.
  for (auto id : std::set{queue->impatient})
    if (auto& x = calls_.at(id);
        id <= queue->listed_for && !x.reader
        && !(verdict.is_changing
             && now - x.began < options_.store_timeout.value()))
      answer(x, x.refusal             ? x.refusal
                : at->claim.is_nested ? own_lock_refusal(at->claim.name)
                : verdict.admits() ? to_error(refusal_by_line(at->claim, seen))
                                   : to_error(verdict.why));
  std::size_t records = 0;
  // The pause for a change is too short to be worth a record.
  auto room = verdict.is_changing && at->records.empty() ? 0 : at->claim.room();
  for (auto pos = queue->ids.begin(); pos != queue->ids.end() && room > 0;
       ++pos) {
    const auto& x = calls_.at(*pos);
    if (!x.reader && queue->impatient.contains(x.id))
      continue;
    --room;
    if (!x.reader && x.id <= queue->listed_for) {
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
                        quick_poll(now - queue->refused_since, moving_line_poll)
                        * (1 - options_.random->fraction() / 2)));
  if (verdict.number != 0)
    lines_.look(at, now + std::clamp(verdict.left, duration{0}, default_poll)
                      + 1ms);
}

// -- calls --------------------------------------------------------------------

void joint_turns::try_place(call& x, std::int64_t listed_number) {
  const auto& wanted = x.request;
  x.attempt = options_.random->next() | 1;
  attempts_.emplace(x.attempt, x.id);
  auto then = [this, &x, listed_number,
               ticket = x.attempt](const caf::expected<grant>& won) {
    if (attempts_.erase(ticket) == 0)
      return;
    auto& queue = *x.queue;
    if (won) {
      x.won = *won;
      x.won_at = ++last_id_;
      // A single place has its name alone, so there is nothing to count.
      return x.request.places == 1 ? answer(x, won) : lines_.look(queue.at);
    }
    if (won.error() != ec::lease_held)
      return turn_back(x, x.is_too_late ? caf::error{} : won.error());
    queue.refused[x.place] = listed_number;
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

void joint_turns::turn_back(call& x, const caf::error& why) {
  // The release of a place releases its reader too.
  if (x.won)
    post_anon(lease_impl{self_},
              release_request{x.won->tok, exit_mode::finished});
  if (x.reader && !x.won)
    readers_.release(x.reader->tok, exit_mode::finished, nullptr, [](auto&) {});
  x.won.reset();
  x.reader.reset();
  if (!x.record.empty())
    lines::put_back(*x.queue->at, std::exchange(x.record, {}));
  // Two callers that have counted each other must not meet again.
  auto pause = moving_line_poll * (1 - options_.random->fraction() / 2);
  lines_.look(x.queue->at,
              self_->clock().now() + std::chrono::floor<duration>(pause));
  wait_on(x, why);
}

void joint_turns::fail_all(const queue_ptr& queue, const caf::error& why) {
  for (auto id : std::set{queue->ids})
    if (auto& x = calls_.at(id); x.won)
      turn_back(x, why);
    else if (!x.reader && (id <= queue->listed_for || x.refusal))
      wait_on(x, why);
}

void joint_turns::wait_on(call& x, const caf::error& why) {
  if (why) {
    auto& queue = *x.queue;
    auto now = self_->clock().now();
    lines_.retry(queue.at);
    if (queue.impatient.contains(x.id)
        || !queue.outage.outlasts(why, x.request.repeats, x.terms->ttl, now,
                                  now))
      return answer(x, why);
  }
  if (x.refusal)
    answer(x, why && x.refusal != ec::cancelled ? why : x.refusal);
}

void joint_turns::answer(call& x, caf::expected<grant> what, duration limit) {
  auto node = calls_.extract(x.id);
  auto& queue = *x.queue;
  auto& at = *queue.at;
  queue.ids.erase(x.id);
  queue.impatient.erase(x.id);
  tickets_.erase({x.request.ticket, x.id});
  deadlines_.clear(x.id);
  // The debts come first, because the answer may make the process exit.
  if (!x.record.empty())
    lines_.erase(x.record);
  if (queue.ids.empty()) {
    if (const auto& own = queue.entering) {
      // A token that is left half opened keeps everybody out for its ttl.
      if (at.claim.places != 0 || own->lock.number() != 0)
        limit = outage_wait::settle_limit(own->terms->ttl,
                                          options_.store_timeout.value());
      queue.settle = readers_.owe(own, at.claim.name, limit);
    }
    lines_.close(queue.at);
    queues_.erase(at.claim);
  } else if (x.id <= queue.front_end) {
    lines_.look(queue.at);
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
