// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/reader.hpp"

#include "leasehold/backend/run_lines.hpp"
#include "leasehold/fleet/unit_list.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/threads.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <iterator>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

// These bound the memory of a snapshot, and the size of a page.
constexpr int most_overview_pages = 5;
constexpr auto most_overview_rows
  = std::size_t{most_overview_pages} * backend::history_page_rows;
constexpr std::size_t most_overview_runs = 50'000;
constexpr std::size_t most_runs_of_unit = 100;

/// Keeps the newest runs of each row, and its last failure. Returns whether any
/// had more.
bool shorten_histories(std::vector<backend::row>& rows) {
  auto result = false;
  auto count = std::clamp<std::size_t>(
    most_overview_runs / std::max<std::size_t>(rows.size(), 1),
    backend::default_history_runs + 1, most_runs_of_unit);
  for (auto& x : rows) {
    if (!x.history)
      continue;
    auto& text = *x.history;
    auto kept = internal::first_lines(text, count).size();
    auto end = std::min(text.find(internal::failure_mark), text.size());
    if (kept >= end)
      continue;
    text.erase(kept, end - kept).shrink_to_fit();
    result = true;
  }
  return result;
}

/// A few bytes of a roster can name any number of units that have no record.
/// Returns how many of those were dropped.
std::size_t limit_absent_units(fleet::overview& all) {
  std::size_t absent = 0;
  auto dropped = std::erase_if(all.units, [&absent](auto& x) {
    return !x.record && ++absent > most_overview_rows;
  });
  if (dropped > 0) {
    all.units.shrink_to_fit();
    all.is_complete = false;
  }
  return dropped;
}

struct overview_reading {
  fleet_snapshot found;
  /// Small pages count as one statement for each `history_page_rows`.
  int statements = 0;
  bool has_long_histories = false;
};

/// Whether `records` lacks the states of some members or wishes.
bool lacks_states(const backend::listing& records) {
  return std::ranges::any_of(records.rows, [](const backend::row& x) {
    return x.work_id.starts_with(reserved_prefix) && x.state_bytes && !x.state;
  });
}

/// Adds the records of the pools' units that follow `rows`, so that other
/// records cannot crowd them out. Returns the last page, without its rows.
backend::listing add_named_units(backend::store& from, const fleet::view& view,
                                 const std::string& prefix,
                                 std::vector<backend::row>& rows,
                                 int& statements) {
  fleet::unit_judge judge{view};
  auto& named = judge.named();
  auto query = fleet::overview_query(prefix);
  auto next = named.upper_bound(rows.back().work_id);
  backend::listing page;
  for (int i = 0; i < most_overview_pages && next != named.end()
                  && next->first.starts_with(prefix);
       ++i) {
    // Shortly before it.
    query.after = next->first;
    --query.after.back();
    query.after += '\x7F';
    ++statements;
    page = fleet::list_without_entities(from, query);
    next = page.rows.size() < query.limit
             ? named.end()
             : named.upper_bound(page.rows.back().work_id);
    for (auto& x : std::exchange(page.rows, {}))
      if (named.contains(x.work_id) && x.work_id > rows.back().work_id)
        rows.push_back(std::move(x));
    shorten_histories(rows);
  }
  return page;
}

