// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/semaphore_queues.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/lease/turns.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/protocol/run_end.hpp"

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// How often the first waiters poll if the store sends no notifications: while
// the places change hands, and while they do not. Later ones poll less often.
constexpr duration moving_queue_poll = 10ms;
constexpr duration standing_queue_poll = 100ms;

caf::error cancelled_wait(const std::string& name) {
  return fail(ec::cancelled,
              "the wait for a place of " + printable(name) + " was cancelled");
}

caf::error no_free_place(const std::string& name, std::size_t waiters) {
  return fail(
    ec::lease_held,
    "semaphore " + printable(name) + " has no free place"
      + (waiters == 0 ? "" : ", and a queue of " + std::to_string(waiters)));
}

/// The token of a place in a list; 0 if it has no record.
std::int64_t token_of_place(const backend::listing& got,
                            const std::string& place) {
  auto pos
    = std::ranges::lower_bound(got.rows, place, {}, &backend::row::work_id);
  return pos != got.rows.end() && pos->work_id == place ? pos->number : 0;
}

} // namespace

semaphore_queues::semaphore_queues(lease_impl::base* self, outbox& out,
                                   const lease_options& options,
                                   std::function<void()> subscribe)
  : self_(self), outbox_(out), options_(options),
    io_(self, out.store(), options.store_timeout),
    subscribe_(std::move(subscribe)) {
  // nop
}

// -- events -------------------------------------------------------------------

caf::result<grant> semaphore_queues::start(acquire_request& request) {
  if (auto problem = fleet::semaphore_problem(request.work_id, request.places);
      !problem.empty())
    return fail(ec::invalid_argument, std::move(problem));
  if (request.due != backend::due_rule{})
    return fail(ec::invalid_argument,
                "a place of " + printable(request.work_id)
                  + " keeps no past runs, so it cannot tell when work is due; "
                    "hold the job's own lease inside the place");
  auto key = request.work_id + '\0' + std::to_string(request.places);
  auto& line = queues_[key];
  line.key = key;
  line.name = request.work_id;
  line.places = request.places;
  auto& x = calls_[++last_id_];
  x.id = last_id_;
  x.line = &line;
  x.request = request;
  x.caller = self_->current_sender();
  auto promise = x.promise = self_->make_response_promise<grant>();
  tickets_.emplace(request.ticket, x.id);
  line.ids.insert(x.id);
  if (!request.wait)
    line.impatient.insert(x.id);
  if (request.timeout > 0s)
    deadlines_.set(x.id, self_->clock().now()
                           + std::min(request.timeout, max_duration));
  deadlines_.arm(self_, lease_impl{self_});
  if (!request.wait || line.ids.size() <= request.places)
    hurry(line);
  return promise;
}

void semaphore_queues::cancel(std::uint64_t ticket) {
  for (auto pos = tickets_.lower_bound({ticket, 0});
       ticket != 0 && pos != tickets_.end() && pos->first == ticket;) {
    auto& x = calls_.at(pos->second);
    auto& line = *x.line;
    pos = tickets_.erase(pos);
    x.refusal = cancelled_wait(x.request.work_id);
    // An attempt in flight may go on for one store timeout.
    if (x.is_busy)
      deadlines_.set(x.id, self_->clock().now() + options_.store_timeout);
    else
      answer(x, x.refusal);
    proceed(line);
  }
  deadlines_.arm(self_, lease_impl{self_});
}

void semaphore_queues::on_free(const std::string& work_id) {
  auto end = work_id.rfind('#');
  if (end == std::string::npos)
    return;
  auto name = work_id.substr(0, end);
  for (auto pos = queues_.lower_bound(name);
       pos != queues_.end() && pos->second.name == name; ++pos)
    if (--pos->second.releases_to_skip < 0)
      hurry(pos->second);
}

void semaphore_queues::on_notification(const freed& what, bool store_notifies) {
  store_notifies_ = store_notifies;
  for (auto& work_id : what.work_ids)
    on_free(work_id);
  if (what.work_ids.empty())
    for (auto& [key, line] : queues_)
      hurry(line);
}

