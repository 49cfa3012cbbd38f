// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/options.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// Collects operators' requests to retry failing entity alarms at once. Such a
/// request is a trigger that names an alarm's marker, the record by which a
/// scan finds the alarm. This class observes the pool of an entity type's
/// shards, and passes all events on to the application's observer. Thread-safe.
class alarm_triggers : public fleet::observer {
public:
  /// `next` may be null.
  alarm_triggers(fleet::observer_ptr next, std::string type,
                 std::function<void()> on_change)
    : next_(next ? std::move(next) : std::make_shared<fleet::observer>()),
      type_(std::move(type)), on_change_(std::move(on_change)) {
    // nop
  }

  /// Returns the markers that the current triggers name, or nothing if they
  /// have not changed since the last call.
  std::optional<std::vector<token>> take() {
    std::lock_guard guard{mtx_};
    if (!std::exchange(has_changed_, false))
      return std::nullopt;
    std::vector<token> all;
    for (auto& [subject, some] : markers_)
      all.insert(all.end(), some.begin(), some.end());
    return all;
  }

  void on_wish(const fleet::wish& what, bool in_force) override {
    next_->on_wish(what, in_force);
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

  void on_view(const fleet::view& all) override {
    next_->on_view(all);
  }

  void on_share(std::uint32_t members, std::uint32_t share) override {
    next_->on_share(members, share);
  }

  void on_elsewhere(std::string_view work_id) override {
    next_->on_elsewhere(work_id);
  }

  void on_interrupt(std::string_view work_id, release_reason reason,
                    std::string_view detail) override {
    next_->on_interrupt(work_id, reason, detail);
  }

  void on_warning(ec code, std::string_view detail) override {
    next_->on_warning(code, detail);
  }

  void on_waiting(std::string_view work_id, bool is_quarantined) override {
    next_->on_waiting(work_id, is_quarantined);
  }

private:
  const fleet::observer_ptr next_;
  const std::string type_;
  const std::function<void()> on_change_;
  std::mutex mtx_;
  std::map<std::string, std::vector<token>> markers_;
  bool has_changed_ = false;
};

} // namespace leasehold::internal