overview_reading read_overview(const backend::store_source& source,
                               backend::store& from, const std::string& prefix,
                               paging how) {
  overview_reading result;
  std::vector<backend::row> rows;
  auto take = [&](backend::listing& page) {
    page.rows.resize(
      std::min(page.rows.size(), most_overview_rows - rows.size()));
    std::ranges::move(page.rows, std::back_inserter(rows));
    if (shorten_histories(rows))
      result.has_long_histories = true;
    return rows.size() < most_overview_rows;
  };
  auto got = list_pages(from, fleet::overview_query(prefix), take, how);
  result.statements
    = std::min(static_cast<int>(rows.size() / backend::history_page_rows) + 1,
               most_overview_pages);
  auto is_complete = rows.size() < most_overview_rows;
  got.rows = std::move(rows);
  auto view = fleet::to_view(got);
  if (got.code == ec::none && has_fencing_tokens(source)
      && (!is_complete || !reserved_prefix.starts_with(prefix)
          || lacks_states(got))) {
    ++result.statements;
    auto records = from.list(fleet::view_query());
    view = fleet::to_view(records);
    if (records.code != ec::none)
      got = std::move(records);
  }
  auto first_rows = got.rows.size();
  if (got.code == ec::none && !is_complete)
    if (auto more
        = add_named_units(from, view, prefix, got.rows, result.statements);
        more.code != ec::none)
      got = std::move(more);
  if (got.code != ec::none) {
    result.found.failure = {got.code, got.also, got.detail};
    return result;
  }
  auto& caveat = result.found.caveat;
  if (got.is_replica)
    caveat = "The store is a replica, and may be out of date.";
  else if (!is_complete)
    caveat = fmt::format(
      "Only the first {} records are shown, and {} later units of pools.",
      first_rows, got.rows.size() - first_rows);
  else if (has_fencing_tokens(source) && !got.rows.empty()
           && !got.rows.front().history)
    caveat = "No history is kept: run leasehold schema apply, and upgrade any "
             "nodes.";
  auto all
    = fleet::to_overview(std::move(got), std::move(view), prefix, is_complete);
  if (auto dropped = limit_absent_units(all); dropped > 0 && caveat.empty())
    caveat = fmt::format("{} more units that have never run are not shown.",
                         dropped);
  std::set<std::string> types;
  for (auto& x : all.units)
    if (x.shard)
      types.insert(type_of_unit(x.work_id));
  auto health = read_type_health(from, types);
  if (auto& why = health.failure; why.code != ec::none) {
    result.found.failure = {why.code, why.also, why.detail};
    return result;
  }
  all.types = std::move(health.types);
  result.found.all = std::make_shared<fleet::overview>(std::move(all));
  return result;
}

} // namespace

/// Outlives the reader while its thread waits for the store.
struct overview_reader::shared {
  using clock = std::chrono::steady_clock;

  const backend::store_source source;
  const std::string prefix;
  std::mutex mtx{};
  std::condition_variable changed{};
  fleet_snapshot latest{};
  /// Of the latest read; absent before the first.
  std::optional<clock::time_point> began{};
  clock::time_point allowed{};
  bool is_reading = false;
  bool is_over = false;

  void run() {
    auto session = source.open();
    paging how{.fits_histories = true};
    std::unique_lock guard{mtx};
    for (;;) {
      changed.wait(guard, [this] { return is_reading || is_over; });
      if (is_over)
        return;
      guard.unlock();
      auto start = clock::now();
      auto got = read_overview(source, *session, prefix, how);
      how.fits_histories = got.has_long_histories || !got.found.failure.ok();
      guard.lock();
      allowed = start + statement_interval * std::max(got.statements, 1);
      if (got.found.failure.ok())
        latest = std::move(got.found);
      else
        latest.failure = std::move(got.found.failure);
      is_reading = false;
      changed.notify_all();
    }
  }
};

overview_reader::overview_reader(backend::store_source source,
                                 std::string prefix)
  : shared_(new shared{std::move(source), std::move(prefix)}) {
  // nop
}

overview_reader::~overview_reader() {
  std::lock_guard guard{shared_->mtx};
  shared_->is_over = true;
  shared_->changed.notify_all();
}

fleet_snapshot overview_reader::get(duration max_age, duration timeout) {
  auto& x = *shared_;
  std::unique_lock guard{x.mtx};
  auto now = shared::clock::now();
  if (!x.began) {
    internal::start_thread(&shared::run, shared_).detach();
  }
  auto began = x.began.value_or(now);
  if (!x.is_reading && now >= x.allowed
      && (!x.began || now - began >= max_age)) {
    x.began = began = now;
    x.is_reading = true;
    x.changed.notify_all();
  }
  if (x.latest.failure.ok())
    x.changed.wait_until(guard, began + timeout,
                         [&x] { return !x.is_reading; });
  return x.latest;
}

} // namespace leasehold::app
