// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/running_pools.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/daemon/failure_hook.hpp"
#include "leasehold/daemon/reload.hpp"
#include "leasehold/daemon/workers.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/vacuum.hpp"

#include <unistd.h>

#include <algorithm>
#include <stdexcept>
#include <unordered_map>
#include <unordered_set>
#include <utility>

namespace leasehold::app {

namespace {

lease_options options_of(const config::file& settings, const config::pool& pool,
                         const std::string& holder) {
  lease_options options;
  options.holder_id = holder;
  options.contact = pool.contact;
  options.ttl = pool.ttl;
  options.renew = pool.renew;
  options.margin = pool.margin;
  options.retry = {pool.retry.first, pool.retry.max, pool.retry.jitter};
  options.store_timeout = settings.store.timeout;
  options.max_state_bytes = pool.max_state_bytes;
  return options;
}

slot_timing timing_of(const config::pool& pool) {
  return {pool.idle,
          pool.has_rerun ? pool.rerun : duration::zero(),
          pool.backoff,
          pool.cleanup,
          time_to_stop(pool.stop.grace, !pool.stop.command.empty()),
          pool.stop.has_finish ? std::optional{pool.stop.finish}
                               : std::nullopt};
}

std::vector<std::string> missing_in(const std::vector<std::string>& some,
                                    const std::vector<std::string>& others) {
  std::unordered_set<std::string_view> known{others.begin(), others.end()};
  std::vector<std::string> result;
  std::ranges::copy_if(some, std::back_inserter(result),
                       [&](auto& x) { return !known.contains(x); });
  return result;
}

/// Whether this pool's list of units is read again without a reload.
bool is_listed_in(const config::file& settings, const std::string& pool) {
  return std::ranges::any_of(settings.pools, [&pool](auto& x) {
    return x.name == pool && x.follows_list();
  });
}

config::pool with_work(config::pool x, std::vector<std::string> work_ids) {
  x.work = std::move(work_ids);
  return x;
}

} // namespace

duration longest_finish(const config::pool& x) {
  return x.stop.has_finish || !x.may_have_times() ? x.stop.finish
                                                  : x.stop.grace;
}

running_pools::running_pools(const config::file& settings, pool_context context)
  : settings_(settings), context_(std::move(context)) {
  if (auto err = cfg_.apply({"caf.scheduler.policy=sharing"}))
    throw std::runtime_error("cannot configure the actor system: "
                             + render(err));
  sys_ = std::make_unique<caf::actor_system>(cfg_);
  auto open = [this] { return context_.watch.watch(context_.source.open()); };
  store_ = context_.source.single_writer()
             ? spawn_backend(*sys_, open())
             : internal::spawn_backends(*sys_, open, settings.store.sessions);
  context_.log.write(log_level::info, "starting",
                     {{"holder", context_.watch.holder_id()},
                      {"store", context_.source.display()},
                      {"pools", std::to_string(settings.pools.size())},
                      {"elections", std::to_string(settings.elections.size())},
                      {"pid", std::to_string(getpid())}});
  if (settings.sweep.older > duration::zero())
    begin_sweeps(settings.sweep);
}

running_pools::~running_pools() {
  lists_.keep([](auto&) { return false; });
  for (auto& x : {caf::actor_cast<caf::actor>(std::exchange(vacuum_, nullptr)),
                  std::exchange(fleet_reader_, nullptr)})
    if (x)
      caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  stand_in_ = nullptr;
  leaving_.clear();
  pools_.clear();
  elections_.clear();
  caf::anon_send_exit(store_, caf::exit_reason::user_shutdown);
  store_ = nullptr;
  sys_.reset();
}

void running_pools::start() {
  for (auto& pool : settings_.pools) {
    if (pool.source.command.empty())
      add_pool(pool);
    if (pool.follows_list())
      lists_.follow(*sys_, pool);
  }
  for (auto& election : settings_.elections)
    add_election(election);
}

void running_pools::stop(bool now) {
  dismiss(std::move(stand_in_));
  lists_.keep([](auto&) { return false; });
  for (auto& each : pools_)
    if (auto limit = longest_finish(*each.settings->get());
        !now && limit > duration::zero()
        && !units_in(each.name, shown_phase::running).empty())
      context_.log.write(log_level::info, "finishing",
                         {{"pool", each.name},
                          {"within", internal::format_duration(limit)},
                          {"hint", "a second signal ends its runs at once"}});
  for (auto* each : parts())
    each->stop(now ? stop_mode::now : stop_mode::stop);
  for (auto& each : leaving_)
    each->stop(now ? stop_mode::now : stop_mode::stop);
}

void running_pools::leave() {
  dismiss(std::move(stand_in_));
  for (auto& each : pools_)
    each.actor->stop(stop_mode::stop);
}

bool running_pools::has_work() const {
  auto lists_again = [this](const member& x) {
    return !context_.is_stopping && !x.actor->is_over
           && x.settings->get()->follows_list() && x.settings->schedule();
  };
  return std::ranges::any_of(parts(), &part::has_work) || !leaving_.empty()
         || lists_.is_awaited() || std::ranges::any_of(pools_, lists_again)
         || alerts_ > 0;
}

bool running_pools::is_over() const {
  return !has_work() && std::ranges::all_of(parts(), &part::is_over);
}

bool running_pools::failed() const {
  return has_failed_ || std::ranges::any_of(parts(), &part::has_failed);
}

std::vector<part*> running_pools::parts() const {
  std::vector<part*> result;
  for (const auto* group : {&pools_, &elections_})
    for (const auto& each : *group)
      result.push_back(each.actor.get());
  return result;
}

void running_pools::dismiss(part_ptr x) {
  if (!x)
    return;
  x->stop(stop_mode::stop);
  leaving_.push_back(std::move(x));
}

changes running_pools::apply(const config::file& fresh) {
  changes done;
  // The order of the pools does not matter: if a unit moves to another pool,
  // the new pool waits until the old one has released the lease.
  pending_options pending;
  warn_of_restart(settings_, fresh, context_.log, pending);
  lists_.keep([&](auto& name) { return is_listed_in(fresh, name); });
  for (auto& pool : fresh.pools) {
    auto is_listed = !pool.source.command.empty();
    if (!is_listed)
      drop_if_done(pool.name);
    auto* known = find(pools_, pool.name);
    if (known != nullptr) {
      // If a command lists the pool's units, keep the old list of units until
      // that command produces a new one.
      auto old = known->settings->get();
      auto& work_ids = is_listed ? old->work : pool.work;
      reload_settings(*known->settings, with_work(pool, work_ids), "pools[].",
                      context_.log, pending);
      reload_timetable(*known->settings, pool,
                       has_fencing_tokens(context_.source), pending);
      change_work(*known, old->work, work_ids,
                  units_in(pool.name, shown_phase::dead), done);
    } else if (!is_listed) {
      done.added += pool.work.size();
      add_pool(pool);
    }
    if (pool.follows_list())
      lists_.follow(*sys_, pool);
  }
  for (auto& election : fresh.elections) {
    if (auto* known = find(elections_, election.name)) {
      reload_settings(*known->settings, election, "elections[].", context_.log,
                      pending);
      known->actor->reload({});
    } else {
      ++done.added;
      add_election(election);
    }
  }
  context_.problems.set(
    problem_source::restart,
    {pending.empty() ? ""
                     : formatted("a change of {} is not in force; restart it",
                                 internal::join(pending, ", "))});
  empty_dropped_pools(fresh);
  remove_others(pools_, fresh.pools, done,
                [this](auto& name) { context_.watch.remove_pool(name); });
  remove_others(elections_, fresh.elections, done,
                [this](auto& name) { context_.watch.remove_election(name); });
  std::erase_if(foreign_, [&](auto& each) {
    if (is_listed_in(fresh, each.first))
      return false;
    context_.problems.set(problem_source::overlap, {.pool = each.first});
    return true;
  });
  context_.has_updates();
  return done;
}

void running_pools::apply_updates() {
  std::erase_if(leaving_, [this](auto& x) {
    has_failed_ = has_failed_ || (x->is_over && x->has_failed);
    return x->is_over;
  });
  if (!pools_.empty() || context_.problems.all().empty() || context_.is_stopping
      || !has_fencing_tokens(context_.source))
    dismiss(std::move(stand_in_));
  else if (!stand_in_ && (has_work() || !settings_.network.listen.empty()))
    start_stand_in();
}

void running_pools::start_stand_in() {
  lease_options terms;
  terms.holder_id = context_.watch.holder_id();
  terms.store_timeout = settings_.store.timeout;
  pool_options options;
  options.lease = checked(spawn_lease(*sys_, store_, terms), terms.holder_id);
  options.work
    = [](caf::actor_system&, const assignment&) { return caf::actor{}; };
  options.fleet.current_problems
    = [&board = context_.problems] { return board.all(); };
  stand_in_ = start_pool(*sys_, context_, std::move(options));
}

running_pools::member* running_pools::find(members& all,
                                           const std::string& name) {
  auto pos = std::ranges::find(all, name, &member::name);
  return pos == all.end() ? nullptr : &*pos;
}

void running_pools::begin_sweeps(const config::sweep_options& x) {
  vacuum_options options;
  options.store = store_;
  options.retention = x.older;
  options.include_expired = x.include_expired;
  options.every = x.every;
  options.all_under = x.all_under;
  options.dry_run = x.dry_run;
  options.observer = stream_events_to(
    {[this, lines = context_.watch.add_vacuum(),
      is_dry = x.dry_run](const event_view& event) {
      auto code = event.result.code;
      if (!is_outage(code))
        context_.problems.set(
          problem_source::sweep,
          {code == ec::none ? ""
                            : "its sweeps fail; see sweep_failed in the log"});
      if (is_dry && code == ec::none)
        context_.log.write(log_level::info, "would_sweep",
                           {{"records", std::to_string(event.deleted)}});
      else
        lines->on_event(event);
    }});
  vacuum_ = checked(spawn_vacuum(*sys_, options), "sweep");
  // Do not wait a whole interval for the first sweep.
  post_anon(vacuum_, sweep_now{});
}

void running_pools::end_waits() {
  std::lock_guard guard{waits_mtx_};
  awaits_releases_ = false;
}

lease_actor running_pools::add_lease(const config::pool& x,
                                     event_stream_ptr observer) {
  auto options = options_of(settings_, x, context_.watch.holder_id());
  options.max_state_bytes
    = std::min(options.max_state_bytes, context_.max_state_bytes);
  options.observer = std::move(observer);
  options.on_release_wait = [this, name = x.name,
                             cleanup = x.cleanup](auto& text) {
    std::lock_guard guard{waits_mtx_};
    if (!awaits_releases_)
      return;
    context_.log.write(
      log_level::warning, "release_pending",
      {{"pool", name},
       {"detail", text},
       {"hint",
        "a second stop signal ends the wait, and so does the end of cleanup ("
          + internal::format_duration(cleanup) + ")"}});
  };
  return checked(spawn_lease(*sys_, store_, options), x.name);
}

void running_pools::add_pool(const config::pool& x) {
  auto watched = context_.watch.add_pool(x);
  auto live = std::make_shared<live_settings>(x);
  pool_options slots;
  slots.work_ids = x.work;
  auto has_run = std::make_shared<std::atomic<bool>>(false);
  auto note_run = [has_run](const event_view& event) {
    if (event.kind == event_kind::slot_acquired)
      *has_run = true;
  };
  slots.observer = stream_events_to(
    {std::bind_front(&event_stream::on_event, watched.events),
     failure_hook(context_, live, alerts_), note_run});
  slots.lease = add_lease(x, watched.events);
  slots.work = command_workers(context_, live, watched);
  slots.timing = timing_of(x);
  slots.current_failures = [live] {
    auto now = live->get();
    return failure_policy{now->max_backoff, now->attempts,
                          now->quarantine_after, now->timeout};
  };
  slots.afresh = x.afresh;
  slots.max_held = x.max_held;
  slots.fleet = fleet_.options_for(live, watched);
  slots.fleet.read_list = [this, name = x.name](std::int64_t due_us) {
    context_.post([this, name, due_us] { lists_.read_for(name, due_us); });
  };
  pools_.push_back({x.name, std::move(live),
                    start_pool(*sys_, context_, std::move(slots), x.stop.grace),
                    has_run});
}

void running_pools::add_election(const config::pool& x) {
  if (!fleet_reader_)
    fleet_reader_ = fleet_.spawn_reader(*sys_, store_);
  auto [events, failures] = context_.watch.add_election(x);
  auto live = std::make_shared<live_settings>(x);
  leader_options options;
  options.lease = add_lease(x, events);
  options.work = command_workers(context_, live);
  options.cleanup = x.cleanup;
  options.grace = timing_of(x).grace;
  options.observer = events;
  elections_.push_back(
    {x.name, std::move(live),
     start_election(*sys_, context_, x, std::move(options), failures)});
}

void running_pools::change_work(member& known,
                                const std::vector<std::string>& old,
                                const std::vector<std::string>& fresh,
                                const std::vector<std::string>& dead,
                                changes& done, std::int64_t due_us) {
  auto removed = missing_in(old, fresh);
  done.added += missing_in(fresh, old).size();
  done.removed += removed.size();
  auto again = missing_in(dead, removed);
  done.revived += again.size();
  // Remove the units that are to be retried and add them again, which resets
  // their status.
  context_.watch.set_work(known.name, missing_in(fresh, again));
  context_.watch.set_work(known.name, fresh);
  if (!again.empty())
    known.actor->remove(again);
  known.actor->reload({.work_ids = fresh, .due_us = due_us});
}

std::vector<std::string> running_pools::units_in(const std::string& pool,
                                                 shown_phase phase) const {
  std::vector<std::string> result;
  for (auto& each : context_.watch.status().pools)
    if (each.name == pool)
      for (auto& unit : each.units)
        if (unit.phase == phase)
          result.push_back(unit.work_id);
  return result;
}

void running_pools::drop_if_done(const std::string& pool) {
  std::erase_if(pools_, [&](auto& each) {
    if (each.name != pool || *each.has_run
        || units_in(pool, shown_phase::retired).size()
             != each.settings->get()->work.size())
      return false;
    dismiss(each.actor);
    return true;
  });
}

void running_pools::take_list(const config::pool& settings, unit_listing list) {
  auto& name = settings.name;
  auto& work_ids = list.work_ids;
  drop_foreign(name, work_ids);
  changes done;
  if (auto* known = find(pools_, name)) {
    auto now = known->settings->get();
    known->settings->set(with_work(*now, work_ids));
    change_work(*known, now->work, work_ids, {}, done, list.due_us);
  } else if (!work_ids.empty() || settings.may_have_times()) {
    // Even without units, only a pool can tell when its list is due again.
    done.added = work_ids.size();
    add_pool(with_work(settings, std::move(work_ids)));
  }
  if (done.added + done.removed > 0)
    context_.log.write(log_level::info, "work_listed",
                       {{"pool", name},
                        {"units_added", std::to_string(done.added)},
                        {"units_removed", std::to_string(done.removed)}});
}

// Removes the work IDs that another pool or election of this process has. They
// share the holder ID, so each would mistake the other's lease for its own.
void running_pools::drop_foreign(const std::string& pool,
                                 std::vector<std::string>& work_ids) {
  std::unordered_map<std::string, std::string_view> others;
  for (auto* group : {&pools_, &elections_})
    for (auto& each : *group)
      if (group != &pools_ || each.name != pool)
        for (auto& work_id : each.settings->get()->work)
          others.emplace(work_id, each.name);
  std::vector<std::string> dropped;
  std::erase_if(work_ids, [&](auto& work_id) {
    if (!others.contains(work_id))
      return false;
    dropped.push_back(work_id);
    return true;
  });
  fleet::member_problem problem{.pool = pool};
  if (!dropped.empty()) {
    problem.work_id = dropped.front();
    problem.text = formatted(
      "{}{} is left out, because {} has the same work ID; set work.prefix",
      internal::printable(dropped.front()),
      dropped.size() == 1 ? ""
                          : formatted(" (and {} more)", dropped.size() - 1),
      internal::printable(others.at(dropped.front())));
  }
  context_.problems.set(problem_source::overlap, std::move(problem));
  // Warn when the set of dropped work IDs changes, and not for every list.
  if (std::exchange(foreign_[pool], dropped) != dropped)
    for (auto& work_id : dropped)
      context_.log.write(log_level::warning, "work_list_failed",
                         {{"pool", pool},
                          {"work", work_id},
                          {"detail", "another pool already has this work ID"}});
}

void running_pools::empty_dropped_pools(const config::file& fresh) {
  for (auto& each : pools_) {
    if (std::ranges::count(fresh.pools, each.name, &config::pool::name) > 0)
      continue;
    // The units of a dropped pool are recorded as removed, except for those
    // that move to another pool.
    auto gone = each.settings->get()->work;
    for (auto& other : fresh.pools)
      gone = missing_in(gone, other.work);
    if (!gone.empty())
      each.actor->remove(std::move(gone));
  }
}

template <class F>
void running_pools::remove_others(members& all,
                                  const std::vector<config::pool>& wanted,
                                  changes& done, F forget) {
  std::erase_if(all, [&](auto& each) {
    if (std::ranges::count(wanted, each.name, &config::pool::name) > 0)
      return false;
    done.removed += each.settings->get()->work.size();
    forget(each.name);
    dismiss(each.actor);
    return true;
  });
}

} // namespace leasehold::app