void semaphore_queues::on_wake() {
  io_.on_wake();
  auto now = self_->clock().now();
  while (auto id = deadlines_.pop_due(now))
    on_deadline(calls_.at(*id));
  while (auto key = polls_.pop_due(now))
    proceed(queues_.at(*key));
  deadlines_.arm(self_, lease_impl{self_});
  polls_.arm(self_, lease_impl{self_});
}

void semaphore_queues::on_deadline(call& x) {
  auto& line = *x.line;
  // This is the second deadline, for what was in flight at the first.
  if (x.refusal) {
    x.is_too_late = true;
    if (x.is_busy)
      return post_anon(lease_impl{self_}, cancel_acquire{x.attempt});
    answer(x, x.refusal);
    return proceed(line);
  }
  deadlines_.set(x.id, self_->clock().now() + overtime);
  x.refusal
    = line.outage.error()
        ? line.outage.error()
        : fail(ec::deadline_exceeded,
               "a place of " + printable(x.request.work_id)
                 + " was not free within " + approximate(x.request.timeout));
  // However short its timeout, a call gets a place that is free at once.
  if (x.id > line.listed_for && !line.outage.error()) {
    line.impatient.insert(x.id);
    return hurry(line);
  }
  if (!x.is_busy)
    answer(x, x.refusal);
  proceed(line);
}

void semaphore_queues::close() {
  is_closed_ = true;
  io_.close();
  polls_.clear();
  deadlines_.clear();
  tickets_.clear();
  queues_.clear();
  for (auto& [id, x] : std::exchange(calls_, {}))
    x.promise.deliver(fail(ec::cancelled, "the lease actor ended"));
}

// -- rounds -------------------------------------------------------------------

template <class F>
auto semaphore_queues::in_round(queue& line, F then) {
  ++line.pending;
  return [this, &line, then](auto&&... got) {
    if (is_closed_)
      return;
    then(got...);
    --line.pending;
    proceed(line);
  };
}

void semaphore_queues::hurry(queue& line) {
  line.next_round = time_point::min();
  proceed(line);
}

void semaphore_queues::proceed(queue& line) {
  if (line.pending > 0)
    return;
  auto when = std::max(line.next_round, line.retry_at);
  if (line.ids.empty()) {
    polls_.clear(line.key);
    queues_.erase(queues_.find(line.key));
  } else if (self_->clock().now() < when) {
    polls_.set(line.key, when);
    polls_.arm(self_, lease_impl{self_});
  } else {
    line.next_round = self_->clock().now() + default_poll;
    io_.list({.prefix = fleet::semaphore_prefix(line.name)},
             in_round(line, [this, &line, last = last_id_](auto& got) {
               line.listed_for = last;
               tell_from_timeout(got);
               on_list(line, got);
             }));
  }
}

std::vector<semaphore_queues::call*>
semaphore_queues::front_of(queue& line, std::set<std::string>& settled) {
  std::vector<call*> front;
  std::vector<token> records;
  auto room = line.places;
  for (auto pos = line.ids.begin(); pos != line.ids.end() && room > 0;) {
    auto& x = calls_.at(*pos++);
    if (!x.is_busy && is_gone(x.caller)) {
      answer(x, cancelled_wait(line.name));
      continue;
    }
    --room;
    line.front_end = x.id;
    if (x.is_busy) {
      settled.insert({x.place, x.record.work_id()});
    } else if (x.id > line.listed_for) {
      hurry(line);
    } else {
      front.push_back(&x);
      if (!x.record.empty())
        records.push_back(x.record);
    }
  }
  // The store gives tokens in any order to records that are written together.
  std::ranges::sort(records, {}, [](auto& x) {
    return std::pair{x.number(), std::string_view{x.work_id()}};
  });
  records.resize(front.size());
  auto next = records.begin();
  for (auto* x : front)
    if (x->request.wait)
      x->record = *next++;
  return front;
}

