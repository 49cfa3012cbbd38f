// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/monitor.hpp"

#include "leasehold/log/log.hpp"
#include "leasehold/log/log_observer.hpp"
#include "leasehold/metrics/observers.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace leasehold::app {

namespace {

std::int64_t wall_us() {
  return std::chrono::duration_cast<duration>(
           std::chrono::system_clock::now().time_since_epoch())
    .count();
}

} // namespace

monitor::monitor(std::string holder_id, std::string store_name,
                 const logger& log, outage_log& outages)
  : log_(log), outages_(outages) {
  own_.version = LEASEHOLD_VERSION;
  own_.holder_id = std::move(holder_id);
  own_.store_name = std::move(store_name);
  own_.pid = getpid();
  own_.started = std::chrono::steady_clock::now();
  own_.started_us = own_.last_good_reload_us = wall_us();
}

pool_watch monitor::add_pool(const config::pool& pool) {
  auto board = std::make_shared<pool_board>(pool.name, pool.max_held, pool.ttl,
                                            pool.margin);
  board->set_work(pool.work);
  auto counters = metrics_.add_pool(pool.name, pool.ttl, own_.holder_id);
  remove_pool(pool.name);
  std::lock_guard guard{mtx_};
  pools_.push_back({pool.name, board});
  return {std::make_shared<lease_observers>(board, counters),
          std::make_shared<pool_observers>(board, counters),
          std::bind_front(&pool_metrics::note_exit, counters),
          std::bind_front(&pool_board::note_quarantine, board), board};
}

std::shared_ptr<election_board> monitor::add_election(const std::string& name) {
  remove_election(name);
  auto board = std::make_shared<election_board>(name);
  std::lock_guard guard{mtx_};
  elections_.push_back(board);
  return board;
}

void monitor::remove_election(const std::string& name) {
  std::lock_guard guard{mtx_};
  std::erase_if(elections_,
                [&](auto& each) { return each->status().name == name; });
}

void monitor::set_work(const std::string& pool,
                       const std::vector<std::string>& work_ids) {
  std::lock_guard guard{mtx_};
  for (auto& each : pools_)
    if (each.name == pool)
      each.board->set_work(work_ids);
}

void monitor::remove_pool(const std::string& pool) {
  std::lock_guard guard{mtx_};
  std::erase_if(pools_, [&](auto& each) { return each.name == pool; });
}

void monitor::note_store(store_status x) {
  // Leases may ask seldom.
  if (x.code == ec::none)
    outages_.note_good_look();
  std::lock_guard guard{mtx_};
  own_.store = std::move(x);
}

void monitor::note_view(fleet::view x) {
  std::lock_guard guard{mtx_};
  own_.view = std::move(x);
}

backend::store_ptr monitor::watch(backend::store_ptr session) {
  return sessions_.watch(std::move(session));
}

void monitor::reloading() {
  manager_.reloading();
}

void monitor::reloaded(bool good) {
  {
    std::lock_guard guard{mtx_};
    own_.last_reload_good = good;
    if (good)
      own_.last_good_reload_us = wall_us();
  }
  manager_.ready();
}

void monitor::running() {
  manager_.ready();
}

void monitor::stopping() {
  draining_ = true;
  metrics_.begin_stop();
  manager_.stopping();
}

process_status monitor::status() const {
  process_status result;
  std::vector<entry> pools;
  std::vector<std::shared_ptr<election_board>> elections;
  {
    std::lock_guard guard{mtx_};
    result = own_;
    pools = pools_;
    elections = elections_;
  }
  for (auto& each : pools)
    result.pools.push_back(each.board->status());
  for (auto& each : elections)
    result.elections.push_back(each->status());
  result.draining = draining_;
  result.outage = outages_.down();
  result.sessions = sessions_.count();
  result.events = log_.recent();
  // Last, so that nothing in it is later.
  result.now = std::chrono::steady_clock::now();
  mark_paused(result);
  return result;
}

std::string monitor::render_metrics(const fleet::overview* fleet) const {
  return metrics_.render(status(), fleet);
}

std::string monitor::summary() const {
  auto now = status();
  std::size_t units = 0;
  std::size_t held = 0;
  for (auto& pool : now.pools) {
    units += pool.units.size();
    held += count(pool).held;
  }
  if (now.draining)
    return fmt::format("stopping: {} of {} units still held", held, units);
  return fmt::format("{} of {} units held{}", held, units,
                     now.outage ? "; the store is not responding" : "");
}

} // namespace leasehold::app
