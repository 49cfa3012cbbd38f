// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/batch_store.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/sql/columns.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr auto all_states = std::numeric_limits<std::int64_t>::max();

} // namespace

batch_store::batch_store(std::string_view name, chunk_limits limits,
                         duration timeout, std::size_t max_state_bytes)
  : name_(name), limits_(limits), timeout_(timeout),
    max_state_bytes_(max_state_bytes) {
  // nop
}

void batch_store::start_call() {
  deadline_ = call_deadline{limit_clock::now() + timeout_};
  can_isolate_ = false;
}

std::vector<outcome> batch_store::execute(std::span<const operation> ops) try {
  start_call();
  // Operations that keep leases alive go first.
  constexpr std::array order_of_kinds{
    op_kind::renew, op_kind::checkpoint, op_kind::release, op_kind::forget,
    op_kind::fence, op_kind::acquire,    op_kind::read,    op_kind::annotate};
  ops_ = ops;
  results_.clear();
  results_.reserve(ops.size());
  for (auto& op : ops)
    results_.push_back(check(op, max_state_bytes_));
  auto parts = split_by_work_id(ops);
  for (auto& part : parts) {
    next_part_ = &part == &parts.back() ? nullptr : &part + 1;
    std::array<indexes, order_of_kinds.size()> by_kind;
    for (auto i : part)
      if (results_[i].ok())
        by_kind.at(static_cast<std::size_t>(ops[i].kind)).push_back(i);
    for (auto kind : order_of_kinds)
      if (auto& all = by_kind[static_cast<std::size_t>(kind)]; !all.empty())
        run_kind(kind, std::move(all));
  }
  finish();
  ops_ = {};
  return std::move(results_);

} catch (const missing_column& e) {

  return std::vector(ops.size(),
                     result_of({ec::unknown_outcome, ec::none, e.what()}));
}

void batch_store::run_kind(op_kind kind, indexes all) {
  if (kind == op_kind::acquire || kind == op_kind::fence
      || kind == op_kind::forget)
    if (auto why = prepare_counter(); !why.ok())
      return fail(all, why);
  if (kind == op_kind::acquire && all.size() > limits_.rows)
    all = without_held(std::move(all));
  auto run = [&](const indexes& chunk) { run_chunk(kind, chunk); };
  if (kind != op_kind::acquire)
    return for_each_chunk(ops_, all, limits_, run);
  std::array<indexes, 4> by_flags;
  for (auto i : all)
    by_flags[(ops_[i].skips_retired ? 1u : 0u)
             + (ops_[i].reason == release_reason::unused ? 2u : 0u)]
      .push_back(i);
  for (auto& alike : by_flags)
    for_each_chunk(ops_, alike, limits_, run);
}

std::string batch_store::flags_of(const indexes& chunk) const {
  auto& op = ops_[chunk.front()];
  return std::string{op.reason == release_reason::unused ? " unused" : ""}
         + (op.skips_retired ? " skipping" : "");
}

void batch_store::run_chunk(op_kind kind, const indexes& chunk) {
  can_isolate_ = chunk.size() > 1;
  if (kind == op_kind::acquire)
    acquire(chunk);
  else if (kind == op_kind::annotate)
    isolate(kind, chunk, annotate(chunk));
  else if (kind == op_kind::read)
    read(chunk);
  else
    isolate(kind, chunk, change(kind, chunk));
  confirm_repeats();
}

// Rewrites the rows of retried operations that found their earlier attempt
// already applied. That attempt's commit can be visible before a synchronous
// replica has it, and only a new write waits for the replica.
void batch_store::confirm_repeats() {
  auto chunk = std::exchange(repeats_, {});
  std::erase_if(chunk, [this](auto i) { return !results_[i].ok(); });
  if (chunk.empty())
    return;
  std::ranges::sort(
    chunk, {}, [this](auto i) -> auto& { return ops_[i].work_id; });
  std::size_t found = 0;
  auto why = rewrite(chunk, found).why;
  if (why.ok() && found == chunk.size())
    return;
  fail(chunk, {ec::unknown_outcome, why.also,
               "an earlier attempt took effect, but could not be confirmed: "
                 + (why.ok() ? "a record changed meanwhile" : why.detail)});
}

