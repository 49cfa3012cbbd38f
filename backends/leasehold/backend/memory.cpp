// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/memory.hpp"

#include "leasehold/backend/rules.hpp"

#include <map>
#include <mutex>
#include <utility>

namespace leasehold::backend {

struct memory_store::data {
  std::mutex mtx;
  store_clock clock;
  std::size_t max_state_bytes;
  // std::less on std::string compares as unsigned bytes, which is the order
  // that the contract wants.
  std::map<std::string, record> rows;
  std::int64_t last_number = 0;
};

memory_store::memory_store(store_clock clock, std::size_t max_state_bytes)
  : data_(std::make_shared<data>()) {
  data_->clock = internal::is_system_store_clock(clock)
                   ? internal::steady_store_clock()
                   : std::move(clock);
  data_->max_state_bytes = max_state_bytes;
}

std::unique_ptr<memory_store> memory_store::share() const {
  return std::make_unique<memory_store>(*this);
}

std::vector<outcome> memory_store::execute(std::span<const operation> ops) {
  std::lock_guard guard{data_->mtx};
  std::vector<outcome> results;
  results.reserve(ops.size());
  for (auto& op : ops) {
    auto result = check(op, data_->max_state_bytes);
    if (result.ok()) {
      auto now = data_->clock();
      auto pos = data_->rows.try_emplace(op.work_id).first;
      result = apply_operation(pos->second, data_->last_number, op, now);
      if (!pos->second.exists())
        data_->rows.erase(pos);
    }
    results.push_back(std::move(result));
  }
  return results;
}

listing memory_store::list(const list_query& query) {
  std::lock_guard guard{data_->mtx};
  listing result;
  result.now_us = data_->clock();
  auto& rows = data_->rows;
  auto pos = rows.lower_bound(first_work_id(query));
  while (pos != rows.end() && add_row(result, query, pos->first, pos->second))
    ++pos;
  return result;
}

sweep_result memory_store::sweep(const sweep_query& query) {
  std::lock_guard guard{data_->mtx};
  auto now = data_->clock();
  sweep_result result;
  result.deleted = std::erase_if(data_->rows, [&](const auto& entry) {
    return is_swept(entry.first, entry.second, query, now);
  });
  return result;
}

} // namespace leasehold::backend
