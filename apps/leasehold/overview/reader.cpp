// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/reader.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/run_lines.hpp"
#include "leasehold/fleet/absent_units.hpp"
#include "leasehold/fleet/unit_judge.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/store/readers.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/transfer/moving_store.hpp"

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

// These limits bound the memory of a snapshot, and the size of the web page
// that shows it.
constexpr int most_overview_pages = 5;
constexpr auto most_overview_rows
  = std::size_t{most_overview_pages} * backend::history_page_rows;
constexpr std::size_t most_overview_runs = 50'000;
constexpr std::size_t most_runs_of_unit = 100;

// The store's seal (which marks it as out of use after a move or during an
// import) is read rarely, because each read opens a connection.
constexpr std::chrono::seconds seal_interval{10};

std::size_t runs_for_each(const std::vector<backend::row>& rows) {
  return std::clamp<std::size_t>(
    most_overview_runs / std::max<std::size_t>(rows.size(), 1),
    backend::default_history_runs + 1, most_runs_of_unit);
}

/// Shortens the history of each row to its newest `count` runs and its last
/// failure. Returns whether any history was longer.
bool shorten_histories(std::vector<backend::row>& rows, std::size_t count) {
  auto result = false;
  for (auto& x : rows) {
    if (!x.history)
      continue;
    auto& text = *x.history;
    auto kept = internal::first_lines(text, count).size();
    auto end = std::min(text.find(internal::failure_separator), text.size());
    if (kept >= end)
      continue;
    text.erase(kept, end - kept).shrink_to_fit();
    result = true;
  }
  return result;
}

/// Keeps at most `most_overview_rows` of the units that have no record in the
/// store, and returns how many it has dropped. The limit is needed because a
/// member's list of units can name any number of them in a few bytes.
std::size_t limit_absent_units(fleet::overview& all) {
  std::size_t absent = 0;
  auto dropped = std::erase_if(all.units, [&](auto& x) {
    if (x.record || ++absent <= most_overview_rows)
      return false;
    ++all.omitted[x.pool].at(static_cast<std::size_t>(x.condition));
    return true;
  });
  if (dropped > 0) {
    all.units.shrink_to_fit();
    all.is_complete = false;
  }
  return dropped;
}

struct overview_reading {
  fleet_snapshot found;
  /// The cost of the read in statements, for the rate limit. A listing counts
  /// as one statement for each `history_page_rows` rows, whatever its page
  /// size.
  int statements = 0;
  bool has_long_histories = false;
};

/// Whether any record of a member or of an operator's request was listed
/// without its state.
bool lacks_states(const backend::listing& records) {
  return std::ranges::any_of(records.rows, [](const backend::row& x) {
    return fleet::is_fleet_record(x.work_id) && x.state_bytes && !x.state;
  });
}

