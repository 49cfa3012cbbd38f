// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/monitor.hpp"

#include "leasehold/fleet/wishes.hpp"
#include "leasehold/log/event_log.hpp"
#include "leasehold/support/format.hpp"

#include <unistd.h>

#include <chrono>
#include <utility>

namespace leasehold::app {

namespace {

// The `pool` field in log lines about the leases of elections.
constexpr auto elections_label = "elections";

template <class Pointer>
event_reader reader_of(Pointer x) {
  return [x = std::move(x)](const event_view& event) { x->read(event); };
}

} // namespace

monitor::monitor(std::string holder_id, std::string store_name, logger& log,
                 outage_log& outages)
  : log_(log), outages_(outages) {
  own_.version = LEASEHOLD_VERSION;
  own_.holder_id = std::move(holder_id);
  own_.store_name = std::move(store_name);
  own_.pid = getpid();
  own_.started = std::chrono::steady_clock::now();
  own_.started_us = own_.last_good_reload_us = wall_time().count();
}

// The log reads last, here and below, so that status and metrics already
// include an event when its line appears.
pool_watch monitor::add_pool(const config::pool& pool) {
  auto board
    = std::make_shared<pool_board>(pool.name, pool.max_held, pool.ttl, held_);
  board->set_work(pool.work);
  auto counters = metrics_.add_pool(pool.name, pool.ttl, own_.holder_id);
  auto lines = std::make_shared<event_log>(log_, outages_, pool.name, pool.ttl);
  std::lock_guard guard{mtx_};
  std::erase_if(pools_, [&](auto& each) { return each->name() == pool.name; });
  pools_.push_back(board);
  return {stream_events_to({held_.reader(pool.name, pool.ttl, pool.margin),
                            reader_of(board), counters.read,
                            reader_of(&outages_), reader_of(lines)}),
          std::bind_front(&event_log::note_lost_run, lines), counters.note_exit,
          board};
}

election_watch monitor::add_election(const config::pool& election) {
  remove_election(election.name);
  auto board = std::make_shared<election_board>(election.name);
  auto lines = std::make_shared<event_log>(log_, outages_, elections_label,
                                           election.ttl);
  std::lock_guard guard{mtx_};
  elections_.push_back(board);
  return {stream_events_to(
            {held_.reader(elections_label, election.ttl, election.margin),
             reader_of(board), reader_of(&outages_), reader_of(lines)}),
          {lines, &lines->failures()}};
}

event_stream_ptr monitor::add_vacuum() {
  return stream_events_to(
    {reader_of(std::make_shared<event_log>(log_, outages_, "", duration{0}))});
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
    if (each->name() == pool)
      each->set_work(work_ids);
}

void monitor::remove_pool(const std::string& pool) {
  metrics_.remove_pool(pool);
  std::lock_guard guard{mtx_};
  std::erase_if(pools_, [&](auto& each) { return each->name() == pool; });
}

void monitor::note_store(store_status x) {
  // Lease requests may be too rare to notice the end of an outage.
  if (x.code == ec::none)
    outages_.note_good_probe();
  std::lock_guard guard{mtx_};
  own_.store = std::move(x);
}

void monitor::note_space(std::uint64_t used_bytes, std::uint64_t quota_bytes) {
  std::lock_guard guard{mtx_};
  own_.store_used_bytes = used_bytes;
  own_.store_quota_bytes = quota_bytes;
}

void monitor::note_certificates(std::vector<certificate_status> all) {
  std::lock_guard guard{mtx_};
  own_.certificates = std::move(all);
}

void monitor::note_view(fleet::view x) {
  fleet::drop_spent_drains(x);
  std::lock_guard guard{mtx_};
  own_.view = std::move(x);
}

void monitor::reloaded(bool good) {
  {
    std::lock_guard guard{mtx_};
    own_.last_reload_good = good;
    if (good)
      own_.last_good_reload_us = wall_time().count();
  }
  manager_.send("READY=1");
}

void monitor::stopping() {
  metrics_.begin_stop();
  manager_.send("STOPPING=1");
  std::lock_guard guard{mtx_};
  own_.draining = true;
}

process_status monitor::status() const {
  std::unique_lock guard{mtx_};
  auto result = own_;
  auto pools = pools_;
  auto elections = elections_;
  guard.unlock();
  for (auto& each : pools)
    result.pools.push_back(each->status());
  for (auto& each : elections)
    result.elections.push_back(each->status());
  result.outage = outages_.down();
  result.sessions = sessions_.count();
  result.events = log_.recent();
  // Last, so that no time in the status lies in the future.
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
    return formatted("stopping: {} of {} units still held", held, units);
  return formatted("{} of {} units held{}", held, units,
                   now.outage ? "; the store is not responding" : "");
}

} // namespace leasehold::app
