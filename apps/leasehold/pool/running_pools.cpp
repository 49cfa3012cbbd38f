// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/running_pools.hpp"

#include "leasehold/backend/open.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/config/effective.hpp"
#include "leasehold/leader.hpp"
#include "leasehold/lease_actor.hpp"
#include "leasehold/log/held_leases.hpp"
#include "leasehold/log/log_observer.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/metrics/observers.hpp"
#include "leasehold/pool.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/vacuum.hpp"
#include "leasehold/worker/child_environment.hpp"
#include "leasehold/worker/crash_book.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <stdexcept>
#include <thread>
#include <unordered_set>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

using std::chrono::steady_clock;

// What stands for a pool in the log lines of leases of elections.
constexpr auto elections_label = "elections";

void log_no_progress(logger& log, const config::pool& settings,
                     const token& tok) {
  log.write(log_level::error, "no_progress",
            {{"pool", settings.name},
             {"work", tok.work_id()},
             {"token", std::to_string(tok.number())},
             {"within", format_duration(settings.progress_within)}});
}

lease_options options_of(const config::file& settings, const config::pool& pool,
                         const std::string& holder) {
  lease_options options;
  options.holder_id = holder;
  options.ttl = pool.ttl;
  options.renew = pool.renew;
  options.margin = pool.margin;
  options.retry = {pool.retry.first, pool.retry.max, pool.retry.jitter};
  options.store_timeout = settings.store.timeout;
  options.max_state_bytes = pool.max_state_bytes;
  return options;
}

slot_timing timing_of(const config::pool& pool) {
  return {pool.idle, pool.rerun, pool.backoff, pool.cleanup, pool.stop.grace};
}

/// `hear` gets the settings of the run, which the listener may keep.
worker_factory run_with(
  live_settings_ptr live, process::supervisor& children,
  std::function<child_listener(std::shared_ptr<const config::pool>)> hear) {
  return [live = std::move(live), &children,
          hear = std::move(hear)](caf::actor_system& sys, assignment job) {
    // A worker keeps its listener, and so its settings.
    auto settings = live->get();
    return run_child(*settings, children, hear(settings))(sys, std::move(job));
  };
}

/// Tells the log what pools and elections have in common.
child_listener basic_listener(std::shared_ptr<const config::pool> settings,
                              const surroundings& own) {
  child_listener result;
  result.has_tokens = has_fencing_tokens(own.source);
  result.on_stuck = [settings, &log = own.log](const assignment& job) {
    log_no_progress(log, *settings, job.tok);
  };
  result.on_refused = [settings, &log = own.log, &outages = own.outages](
                        const assignment& job, const caf::error& why) {
    log_refusal(log, outages, settings->name, job.tok, why);
  };
  return result;
}

/// Decides about quarantine, and tells the log.
child_listener listener_of(std::shared_ptr<const config::pool> settings,
                           std::shared_ptr<crash_book> crashes,
                           std::shared_ptr<lost_runs> lost,
                           const pool_watch& watched, const surroundings& own) {
  auto& log = own.log;
  child_listener result = basic_listener(settings, own);
  result.on_lost = [lost](const assignment& job) { lost->note(job.tok); };
  // Keeps the settings, which the plan of the worker refers to.
  result.on_exit = [settings, tell = watched.on_exit](
                     const process::child_exit& how) { tell(how); };
  result.keeps_idle
    = [settings, crashes, tell = watched.on_quarantine,
       &log](const assignment& job, const work_result& how, bool new_state) {
        auto& tok = job.tok;
        auto failures = crashes->note(tok.work_id(),
                                      how.code == ec::work_failed, new_state);
        auto limit = settings->quarantine_after;
        if (limit == 0 || failures < limit)
          return false;
        // Whoever takes it up again has all attempts before it.
        crashes->clear(tok.work_id());
        tell(tok, failures, how.detail);
        log.write(log_level::error, "quarantined",
                  {{"pool", settings->name},
                   {"work", tok.work_id()},
                   {"token", std::to_string(tok.number())},
                   {"failures", std::to_string(failures)},
                   {"detail", how.detail},
                   {"next", fmt::format("leasehold break {} --expect-token {} "
                                        "--reason repaired",
                                        shell_word(as_name(tok.work_id())),
                                        tok.number())}});
        return true;
      };
  return result;
}

