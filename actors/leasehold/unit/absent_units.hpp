// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/unit/reporter.hpp"

#include <map>
#include <string>
#include <utility>

namespace leasehold::internal {

/// Finds the units that have no record in the store, although a running pool
/// names them in its roster (its published list of work IDs). Pass it the
/// records of a list query one by one, sorted by work ID.
class absent_units {
public:
  /// `prefix` and `after` are those of the list query. `reporter` must outlive
  /// this object.
  absent_units(const unit_reporter& reporter, std::string prefix,
               const std::string& after = {})
    : prefix_(std::move(prefix)),
      next_(after.empty() ? reporter.named().lower_bound(prefix_)
                          : reporter.named().upper_bound(after)),
      end_(reporter.named().end()) {
    // nop
  }

  /// Calls `take` with each work ID without a record that sorts before the
  /// record `listed`.
  template <class F>
  void before(const std::string& listed, const F& take) {
    for (; has_more() && next_->first <= listed; ++next_)
      if (next_->first != listed)
        take(next_->first);
  }

  /// Calls `take` with each remaining work ID. Call it after the last record.
  template <class F>
  void rest(const F& take) {
    for (; has_more(); ++next_)
      take(next_->first);
  }

private:
  using position = std::map<std::string, const fleet::member*>::const_iterator;

  bool has_more() const {
    return next_ != end_ && next_->first.starts_with(prefix_);
  }

  std::string prefix_;
  position next_;
  position end_;
};

} // namespace leasehold::internal
