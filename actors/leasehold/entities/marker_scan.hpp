// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/store_calls.hpp"
#include "leasehold/fleet/entity_records.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <unordered_set>
#include <vector>

namespace leasehold::internal {

/// A marker whose time has come, on its way through the queue of its entity. If
/// its last owner drops it before it is spent, it comes again.
struct due_marker {
  token tok;
  bool is_spent = false;
  /// Many others were being handled when its turn came.
  bool is_of_backlog = false;
  /// An operator wants its failing alarm tried before its time.
  bool is_triggered = false;
};

using due_marker_ptr = std::shared_ptr<due_marker>;

/// Reads one list of markers in the order of time, and hands over those of this
/// process when they are due. It keeps only the next few seconds in memory.
class marker_scan {
public:
  struct settings {
    fleet::marker_list list = fleet::marker_list::wake;

    /// How many markers may be handed over at the same time.
    std::size_t window = 1;

    /// How many more, whose handlers wait.
    std::size_t waiting_room = 0;

    /// The `claim_against` of a list that shares the window.
    std::function<std::size_t(std::int64_t at_us)> taken_by_others;

    /// Whether the handler of an entity has waited for `patience`.
    std::function<bool(std::string_view id, duration patience)> is_waiting;

    /// Whether this process serves the shard of an entity.
    std::function<bool(std::string_view id)> is_own;

    std::function<void(std::string_view id, due_marker_ptr)> on_due;
  };

  marker_scan(store_calls& store, settings how);

  /// This process has got a shard, whose markers may lie behind the cursor.
  void rewind();

  /// This process has stored a marker.
  void add(const token& marker);

  /// Hands these markers over before their time, as far as they are in this
  /// list and their shards are here or come here. Replaces an earlier call.
  void trigger(std::vector<token> markers);

  /// Deletes a marker that no record names any more. During a backlog that
  /// waits for a while, so that the alarms come sooner.
  void remove(const token& marker);

  /// Whether a marker has been dropped, so that a tick is due.
  bool has_returns() const {
    return !returned_->empty();
  }

  /// How much of a shared window a marker that was due at `at_us` must leave to
  /// this list: what it takes up, and at least one place for an older marker.
  std::size_t claim_against(std::int64_t at_us) const;

  /// Makes room for the markers that follow. `tick` does so too.
  void take_returns();

  void tick();

  /// No further tick will come, so the spent markers are deleted now.
  void close();

private:
  void hand_over();

  /// Whether a marker that is due at this time may be handed over.
  bool has_room_for(std::int64_t at_us);

  void hand_on(const token& marker, bool is_triggered);

  /// Moves the markers of this process from `triggered_` to `own_triggered_`.
  void sort_triggered();

  /// Takes the markers whose handlers wait out of a full window. Returns
  /// whether that has made room.
  bool set_waiting_aside();

  void delete_spent();

  /// When the list is read from its start again.
  fleet::moment next_pass() const;

  void read_if_due();

  void on_page(const backend::listing& page, std::uint32_t limit);

  void keep(const token& marker);

  /// The time on the clock of the port, at most an hour from now.
  fleet::moment moment_of(std::int64_t store_us) const;

  store_calls& store_;
  settings how_;
  /// By work ID, which is the order of time.
  std::map<std::string, token> upcoming_;
  std::vector<token> triggered_;
  std::vector<token> own_triggered_;
  /// The markers that are handed over, or that pause before they come again.
  std::unordered_set<std::string> taken_;
  /// The markers that are handed over, unless they are set aside.
  std::set<std::string> in_window_;
  std::size_t set_aside_ = 0;
  fleet::moment look_at_ = fleet::long_ago;
  /// A marker may outlive this scan.
  std::shared_ptr<std::vector<due_marker>> returned_;
  /// The markers to delete, by work ID, and until when they may wait.
  std::map<std::string, token> spent_;
  fleet::moment delete_by_ = fleet::long_ago;
  std::size_t deleting_ = 0;
  /// The pass has seen all markers up to this one.
  std::string cursor_;
  /// The time of the first marker after the cursor.
  std::int64_t next_us_ = fleet::latest_alarm_us;
  /// The markers of this pass whose time had come.
  std::int64_t overdue_rows_ = 0;
  fleet::moment gained_at_ = fleet::not_planned;
  fleet::moment pass_began_ = fleet::long_ago;
  fleet::moment read_after_ = fleet::long_ago;
  bool is_reading_ = false;
  bool has_more_ = false;
  bool is_closed_ = false;
  bool must_rewind_ = false;
};

} // namespace leasehold::internal