std::string common_prefix(const std::string& a, const std::string& b) {
  return {a.begin(), std::ranges::mismatch(a, b).in1};
}

/// The records of those units that are done for good; fewer if the store fails.
std::vector<backend::row> find_retired(const backend::store_source& source,
                                       const std::set<std::string>& wanted) {
  constexpr std::uint32_t page = 1000;
  constexpr std::size_t few = 100;
  std::vector<backend::row> result;
  auto session = source.open();
  backend::list_query query;
  query.limit = page;
  auto look = [&] {
    auto got = session->list(query);
    for (auto& x : got.rows)
      if (x.exit == exit_mode::retired && wanted.contains(x.work_id))
        result.push_back(x);
    return got;
  };
  if (wanted.size() <= few) {
    for (auto& each : wanted) {
      query.work_id = each;
      if (look().code != ec::none)
        return result;
    }
    return result;
  }
  // Others may have millions of records in between.
  query.prefix = common_prefix(*wanted.begin(), *wanted.rbegin());
  for (;;) {
    auto got = look();
    if (got.rows.size() < page || got.rows.back().work_id >= *wanted.rbegin())
      return result;
    query.after = got.rows.back().work_id;
  }
}

std::vector<std::string> missing_in(const std::vector<std::string>& some,
                                    const std::vector<std::string>& others) {
  std::unordered_set<std::string_view> known{others.begin(), others.end()};
  std::vector<std::string> result;
  for (auto& each : some)
    if (known.count(each) == 0)
      result.push_back(each);
  return result;
}

template <class T>
T checked(caf::expected<T> got, const std::string& name) {
  if (!got)
    throw std::runtime_error(name + ": " + render(got.error()));
  return std::move(*got);
}

config::pool with_work(config::pool x, std::vector<std::string> work_ids) {
  x.work = std::move(work_ids);
  return x;
}

} // namespace

running_pools::running_pools(const config::file& settings, surroundings own)
  : settings_(settings), own_(std::move(own)), going_(own_.ended),
    lists_({&own_.children, &own_.folder, &own_.log, &going_, own_.listed}) {
  if (auto err = cfg_.apply({"caf.scheduler.policy=sharing"}))
    throw std::runtime_error("cannot configure the actor system: "
                             + render(err));
  sys_ = std::make_unique<caf::actor_system>(cfg_);
  auto open = [this] { return own_.watch.watch(own_.source.open()); };
  store_ = own_.source.single_writer()
             ? spawn_backend(*sys_, open())
             : spawn_backends(*sys_, open, settings.store.sessions);
  own_.log.write(log_level::info, "starting",
                 {{"holder", own_.watch.holder_id()},
                  {"store", own_.source.display()},
                  {"pools", std::to_string(settings.pools.size())},
                  {"elections", std::to_string(settings.elections.size())},
                  {"pid", std::to_string(getpid())}});
  if (settings.sweep.older > duration::zero())
    begin_sweeps(settings.sweep);
}

running_pools::~running_pools() {
  lists_.keep([](auto&) { return false; });
  if (vacuum_)
    caf::anon_send_exit(vacuum_, caf::exit_reason::user_shutdown);
  vacuum_ = nullptr;
  for (auto* group : {&pools_, &elections_})
    for (auto& each : *group)
      caf::anon_send_exit(each.keeper, caf::exit_reason::user_shutdown);
  pools_.clear();
  elections_.clear();
  caf::anon_send_exit(store_, caf::exit_reason::user_shutdown);
  store_ = nullptr;
  sys_.reset();
}

void running_pools::start() {
  // Not one after the other: the first may have ended before the last begins.
  going_.begin();
  for (auto& pool : settings_.pools)
    if (pool.source.command.empty())
      add_pool(pool);
    else
      lists_.follow(*sys_, pool);
  for (auto& election : settings_.elections)
    add_election(election);
  going_.end(true);
}

void running_pools::stop(bool now) {
  lists_.keep([](auto&) { return false; });
  for (auto* group : {&pools_, &elections_})
    for (auto& each : *group)
      post_anon(each.keeper, stop_pool{now ? stop_mode::now : stop_mode::stop});
}

