// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::fleet {

inline constexpr std::uint32_t page_rows = 1000;

/// Finds the rows of many work IDs with few list queries, by skipping long
/// ranges of other rows.
class row_finder {
public:
  /// Receives a work ID and its row, which is null if there is no record.
  using on_row
    = std::function<void(const std::string& work_id, const backend::row*)>;

  explicit row_finder(std::vector<std::string> work_ids);

  bool done() const {
    return next_ == ids_.size();
  }

  /// @pre !done()
  backend::list_query query() const;

  /// Takes the answer to `query`, and calls `found` for each work ID that the
  /// page shows to be present or absent.
  void take(const backend::listing& page, const on_row& found);

private:
  std::vector<std::string> ids_;
  std::size_t next_ = 0;
  std::string cursor_;
};

} // namespace leasehold::fleet