void semaphore_queues::on_list(queue& line, const backend::listing& got) {
  if (got.code != ec::none) {
    auto why = fail(got.code, got.detail, got.also);
    for (auto id : std::set{line.ids})
      if (auto& x = calls_.at(id);
          !x.is_busy && (id <= line.listed_for || x.refusal))
        wait_on(x, why);
    return;
  }
  std::set<std::string> settled;
  auto front = front_of(line, settled);
  std::vector<token> own(front.size());
  std::ranges::transform(front, own.begin(), &call::record);
  auto luck = line.refused.empty() ? 0 : options_.random->next();
  std::erase_if(line.refused, [&](auto& x) {
    return token_of_place(got, x.first) != x.second;
  });
  for (auto& [place, number] : line.refused)
    settled.insert(place);
  auto choice
    = fleet::choose_places(line.name, line.places, own, settled, got, luck);
  if (choice.ahead == 0)
    for (auto& x : choice.lapsed)
      outbox_.submit(backend::operation::forget(x), [](auto&, auto&) {});
  if (auto now = self_->clock().now(); now >= line.renew_at)
    line.renew_at = now + fleet::waiter_ttl / 3;
  // A new record waits until the one that it replaces is deleted.
  auto is_deleting = line.pending > 1;
  std::vector<call*> attempts;
  auto has_to_wait = false;
  for (std::size_t i = 0; i < front.size(); ++i) {
    auto& x = *front[i];
    plan_poll(line, x.request, choice);
    x.place = choice.places[i];
    x.listed_number = token_of_place(got, x.place);
    x.is_busy = !x.place.empty();
    has_to_wait = has_to_wait || (!x.is_busy && x.request.wait);
    if (x.is_busy)
      attempts.push_back(&x);
    else if (!line.impatient.contains(x.id)
             && (x.record.empty() ? !is_deleting : x.renew_at != line.renew_at))
      keep_record(x);
  }
  for (auto id : std::set{line.impatient})
    if (auto& x = calls_.at(id); id <= line.listed_for && !x.is_busy)
      answer(x,
             x.refusal ? x.refusal : no_free_place(line.name, choice.waiters));
  if (has_to_wait) {
    subscribe_();
    warn_of_parents(line, got);
  }
  if (attempts.empty())
    line.refused.clear();
  else
    io_.list({.work_id = line.name}, [this, &line, attempts](auto& plain) {
      warn_of_plain_lease(line, plain);
      for (auto* x : attempts)
        try_place(*x);
    });
}

void semaphore_queues::plan_poll(queue& line, const acquire_request& wanted,
                                 const fleet::place_choice& choice) {
  auto now = self_->clock().now();
  if (choice.newest != line.newest)
    line.moved_at = now;
  line.newest = choice.newest;
  // A queue that is far back looks again when it may have come halfway.
  auto ahead = static_cast<std::ptrdiff_t>(choice.ahead);
  line.releases_to_skip = (ahead - line.places) / 2;
  auto poll
    = wanted.poll > 0s ? std::min(wanted.poll, default_poll) : default_poll;
  // Records expire often if the store is overloaded, so only the first waiters
  // poll at an expiry.
  if (ahead <= line.places)
    poll = std::min(poll, choice.left + 1ms);
  if (!store_notifies_) {
    auto rank = 1 + ahead / line.places;
    poll = std::min(poll, rank * standing_queue_poll);
    // With the square, the quick polls of all processes have a bounded sum.
    auto least = (rank + rank * rank / 16) * moving_queue_poll;
    if (wanted.poll <= 0s || wanted.style == wait_style::quick)
      poll = std::min(poll, quick_poll(now - line.moved_at, least));
  }
  line.next_round = std::min({line.next_round, now + poll, line.renew_at});
}

void semaphore_queues::warn_of_plain_lease(queue& line,
                                           const backend::listing& got) {
  for (auto& x : got.rows)
    if (fleet::is_held(x, got.now_us) && x.number != line.warned_of) {
      line.warned_of = x.number;
      warn_of_name(options_, fleet::describe_other_form(x));
    }
}

