// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/retired_filter.hpp"

#include "leasehold/fleet/unit_list.hpp"

#include <algorithm>
#include <future>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

std::string common_prefix(const std::string& a, const std::string& b) {
  return {a.begin(), std::ranges::mismatch(a, b).in1};
}

/// The retired records among `wanted`; incomplete if the store fails.
std::vector<backend::row> find_retired(const backend::store_source& source,
                                       const std::set<std::string>& wanted) {
  constexpr std::uint32_t page = 1000;
  constexpr std::size_t few = 100;
  std::vector<backend::row> result;
  auto session = source.open();
  backend::list_query query;
  query.limit = page;
  auto fetch = [&] {
    auto got = fleet::list_without_entities(*session, query);
    for (auto& x : got.rows)
      if (x.exit == exit_mode::retired && wanted.contains(x.work_id))
        result.push_back(x);
    return got;
  };
  if (wanted.size() <= few) {
    for (auto& each : wanted) {
      query.work_id = each;
      if (fetch().code != ec::none)
        return result;
    }
    return result;
  }
  // Narrow the scan: the table may hold millions of unrelated records.
  query.prefix = common_prefix(*wanted.begin(), *wanted.rbegin());
  for (;;) {
    auto got = fetch();
    if (got.rows.size() < page || got.rows.back().work_id >= *wanted.rbegin())
      return result;
    query.after = got.rows.back().work_id;
  }
}

} // namespace

std::set<std::string>
retired_filter::extract(std::vector<std::string>& work_ids,
                        pool_observer& observer) {
  constexpr auto timeout = 2s;
  constexpr auto pause = 1min;
  std::set<std::string> result;
  if (work_ids.empty() || steady_clock::now() < next_query_)
    return result;
  // Detached, as an unresponsive store may block it for longer than we wait.
  std::set<std::string> wanted{work_ids.begin(), work_ids.end()};
  std::packaged_task task{find_retired};
  auto found = task.get_future();
  std::thread{std::move(task), source_, std::move(wanted)}.detach();
  if (found.wait_for(timeout) != std::future_status::ready) {
    next_query_ = steady_clock::now() + pause;
    return result;
  }
  for (auto& x : found.get()) {
    result.insert(x.work_id);
    observer.on_slot_retired(internal::token_access::make(
      x.work_id, x.holder_id, x.number, x.expires_us));
  }
  std::erase_if(work_ids, [&](auto& each) { return result.contains(each); });
  return result;
}

} // namespace leasehold::app
