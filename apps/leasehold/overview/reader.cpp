// SPDX-License-Identifier: Apache-2.0
#include "leasehold/overview/reader.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/history_text.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/overview/packed_runs.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/store/readers.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/transfer/moving_store.hpp"
#include "leasehold/unit/absent_units.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <condition_variable>
#include <iterator>
#include <mutex>
#include <optional>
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

/// Judges records in the order of their work IDs, and adds their units to an
/// overview, or only to its counts.
///
/// After the first `most_overview_rows` records it adds only the units that are
/// in trouble or in use, so that a large fleet hides no trouble. It adds at
/// most that many in trouble, as many others, and as many without a record: a
/// member's list can name any number of those in a few bytes.
class unit_collector {
public:
  unit_collector(fleet::overview& all, const std::string& prefix,
                 bool only_counts)
    : all_(all), reporter_(all.fleet), absent_(reporter_, prefix),
      only_counts_(only_counts) {
    // nop
  }

  void add(backend::listing& page) {
    all_.fleet.now_us = page.now_us;
    for (auto& x : page.rows) {
      absent_.before(x.work_id,
                     [this](auto& id) { add(reporter_.judge_absent(id)); });
      if (reporter_.is_work(x))
        add(reporter_.judge(std::move(x), page.now_us, true));
    }
    page.rows = std::vector<backend::row>{};
  }

  void finish() {
    absent_.rest([this](auto& id) { add(reporter_.judge_absent(id)); });
    all_.is_complete = left_out + never_run == 0;
  }

  bool is_past_first_rows = false;
  std::size_t left_out = 0;
  std::size_t never_run = 0;
  run_holders holders;

private:
  bool has_room_for(const fleet::unit_report& x) {
    if (!is_past_first_rows)
      return true;
    auto needs_look
      = x.condition <= fleet::unit_condition::paused || x.has_warning();
    auto is_in_use
      = x.condition == fleet::unit_condition::running
        || reporter_.named().contains(x.work_id)
        || (!x.pool.empty() && x.condition != fleet::unit_condition::retired);
    return (needs_look || is_in_use)
           && ++(internal::is_trouble(x.condition) ? in_trouble_ : others_)
                <= most_overview_rows;
  }

  void add(fleet::unit_report x) {
    // The metrics show the load of each shard, and count warnings.
    if ((only_counts_ && !x.shard && !x.has_warning()) || !has_room_for(x))
      return omit(x, left_out);
    if (!x.record && ++without_record_ > most_overview_rows)
      return omit(x, never_run);
    for (const auto& run : x.runs)
      holders[run.holder_id] |= run.ended_us == 0;
    pack_runs(x);
    all_.units.push_back(std::move(x));
  }

  void omit(const fleet::unit_report& x, std::size_t& count) {
    ++all_.omitted[x.pool].at(static_cast<std::size_t>(x.condition));
    ++count;
  }

  fleet::overview& all_;
  const internal::unit_reporter reporter_;
  internal::absent_units absent_;
  const bool only_counts_;
  std::size_t in_trouble_ = 0;
  std::size_t others_ = 0;
  std::size_t without_record_ = 0;
};

/// Adds the units of the first `records`, and reads the others from `rest`.
backend::listing read_units(backend::store& from, fleet::overview& all,
                            backend::listing records,
                            const backend::list_query& rest, bool only_counts,
                            overview_reading& result) {
  unit_collector units{all, rest.prefix, only_counts};
  units.add(records);
  if (!rest.after.empty()) {
    units.is_past_first_rows = true;
    std::size_t rows = 0;
    auto take = [&](backend::listing& page) {
      rows += page.rows.size();
      shorten_histories(page.rows, backend::default_history_runs + 1);
      units.add(page);
      return true;
    };
    records = list_pages(from, rest, take, {.fits_histories = true});
    result.statements
      += static_cast<int>(rows / backend::history_page_rows) + 1;
  }
  units.finish();
  result.found.holders
    = std::make_shared<run_holders>(std::move(units.holders));
  if (auto& caveat = result.found.caveat; units.left_out != 0 && caveat.empty())
    caveat = formatted("After the first {} records, only units in trouble or "
                       "in use are shown; {} others are left out.",
                       most_overview_rows, units.left_out);
  else if (units.never_run != 0 && caveat.empty())
    caveat = formatted("{} more units that have never run are not shown.",
                       units.never_run);
  return records;
}