void batch_store::isolate(op_kind kind, const indexes& chunk,
                          const statement_fault& fault) {
  if (fault.why.ok())
    return;
  if (chunk.size() > 1 && fault.bad_row) {
    for (auto i : chunk)
      run_chunk(kind, {i});
    return;
  }
  if (chunk.size() > 1 && fault.locked_row)
    // If no row is locked any more, the whole chunk runs again.
    if (auto locked = find_locked(chunk);
        locked && locked->size() < chunk.size()) {
      fail(*locked, fault.why);
      return run_chunk(kind, without(chunk, *locked));
    }
  fail(chunk, fault.why);
}

void batch_store::acquire(const indexes& all) {
  auto chunk = all;
  omissions incomplete;
  for (int attempt = 0; attempt < max_attempts && !chunk.empty(); ++attempt) {
    auto fault = refuse_undue(chunk);
    if (fault.why.ok() && !chunk.empty())
      fault = claim(chunk, attempt == 0, incomplete);
    chunk = unanswered(chunk);
    if (!fault.why.ok())
      isolate(op_kind::acquire, std::exchange(chunk, {}), fault);
  }
  // The acquires that are still unanswered lost a race with another process in
  // every attempt, so they fail with `lease_held`. `without_held` reads their
  // rows once more, and fills in the holder where it finds one.
  for (auto i : without_held(std::move(chunk)))
    results_[i].code = ec::lease_held;
  for (auto [i, bytes] : incomplete)
    fetch_state(i, bytes);
  after_claims(all);
}

statement_fault batch_store::refuse_undue(indexes& chunk) {
  auto ruled = chunk;
  std::erase_if(ruled, [this](auto i) { return !has_due_rule(ops_[i]); });
  if (ruled.empty())
    return {};
  versions_.resize(ops_.size());
  if (without_past_runs().ok())
    if (auto fault = read_past_runs(ruled); !fault.why.ok())
      return fault;
  // The read may just have found that the table lacks the columns.
  if (auto why = without_past_runs(); !why.ok())
    fail(ruled, why);
  chunk = unanswered(chunk);
  return {};
}

void batch_store::read(const indexes& chunk) {
  auto found = find(chunk, inline_state_limit(ops_, chunk));
  if (!found.fault.why.ok())
    return isolate(op_kind::read, chunk, found.fault);
  if (found.is_replica)
    return fail(chunk, leave_replica());
  assume_fenced(chunk, found.now_us);
  for (auto& row : found.rows) {
    auto i = row.index;
    auto omitted = row.omitted_bytes;
    results_[i] = to_outcome(std::move(row), found.now_us);
    if (omitted != 0)
      fetch_state(i, omitted);
  }
}

void batch_store::fetch_state(std::size_t i, std::int64_t bytes) {
  if (results_[i].ok() && ops_[i].may_defer_state)
    return results_[i].defer_state(static_cast<std::uint64_t>(bytes));
  auto found = find({i}, all_states);
  auto answer = result_of(found.fault.why);
  answer.now_us = found.now_us;
  if (!found.rows.empty())
    answer = to_outcome(std::move(found.rows.front()), found.now_us);
  else if (answer.ok())
    answer.code = ec::fenced;
  add_state(ops_[i].kind, results_[i], std::move(answer));
}

outcome batch_store::to_outcome(match&& row, std::int64_t now_us) const {
  return {.number = token_of(row.index),
          .now_us = now_us,
          .expires_us = row.expires_us,
          .previous = std::move(row.previous)};
}

void batch_store::fail(const indexes& chunk, const backend::failure& why) {
  for (auto i : chunk)
    results_[i] = result_of(why);
}

void batch_store::assume_fenced(const indexes& chunk, std::int64_t now_us) {
  for (auto i : chunk) {
    results_[i].code = ec::fenced;
    results_[i].now_us = now_us;
  }
}

bool batch_store::are_alike(const indexes& chunk) const {
  auto& first = ops_[chunk.front()];
  return std::ranges::all_of(chunk, [&](auto i) {
    return ops_[i].ttl == first.ttl && ops_[i].holder_id == first.holder_id;
  });
}

