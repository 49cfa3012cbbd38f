// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/outbox/outage_wait.hpp"
#include "leasehold/waiting/lines.hpp"
#include "leasehold/waiting/readers.hpp"
#include "leasehold/waiting/waiters.hpp"

namespace leasehold::internal {

/// The part of a LEASE that handles each call of a reader, or for a place,
/// until it is answered.
///
/// The calls with one claim form a queue, which has one position in the line.
/// Its front is as many calls as there are places, or all readers. Those whose
/// turn it is become readers under a stake in the name. A call for a place then
/// acquires one, and counts the held places in the next round.
class joint_turns {
public:
  /// All references must outlive this object.
  joint_turns(lease_impl::base* self, record_calls& calls, lines& all,
              readers& granted)
    : self_(self), record_calls_(calls), lines_(all), readers_(granted),
      options_(calls.options) {
    // nop
  }

  void start(grant_call wanted);

  void cancel(std::uint64_t ticket);

  /// The reader as which the attempt with this ticket takes its place.
  const grant* reader_for(std::uint64_t attempt) const;

  void on_wake();

  /// Fails all calls with `cancelled`.
  void close();

private:
  using time_point = caf::actor_clock::time_point;

  struct call_queue {
    lines::position_ptr at;
    /// The IDs of the calls, which increase.
    std::set<std::uint64_t> ids;
    /// Those that the next round decides: they do not wait, or have timed out.
    std::set<std::uint64_t> impatient;
    /// The last round began after this event. Calls and won places are numbered
    /// by one counter.
    std::uint64_t listed_for = 0;
    /// The ID of the last call that has reached the front.
    std::uint64_t front_end = 0;
    /// The places that have refused an attempt since the last poll, with the
    /// tokens that the list had shown. An open transaction can hold a place
    /// that looks free, so each counts as taken while it has that token.
    std::map<std::string, std::int64_t> refused;
    /// The stake that the round is entering, if it is.
    stake_ptr entering;
    /// Set if the queue has ended meanwhile; see readers::owe.
    std::function<void()> settle;
    /// The last answer about the stake, and since when its token is in the way.
    stake_verdict verdict;
    time_point refused_since;
    std::int64_t barred = 0;
    outage_wait outage;
  };

  using queue_ptr = std::shared_ptr<call_queue>;

  struct call : grant_call {
    std::uint64_t id = 0;
    queue_ptr queue;
    lease_terms_ptr terms;
    time_point began;
    /// The answer if the call was cancelled or has timed out.
    caf::error refusal;
    /// The call's `overtime` is over.
    bool is_too_late = false;
    /// These are set from the attempt at a place until that is counted. The
    /// call's answer has to wait meanwhile.
    std::optional<grant> reader;
    token record;
    std::string place;
    std::uint64_t attempt = 0;
    std::optional<grant> won;
    std::uint64_t won_at = 0;
  };

  /// The calls at the front that try no place. `settled` gets the places and
  /// records of the others.
  std::vector<call*> front_of(call_queue& queue,
                              std::set<std::string>& settled);

  void on_list(const queue_ptr& queue, backend::listing& got);

  /// Grants each place that was won before the list, unless too many are held.
  void count_places(call_queue& queue, const backend::listing& got);

  /// Enters a stake or confirms the open one, and admits those whose turn it
  /// is. `terms` and `outlasts_outages` are those of the first of them.
  task<> take_turn(queue_ptr queue, line_view seen, backend::listing got,
                   lease_terms_ptr terms, bool outlasts_outages);

  void note_verdict(call_queue& queue, const stake_verdict& verdict);

  /// Leaves a stake that no call wants any more, and then calls `settle`.
  static task<> leave_unused(stake_ptr own, std::function<void()> settle);

  /// Makes readers of the calls whose turn it is. Returns whether there was
  /// one.
  bool admit(call_queue& queue, const line_view& seen,
             const backend::listing& got, const stake_ptr& own, bool is_new);

  /// Refuses the calls that cannot wait, and keeps the records of the others.
  void end_round(const queue_ptr& queue, const line_view& seen);

  void try_place(call& x, std::int64_t listed_number);

  /// Gives back what the attempt at a place has got. The call waits on.
  void turn_back(call& x, const caf::error& why = {});

  void on_deadline(call& x);

  void fail_all(const queue_ptr& queue, const caf::error& why);

  /// The call waits on, unless it was refused meanwhile or does not outlast the
  /// failure `why`.
  void wait_on(call& x, const caf::error& why);

  /// If it was the last call and a stake is being entered, the process waits
  /// for that for at most `limit` before it exits.
  void answer(call& x, caf::expected<grant> what, duration limit = overtime);

  lease_impl::base* self_;
  record_calls& record_calls_;
  lines& lines_;
  readers& readers_;
  const lease_options& options_;
  std::map<line_claim, queue_ptr> queues_;
  std::map<std::uint64_t, call> calls_;
  /// The ticket and the ID of each call.
  std::set<std::pair<std::uint64_t, std::uint64_t>> tickets_;
  /// The ID of the call for the ticket of each attempt in flight.
  std::unordered_map<std::uint64_t, std::uint64_t> attempts_;
  std::uint64_t last_id_ = 0;
  alarms<std::uint64_t> deadlines_;
};

} // namespace leasehold::internal
