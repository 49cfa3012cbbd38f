// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/conversation/outage.hpp"
#include "leasehold/entities/alarm_plan.hpp"
#include "leasehold/entities/entity_state.hpp"
#include "leasehold/entities/marker_scan.hpp"
#include "leasehold/worker/entity_link.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace leasehold::internal {

/// Stores the alarm of one run of an entity, with one call to the store at a
/// time. It lives on after the run until its last call is answered.
///
/// An alarm is stored as two records: its own, and a marker by which a
/// marker_scan finds it when it is due. A marker is stored before the alarm's
/// record names it, and deleted after that record has stopped naming it. The
/// alarm's record is acquired only while the entity holds its own lease, so
/// once the next run acquires it, the store rejects this run's late writes.
///
/// Before the alarm's handler is called, that fact is written to the alarm's
/// record. So the next run can count a crash as a failed attempt.
class alarm_keeper : public std::enable_shared_from_this<alarm_keeper> {
public:
  struct settings {
    std::string id;
    lease_window_ptr window;
    std::shared_ptr<detail::entity_link> link;

    /// The entity was retired or had no record, so a stored alarm is void.
    bool ignores_stored = false;

    /// The last run of the entity has ended well.
    bool follows_success = false;

    /// Called for each failed attempt of the alarm's handler.
    std::function<void(const std::string& detail)> on_failure;

    /// Called after the keeper has dealt with an answer of the store, and when
    /// it gives up.
    std::function<void()> on_change;
  };

  using on_stored = std::function<void(const caf::error&)>;

  alarm_keeper(store_calls& store, std::span<marker_scan> scans, settings how);

  /// Makes the calls that bring the store up to date, including any new alarm
  /// time that the worker has asked for.
  void proceed();

  /// Whether the worker has asked for a time that is not confirmed yet. If so,
  /// the caller must go on with `proceed`, or with a function that calls it.
  bool has_new_time() {
    take_new_time();
    return plan_.has_new_time();
  }

  /// Whether the store is up to date with the alarm.
  bool is_settled() const {
    return is_settled_;
  }

  /// Whether the alarm that earlier runs have stored has been read.
  bool is_loaded() const {
    return is_loaded_;
  }

  /// Why the keeper has given up; no error unless it has.
  const caf::error& failure() const {
    return failure_;
  }

  const alarm_plan& plan() const {
    return plan_;
  }

  /// Whether a callback given to `when_stored` still waits for the store.
  bool is_awaited() const {
    return !waiting_.empty();
  }

  // -- a marker that is due ---------------------------------------------------

  /// Asks the store whether the alarm is really due. `marker` is the record by
  /// which a scan has found the alarm, and may be stale. `verdict_on` returns
  /// the result.
  void check(const due_marker_ptr& marker);

  queue_head verdict_on(const due_marker_ptr& marker) const;

  /// The message to send to the worker, once `verdict_on` returns `ready`.
  const entity_alarm& message() const {
    return message_;
  }

  /// The store's time at the last check.
  std::int64_t checked_us() const {
    return checked_us_;
  }

  // -- the end of a request; `marker` is set if the request was the alarm -----

  void confirm(due_marker_ptr marker = nullptr);

  /// See alarm_plan::confirm_without_state.
  void confirm_without_state();

  void fail(due_marker_ptr marker, const std::string& why);

  /// Deletes `marker`, if it is not null, once the store is up to date. Call it
  /// if `verdict_on` says that the alarm is not due after all.
  void drop(due_marker_ptr marker);

  void when_stored(on_stored then);

  // -- holding and releasing the alarm's record -------------------------------

  /// Acquires the lease on the alarm's record now, unless the entity is known
  /// to have no alarm. The record can then still be changed after `seal`.
  void hold();

  /// Call it when the entity's lease is being given up. From then on the keeper
  /// acquires nothing, and ignores new times from the worker.
  void seal();

  /// Makes the next `confirm` remove the alarm.
  void cancel();

  /// Stores the alarm's exact time, in place of a later one that has saved
  /// writes. Then releases the alarm's record until the next change.
  void let_go();

private:
  void take_new_time();

  /// Begins the next call that the store needs. Returns false if there is none.
  bool call_store();

  /// Reads the alarm's record without acquiring it, using the fencing token
  /// that is part of the work ID of `marker`. When many alarms are due at once,
  /// most then cost only a read and a deletion. But the record does not show
  /// that the handler is called, so its first crash is not counted as an
  /// attempt.
  void peek(const token& marker);

  void acquire();

  void on_read(const backend::outcome& got);

  void count_failure(std::int64_t now_us, const std::string& why);

  void add_marker();

  void retire_marker();

  void write(const fleet::alarm_record& wanted);

  void release(fleet::alarm_record wanted);

  void delete_old_markers();

  /// Sends a call. After a success, `then` gets its outcome.
  template <class F>
  void call(backend::operation op, F then);

  void on_answer(const backend::outcome& got);

  void give_up(caf::error why);

  void notify();

  /// Whether the entity still holds its own lease.
  bool is_held() const;

  duration record_ttl() const;

  store_calls& store_;
  std::span<marker_scan> scans_;
  settings how_;
  alarm_plan plan_;
  /// The token of the alarm's record; empty unless the keeper holds that
  /// record.
  token tok_;
  /// The token with which `peek` has read the record. It may be used only to
  /// delete the record.
  token peeked_;
  /// The last fencing token of the alarm's record that `add_marker` has put
  /// into a marker's work ID. Later markers under that token get a random
  /// number.
  std::int64_t named_by_ = 0;
  std::int64_t sequence_ = 0;
  /// What the store has. Absent before the first read, and while the outcome of
  /// a write is unknown.
  std::optional<fleet::alarm_record> stored_;
  /// The token of the alarm's marker, the record by which a scan finds the
  /// alarm. The alarm's own record contains this token, or is about to.
  token marker_;
  std::vector<due_marker_ptr> old_markers_;
  std::vector<on_stored> waiting_;
  std::weak_ptr<due_marker> checked_;
  std::int64_t checked_us_ = 0;
  queue_head verdict_ = queue_head::none;
  entity_alarm message_;
  outage<fleet::moment> outage_;
  caf::error failure_;
  bool is_loaded_ = false;
  bool is_busy_ = false;
  bool is_settled_ = false;
  bool is_sealed_ = false;
  enum class intent : std::uint8_t { none, hold, let_go };

  /// Whether to acquire the alarm's record or to release it, even if no write
  /// needs that.
  intent intent_ = intent::none;
};

} // namespace leasehold::internal