void batch_store::confirm_renewals(const indexes& chunk, std::int64_t now_us) {
  for (auto i : chunk) {
    results_[i].now_us = now_us;
    results_[i].number = ops_[i].number;
    results_[i].expires_us = now_us + ops_[i].ttl.count();
  }
}

void batch_store::finish_renewals(const indexes& chunk, std::size_t found,
                                  const statement_fault& fault) {
  isolate(op_kind::renew, chunk, fault);
  for (auto i : chunk)
    if (found > 0 && results_[i].code == ec::unavailable)
      results_[i].code = ec::unknown_outcome;
}

indexes batch_store::unanswered(const indexes& chunk) const {
  indexes result;
  for (auto i : chunk)
    if (results_[i].ok() && results_[i].number == 0)
      result.push_back(i);
  return result;
}

std::int64_t batch_store::token_of(std::size_t i) const {
  return ops_[i].kind == op_kind::acquire ? results_[i].number : ops_[i].number;
}

std::optional<std::size_t>
batch_store::index_of(const indexes& sorted, std::string_view work_id) const {
  auto pos = std::ranges::lower_bound(
    sorted, work_id, {}, [this](auto i) -> auto& { return ops_[i].work_id; });
  if (pos == sorted.end() || ops_[*pos].work_id != work_id)
    return std::nullopt;
  return *pos;
}

bool batch_store::is_acquired_next(const operation& op) const {
  if (next_part_ == nullptr)
    return false;
  auto next = index_of(*next_part_, op.work_id);
  return next && ops_[*next].kind == op_kind::acquire;
}

listing batch_store::list(const list_query& query) try {
  start_call();
  auto result = mirror_.list(
    query, [&] { return list_whole(query); },
    [this](auto& x) { return list_changes(x); });
  if (reconnect_.is_due_after(result))
    std::ignore = leave_replica();
  return result;

} catch (const missing_column& e) {

  return result_of<listing>({ec::store_failed, ec::none, e.what()});
}

listing batch_store::list_whole(const list_query& query) {
  listing result;
  auto& lowest = std::max(start_of(query), query.after);
  std::string cursor{valid_prefix(lowest)};
  std::size_t limit = query.work_id.empty() ? query.limit : 1;
  std::size_t page_rows
    = has_large_pages(query) ? backend::history_page_rows : limits_.rows;
  for (auto inclusive = query.after.empty() || cursor != query.after;;
       inclusive = false) {
    auto wanted = limit == 0 ? page_rows
                             : std::min(page_rows, limit - result.rows.size());
    auto page
      = list_page(query, cursor, inclusive, wanted, listed_state_limit(query));
    if (page.code != ec::none)
      return page;
    result.now_us = page.now_us;
    result.is_replica = page.is_replica;
    if (result.rows.empty())
      result.rows.reserve(page.rows.size());
    for (auto& row : page.rows) {
      cursor = row.work_id;
      if (cursor < lowest || (!query.after.empty() && cursor == query.after))
        continue;
      if (ends_listing(query, result, cursor))
        return result;
      if (query.with_state && !query.only_small_states && row.state_bytes
          && !row.state) {
        auto whole = list_page(query, cursor, true, 1, all_states);
        if (whole.code != ec::none)
          return whole;
        // The record may have been deleted or changed meanwhile.
        if (whole.rows.empty() || whole.rows.front().work_id != cursor)
          continue;
        row = std::move(whole.rows.front());
      }
      hide_stale_contact(row, result.now_us);
      result.rows.push_back(std::move(row));
    }
    if (page.rows.size() < wanted
        || (limit != 0 && result.rows.size() == limit))
      return result;
  }
}

sweep_result batch_store::sweep(const sweep_query& query) try {
  start_call();
  sweep_progress progress;
  auto why = prepare_counter();
  while (why.ok() && !progress.is_done) {
    // No page is begun shortly before the deadline, because a page that times
    // out may delete records that are never counted.
    if (deadline_.has_more_than(timeout_ / 5))
      why = sweep_page(query, progress);
    else
      why = {ec::unavailable, ec::none,
             std::string{name_} + ": no time left for the rest of the sweep"};
  }
  auto result = result_of<sweep_result>(why);
  result.deleted = progress.deleted;
  return result;

} catch (const missing_column& e) {

  return {ec::unknown_outcome, ec::none, 0, e.what()};
}

} // namespace leasehold::internal
