// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/lines.hpp"

#include "leasehold/outbox/outage_wait.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/waiting/waiters.hpp"

#include <ranges>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// The pause of the first reader or caller of a place in a line that stands
// still, if the store sends no notifications. Later ones poll less often.
constexpr duration still_line_poll = 100ms;

} // namespace

lines::position_ptr lines::open(line_claim claim) {
  auto x = std::make_shared<position>();
  x->key = claim.name + '\0' + std::to_string(++last_id_);
  x->claim = std::move(claim);
  return open_[x->key] = x;
}

void lines::close(const position_ptr& x) {
  x->is_over = true;
  rounds_.clear(x->key);
  open_.erase(x->key);
  if (x->is_writing) {
    x->debt = releases_.new_debt(overtime);
    releases_.add(x->debt, fleet::waiter_work_id(x->claim.name, 0), nullptr);
  }
  for (const auto& record : std::exchange(x->records, {}))
    erase(record);
}

// -- rounds -------------------------------------------------------------------

void lines::look(const position_ptr& x, time_point when) {
  x->next_round = std::min(x->next_round, when);
  proceed(x);
}

void lines::retry(const position_ptr& x) {
  x->renew_at = self_->clock().now();
  x->retry_at = x->renew_at + outage_wait::pause;
  look(x);
}

void lines::proceed(const position_ptr& x) {
  if (x->pending > 0 || x->is_over)
    return;
  auto now = self_->clock().now();
  if (auto when = std::max(x->next_round, x->retry_at); now < when) {
    rounds_.set(x->key, when);
    return rounds_.arm(self_, lease_impl{self_});
  }
  rounds_.clear(x->key);
  x->next_round = now + default_poll;
  in_round(x, read(x));
}

void lines::in_round(const position_ptr& x, task<> conversation) {
  calls_.start(count_as_pending(x, std::move(conversation)));
}

task<> lines::count_as_pending(position_ptr x, task<> conversation) {
  ++x->pending;
  co_await std::move(conversation);
  --x->pending;
  proceed(x);
}

task<> lines::read(position_ptr x) {
  if (x->before_list)
    x->before_list();
  auto got = co_await calls_.list(line_query(x->claim));
  if (!x->is_over)
    x->on_list(got);
}

line_view lines::judge(position& x, const std::vector<token>& own,
                       std::set<std::string> settled,
                       const backend::listing& got, std::uint64_t luck) {
  for (auto pos = leaving_.lower_bound(x.claim.name);
       pos != leaving_.end() && pos->starts_with(x.claim.name); ++pos)
    settled.insert(*pos);
  auto seen = view_of_line(x.claim, own, settled, got, luck);
  if (seen.rank == 0)
    for (const auto& record : seen.lapsed)
      calls_.drop(record);
  if (std::exchange(x.front, seen.front) != seen.front)
    x.moved_at = self_->clock().now();
  x.ahead = seen.ahead;
  return seen;
}

void lines::plan(const position_ptr& x, const line_view& seen,
                 const acquire_request& wanted) {
  subscribe();
  auto now = self_->clock().now();
  auto poll
    = wanted.poll > 0s ? std::min(wanted.poll, default_poll) : default_poll;
  // Records expire often if the store is overloaded, so only the first waiters
  // poll at an expiry.
  if (seen.ahead.size() <= x->claim.room())
    poll = std::min(poll, seen.left + 1ms);
  if (!store_notifies_) {
    auto rank = static_cast<int>(1 + seen.rank / x->claim.room());
    if (!x->claim.is_writer())
      poll = std::min(poll, rank * still_line_poll);
    // With the square, the quick polls of all processes have a bounded sum.
    auto least = (rank + rank * rank / 16) * moving_line_poll;
    if (wanted.poll <= 0s || wanted.style == wait_style::quick)
      poll = std::min(poll, quick_poll(now - x->moved_at, least));
  }
  look(x, now + poll);
}

// -- records ------------------------------------------------------------------

void lines::keep(const position_ptr& x, std::size_t count) {
  for (; x->records.size() > count; x->records.pop_back())
    erase(x->records.back());
  if (count == 0)
    return;
  std::vector<backend::operation> ops;
  // A checkpoint renews a record, and also revives one that has lapsed.
  if (auto now = self_->clock().now(); now >= x->renew_at) {
    x->renew_at = now + fleet::waiter_ttl / 3;
    for (const auto& record : x->records)
      ops.push_back(
        backend::operation::checkpoint(record, fleet::waiter_ttl, {}));
  }
  x->next_round = std::min(x->next_round, x->renew_at);
  auto holder = waiter_holder_id(calls_.options.holder_id, x->claim);
  for (auto i = x->records.size(); i < count; ++i)
    ops.push_back(backend::operation::acquire(
      fleet::waiter_work_id(x->claim.name, calls_.options.random->next()),
      holder, fleet::waiter_ttl));
  if (!ops.empty())
    in_round(x, write(x, std::move(ops)));
}

