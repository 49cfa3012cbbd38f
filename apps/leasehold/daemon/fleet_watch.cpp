// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/fleet_watch.hpp"

#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/run/poller.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/text/fleet.hpp"

#include <set>
#include <tuple>
#include <utility>

namespace leasehold::app {

namespace {

constexpr std::chrono::seconds view_interval{2};

/// Logs the operators' requests in `some` that are not in `others`.
void log_wishes(logger& log, const std::vector<fleet::wish>& some,
                const std::vector<fleet::wish>& others, bool in_force) {
  std::set<std::tuple<fleet::wish_kind, std::string_view, std::int64_t>> known;
  for (auto& x : others)
    known.emplace(x.kind, x.subject, x.since_us);
  for (auto& x : some)
    if (!known.contains({x.kind, x.subject, x.since_us}))
      log.write(
        log_level::info, in_force ? "wish" : "wish_ended",
        {{"kind", to_string(x.kind)},
         {"subject", subject_of(x)},
         {"by", x.by},
         {"reason", x.reason.empty() ? "-" : x.reason},
         {"until", x.until_us == 0 ? "-" : internal::rfc3339(x.until_us)}});
}

} // namespace

/// Handles the fleet events of one pool. It passes each view (the members and
/// the operators' requests, as read from the store) to the `fleet_watch`, and
/// logs the pool's next scheduled time and its warnings.
struct fleet_watch::pool_reader {
  fleet_watch& owner;
  std::string pool;
  live_settings_ptr live;
  std::shared_ptr<pool_board> board;
  std::int64_t next_due_us = 0;
  std::string published_schedule = {};

  /// Only the members know the times that a pool takes from another.
  void note_borrowed_times(const fleet::view& all) {
    auto text = schedule_of(all, pool);
    if (std::exchange(published_schedule, text) != text)
      live->borrow(fleet::schedule::from_text(text));
  }

  void operator()(const event_view& x) {
    auto& log = owner.context_.log;
    if (x.kind == event_kind::fleet_view) {
      owner.note(*x.view);
      note_borrowed_times(*x.view);
      auto schedule = live->schedule();
      auto due_us = schedule ? schedule->next(x.view->now_us) : 0;
      if (std::exchange(next_due_us, due_us) == due_us)
        return;
      board->note_next_due(next_due_us);
      if (schedule)
        log.write(log_level::info, "scheduled",
                  {{"pool", pool}, {"next", internal::rfc3339(next_due_us)}});
    } else if (x.kind == event_kind::fleet_warning
               && x.result.code == ec::config_invalid) {
      log.write(log_level::warning, "schedules_differ",
                {{"pool", pool}, {"detail", std::string{x.result.detail}}});
    } else if (x.kind == event_kind::fleet_warning
               && x.result.code == ec::not_due) {
      log.write(log_level::warning, "held_back",
                {{"pool", pool}, {"detail", std::string{x.result.detail}}});
    } else if (x.kind == event_kind::fleet_warning) {
      // Skip the warning about an outdated table, which the schema check at
      // startup has already logged.
      if (x.result.code == ec::schema_outdated
          && owner.store_.schema != config::schema_policy::off)
        return;
      log.write(log_level::warning, "fleet_limited",
                {{"pool", pool},
                 {"error", to_string(x.result.code)},
                 {"detail", std::string{x.result.detail}}});
    }
  }
};

fleet::options fleet_watch::options_for(const live_settings_ptr& live,
                                        const pool_watch& watched) {
  auto settings = live->get();
  auto& x = *settings;
  fleet::options result;
  result.name = x.name;
  result.weight = x.weight;
  result.current_timetable = [live] { return live->timetable(); };
  result.places = x.places;
  result.current_problems
    = [&board = context_.problems] { return board.all(); };
  result.semaphore = x.semaphore;
  result.share = static_cast<fleet::share_mode>(x.share);
  // Coordination with other processes needs fencing tokens, which a table of
  // plain locks lacks. Enable it even there if the pool has due times, a
  // semaphore or `only-triggered`. A pool that a reload adds with such an
  // option then fails, instead of silently ignoring the option.
  result.enabled = has_fencing_tokens(context_.source) || x.may_have_times()
                   || x.places != 0 || x.only_triggered;
  result.observer = stream_events_to(
    {pool_reader{*this, x.name, live, watched.board},
     std::bind_front(&event_stream::on_event, watched.events)});
  return result;
}

caf::actor fleet_watch::spawn_reader(caf::actor_system& sys,
                                     const backend_actor& store) {
  auto take = [this](const backend::listing& got, duration) {
    if (got.code == ec::none)
      note(fleet::to_view(got));
  };
  return spawn_poller(sys, store,
                      {.query = fleet::view_query(),
                       .timeout = 2 * store_.timeout,
                       .pause = view_interval,
                       .take = take,
                       .is_wanted = [this] { return !is_fresh(); }});
}

void fleet_watch::note(const fleet::view& all) {
  auto fresh = is_fresh();
  std::lock_guard guard{mtx_};
  // Pools may deliver their views out of order, so ignore a view that is older
  // than the last one. Once the last view is stale, accept an older time too,
  // because the store's clock may have been set back.
  if (fresh
      && (all.now_us < seen_us_
          || (all.now_us == seen_us_ && all.wishes == wishes_)))
    return;
  seen_us_ = all.now_us;
  seen_at_ = std::chrono::steady_clock::now();
  context_.watch.note_view(all);
  log_wishes(context_.log, wishes_, all.wishes, false);
  log_wishes(context_.log, all.wishes, wishes_, true);
  wishes_ = all.wishes;
}

bool fleet_watch::is_fresh() {
  std::lock_guard guard{mtx_};
  return std::chrono::steady_clock::now() - seen_at_ < view_interval;
}

} // namespace leasehold::app