void semaphore_queues::warn_of_parents(const queue& line,
                                       const backend::listing& got) {
  const fleet::semaphore_sizes own{{line.name, line.places}};
  for (auto& x : got.rows)
    if (fleet::is_held(x, got.now_us) && fleet::is_place_of(own, x.work_id))
      parents_.on_wait(x.work_id, x.holder_id, x.number);
}

// -- calls --------------------------------------------------------------------

void semaphore_queues::keep_record(call& x) {
  // A checkpoint renews the record, and also revives one that has lapsed.
  auto op
    = x.record.empty()
        ? backend::operation::acquire(
          fleet::waiter_work_id(x.request.work_id, options_.random->next()),
          options_.holder_id, fleet::waiter_ttl)
        : backend::operation::checkpoint(x.record, fleet::waiter_ttl, {});
  auto then = [this, &x, id = op.work_id](backend::outcome& got, auto&) {
    tell_from_timeout(got);
    if (!is_released(got.code))
      return wait_on(x, to_error(got));
    x.line->outage.on_answer();
    if (!got.ok() || x.record.empty()) {
      x.record = got.ok()
                   ? token_access::make(id, options_.holder_id, got.number, 0)
                   : token{};
      hurry(*x.line);
    }
    wait_on(x);
  };
  x.is_busy = true;
  x.renew_at = x.line->renew_at;
  outbox_.submit(std::move(op), in_round(*x.line, then));
}

void semaphore_queues::try_place(call& x) {
  if (x.refusal == ec::cancelled || x.is_too_late)
    return on_attempt(x, x.refusal);
  auto then = [this, &x](const caf::expected<grant>& won) {
    if (!is_closed_)
      on_attempt(x, won);
  };
  auto& wanted = x.request;
  x.attempt = options_.random->next() | 1;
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

void semaphore_queues::on_attempt(call& x, const caf::expected<grant>& won) {
  auto& line = *x.line;
  if (won) {
    line.outage.on_answer();
    answer(x, won);
  } else if (won.error() == ec::lease_held) {
    line.outage.on_answer();
    line.refused[x.place] = x.listed_number;
    line.next_round
      = std::min(line.next_round, self_->clock().now() + moving_queue_poll);
    wait_on(x);
  } else {
    wait_on(x, x.is_too_late ? caf::error{} : won.error());
  }
  proceed(line);
}

void semaphore_queues::wait_on(call& x, const caf::error& failure) {
  x.is_busy = false;
  if (failure) {
    auto& line = *x.line;
    auto now = self_->clock().now();
    line.next_round = line.renew_at = now;
    if (line.impatient.contains(x.id)
        || !line.outage.outlasts(failure, x.request.repeats, options_.ttl, now,
                                 now))
      return answer(x, failure);
    line.retry_at = now + outage_wait::pause;
  }
  if (x.refusal)
    answer(x, failure && x.refusal != ec::cancelled ? failure : x.refusal);
}

void semaphore_queues::answer(call& x, caf::expected<grant> what) {
  auto& line = *x.line;
  line.ids.erase(x.id);
  line.impatient.erase(x.id);
  tickets_.erase({x.request.ticket, x.id});
  deadlines_.clear(x.id);
  if (x.id <= line.front_end)
    line.next_round = time_point::min();
  if (!x.record.empty())
    return outbox_.submit(
      backend::operation::forget(std::exchange(x.record, {})),
      in_round(line, [this, &x, what](auto&, auto&) { answer(x, what); }));
  auto node = calls_.extract(x.id);
  auto& over = node.mapped();
  if (what && is_gone(over.caller))
    post_anon(lease_impl{self_},
              release_request{what->tok, unused_exit(what->found.exit),
                              release_reason::unused});
  if (what)
    over.promise.deliver(std::move(*what));
  else
    over.promise.deliver(std::move(what.error()));
}

} // namespace leasehold::internal
