// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/reader.hpp"

#include "leasehold/fleet/unit_list.hpp"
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

// Bounds the memory of a snapshot.
constexpr int most_overview_pages = 5;

struct overview_reading {
  fleet_snapshot found;
  int statements = 0;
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
  }
  return page;
}

overview_reading read_overview(const backend::store_source& source,
                               backend::store& from,
                               const std::string& prefix) {
  overview_reading result;
  auto is_complete = true;
  std::vector<backend::row> rows;
  auto got = list_pages(
    from, fleet::overview_query(prefix), [&](backend::listing& page) {
      is_complete = page.rows.size() < backend::history_page_rows;
      std::ranges::move(page.rows, std::back_inserter(rows));
      return ++result.statements < most_overview_pages;
    });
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
  result.found.all = std::make_shared<fleet::overview>(
    fleet::to_overview(std::move(got), std::move(view), prefix, is_complete));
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
    std::unique_lock guard{mtx};
    for (;;) {
      changed.wait(guard, [this] { return is_reading || is_over; });
      if (is_over)
        return;
      guard.unlock();
      auto start = clock::now();
      auto got = read_overview(source, *session, prefix);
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