changes running_pools::apply(const config::file& fresh) {
  changes done;
  // A unit may have moved to another pool: that finds it held until it is given
  // back.
  going_.begin();
  for (auto& decl : config::all_options())
    if (decl.path.find("[]") == std::string_view::npos)
      compare(decl, {}, config::value_of(settings_, decl.path),
              config::value_of(fresh, decl.path));
  // The same file may hold another one.
  if (!fresh.store.url_file.empty() && !settings_.store.url_file.empty())
    compare(*config::find_option("store.url"), {}, settings_.store.url,
            fresh.store.url);
  lists_.keep([&](auto& name) {
    return std::any_of(fresh.pools.begin(), fresh.pools.end(), [&](auto& x) {
      return x.name == name && !x.source.command.empty();
    });
  });
  for (auto& pool : fresh.pools) {
    auto* known = find(pools_, pool.name);
    auto is_listed = !pool.source.command.empty();
    if (known != nullptr) {
      // Until there is a new list, the old one counts.
      auto work_ids = is_listed ? known->settings->get()->work : pool.work;
      change(*known, with_work(pool, std::move(work_ids)), done);
    } else if (!is_listed) {
      done.added += pool.work.size();
      add_pool(pool);
    }
    if (is_listed)
      lists_.follow(*sys_, pool);
  }
  for (auto& election : fresh.elections) {
    if (auto* known = find(elections_, election.name)) {
      take_over(*known, election, "elections[].");
      going_.begin();
      post_anon(known->keeper, add_work{});
    } else {
      ++done.added;
      add_election(election);
    }
  }
  remove_others(pools_, fresh.pools, done,
                [this](auto& name) { own_.watch.remove_pool(name); });
  remove_others(elections_, fresh.elections, done,
                [this](auto& name) { own_.watch.remove_election(name); });
  going_.end(true);
  return done;
}

void running_pools::take_lists() {
  // The first units may come when everything else has ended.
  going_.begin();
  for (auto& [settings, work_ids] : lists_.take())
    take_list(settings, std::move(work_ids));
  going_.end(true);
}

running_pools::member* running_pools::find(members& all,
                                           const std::string& name) {
  auto pos = std::find_if(all.begin(), all.end(),
                          [&](auto& x) { return x.name == name; });
  return pos == all.end() ? nullptr : &*pos;
}

void running_pools::begin_sweeps(const config::sweep_options& x) {
  vacuum_options options;
  options.store = store_;
  options.retention = x.older;
  options.include_expired = x.include_expired;
  options.every = x.every;
  options.observer = std::make_shared<sweep_log>(own_.log);
  vacuum_ = checked(spawn_vacuum(*sys_, options), "sweep");
  // The first one would come after the first pause, which may be long.
  post_anon(vacuum_, sweep_now{});
}

lease_actor running_pools::add_lease(const config::pool& x,
                                     const std::string& label,
                                     lease_observer_ptr watcher) {
  auto options = options_of(settings_, x, own_.watch.holder_id());
  options.max_state_bytes
    = std::min(options.max_state_bytes, own_.max_state_bytes);
  options.observer
    = std::make_shared<lease_observers>(std::vector<lease_observer_ptr>{
      // The log comes last, here and below: who reads of an event finds it in
      // the metrics.
      std::move(watcher), std::make_shared<lease_log>(
                            own_.log, own_.outages, own_.held, label, x.ttl)});
  return checked(spawn_lease(*sys_, store_, options), x.name);
}