overview_reading read_overview(const backend::store_source& source,
                               backend::store& from, const std::string& prefix,
                               paging how, bool only_counts) {
  overview_reading result;
  // The fleet's own records are among the first rows, unless those are too few.
  auto first_rows = only_counts ? std::size_t{backend::history_page_rows}
                                : most_overview_rows;
  std::vector<backend::row> rows;
  auto take = [&](backend::listing& page) {
    page.rows.resize(std::min(page.rows.size(), first_rows - rows.size()));
    std::ranges::move(page.rows, std::back_inserter(rows));
    if (shorten_histories(rows, runs_for_each(rows)))
      result.has_long_histories = true;
    return rows.size() < first_rows;
  };
  auto got = list_pages(from, fleet::overview_query(prefix), take, how);
  result.statements
    = std::min(static_cast<int>(rows.size() / backend::history_page_rows) + 1,
               most_overview_pages);
  auto is_complete = rows.size() < first_rows;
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
  auto failed = [&result](const backend::listing& why) {
    result.found.failure = internal::result_of<backend::failure>(why);
    return result;
  };
  if (got.code != ec::none)
    return failed(got);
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
    = fleet::to_overview({.now_us = got.now_us, .rows = {}, .detail = {}},
                         std::move(view), prefix, false);
  if (auto why
      = read_units(from, all, std::move(got), rest, only_counts, result);
      why.code != ec::none)
    return failed(why);
  std::set<std::string> types;
  for (auto& x : all.units) {
    if (x.shard)
      types.emplace(fleet::type_in(x.work_id));
    result.statements += has_readers(x) ? 1 : 0;
    name_readers(from, x);
  }
  auto health = read_type_health(from, types);
  if (health.failure.code != ec::none)
    return failed(health.failure);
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

  struct reading {
    fleet_snapshot latest{};
    /// When the latest read began; absent before the first.
    std::optional<clock::time_point> began{};
    clock::time_point allowed{};
    bool is_wanted = false;
  };

  reading whole{};
  reading counts{};
  bool has_thread = false;
  bool is_over = false;

  void run() {
    auto session = source.open();
    paging how{.fits_histories = true};
    std::string seal;
    clock::time_point seal_due;
    std::unique_lock guard{mtx};
    for (;;) {
      changed.wait(guard, [this] {
        return whole.is_wanted || counts.is_wanted || is_over;
      });
      if (is_over)
        return;
      auto& own = counts.is_wanted ? counts : whole;
      guard.unlock();
      auto start = clock::now();
      auto got = read_overview(source, *session, prefix, how, &own == &counts);
      if (shows_seal && got.found.failure.ok() && start >= seal_due) {
        seal = seal_warning(source);
        seal_due = start + seal_interval;
      }
      if (!seal.empty())
        got.found.caveat = "This store is out of use: " + seal;
      how.fits_histories = got.has_long_histories || !got.found.failure.ok();
      guard.lock();
      own.allowed = start + statement_interval * std::max(got.statements, 1);
      if (got.found.failure.ok())
        own.latest = std::move(got.found);
      else
        own.latest.failure = std::move(got.found.failure);
      own.is_wanted = false;
      changed.notify_all();
    }
  }

  static fleet_snapshot get(const std::shared_ptr<shared>& self,
                            bool only_counts, duration max_age,
                            duration timeout) {
    std::unique_lock guard{self->mtx};
    if (!self->has_thread)
      internal::start_thread(&shared::run, self).detach();
    self->has_thread = true;
    auto now = clock::now();
    // While somebody views the fleet, those reads serve the counts too.
    auto is_viewed
      = self->whole.began
        && now < std::max(*self->whole.began + max_age, self->whole.allowed);
    auto& x = only_counts && !is_viewed ? self->counts : self->whole;
    auto began = x.began.value_or(now);
    if (!x.is_wanted && now >= x.allowed
        && (!x.began || now - began >= max_age)) {
      x.began = began = now;
      x.is_wanted = true;
      self->changed.notify_all();
    }
    if (x.latest.failure.ok())
      self->changed.wait_until(guard, began + timeout,
                               [&x] { return !x.is_wanted; });
    return x.latest;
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
  return shared::get(shared_, false, max_age, timeout);
}

fleet_snapshot overview_reader::get_counts(duration max_age, duration timeout) {
  return shared::get(shared_, true, max_age, timeout);
}

} // namespace leasehold::app