task<> lines::write(position_ptr x, std::vector<backend::operation> ops) {
  // A writer can do without a record, and must not leave one behind. So it
  // first finds out whether its database user may delete any.
  if (!may_delete_ && x->claim.is_writer()) {
    auto none = token_access::make(
      fleet::waiter_work_id(x->claim.name, 0),
      waiter_holder_id(calls_.options.holder_id, x->claim), 1, 0);
    auto probe = co_await calls_.execute(backend::operation::forget(none));
    may_delete_ = is_released(probe.outcomes.front().code);
    if (x->is_over)
      co_return;
    if (!may_delete_)
      co_return x->on_write(to_error(probe.outcomes.front()));
  }
  x->is_writing = true;
  auto got = co_await calls_.execute(ops);
  x->is_writing = false;
  auto why = note_writes(*x, ops, got.outcomes);
  if (!x->is_over)
    co_return x->on_write(why);
  // The position was closed meanwhile. Those who wait for its debt would not
  // wait for a new pending release, so the records are deleted here.
  std::vector deletions(std::from_range,
                        std::views::transform(std::exchange(x->records, {}),
                                              &backend::operation::forget));
  if (!deletions.empty())
    co_await calls_.execute(std::move(deletions));
  releases_.remove(x->debt);
}

caf::error lines::note_writes(position& x,
                              const std::vector<backend::operation>& ops,
                              const std::vector<backend::outcome>& got) {
  caf::error why;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const auto& op = ops[i];
    auto is_new = op.kind == backend::op_kind::acquire;
    if (!is_released(got[i].code))
      why = to_error(got[i]);
    else if (is_new || !got[i].ok())
      x.next_round = time_point::min();
    if (is_new && got[i].ok())
      put_back(x,
               token_access::make(op.work_id, op.holder_id, got[i].number, 0));
    else if (!got[i].ok() && is_released(got[i].code))
      std::erase_if(x.records,
                    [&op](auto& y) { return y.work_id() == op.work_id; });
  }
  return why;
}

void lines::put_back(position& x, token record) {
  // The store gives tokens in any order to records that are written together.
  auto order = [](const token& y) {
    return std::pair{y.number(), std::string_view{y.work_id()}};
  };
  auto pos = std::ranges::upper_bound(x.records, order(record), {}, order);
  x.records.insert(pos, std::move(record));
}

void lines::erase(const token& record) {
  if (calls_.is_closed())
    return;
  leaving_.insert(record.work_id());
  repeater_.submit(
    backend::operation::forget(record), releases_.new_debt(overtime),
    std::make_shared<lease_terms>(lease_terms{.ttl = fleet::waiter_ttl}),
    nullptr, [this, id = record.work_id()](auto&, auto& how) {
      if (how.is_last && leaving_.erase(id) > 0)
        on_free(id);
    });
}

// -- events -------------------------------------------------------------------

void lines::on_free(const std::string& work_id) {
  if (open_.empty())
    return;
  auto place = fleet::place_in(work_id);
  auto of_waiter = fleet::name_of_waiter(work_id);
  for (auto name : {std::string_view{work_id},
                    place.number != 0 ? place.semaphore : of_waiter}) {
    auto start = std::string{name} + '\0';
    for (auto pos = open_.lower_bound(start);
         pos != open_.end() && pos->first.starts_with(start); ++pos) {
      auto& x = *pos->second;
      // The acquirer wakes a writer that is first. A list in flight may still
      // show what has just gone.
      auto is_news = name == of_waiter
                       ? x.ahead.erase(work_id) > 0 || x.pending > 0
                       : !x.claim.is_writer();
      if (is_news && (x.ahead.size() < x.claim.room() || x.pending > 0))
        look(pos->second);
    }
  }
}

void lines::on_notification(const freed& what, bool is_from_store) {
  store_notifies_ = store_notifies_ || is_from_store;
  for (const auto& work_id : what.work_ids)
    on_free(work_id);
  if (what.work_ids.empty())
    for (const auto& [key, x] : open_)
      if (!x->claim.is_writer() || !x->ahead.empty())
        look(x);
}

void lines::subscribe() {
  if (!std::exchange(is_subscribed_, true))
    post(self_, watch_freed{freed_sink{lease_impl{self_}}})
      .send(calls_.store());
}

void lines::on_wake() {
  while (auto key = rounds_.pop_due(self_->clock().now()))
    proceed(open_.at(*key));
  rounds_.arm(self_, lease_impl{self_});
}

} // namespace leasehold::internal