void running_pools::add_pool(const config::pool& x) {
  auto watched = own_.watch.add_pool(x);
  auto live = std::make_shared<live_settings>(x);
  pool_options slots;
  slots.work_ids = x.work;
  auto lost = std::make_shared<lost_runs>();
  slots.observer
    = std::make_shared<pool_observers>(std::vector<pool_observer_ptr>{
      watched.slots,
      std::make_shared<pool_log>(own_.log, own_.outages, lost, x.name)});
  auto done = take_done(slots.work_ids, *slots.observer);
  if (!done.empty() && slots.work_ids.empty()) {
    done_[x.name] = x.work;
    own_.log.write(log_level::info, "pool_ended",
                   {{"pool", x.name},
                    {"retired", std::to_string(done.size())},
                    {"dead", "0"}});
    return;
  }
  slots.lease = add_lease(x, x.name, watched.leases);
  slots.work = run_with(
    live, own_.children,
    [this, crashes = std::make_shared<crash_book>(), lost,
     watched](std::shared_ptr<const config::pool> settings) {
      return listener_of(std::move(settings), crashes, lost, watched, own_);
    });
  slots.timing = timing_of(x);
  slots.max_held = x.max_held;
  auto pool = checked(spawn_pool(*sys_, slots), x.name);
  going_.begin();
  kept keeping{x.name, slots.lease, &own_.log, &going_, done.size()};
  pools_.push_back({x.name, std::move(live),
                    spawn_pool_keeper(*sys_, pool, std::move(keeping)),
                    slots.observer, std::move(done)});
}

void running_pools::add_election(const config::pool& x) {
  auto board = own_.watch.add_election(x.name);
  auto live = std::make_shared<live_settings>(x);
  leader_options options;
  options.lease = add_lease(x, elections_label, board);
  options.work = run_with(
    live, own_.children, [this](std::shared_ptr<const config::pool> settings) {
      auto result = basic_listener(settings, own_);
      result.on_exit = [settings](const process::child_exit&) {};
      return result;
    });
  options.idle = x.idle;
  options.cleanup = x.cleanup;
  options.grace = x.stop.grace;
  options.observer
    = std::make_shared<leader_observers>(std::vector<leader_observer_ptr>{
      board, std::make_shared<leader_log>(own_.log, x.name)});
  auto leader = checked(spawn_leader(*sys_, options), x.name);
  going_.begin();
  elections_.push_back(
    {x.name,
     std::move(live),
     spawn_election_keeper(*sys_, leader, {x.idle, x.rerun, x.backoff},
                           {x.name, options.lease, &own_.log, &going_}),
     {},
     {}});
}

void running_pools::compare(const config::option& decl, const std::string& name,
                            const std::string& running,
                            const std::string& fresh) {
  if (!decl.restart || running == fresh)
    return;
  auto secret = decl.kind == config::option_kind::secret;
  own_.log.write(log_level::warning, "restart_needed",
                 {{"option", std::string{decl.path}},
                  {"of", name.empty() ? "-" : name},
                  {"running", secret ? "***" : running},
                  {"file", secret ? "***" : fresh}});
}

void running_pools::take_over(member& known, const config::pool& fresh,
                              std::string_view group) {
  auto next = *known.settings->get();
  for (auto& decl : config::all_options())
    if (decl.path.starts_with(group)) {
      auto key = config::key_of(decl.path);
      compare(decl, known.name, config::value_of(next, key),
              config::value_of(fresh, key));
    }
  next.work = fresh.work;
  next.source = fresh.source;
  next.run = fresh.run;
  next.min_interval = fresh.min_interval;
  next.progress_within = fresh.progress_within;
  next.quarantine_after = fresh.quarantine_after;
  next.stop.signal = fresh.stop.signal;
  next.stop.command = fresh.stop.command;
  known.settings->set(std::move(next));
}

void running_pools::change(member& known, const config::pool& fresh,
                           changes& done) {
  auto old = known.settings->get()->work;
  take_over(known, fresh, "pools[].");
  change_work(known, old, fresh.work, dead_units(known.name), done);
}

std::set<std::string>
running_pools::take_done(std::vector<std::string>& work_ids,
                         pool_observer& watcher) {
  constexpr auto patience = 2s;
  constexpr auto pause = 1min;
  std::set<std::string> result;
  if (work_ids.empty() || steady_clock::now() < next_look_)
    return result;
  // On a thread of its own, which a silent store may keep for longer than we
  // wait, or live. What it does not find in time is claimed.
  using rows = std::vector<backend::row>;
  auto look = std::make_shared<std::packaged_task<rows()>>(
    [source = own_.source,
     wanted = std::set<std::string>{work_ids.begin(), work_ids.end()}] {
      return find_retired(source, wanted);
    });
  auto found = look->get_future();
  std::thread{[look] { (*look)(); }}.detach();
  if (found.wait_for(patience) != std::future_status::ready) {
    next_look_ = steady_clock::now() + pause;
    return result;
  }
  for (auto& x : found.get()) {
    result.insert(x.work_id);
    watcher.on_slot_retired(internal::token_access::make(
      x.work_id, x.holder_id, x.number, x.expires_us));
  }
  std::erase_if(work_ids, [&](auto& each) { return result.contains(each); });
  return result;
}

