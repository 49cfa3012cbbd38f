// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view.hpp"

#include <functional>
#include <set>
#include <string>
#include <vector>

namespace leasehold::fleet {

/// Finds the units that were taken off a pool's list with a restart. No running
/// member has seen that, so a new one reads it from the histories of all work.
class list_audit {
public:
  struct stray {
    std::string work_id;
    /// The list that had it last.
    std::uint32_t list = 0;
    /// Who ran it last, and when that list first had it.
    std::string holder_id;
    std::int64_t since_us = 0;
  };

  /// `self` has a pool, a holder, a list and a start.
  explicit list_audit(member self);

  bool done() const {
    return is_done_;
  }

  backend::list_query query() const;

  /// Returns those of its own units on the page whose removal is recorded.
  std::vector<std::string>
  take(const backend::listing& page,
       const std::function<bool(const std::string&)>& is_listed);

  /// The lists that had some of its units before it started.
  const std::set<std::uint32_t>& predecessors() const {
    return predecessors_;
  }

  /// The units that its list has left out. @pre done()
  std::vector<stray> take_strays();

private:
  void take_own(const backend::row& record, std::int64_t now_us);

  bool is_replaced(const stray& x) const;

  member self_;
  std::string cursor_;
  std::set<std::uint32_t> predecessors_;
  std::vector<stray> strays_;
  /// When its own list last had a unit that no other has had since. 0 if there
  /// is none, and so its list is new.
  std::int64_t known_us_ = 0;
  bool is_done_ = false;
};

} // namespace leasehold::fleet
