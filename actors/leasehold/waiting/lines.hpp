// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/record_calls.hpp"
#include "leasehold/outbox/repeater.hpp"
#include "leasehold/waiting/whose_turn.hpp"

#include <map>

namespace leasehold::internal {

/// Keeps the positions of a LEASE in the lines of the store. One line serves
/// the writers, readers and places of a name. It only makes their order fair:
/// the leases exclude each other without it.
///
/// A position stands for the callers with one claim, and works in rounds. A
/// round lists the line, and ends with the last call that follows from that.
class lines {
public:
  using time_point = caf::actor_clock::time_point;

  struct position {
    std::string key;
    line_claim claim;
    /// Called before each list and after it, and after each write of a record.
    std::function<void()> before_list;
    std::function<void(backend::listing&)> on_list;
    std::function<void(const caf::error&)> on_write;
    /// The callers' records, the oldest first.
    std::vector<token> records;
    /// See line_view.
    std::set<std::string> ahead;
    std::pair<std::int64_t, std::int64_t> front;
    time_point moved_at;
    /// The conversations of the round that are not over.
    std::size_t pending = 0;
    /// The next round begins at the later of these two times.
    time_point next_round = time_point::max();
    time_point retry_at;
    time_point renew_at;
    bool is_writing = false;
    bool is_over = false;
    /// Delays the end of the process for a write that outlasts the position.
    lease_window_ptr debt;
  };

  using position_ptr = std::shared_ptr<position>;

  /// All references must outlive this object.
  lines(lease_impl::base* self, record_calls& calls, repeater& again,
        pending_releases& releases)
    : self_(self), calls_(calls), repeater_(again), releases_(releases) {
    // nop
  }

  /// The caller sets the callbacks, and asks for the first round.
  position_ptr open(line_claim claim);

  /// Deletes the records. No callback follows.
  void close(const position_ptr& x);

  /// Begins a round at that time or earlier, but after the present one.
  void look(const position_ptr& x, time_point when = time_point::min());

  /// After a failure: pauses, and then writes the records again.
  void retry(const position_ptr& x);

  /// Starts a conversation that the round waits for.
  void in_round(const position_ptr& x, task<> conversation);

  /// Judges a list for the callers `own`; see view_of_line.
  line_view judge(position& x, const std::vector<token>& own,
                  std::set<std::string> settled, const backend::listing& got,
                  std::uint64_t luck = 0);

  /// Plans the next round for a caller that waits on.
  void plan(const position_ptr& x, const line_view& seen,
            const acquire_request& wanted);

  /// Writes, renews or deletes records, so that `count` of them are held.
  void keep(const position_ptr& x, std::size_t count);

  /// Returns a record that a caller had taken out of `records`.
  static void put_back(position& x, token record);

  /// Deletes a record. As a pending release, that delays the exit.
  void erase(const token& record);

  /// Wakes the positions for which this lease or record may have been the last
  /// obstacle.
  void on_free(const std::string& work_id);

  void on_notification(const freed& what, bool is_from_store);

  /// Subscribes to the store's notifications of releases, once.
  void subscribe();

  bool store_notifies() const noexcept {
    return store_notifies_;
  }

  void on_wake();

private:
  /// Between rounds: begins or schedules the next.
  void proceed(const position_ptr& x);

  task<> count_as_pending(position_ptr x, task<> conversation);

  task<> read(position_ptr x);

  /// Writes and renews the records of a position.
  task<> write(position_ptr x, std::vector<backend::operation> ops);

  /// Updates `records` by the outcomes of `ops`.
  static caf::error note_writes(position& x,
                                const std::vector<backend::operation>& ops,
                                const std::vector<backend::outcome>& got);

  lease_impl::base* self_;
  record_calls& calls_;
  repeater& repeater_;
  pending_releases& releases_;
  /// Each key is the name, a NUL and a number.
  std::map<std::string, position_ptr> open_;
  /// The records whose deletion is in flight.
  std::set<std::string> leaving_;
  std::uint64_t last_id_ = 0;
  bool may_delete_ = false;
  bool is_subscribed_ = false;
  bool store_notifies_ = false;
  alarms<std::string> rounds_;
};

} // namespace leasehold::internal