void running_pools::change_work(member& known,
                                const std::vector<std::string>& old,
                                const std::vector<std::string>& fresh,
                                const std::vector<std::string>& dead,
                                changes& done) {
  auto added = missing_in(fresh, old);
  auto removed = missing_in(old, fresh);
  done.added += added.size();
  done.removed += removed.size();
  std::erase_if(removed,
                [&](auto& each) { return known.done.erase(each) > 0; });
  auto again = missing_in(dead, removed);
  done.revived += again.size();
  // Twice: those that are tried again have no past.
  own_.watch.set_work(known.name, missing_in(fresh, again));
  own_.watch.set_work(known.name, fresh);
  if (!again.empty())
    post_anon(known.keeper, remove_work{again});
  added.insert(added.end(), again.begin(), again.end());
  if (!added.empty())
    known.done.merge(take_done(added, *known.watcher));
  // First, so that the pool does not end in between.
  if (!added.empty()) {
    going_.begin();
    post_anon(known.keeper, add_work{added});
  }
  if (!removed.empty())
    post_anon(known.keeper, remove_work{removed});
}

std::vector<std::string>
running_pools::dead_units(const std::string& pool) const {
  std::vector<std::string> result;
  for (auto& each : own_.watch.status().pools)
    if (each.name == pool)
      for (auto& unit : each.units)
        if (unit.phase == unit_phase::dead)
          result.push_back(unit.work_id);
  return result;
}

void running_pools::take_list(const config::pool& settings,
                              std::vector<std::string> work_ids) {
  auto& name = settings.name;
  drop_foreign(name, work_ids);
  changes done;
  if (auto* known = find(pools_, name)) {
    auto now = known->settings->get();
    known->settings->set(with_work(*now, work_ids));
    change_work(*known, now->work, work_ids, {}, done);
  } else if (!work_ids.empty() && done_[name] != work_ids) {
    done.added = work_ids.size();
    add_pool(with_work(settings, std::move(work_ids)));
  }
  if (done.added + done.removed > 0)
    own_.log.write(log_level::info, "work_listed",
                   {{"pool", name},
                    {"units_added", std::to_string(done.added)},
                    {"units_removed", std::to_string(done.removed)}});
}

// Two of our leases would each take the other's for its own.
void running_pools::drop_foreign(const std::string& pool,
                                 std::vector<std::string>& work_ids) {
  std::unordered_set<std::string> others;
  for (auto* group : {&pools_, &elections_})
    for (auto& each : *group)
      if (group != &pools_ || each.name != pool)
        for (auto& work_id : each.settings->get()->work)
          others.insert(work_id);
  std::vector<std::string> dropped;
  std::erase_if(work_ids, [&](auto& work_id) {
    if (!others.contains(work_id))
      return false;
    dropped.push_back(work_id);
    return true;
  });
  // Once, not with every list.
  if (std::exchange(foreign_[pool], dropped) != dropped)
    for (auto& work_id : dropped)
      own_.log.write(log_level::warning, "work_list_failed",
                     {{"pool", pool},
                      {"work", work_id},
                      {"detail", "another pool has this work already"}});
}

template <class F>
void running_pools::remove_others(members& all,
                                  const std::vector<config::pool>& wanted,
                                  changes& done, F forget) {
  std::erase_if(all, [&](auto& each) {
    auto stays = std::any_of(wanted.begin(), wanted.end(),
                             [&](auto& x) { return x.name == each.name; });
    if (stays)
      return false;
    done.removed += each.settings->get()->work.size();
    forget(each.name);
    caf::anon_send_exit(each.keeper, caf::exit_reason::user_shutdown);
    return true;
  });
}

} // namespace leasehold::app
