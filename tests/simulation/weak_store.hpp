// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/rules.hpp"
#include "leasehold/clock.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::proof {

/// A store that promises as little as the docs allow. Tokens grow only within a
/// unit, as on PostgreSQL after a restore, so different units can have the same
/// token. A failover loses confirmed writes, as on Redis, but never repeats a
/// token.
class weak_store : public backend::store {
public:
  using records = std::map<std::string, backend::record>;

  explicit weak_store(store_clock clock) : clock_(std::move(clock)) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    std::vector<backend::outcome> result;
    for (const auto& op : ops) {
      auto& rec = rows_[op.work_id];
      result.push_back(
        apply_operation(rec, last_numbers_[op.work_id], op, clock_()));
      if (!rec.exists())
        rows_.erase(op.work_id);
    }
    return result;
  }

  backend::listing list(const backend::list_query& query) override {
    backend::listing result;
    result.now_us = clock_();
    auto pos = rows_.lower_bound(first_work_id(query));
    while (pos != rows_.end()
           && add_row(result, query, pos->first, pos->second))
      ++pos;
    return result;
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    backend::sweep_result result;
    result.deleted = std::erase_if(rows_, [&](auto& x) {
      return is_swept(x.first, x.second, query, clock_());
    });
    return result;
  }

  /// Returns a copy of the records, as a replica that falls behind now would
  /// have them.
  records copy() const {
    return rows_;
  }

  /// Fails over to a replica's records. Returns the units that this may have
  /// changed.
  std::set<std::string> go_back_to(records replica) {
    std::set<std::string> changed;
    for (auto& [work, number] : last_numbers_) {
      auto now = rows_.find(work);
      auto then = replica.find(work);
      if (now == rows_.end() || then == replica.end() || *now != *then)
        changed.insert(work);
    }
    rows_ = std::move(replica);
    return changed;
  }

private:
  store_clock clock_;
  records rows_;
  std::map<std::string, std::int64_t> last_numbers_;
};

} // namespace leasehold::proof
