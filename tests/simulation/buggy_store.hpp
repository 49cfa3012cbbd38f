// SPDX-License-Identifier: Apache-2.0
//
// A store with the planted mistakes that stores can make.
#pragma once

#include "leasehold/backend/store.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace leasehold::proof {

/// Without a planted bug it is the store behind it.
class buggy_store : public backend::store {
public:
  explicit buggy_store(backend::store_ptr real) : real_(std::move(real)) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override;

  backend::listing list(const backend::list_query& query) override;

  backend::sweep_result sweep(const backend::sweep_query& query) override;

  /// Its server fell over and comes back.
  void restart();

private:
  backend::outcome one(backend::operation op);

  backend::outcome ask(const backend::operation& op);

  std::optional<backend::row> row_of(const std::string& work_id);

  /// Replaces the state whoever holds.
  void overwrite(const std::string& work_id, std::optional<std::string> state);

  backend::store_ptr real_;
  /// The state before the present one.
  std::map<std::string, std::optional<std::string>> older_;
  /// Selected by a sweep, not deleted yet.
  std::set<std::string> selected_;
  /// What was subtracted from the numbers of a record.
  std::map<std::string, std::int64_t> base_;
  /// States that were not on disk at some time, and what was there before.
  std::map<std::string, std::optional<std::string>> unsaved_;
};

} // namespace leasehold::proof
