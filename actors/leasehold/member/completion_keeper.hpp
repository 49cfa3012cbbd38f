// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/member/planner.hpp"

#include <tuple>

namespace leasehold::fleet {

/// Keeps the record that says for which due times this pool is complete. Each
/// member publishes what its planner has read anyway, and any member may write
/// what they all have found.
class completion_keeper {
public:
  completion_keeper(port& io, const dispatcher& permits, planner& plans,
                    const member_settings& how);

  /// Sets `self.completion`, and brings the record up to date.
  /// @pre The rest of `self` is up to date.
  void on_poll(const snapshot& got, member& self, bool is_list_in_doubt);

  /// The pool ends. If all its units have retired, `finish` has work to do.
  void prepare_end();

  /// Records that the work is over, unless another member has work left. Call
  /// it once the member record `own_id` is gone. Of members that end at the
  /// same time, at least one then finds itself alone.
  void finish(const std::string& own_id);

  bool is_busy() const {
    return is_calling_ || owes_end_;
  }

private:
  using store_time = internal::store_time;

  bool is_over() const;

  /// What this member has found. Only the times that `stored` leaves open are
  /// searched for gaps.
  completion own_completion(const completion& stored, store_time now,
                            bool is_followed);

  /// Keeps `other_lists_` up to date.
  void note_other_lists(const view& all, const member& self);

  /// The record that follows from the members in `all` and from `self`.
  pool_record next_record(const std::optional<pool_record>& stored,
                          const view& all, const member& self) const;

  void write(pool_record record);

  port& io_;
  const dispatcher& permits_;
  planner& planner_;
  const member_settings& how_;
  std::optional<pool_record> stored_;
  /// What `member::completion` was last worked out from.
  std::tuple<std::uint64_t, std::uint64_t, std::int64_t, std::int64_t, bool>
    inputs_;
  /// By `member::digest`: a member with other units than this one, and when it
  /// was last seen. It counts for a while, since it may only be restarting.
  std::map<std::uint64_t, std::pair<member, moment>> other_lists_;
  bool is_list_in_doubt_ = false;
  /// How many polls in a row have found the record out of date.
  int outdated_polls_ = 0;
  moment write_at_ = long_ago;
  bool is_calling_ = false;
  bool owes_end_ = false;
};

} // namespace leasehold::fleet
