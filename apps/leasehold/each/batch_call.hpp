// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/each/line_round.hpp"
#include "leasehold/protocol/private_messages.hpp"
#include "leasehold/unit/next_run.hpp"
#include "leasehold/work_result.hpp"

#include <deque>
#include <optional>
#include <string>

namespace leasehold::app {

/// The call for the unit NAME/, which finds the times for which the lines run.
/// That unit is an ordinary run with `--every` or `--once`, so the planner
/// chooses them. This class adds what no single run needs: the lines also run
/// while another process holds the unit, and after it has succeeded.
///
/// It makes no call itself, and is for one thread.
class batch_call {
public:
  /// What the program has to do for the call; at most one of the two.
  struct step {
    /// Lists `query()` after this time, for `on_record`.
    std::optional<duration> read_after = {};
    /// Asks the RUNNER, for `on_grant` and `on_report`.
    internal::run_spec_ptr ask = {};
  };

  /// `digest` is that of the lines.
  batch_call(std::string work_id, internal::run_spec spec,
             std::uint64_t digest);

  /// Returns each step once.
  step take_step();

  backend::list_query query() const;

  /// `own_time` is the time of this machine when the answer had come.
  void on_record(const backend::listing& got, internal::store_time own_time);

  /// Returns the round for which this process now holds the unit.
  line_round& on_grant(const run_info& info, internal::sequel then);

  void on_report(const internal::run_report& got);

  /// One for each due time, in the order in which they are to run. The call
  /// only appends to them.
  std::deque<line_round>& rounds() {
    return rounds_;
  }

  const std::deque<line_round>& rounds() const {
    return rounds_;
  }

  /// Whether no step and no round will follow.
  bool is_over() const {
    return is_over_;
  }

  /// The refusal that has ended the call, if no line may run after it.
  const std::optional<internal::failure>& refusal() const {
    return refusal_;
  }

  bool runs_all_missed() const;

private:
  internal::when::each_period* offer();

  void stand_by(const internal::unit_facts& facts);
  void work_apart(const internal::unit_facts& facts);
  void after_refusal(const internal::unit_facts& facts, internal::failure why);
  line_round* round_despite(const internal::unit_past& past,
                            internal::store_time now, internal::failure why);
  line_round& round_for(std::optional<internal::store_time> due,
                        const std::string& stored_calendar = {});
  void end(internal::failure why);

  const std::string work_id_;
  internal::run_spec spec_;
  const std::uint64_t digest_;
  std::deque<line_round> rounds_;
  step next_{.read_after = duration::zero()};

  /// The round of the present attempt, once that has its grant.
  line_round* granted_ = nullptr;
  /// The refusal of the last attempt, until the record has been read.
  std::optional<internal::failure> unexplained_;
  /// The round of a time that is done, until it is known to have open lines.
  line_round* may_reopen_ = nullptr;
  /// The last run of the unit has not succeeded, though an earlier one has.
  bool is_unfinished_ = false;
  /// The present attempt repeats a success.
  bool is_reopening_ = false;
  /// When the lease of a holder with other work was first seen to end.
  std::optional<std::int64_t> expiry_seen_;

  bool is_over_ = false;
  std::optional<internal::failure> refusal_;
};

} // namespace leasehold::app
