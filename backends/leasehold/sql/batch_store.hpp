// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/chunks.hpp"
#include "leasehold/backend/fleet_mirror.hpp"
#include "leasehold/session/replica_reconnect.hpp"
#include "leasehold/session/store_call.hpp"
#include "leasehold/sql/columns.hpp"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

/// The batch engine of the SQL servers. It splits a call into chunks, keeps a
/// bad or locked row from failing the others, repeats claims that lost a race,
/// fetches large states, and pages through lists and sweeps. A subclass runs
/// the statements.
///
/// A *chunk* holds indexes into `ops_` and `results_`: operations of one kind
/// on distinct work IDs, in byte order, which is the order of row locks. The
/// acquires of a chunk all have the same `flags_of`.
class batch_store : public backend::store {
public:
  std::vector<outcome> execute(std::span<const operation> ops) override;

  listing list(const list_query& query) final;

  sweep_result sweep(const sweep_query& query) final;

protected:
  static constexpr std::int64_t sweep_page_rows = 500;

  /// Passed as `inline_limit`, the largest size of a state to return, this asks
  /// for no states at all.
  static constexpr std::int64_t no_states = -1;

  /// The time left that is reported for a lapsed lease whose row is still
  /// locked by its holder's transaction. Waiters ask again after this time.
  static constexpr std::int64_t open_transaction_us = 50'000;

  /// A record that matches the token of an operation.
  struct match {
    std::size_t index = 0;
    std::int64_t expires_us = 0;
    prior previous;
    /// The size of the state if it was left out for being over the inline
    /// limit; otherwise 0.
    std::int64_t omitted_bytes = 0;
  };

  /// For each state that was left out: the index of its operation, and its
  /// size.
  using omissions = std::vector<std::pair<std::size_t, std::int64_t>>;

  struct matches {
    statement_fault fault;
    std::int64_t now_us = 0;
    bool is_replica = false;
    std::vector<match> rows = {};
  };

  struct sweep_progress {
    /// The last work ID that was examined.
    std::string cursor;
    std::uint64_t deleted = 0;
    bool is_done = false;
  };

  /// `name` is the prefix of error messages, and must be a string literal.
  batch_store(std::string_view name, chunk_limits limits, duration timeout,
              std::size_t max_state_bytes);

  // -- hooks, which a subclass overrides --------------------------------------

  /// Runs before tokens are issued or records deleted.
  virtual backend::failure prepare_counter() {
    return {};
  }

  /// The error for an acquire that is to be granted only if the work is due, if
  /// the table is known to keep no times of past runs.
  virtual backend::failure without_past_runs() const {
    return {};
  }

  /// Reads the times of past runs, and calls `decide_due` for each operation,
  /// also for one whose record does not exist.
  virtual statement_fault read_past_runs(const indexes& chunk) = 0;

  /// May use a cheap read to refuse the acquires of leases that are held.
  /// Returns the acquires that are still unanswered.
  virtual indexes without_held(indexes all) {
    return all;
  }

  /// Answers acquires, except those that lose a race. Adds to `incomplete` the
  /// grants whose state is still to be fetched.
  virtual statement_fault claim(const indexes& chunk, bool is_first_attempt,
                                omissions& incomplete)
    = 0;

  /// Runs when a chunk of acquires has all its answers and states.
  virtual void after_claims(const indexes&) {
    // nop
  }

  /// Answers renew, checkpoint, release, forget and fence.
  virtual statement_fault change(op_kind kind, const indexes& chunk) = 0;

  /// Rewrites the matching records unchanged, so that a repeated request also
  /// waits for the server's replicas. Counts them in `found`. A record matches
  /// if it has the token `token_of(i)`, and is released if and only if
  /// operation `i` is a release.
  virtual statement_fault rewrite(const indexes& chunk, std::size_t& found) = 0;

  /// Stores the text of each `operation::annotate`, which describes a run for
  /// the history.
  virtual statement_fault annotate(const indexes& chunk) = 0;

  /// Reads the records whose token equals `token_of` their operation.
  virtual matches find(const indexes& chunk, std::int64_t inline_limit) = 0;

  /// Returns the operations whose rows another transaction has locked, or
  /// nothing after an error.
  virtual std::optional<indexes> find_locked(const indexes& chunk) = 0;

  /// Drops the connection to a replica, so that the next one may reach the
  /// primary. Returns the error to report.
  virtual backend::failure leave_replica() = 0;

  /// Runs after the last chunk of a call.
  virtual void finish() {
    // nop
  }

  /// Lists up to `limit` rows in byte order, with states of up to
  /// `inline_limit` bytes. It may return some rows beyond the range of `query`.
  virtual listing list_page(const list_query& query, const std::string& from,
                            bool inclusive, std::size_t limit,
                            std::int64_t inline_limit)
    = 0;

