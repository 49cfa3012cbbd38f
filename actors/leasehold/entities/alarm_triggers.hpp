// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet/view.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// Collects operators' requests to retry failing entity alarms at once. Such a
/// request is a trigger that names an alarm's marker, the record by which a
/// scan finds the alarm. This class reads the events of the pool of an entity
/// type's shards. Thread-safe.
class alarm_triggers {
public:
  alarm_triggers(std::string type, std::function<void()> on_change)
    : type_(std::move(type)), on_change_(std::move(on_change)) {
    // nop
  }

  /// Returns the markers that the current triggers name, or nothing if they
  /// have not changed since the last call.
  std::optional<std::vector<token>> take() {
    std::lock_guard guard{mtx_};
    if (!std::exchange(has_changed_, false))
      return std::nullopt;
    return std::ranges::to<std::vector>(markers_ | std::views::values
                                        | std::views::join);
  }

  void on_wish(const fleet::wish& what, bool in_force) {
    std::vector<token> own;
    for (auto& [id, x] : what.units)
      if (what.kind == fleet::wish_kind::trigger
          && fleet::marker_in(id).at_us != 0 && fleet::type_in(id) == type_)
        own.push_back(token_access::make(id, x.from, x.number, 0));
    if (own.empty())
      return;
    {
      std::lock_guard guard{mtx_};
      has_changed_ = true;
      if (in_force)
        markers_[what.subject] = std::move(own);
      else
        markers_.erase(what.subject);
    }
    on_change_();
  }

private:
  const std::string type_;
  const std::function<void()> on_change_;
  std::mutex mtx_;
  std::map<std::string, std::vector<token>> markers_;
  bool has_changed_ = false;
};

} // namespace leasehold::internal
