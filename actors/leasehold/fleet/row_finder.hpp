// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"

#include <functional>
#include <string>
#include <vector>

namespace leasehold::fleet {

inline constexpr std::uint32_t page_rows = 1000;

/// How many of the `waiting` records to read together. If they are few, each
/// gets a query of its own.
inline std::size_t records_at_once(std::size_t waiting) {
  return waiting <= 8 ? 1 : page_rows;
}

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

  /// `parts` says what the rows carry, such as their details. @pre !done()
  backend::list_query query(backend::list_query parts = {}) const;

  /// Takes the answer to `query`, and calls `found` for each work ID that the
  /// page shows to be present or absent.
  void take(const backend::listing& page, const on_row& found);

private:
  std::vector<std::string> ids_;
  std::size_t next_ = 0;
  std::string cursor_;
};

/// As row_finder::on_row, with the page. If that has failed, the row is null.
using on_row_of_page = std::function<void(
  const std::string& work_id, const backend::row*, const backend::listing&)>;

/// Reads all pages of `finder` through `io`, and then calls `then`.
void find_rows(port& io, row_finder finder, const backend::list_query& parts,
               on_row_of_page found, std::function<void()> then);

} // namespace leasehold::fleet
