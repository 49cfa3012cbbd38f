// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/store_calls.hpp"
#include "leasehold/entity_records/entity_records.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <unordered_set>
#include <vector>

namespace leasehold::internal {

/// Tells an entity that its alarm is due, and waits in that entity's queue.
/// `tok` is the token of the alarm's marker, the record by which the alarm was
/// found. If this object is destroyed before `is_spent` is set to say that it
/// was dealt with, the marker_scan delivers it again after a pause.
struct due_marker {
  token tok;
  bool is_spent = false;
  /// Many other alarms were being handled when this marker's turn came.
  bool is_of_backlog = false;
  /// An operator has asked that this failing alarm be tried again right now.
  bool is_triggered = false;
};

using due_marker_ptr = std::shared_ptr<due_marker>;

/// Finds the alarms that are due. Each alarm has a marker: a record whose work
/// ID sorts by time. This class reads one list of markers in order, and
/// delivers those of this process's shards to their entities when they are due.
/// It keeps only the next few seconds in memory. A HOST has two scans: one for
/// the list `wake`, and one for the list `retry` of alarms that keep failing.
class marker_scan {
public:
  struct settings {
    fleet::marker_list list = fleet::marker_list::wake;

    /// The limit on the alarms in progress: how many markers may be with their
    /// entities at the same time. It has nothing to do with a lease's window.
    std::size_t window = 1;

    /// How many markers may exceed that limit because their handlers are
    /// waiting: see `is_waiting`.
    std::size_t waiting_room = 0;

    /// How much of the limit `window` is taken by the HOST's scan of the other
    /// marker list: see `claim_against`. It returns 0 if each of the two scans
    /// has a limit of its own.
    std::function<std::size_t(std::int64_t at_us)> taken_by_others;

    /// Whether the handler of an entity has been busy with one request for
    /// `patience`.
    std::function<bool(std::string_view id, duration patience)> is_waiting;

    /// Whether this process serves the shard of an entity.
    std::function<bool(std::string_view id)> is_own;

    std::function<void(std::string_view id, due_marker_ptr)> on_due;
  };

  marker_scan(store_calls& store, settings how);

  /// Reads the list from its start again. Call it when this process acquires a
  /// shard, whose markers may lie behind the cursor.
  void rewind();

  /// Takes note of a marker that this process has stored, so that no read is
  /// needed to find it.
  void add(const token& marker);

  /// Delivers these markers before their time, if they belong to this list, as
  /// soon as this process serves their shards. Replaces the markers of an
  /// earlier call.
  void trigger(std::vector<token> markers);

  /// Deletes a marker to which no alarm's record refers any more. While due
  /// alarms wait for delivery, the deletion is put off for a limited time, so
  /// that they come sooner.
  void remove(const token& marker);

  /// Whether a due_marker has been destroyed since the last tick, so that a
  /// tick is due.
  bool has_returns() const {
    return !returned_->empty();
  }

  /// A HOST has two scans, which may share one limit on the alarms in progress.
  /// Before the other scan delivers a marker that was due at `at_us`, it asks
  /// how much of that limit it must leave to this one. The answer is the number
  /// that this scan has in progress, but at least 1 if an older marker waits
  /// here.
  std::size_t claim_against(std::int64_t at_us) const;

  /// Stops counting the due_markers that have been destroyed as alarms in
  /// progress. `tick` does so too.
  void take_returns();

  void tick();

  /// Deletes the markers that `remove` has put off, since no further tick will
  /// come.
  void close();

private:
  void hand_over();

  /// Whether the limit on the alarms in progress admits a marker that is due at
  /// this time.
  bool has_room_for(std::int64_t at_us);

  void hand_on(const token& marker, bool is_triggered);

  /// Goes through the alarms that an operator wants retried now (`triggered_`).
  /// Moves those whose shards this process serves to `own_triggered_` for
  /// delivery, and drops those that belong to the HOST's other scan.
  void sort_triggered();

  /// Makes room for further alarms: up to `waiting_room` alarms whose handlers
  /// are slow to answer no longer count against the limit on the alarms in
  /// progress. Returns whether this call has made any room.
  bool set_waiting_aside();

  void delete_spent();

  /// Returns when the stored markers are next read again from the first one.
  fleet::moment next_pass() const;

  void read_if_due();

  void on_page(const backend::listing& page, std::uint32_t limit);

  void keep(const token& marker);

  /// Converts a time of the store to the actor's clock, but to at most an hour
  /// from now.
  fleet::moment moment_of(std::int64_t store_us) const;

  store_calls& store_;
  settings how_;
  /// The markers that are not delivered yet, by work ID, which sorts them by
  /// time.
  std::map<std::string, token> upcoming_;
  std::vector<token> triggered_;
  std::vector<token> own_triggered_;
  /// The markers that are with their entities, or that pause before they are
  /// delivered again.
  std::unordered_set<std::string> taken_;
  /// The markers that are with their entities and count against the limit
  /// `settings::window`.
  std::set<std::string> in_window_;
  std::size_t set_aside_ = 0;
  fleet::moment check_waiting_at_ = fleet::long_ago;
  /// The due_markers that have been destroyed. The vector is shared, since a
  /// due_marker may outlive this scan.
  std::shared_ptr<std::vector<due_marker>> returned_;
  /// The markers to delete, by work ID, and until when they may wait.
  std::map<std::string, token> spent_;
  fleet::moment delete_by_ = fleet::long_ago;
  std::size_t deleting_ = 0;
  /// The current pass over the list has seen all markers up to this work ID.
  std::string cursor_;
  /// The time of the first marker after the cursor.
  std::int64_t next_us_ = fleet::latest_alarm_us;
  /// How many markers in the current pass were already due.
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