/// Reads the records beyond the first `most_overview_rows`, and adds the units
/// that are in trouble or in use to `all`, so that a large fleet hides no
/// trouble. It adds at most `most_overview_rows` units in trouble and as many
/// others, and only counts the rest.
backend::listing read_later_units(backend::store& from, fleet::overview& all,
                                  backend::list_query query,
                                  overview_reading& result) {
  const fleet::unit_judge judge{all.fleet};
  fleet::absent_units absent{judge, query.prefix, query.after};
  auto room_for_trouble = most_overview_rows;
  auto room_for_others = most_overview_rows;
  std::size_t omitted = 0;
  auto add = [&](fleet::unit_report x) {
    auto needs_look = x.condition <= fleet::unit_condition::paused;
    auto is_in_use
      = x.condition == fleet::unit_condition::running
        || judge.named().contains(x.work_id)
        || (!x.pool.empty() && x.condition != fleet::unit_condition::retired);
    auto& room = is_trouble(x.condition) ? room_for_trouble : room_for_others;
    if ((needs_look || is_in_use) && room > 0) {
      --room;
      all.units.push_back(std::move(x));
    } else {
      ++all.omitted[x.pool].at(static_cast<std::size_t>(x.condition));
      ++omitted;
    }
  };
  auto add_absent = [&](auto& id) { add(judge.judge_absent(id)); };
  std::size_t rows = 0;
  auto take = [&](backend::listing& page) {
    rows += page.rows.size();
    shorten_histories(page.rows, backend::default_history_runs + 1);
    all.fleet.now_us = page.now_us;
    for (auto& x : page.rows) {
      absent.before(x.work_id, add_absent);
      if (judge.is_work(x))
        add(judge.judge(std::move(x), page.now_us));
    }
    return true;
  };
  auto got = list_pages(from, std::move(query), take, {.fits_histories = true});
  result.statements += static_cast<int>(rows / backend::history_page_rows) + 1;
  absent.rest(add_absent);
  all.is_complete = omitted == 0;
  if (auto& caveat = result.found.caveat; omitted != 0 && caveat.empty())
    caveat = fmt::format("After the first {} records, only units in trouble or "
                         "in use are shown; {} others are left out.",
                         most_overview_rows, omitted);
  return got;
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
    if (shorten_histories(rows, runs_for_each(rows)))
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
      && (!is_complete || !internal::reserved_prefix.starts_with(prefix)
          || lacks_states(got))) {
    ++result.statements;
    auto records = from.list(fleet::view_query());
    view = fleet::to_view(records);
    if (records.code != ec::none)
      got = std::move(records);
  }
  if (got.code != ec::none) {
    result.found.failure = {got.code, got.also, got.detail};
    return result;
  }
  auto& caveat = result.found.caveat;
  if (got.is_replica)
    caveat = "The store is a replica, and may be out of date.";
  else if (has_fencing_tokens(source) && !got.rows.empty()
           && !got.rows.front().history)
    caveat = "No history is kept: run leasehold schema apply.";
  auto rest = fleet::overview_query(prefix);
  if (!is_complete)
    rest.after = got.rows.back().work_id;
  auto all
    = fleet::to_overview(std::move(got), std::move(view), prefix, is_complete);
  if (!is_complete)
    if (auto why = read_later_units(from, all, std::move(rest), result);
        why.code != ec::none) {
      result.found.failure = {why.code, why.also, why.detail};
      return result;
    }
  if (auto dropped = limit_absent_units(all); dropped > 0 && caveat.empty())
    caveat = fmt::format("{} more units that have never run are not shown.",
                         dropped);
  std::set<std::string> types;
  for (auto& x : all.units) {
    if (x.shard)
      types.emplace(fleet::type_in(x.work_id));
    result.statements += has_readers(x) ? 1 : 0;
    name_readers(from, x);
  }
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

/// The state of the reading thread. It outlives the reader if that thread is
/// still waiting for the store.
struct overview_reader::shared {
  using clock = std::chrono::steady_clock;

  const backend::store_source source;
  const std::string prefix;
  const bool shows_seal;
  std::mutex mtx{};
  std::condition_variable changed{};
  fleet_snapshot latest{};
  /// When the latest read began; absent before the first.
  std::optional<clock::time_point> began{};
  clock::time_point allowed{};
  bool is_reading = false;
  bool is_over = false;

  void run() {
    auto session = source.open();
    paging how{.fits_histories = true};
    std::string seal;
    clock::time_point seal_due;
    std::unique_lock guard{mtx};
    for (;;) {
      changed.wait(guard, [this] { return is_reading || is_over; });
      if (is_over)
        return;
      guard.unlock();
      auto start = clock::now();
      auto got = read_overview(source, *session, prefix, how);
      if (shows_seal && got.found.failure.ok() && start >= seal_due) {
        seal = seal_warning(source);
        seal_due = start + seal_interval;
      }
      if (!seal.empty())
        got.found.caveat = "This store is out of use: " + seal;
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
                                 std::string prefix, bool shows_seal)
  : shared_(new shared{std::move(source), std::move(prefix), shows_seal}) {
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
