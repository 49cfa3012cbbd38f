// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_store.hpp"

#include "leasehold/backend/history_text.hpp"
#include "leasehold/postgres/postgres_pinned_store.hpp"
#include "leasehold/postgres/postgres_sequence.hpp"
#include "leasehold/sql/batch_store.hpp"
#include "leasehold/support/lent_call.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

// States over 64 KiB are sent alone, because they gain nothing from sharing a
// commit.
constexpr chunk_limits limits{256, std::size_t{1024} * 1024,
                              std::size_t{64} * 1024};

// A read locks nothing, so it can cover many more rows than a write.
constexpr auto max_read_rows = 16 * 1024;

/// The operation that a result row is for.
std::size_t index_at(const indexes& chunk, const postgres_rows& row) {
  return chunk[static_cast<std::size_t>(row.integer("ord") - 1)];
}

/// Whether the previous holder released this granted lease after a success, or
/// with a reason such as a handover. If so, `retake`, the fast statement for
/// acquiring released leases, would probably have made the grant too.
bool follows_release(const outcome& got) {
  auto& before = got.previous;
  return got.ok()
         && (is_success(before.exit, before.reason)
             || before.reason != release_reason::none);
}

class postgres_store : public batch_store,
                       public digest_source,
                       public lendable_store {
public:
  explicit postgres_store(const postgres_options& options)
    : batch_store("PostgreSQL", limits, options.connection.timeout,
                  options.max_state_bytes),
      options_(options), sql_(options_, deadline_), sequence_(sql_, options_) {
    // nop
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    if (!options_.notify)
      return nullptr;
    return make_postgres_listener(options_, std::move(tell));
  }

  std::optional<std::vector<digest>>
  digests(std::span<const std::string> bounds) override {
    start_call();
    binary_array lows{pg_type::text};
    binary_array highs{pg_type::text};
    for (std::size_t i = 1; i < bounds.size(); ++i) {
      lows.add(std::string_view{bounds[i - 1]});
      highs.add(std::string_view{bounds[i]});
    }
    auto res = sql_.run("digests", {lows.finish(), highs.finish()});
    if (!res.ok())
      return std::nullopt;
    std::vector<digest> result(lows.size());
    for (auto row = res.rows(); row.next();)
      result.at(static_cast<std::size_t>(row.integer("ord") - 1))
        = {row.integer("count"), row.integer("sum")};
    return result;
  }

  postgres_connection& connection() noexcept {
    return sql_.connection();
  }

private:
  backend::failure without_past_runs() const override {
    return sql_.is_shared() ? shared_table(options_) : backend::failure{};
  }

  backend::failure prepare_counter() override {
    return sequence_.prepare();
  }

  // -- parameters -------------------------------------------------------------

  /// One field of each operation, as a parameter.
  template <class Field>
  binary_array array_of(const indexes& chunk, pg_type type,
                        Field operation::*field) const {
    binary_array result{type};
    for (auto i : chunk)
      result.add(ops_[i].*field);
    return result;
  }

  /// Runs a statement whose parameters start with work ID and holder.
  template <class... Values>
  reply run_on(const indexes& chunk, std::string_view call,
               Values&&... values) {
    auto work_ids = array_of(chunk, pg_type::text, &operation::work_id);
    auto holder_ids = array_of(chunk, pg_type::text, &operation::holder_id);
    return sql_.run_batch(call, {work_ids, holder_ids, values...});
  }

  binary_array tokens_of(const indexes& chunk) const {
    binary_array result{pg_type::bigint};
    for (auto i : chunk)
      result.add(token_of(i));
    return result;
  }

  binary_array notes_of(const indexes& chunk) const {
    return array_of(chunk, pg_type::text, &operation::note);
  }

  // -- acquiring --------------------------------------------------------------

  indexes without_held(indexes all) override {
    omissions no_grants;
    for (auto some : all | std::views::chunk(max_read_rows)) {
      const indexes part{std::from_range, some};
      auto res = run_on(part, "held",
                        array_of(part, pg_type::bigint, &operation::request));
      if (res.ok())
        read_claims(part, res, no_grants);
      // An error that one row caused is ignored here. The acquire statements
      // that follow meet it again, and fail only that row's operation.
      else if (auto fault = sql_.fault_of(res); !fault.bad_row)
        fail(part, fault.why);
    }
    return unanswered(all);
  }

  statement_fault read_past_runs(const indexes& chunk) override {
    auto work_ids = array_of(chunk, pg_type::text, &operation::work_id);
    auto res = sql_.run_batch("past_runs", {work_ids});
    if (!res.ok())
      return sql_.fault_of(res);
    for (auto row = res.rows(); row.next();)
      decide_due(index_at(chunk, row), row);
    return {};
  }

  /// Runs an acquire statement, whose parameters start with work ID, holder,
  /// ttl and request ID.
  template <class... Values>
  reply run_claim(const indexes& chunk, std::string_view name,
                  Values&&... values) {
    binary_array ttls{pg_type::bigint};
    for (auto i : chunk)
      ttls.add(std::int64_t{ops_[i].ttl.count()});
    auto requests = array_of(chunk, pg_type::bigint, &operation::request);
    auto call = std::string{name} + flags_of(chunk);
    return chunk.size() == 1
             ? run_on(chunk, call, ttls, requests, values...)
             : run_on(chunk, call, ttls, requests, values...,
                      binary_bigint(inline_state_limit(ops_, chunk)));
  }

  reply claim_with_details(const indexes& chunk) {
    binary_array schedules{pg_type::bigint};
    binary_array versions{pg_type::bigint};
    for (auto i : chunk) {
      schedules.add(ops_[i].due.schedule);
      if (has_due_rule(ops_[i]))
        versions.add(versions_[i]);
      else
        versions.add_null();
    }
    return run_claim(chunk, "acquire extended",
                     array_of(chunk, pg_type::text, &operation::contact),
                     schedules, versions);
  }

  statement_fault claim(const indexes& chunk, bool is_first_attempt,
                        omissions& incomplete) override {
    auto has_rule = std::ranges::any_of(
      chunk, [this](auto i) { return has_due_rule(ops_[i]); });
    auto is_plain = !has_rule && std::ranges::all_of(chunk, [this](auto i) {
      return ops_[i].contact.empty();
    });
    // Most locks leave no record, and runs do, so each kind has its own guess.
    auto& expects_released = expects_released_.at(
      ops_[chunk.front()].reason == release_reason::unused ? 1 : 0);
    auto retakes = is_first_attempt && !has_rule && expects_released;
    auto res = retakes ? retake(chunk, incomplete)
                       : claim_any(chunk, is_plain, incomplete);
    if (!res.ok())
      return sql_.fault_of(res, op_kind::acquire);
    if (is_first_attempt)
      expects_released = std::ranges::all_of(
        chunk, [this](auto i) { return follows_release(results_[i]); });
    return {};
  }

  reply retake(const indexes& chunk, omissions& incomplete) {
    auto res = run_claim(chunk, "retake",
                         array_of(chunk, pg_type::text, &operation::contact));
    for (auto row = res.rows(); res.ok() && row.next();) {
      auto i = index_at(chunk, row);
      auto& result = results_[i];
      result.now_us = row.timestamp("now");
      result.number = row.integer("fencing_token");
      result.expires_us = result.now_us + ops_[i].ttl.count();
      note_grant(result.number, false);
      read_predecessor(i, row, incomplete);
    }
    return res;
  }

  reply claim_any(const indexes& chunk, bool is_plain, omissions& incomplete) {
    auto res
      = is_plain ? run_claim(chunk, "acquire") : claim_with_details(chunk);
    if (res.ok() && read_claims(chunk, res, incomplete) == 0
        && chunk.size() == 1)
      return sql_.run("await_first", {ops_[chunk.front()].work_id});
    return res;
  }

  void note_grant(std::int64_t number, bool is_ahead_of_sequence) {
    sequence_.note_grant(number, is_ahead_of_sequence);
    note_flush();
  }

  void read_predecessor(std::size_t i, const postgres_rows& row,
                        omissions& incomplete) {
    results_[i].free_since_us = row.timestamp("free_since");
    if (auto bytes = read_prior(row, results_[i].previous))
      incomplete.emplace_back(i, bytes);
  }

  void after_claims(const indexes& chunk) override {
    for (auto i : chunk)
      if (results_[i].ok())
        if (auto why
            = sequence_.redraw_if_low(ops_[i].work_id, results_[i].number);
            !why.ok())
          fail({i}, why);
  }

  /// Reads the answers to acquires, and returns their number. There is no
  /// answer for a lease that someone else acquired between the statement's read
  /// and its write.
  std::size_t read_claims(const indexes& chunk, const reply& res,
                          omissions& incomplete) {
    constexpr int repeated = 0;
    constexpr int held = 2;
    constexpr int ahead_of_sequence = 3;
    constexpr int retired = 4;
    auto row = res.rows();
    while (row.next()) {
      auto pos = index_of(chunk, row.bytes("work_id"));
      if (!pos)
        continue;
      auto answer = row.integer("answer");
      auto& result = results_[*pos];
      result.now_us = row.timestamp("now");
      result.number = row.integer("fencing_token");
      result.expires_us = row.timestamp("expires_at");
      if (answer == retired) {
        result = refuse_retired(result.number,
                                std::string{row.bytes("prev_holder_id")},
                                result.now_us);
        continue;
      }
      if (answer == held) {
        result.code = ec::lease_held;
        result.holder_id = row.bytes("prev_holder_id");
        if (result.expires_us < result.now_us)
          result.expires_us = result.now_us + open_transaction_us;
        if (row.is_null("expires_at") || row.is_null("prev_holder_id"))
          fail({*pos},
               incomplete_record(
                 "PostgreSQL", options_.table, ops_[*pos].work_id,
                 row.is_null("expires_at") ? "expires_at" : "holder_id"));
        continue;
      }
      if (answer == repeated)
        repeats_.push_back(*pos);
      else
        note_grant(result.number, answer == ahead_of_sequence);
      read_predecessor(*pos, row, incomplete);
    }
    return row.size();
  }

  // -- changing ---------------------------------------------------------------

  statement_fault change(op_kind kind, const indexes& chunk) override {
    if (kind != op_kind::renew || chunk.size() < least_alike
        || !are_alike(chunk))
      return change_each(kind, chunk);
    auto& first = ops_[chunk.front()];
    auto work_ids = array_of(chunk, pg_type::text, &operation::work_id);
    auto tokens = tokens_of(chunk);
    binary_array ttl{pg_type::interval};
    ttl.add(first.ttl);
    auto res
      = sql_.run("renew_alike", {work_ids, tokens, first.holder_id, ttl});
    if (!res.ok())
      return sql_.fault_of(res, kind);
    auto row = res.first_row();
    auto found = static_cast<std::size_t>(row.integer("found"));
    auto now = row.timestamp("now");
    if (found == chunk.size()
        && row.timestamp("expires_at") == now + first.ttl.count())
      confirm_renewals(chunk, now);
    else
      finish_renewals(chunk, found, change_each(kind, chunk));
    return {};
  }

  statement_fault change_each(op_kind kind, const indexes& chunk) {
    auto defers = kind == op_kind::release && may_defer_flush(chunk);
    auto res = kind == op_kind::release ? run_release(chunk, defers)
                                        : run_change(kind, chunk);
    if (!res.ok())
      return sql_.fault_of(res, kind);
    if (unflushed_.empty())
      unflushed_session_ = sql_.connection().sessions();
    auto row = res.rows();
    while (row.next()) {
      auto i = index_at(chunk, row);
      auto& result = results_[i];
      result.number = ops_[i].number;
      result.expires_us = row.timestamp("expires_at");
      result.now_us = row.timestamp("now");
      if (defers)
        unflushed_.push_back(i);
    }
    if (row.size() < chunk.size()) {
      auto skipped = chunk;
      std::erase_if(skipped,
                    [this](auto i) { return results_[i].now_us != 0; });
      explain_skipped(skipped);
    }
    return {};
  }

  reply run_release(const indexes& chunk, bool defers_flush) {
    binary_array modes{pg_type::text};
    binary_array flags{pg_type::bigint};
    binary_array reasons{pg_type::text};
    for (auto i : chunk) {
      modes.add(std::string_view{to_string(ops_[i].exit)});
      if (ops_[i].reason == release_reason::none)
        reasons.add_null();
      else
        reasons.add(std::string_view{to_string(ops_[i].reason)});
      // Flag 1 notifies waiters, which is needless if this call acquires the
      // lease again. Flag 2 clears the state.
      flags.add(std::int64_t{(is_acquired_next(ops_[i]) ? 0 : 1)
                             + (ops_[i].clears_state ? 2 : 0)});
    }
    std::string call = defers_flush ? "release unflushed" : "release";
    if (std::ranges::all_of(
          chunk, [this](auto i) { return ops_[i].standing.empty(); }))
      return run_on(chunk, call, tokens_of(chunk), modes, flags, reasons,
                    notes_of(chunk));
    return run_on(chunk, call + " standing", tokens_of(chunk), modes, flags,
                  reasons, notes_of(chunk),
                  array_of(chunk, pg_type::text, &operation::standing));
  }

  reply run_change(op_kind kind, const indexes& chunk) {
    auto tokens = tokens_of(chunk);
    if (kind == op_kind::forget)
      return run_on(chunk, "forget", tokens);
    binary_array ttls{pg_type::interval};
    for (auto i : chunk)
      ttls.add(kind == op_kind::fence ? reach_of_fence(ops_[i]) : ops_[i].ttl);
    if (kind == op_kind::fence)
      return run_on(chunk, "fence", tokens, ttls, notes_of(chunk));
    if (kind == op_kind::renew)
      return run_on(chunk, "renew", tokens, ttls);
    binary_array states{pg_type::bytes};
    for (auto i : chunk) {
      auto& op = ops_[i];
      if (op.state && !op.state->empty())
        states.add(std::string_view{*op.state});
      else
        states.add_null();
    }
    return run_on(chunk, "checkpoint", tokens, ttls,
                  array_of(chunk, pg_type::bigint, &operation::sequence),
                  states);
  }

  statement_fault rewrite(const indexes& chunk, std::size_t& found) override {
    binary_array released{pg_type::bigint};
    for (auto i : chunk)
      released.add(std::int64_t{ops_[i].kind == op_kind::release});
    auto res = run_on(chunk, "rewrite", tokens_of(chunk), released);
    if (!res.ok())
      return sql_.fault_of(res, op_kind::renew);
    found = res.rows().size();
    return {};
  }

  statement_fault annotate(const indexes& chunk) override {
    if (sql_.is_shared())
      return {};
    auto res = run_on(chunk, "annotate", tokens_of(chunk), notes_of(chunk),
                      array_of(chunk, pg_type::text, &operation::standing));
    return res.ok() ? statement_fault{} : sql_.fault_of(res, op_kind::renew);
  }

  /// Finds out why the statement skipped these operations: the token is
  /// superseded, the lease is over, or a release had already succeeded.
  void explain_skipped(const indexes& chunk) {
    auto res
      = run_on(chunk, "read", tokens_of(chunk), binary_bigint(no_states));
    if (!res.ok())
      return fail(chunk, sql_.fault_of(res).why);
    auto row = res.first_row();
    assume_fenced(chunk, row.timestamp("now"));
    while (row.next()) {
      auto i = index_at(chunk, row);
      auto& op = ops_[i];
      if (op.kind == op_kind::forget) {
        catch_up_and_forget(i);
        continue;
      }
      auto is_done
        = op.is_repeat && row.bytes("exit_mode") == to_string(op.exit);
      if (is_done)
        repeats_.push_back(i);
      results_[i].code = is_done ? ec::none : ec::lease_expired;
      results_[i].number = op.number;
      results_[i].expires_us = row.timestamp("expires_at");
    }
  }

  backend::failure set_back_again() const {
    return {ec::store_failed, ec::none,
            "PostgreSQL: the sequence of table " + options_.table.plain()
              + " stays behind its rows, so deleting them would let tokens go "
                "back; run "
              + apply_command(options_.display)};
  }

  /// Deletes a row whose token is above the sequence, after advancing the
  /// sequence past it.
  void catch_up_and_forget(std::size_t i) {
    if (auto why = is_second_forget_ ? set_back_again()
                                     : sequence_.catch_up(ops_[i].number);
        !why.ok())
      return fail({i}, why);
    is_second_forget_ = true;
    results_[i] = {};
    isolate(op_kind::forget, {i}, change(op_kind::forget, {i}));
    is_second_forget_ = false;
  }

  /// Whether a release may commit without waiting for the disk, because the
  /// commit of the acquire that follows will flush both. That is unsafe behind
  /// a connection pooler, which could send the acquire to another server
  /// unnoticed.
  bool may_defer_flush(const indexes& releases) {
    return releases.size() == 1 && is_acquired_next(ops_[releases.front()])
           && !sql_.connection().is_pooled()
           && sql_.connection().sessions() > 0;
  }

  /// Notes that a commit has also flushed the earlier releases to disk. This is
  /// true only if they ran in the same session, because after a reconnect the
  /// server may have crashed and lost them.
  void note_flush() {
    if (sql_.connection().sessions() == unflushed_session_)
      unflushed_.clear();
  }

  /// Waits until the releases that were committed without a flush are on disk,
  /// unless the commit of a later acquire has already flushed them.
  void finish() override {
    if (unflushed_.empty())
      return;
    backend::failure why{
      ec::none, ec::none,
      "PostgreSQL: the connection was lost before the release was "
      "known to be on disk"};
    if (auto res = sql_.run("flush", {}); res.ok())
      note_flush();
    else
      why = sql_.fault_of(res).why;
    why.code = ec::unknown_outcome;
    fail(std::exchange(unflushed_, {}), why);
  }

  backend::failure sweep_page(const sweep_query& query,
                              sweep_progress& progress) override {
    auto retention = binary_bigint(query.retention.count());
    auto include_expired = binary_bigint(query.include_expired ? 1 : 0);
    auto limit = binary_bigint(sweep_page_rows);
    for (auto has_caught_up = false;; has_caught_up = true) {
      auto res = sql_.run("sweep",
                          {progress.cursor, retention, include_expired, limit});
      if (!res.ok())
        return sql_.fault_of(res, op_kind::forget).why;
      auto row = res.first_row();
      auto found = row.integer("found");
      auto deleted = row.integer("deleted");
      progress.deleted += static_cast<std::uint64_t>(deleted);
      if (deleted == found) {
        progress.cursor = row.bytes("work_id");
        progress.is_done = found < sweep_page_rows;
        return {};
      }
      // The statement has kept the rows whose tokens are above the sequence,
      // because those tokens could be issued again. So the sequence is
      // advanced, and the page is swept once more.
      if (auto why = has_caught_up ? set_back_again() : sequence_.catch_up(0);
          !why.ok())
        return why;
    }
  }

  // -- reading ----------------------------------------------------------------

  matches find(const indexes& chunk, std::int64_t inline_limit) override {
    matches result;
    auto res
      = run_on(chunk, "read", tokens_of(chunk), binary_bigint(inline_limit));
    if (!res.ok())
      return {sql_.fault_of(res)};
    auto row = res.first_row();
    result.is_replica = row.integer("is_replica") != 0;
    result.now_us = row.timestamp("now");
    result.rows.reserve(chunk.size());
    while (row.next()) {
      auto& found = result.rows.emplace_back();
      found.index = index_at(chunk, row);
      found.expires_us = row.timestamp("expires_at");
      found.omitted_bytes = read_prior(row, found.previous);
    }
    return result;
  }

  std::optional<indexes> find_locked(const indexes& chunk) override {
    auto work_ids = array_of(chunk, pg_type::text, &operation::work_id);
    auto res = sql_.run("locked", {work_ids});
    if (!res.ok())
      return std::nullopt;
    indexes locked;
    for (auto row = res.rows(); row.next();)
      locked.push_back(index_at(chunk, row));
    return locked;
  }

  backend::failure leave_replica() override {
    sql_.connection().drop();
    return {
      ec::unavailable, ec::none,
      "PostgreSQL: the server is a replica, which may be behind; name its "
      "primary, or several servers and target_session_attrs=read-write"};
  }

  listing list_page(const list_query& query, const std::string& from,
                    bool inclusive, std::size_t limit,
                    std::int64_t inline_limit) override {
    auto count = binary_bigint(static_cast<std::int64_t>(limit));
    auto size = binary_bigint(inline_limit);
    auto first = binary_bigint(inclusive ? 1 : 0);
    auto end = end_of(query);
    auto call = list_call(query);
    auto res = end.empty()
                 ? sql_.run(call, {from, count, size, first})
                 : sql_.run(call + " bounded", {from, count, size, first, end});
    if (!res.ok())
      return result_of<listing>(sql_.fault_of(res).why);
    listing result;
    auto row = res.first_row();
    result.now_us = row.timestamp("now");
    result.is_replica = row.integer("is_replica") != 0;
    result.rows.reserve(row.size());
    // An empty page still has one row, which carries the time and a null work
    // ID.
    for (auto more = !row.is_null("work_id"); more; more = row.next()) {
      auto& listed = result.rows.emplace_back(read_row(row, query));
      if (listed.history && !row.is_null("line_note")) {
        auto newest = stored_entry_of(listed);
        newest.note = row.bytes("line_note");
        newest.reason = row.bytes("reason");
        listed.history = to_text(newest).append(*listed.history);
      }
    }
    return result;
  }

  changes list_changes(const change_query& query) override {
    auto end = end_of({.prefix = query.prefix});
    auto since = binary_bigint(query.since_us);
    auto known = binary_bigint(query.digest);
    auto res = sql_.run("changes", {query.prefix, end, since, known});
    if (!res.ok())
      return {result_of<listing>(sql_.fault_of(res).why)};
    changes result;
    auto header = res.first_row();
    result.recent.now_us = header.timestamp("now");
    result.recent.is_replica = header.integer("is_replica") != 0;
    read_changes(res.rows(), result);
    return result;
  }

  const postgres_options options_;
  postgres_statements sql_;
  postgres_sequence sequence_;

  /// Releases of the call in progress that may not be on disk yet.
  indexes unflushed_;
  int unflushed_session_ = 0;
  bool is_second_forget_ = false;

  /// Whether every acquire of the last batch got a lease that its previous
  /// holder had released after a success or with a reason. The next batch then
  /// first tries `retake`, the fast statement for released leases. The first
  /// entry is for runs, and the second for other grants.
  std::array<bool, 2> expects_released_{};
};

} // namespace

backend::store_ptr make_postgres_store(const postgres_options& options) {
  return std::make_unique<postgres_pinned_store<postgres_store>>(options);
}

postgres_connection& postgres_connection_of(backend::store& session) {
  return dynamic_cast<postgres_store&>(session).connection();
}

} // namespace leasehold::internal
