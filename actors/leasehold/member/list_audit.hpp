// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view.hpp"
#include "leasehold/run_history.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// Finds the units that were taken off a pool's list of units while the pool
/// was restarted. No running member has seen such a removal, so a new member
/// looks for it in the histories of all units.
class list_audit {
public:
  struct dropped_unit {
    std::string work_id;
    /// The ID of the list that had the unit last: see member::list.
    std::uint32_t list = 0;
    /// The holder that ran the unit last.
    std::string holder_id;
  };

  /// In `self`, only `pool`, `holder_id`, `list` and `started_us` are needed.
  explicit list_audit(member self);

  bool done() const {
    return is_done_;
  }

  backend::list_query query() const;

  /// Takes the answer to `query`. Returns the units on the page that this
  /// member lists although their history says that they were removed.
  std::vector<std::string>
  take(const backend::listing& page,
       const std::function<bool(const std::string&)>& is_listed);

  /// The IDs of the lists that had some of this member's units before it
  /// started.
  const std::set<std::uint32_t>& predecessors() const {
    return predecessors_;
  }

  /// By the ID of each earlier list, the machines that have had it.
  const std::map<std::uint32_t, std::set<std::string>>& machines() const {
    return machines_;
  }

  /// The units that an earlier list had, and this member's list lacks.
  /// @pre done()
  std::vector<dropped_unit> take_dropped_units();

private:
  void note_use(const run_record& x);

  void take_own(const backend::row& record, std::int64_t now_us);

  bool is_replaced(const dropped_unit& x) const;

  member self_;
  std::map<std::uint32_t, std::set<std::string>> machines_;
  std::string cursor_;
  std::set<std::uint32_t> predecessors_;
  std::vector<dropped_unit> dropped_units_;
  /// The first and the last time at which each list is known to have run.
  std::map<std::uint32_t, std::pair<std::int64_t, std::int64_t>> spans_;
  /// The start and the list of the last run under this member's holder ID.
  std::pair<std::int64_t, std::uint32_t> own_last_;
  bool is_done_ = false;
};

} // namespace leasehold::fleet