  virtual changes list_changes(const change_query& query) = 0;

  /// Deletes up to `sweep_page_rows` records after the cursor.
  virtual backend::failure sweep_page(const sweep_query& query,
                                      sweep_progress& progress)
    = 0;

  // -- helpers that the hooks may call ----------------------------------------

  /// Starts the time limit of a call.
  void start_call();

  void fail(const indexes& chunk, const backend::failure& why);

  /// Sets each result to `ec::fenced`, which remains the answer if the
  /// operation matches no record.
  void assume_fenced(const indexes& chunk, std::int64_t now_us);

  /// Fails the rows that caused `fault`, if any, and runs the others again: one
  /// lease must not be lost because of another.
  void isolate(op_kind kind, const indexes& chunk,
               const statement_fault& fault);

  /// Whether all operations of the chunk have the same holder and ttl. Only
  /// then can renewals take the fast path, a simpler SQL statement.
  bool are_alike(const indexes& chunk) const;

  /// Sets the results after the fast path has extended all leases of the chunk
  /// by their ttl from `now_us`.
  void confirm_renewals(const indexes& chunk, std::int64_t now_us);

  /// Sets the results after the fast path has renewed only `found` leases, and
  /// the general statement has then ended with `fault`.
  void finish_renewals(const indexes& chunk, std::size_t found,
                       const statement_fault& fault);

  /// The acquires that have no answer yet.
  indexes unanswered(const indexes& chunk) const;

  /// The fencing token that an operation carries, or was just granted.
  std::int64_t token_of(std::size_t i) const;

  /// Binary search in indexes that are in byte order of their work IDs.
  std::optional<std::size_t> index_of(const indexes& sorted,
                                      std::string_view work_id) const;

  /// Whether the next operation on the work ID of `op` in this call is an
  /// acquire.
  bool is_acquired_next(const operation& op) const;

  /// Checks the conditions of acquire `i`, such as that the work is due.
  /// Refuses the acquire, or saves in `versions_` which version of the record
  /// it may claim. `row` comes from the SQL statement `past_runs`.
  template <class Row>
  void decide_due(std::size_t i, const Row& row) {
    auto& result = results_[i];
    result.now_us = row.timestamp("now");
    auto version = row.integer("version");
    auto is_held = version > 0 && row.timestamp("expires_at") >= result.now_us;
    versions_[i] = is_held ? 0 : version;
    if (!is_held) {
      past_runs past{row.timestamp("success_began_at"),
                     row.timestamp("success_ended_at"),
                     row.timestamp("attempted_at"), row.integer("schedule"),
                     row.bytes("exit_mode") == "retired"};
      if (past.is_retired && ops_[i].skips_retired)
        result
          = refuse_retired(std::abs(version),
                           std::string{row.bytes("holder_id")}, result.now_us);
      else if (auto answer
               = refuse_unless_due(ops_[i].due, past, result.now_us))
        result = std::move(*answer);
    } else if (!row.is_null("holder_id")
               && row.bytes("holder_id") != ops_[i].holder_id) {
      // Only other holders are refused here. The same holder may be repeating a
      // request, which `claim` detects.
      result.code = ec::lease_held;
      result.number = version;
      result.expires_us = row.timestamp("expires_at");
      result.holder_id = row.bytes("holder_id");
    }
  }

  /// The flags of the SQL templates for a chunk of acquires, each after a
  /// space.
  std::string flags_of(const indexes& chunk) const;

  // The state of the call in progress.
  call_deadline deadline_;
  std::span<const operation> ops_;
  std::vector<outcome> results_;
  /// A conditional acquire claims an existing record only if it still has this
  /// version.
  std::vector<std::int64_t> versions_;
  /// The operations that found the effect of their earlier attempt, and so
  /// wrote nothing. The hooks add them, for `confirm_repeats`.
  indexes repeats_;
  /// Whether the current chunk has several operations. If so, a subclass need
  /// not wait for a locked row, because `isolate` can run the others without
  /// it.
  bool can_isolate_ = false;

private:
  void run_kind(op_kind kind, indexes all);
  void run_chunk(op_kind kind, const indexes& chunk);
  void confirm_repeats();
  void acquire(const indexes& all);
  statement_fault refuse_undue(indexes& chunk);
  void read(const indexes& chunk);
  listing list_whole(const list_query& query);
  void fetch_state(std::size_t i, std::int64_t bytes);
  outcome to_outcome(match&& row, std::int64_t now_us) const;

  const std::string_view name_;
  const chunk_limits limits_;
  const duration timeout_;
  const std::size_t max_state_bytes_;
  fleet_mirror mirror_;
  replica_reconnect reconnect_;

  /// The next operation on each work ID of the call in progress, if any.
  const indexes* next_part_ = nullptr;
};

} // namespace leasehold::internal
