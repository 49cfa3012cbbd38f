// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_store.hpp"

#include "leasehold/backend/digests.hpp"
#include "leasehold/backend/run_lines.hpp"
#include "leasehold/postgres/binary.hpp"
#include "leasehold/postgres/postgres_sql.hpp"
#include "leasehold/sql/batch_store.hpp"
#include "leasehold/sql/history_sql.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

// States over 64 KiB gain nothing from sharing a commit.
constexpr chunk_limits limits{256, std::size_t{1024} * 1024,
                              std::size_t{64} * 1024};

// A read locks nothing, so it can be much larger.
constexpr auto max_read_rows = std::size_t{16} * 1024;

/// The operation whose position in `chunk`, from 1, is in the first column.
std::size_t index_at(const indexes& chunk, const result_view& view, int row) {
  return chunk[static_cast<std::size_t>(view.integer(row, 0) - 1)];
}

bool lacks_own_column(const reply& res) {
  return res.sqlstate == "42703"
         && std::any_of(own_columns.begin(), own_columns.end(), [&](auto x) {
              return res.message.find(x) != std::string::npos;
            });
}

class postgres_store final : public batch_store, public digest_source {
public:
  explicit postgres_store(const postgres_options& options)
    : batch_store("PostgreSQL", limits, options.connection.timeout,
                  options.max_state_bytes),
      options_(options), connection_(options.connection),
      sql_(options, true, format_, {}) {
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
    auto res = run(sql_.digests, {lows.finish(), highs.finish()});
    if (!res.ok())
      return std::nullopt;
    std::vector<digest> result(lows.size());
    result_view view{res.result.get()};
    for (int r = 0; r < view.rows(); ++r)
      result.at(static_cast<std::size_t>(view.integer(r, 0) - 1))
        = {view.integer(r, 1), view.integer(r, 2)};
    return result;
  }

private:
  // -- statements -------------------------------------------------------------

  void rewrite_statements() {
    sql_ = {options_, has_own_columns_, format_, sequence_};
  }

  void look_for_upgrade() override {
    auto res = run(sql_.columns, {});
    if (!res.ok())
      return;
    result_view view{res.result.get()};
    std::set<std::string_view> found;
    for (int r = 0; r < view.rows(); ++r)
      found.insert(view.bytes(r, 0));
    auto has_all = [&](const std::vector<expected_column>& wanted) {
      return std::all_of(wanted.begin(), wanted.end(),
                         [&](auto x) { return found.contains(x.name); });
    };
    auto had
      = std::array{has_own_columns_, format_.has_details, format_.has_history};
    has_own_columns_ = std::all_of(own_columns.begin(), own_columns.end(),
                                   [&](auto x) { return found.contains(x); });
    format_.has_details = has_all(detail_columns(dialect::postgres));
    format_.has_history
      = format_.has_details && has_all(history_columns(dialect::postgres));
    if (had
        != std::array{has_own_columns_, format_.has_details,
                      format_.has_history})
      rewrite_statements();
  }

  failure outdated() const override {
    return outdated_table(options_, !has_own_columns_);
  }

  reply run(const prepared_statement& stmt, const parameters& params) {
    auto send
      = [&] { return connection_.run(stmt, params.all(), deadline_.end()); };
    return deadline_.run(send, [this](const reply& res) {
      if (has_own_columns_ && lacks_own_column(res)) {
        has_own_columns_ = false;
        rewrite_statements(); // also changes `stmt`
        return true;
      }
      if (res.sqlstate == "42703" && format_.note_missing(res.message)) {
        rewrite_statements();
        look_for_upgrade(); // to learn what else is missing
        return true;
      }
      auto fault = fault_of(res);
      if (fault.reconnect)
        connection_.drop();
      return fault.retry;
    });
  }

  reply run(const batch_statement& stmt, const parameters& params) {
    return run(params.is_single() ? stmt.one : stmt.many, params);
  }

  statement_fault fault_of(const reply& res,
                           op_kind kind = op_kind::read) const {
    auto fault = explain_fault(res, options_, kind != op_kind::read);
    if (res.sqlstate == "22003"
        && (kind == op_kind::acquire || kind == op_kind::fence))
      fault.why
        = {ec::store_failed, ec::none,
           "PostgreSQL: token space exhausted: this lease has fencing_token "
             + std::to_string(std::numeric_limits<std::int64_t>::max())
             + ", which is the maximum; if it was set by accident, correct it "
               "in table "
             + options_.table.plain()
             + ", or delete the record with `leasehold forget`"};
    return fault;
  }

  /// One field of each operation, as a parameter.
  template <class Field>
  binary_array column(const indexes& chunk, pg_type type,
                      Field operation::*field) const {
    binary_array result{type};
    for (auto i : chunk)
      result.add(ops_[i].*field);
    return result;
  }

  /// Runs a statement whose parameters start with work ID and holder.
  template <class Statement, class... Values>
  reply run_on(const indexes& chunk, const Statement& stmt,
               Values&&... values) {
    auto work_ids = column(chunk, pg_type::text, &operation::work_id);
    auto holder_ids = column(chunk, pg_type::text, &operation::holder_id);
    return run(stmt, {work_ids, holder_ids, values...});
  }

  binary_array tokens_of(const indexes& chunk) const {
    binary_array result{pg_type::bigint};
    for (auto i : chunk)
      result.add(token_of(i));
    return result;
  }

  binary_array notes_of(const indexes& chunk) const {
    return column(chunk, pg_type::text, &operation::note);
  }

  // -- the sequence -----------------------------------------------------------

  /// Finds the sequence, once per session: a new session may be with another
  /// server, which has the rows but an old sequence.
  failure prepare_counter() override {
    auto res
      = deadline_.run([this] { return connection_.connect(deadline_.end()); });
    if (!res.ok())
      return fault_of(res).why;
    if (connection_.sessions() == prepared_session_)
      return {};
    auto issued = options_.issued.get();
    auto least = binary_bigint(issued);
    res = run(sql_.find_sequence, {least});
    if (!res.ok())
      return fault_of(res).why;
    prepared_session_ = connection_.sessions();
    has_caught_up_ = false;
    result_view view{res.result.get()};
    auto is_known = view.rows() == 1;
    std::string found{is_known ? view.bytes(0, 0) : std::string_view{}};
    if (found != sequence_) {
      // The session's prepared statements name the old one.
      if (!sequence_.empty())
        connection_.drop();
      sequence_ = std::move(found);
      rewrite_statements();
    }
    if (is_known && view.integer(0, 1) != 0)
      catch_up(issued);
    return {};
  }

  /// Advances the sequence to `number` and to the tokens of all rows. Returns
  /// whether it got that far.
  bool catch_up(std::int64_t number) {
    if (sequence_.empty())
      return true;
    auto least = binary_bigint(number);
    auto res = run(sql_.catch_up, {least});
    if (!res.ok())
      return false;
    has_caught_up_ = true;
    result_view view{res.result.get()};
    return view.integer(0, 0) >= view.integer(0, 1);
  }

  /// The tokens of one session grow, unless the sequence was set back.
  void note_token(std::int64_t number) {
    if (number >= implausible_token)
      return;
    is_behind_ = is_behind_ || number < highest_;
    highest_ = std::max(highest_, number);
    options_.issued.note(number);
  }

  failure sequence_behind() const {
    return {ec::store_failed, ec::none,
            "PostgreSQL: the sequence of table " + options_.table.plain()
              + " is far behind its rows, so deleting them would let tokens go "
                "back; run "
              + apply_command(options_.display)
              + ", as the owner of the sequence"};
  }

  // -- acquiring --------------------------------------------------------------

  indexes without_held(indexes all) override {
    indexes no_grants;
    for (std::size_t first = 0; first < all.size(); first += max_read_rows) {
      auto last = std::min(first + max_read_rows, all.size());
      indexes part{all.begin() + static_cast<std::ptrdiff_t>(first),
                   all.begin() + static_cast<std::ptrdiff_t>(last)};
      auto res = run_on(part, sql_.held,
                        column(part, pg_type::bigint, &operation::request));
      if (res.ok())
        read_claims(part, res, no_grants);
      // A bad row is left for the claims to isolate.
      else if (auto fault = fault_of(res); !fault.bad_row)
        fail(part, fault.why);
    }
    return unanswered(all);
  }

  statement_fault read_pasts(const indexes& chunk) override {
    auto work_ids = column(chunk, pg_type::text, &operation::work_id);
    auto res = run(sql_.pasts, {work_ids});
    if (!res.ok())
      return fault_of(res);
    result_view view{res.result.get()};
    for (int r = 0; r < view.rows(); ++r)
      decide_due(index_at(chunk, view, r), result_row{view, r});
    return {};
  }

  reply claim_with_details(const indexes& chunk, binary_array& ttls,
                           binary_array& requests) {
    binary_array schedules{pg_type::bigint};
    binary_array versions{pg_type::bigint};
    for (auto i : chunk) {
      schedules.add(ops_[i].due.schedule);
      if (has_due_rule(ops_[i]))
        versions.add(versions_[i]);
      else
        versions.add_null();
    }
    return run_on(chunk, sql_.acquire_with, ttls, requests,
                  column(chunk, pg_type::text, &operation::contact), schedules,
                  versions);
  }

  statement_fault claim(const indexes& chunk, bool is_first_attempt,
                        indexes& incomplete) override {
    auto is_single = chunk.size() == 1;
    auto is_plain = std::none_of(chunk.begin(), chunk.end(), [this](auto i) {
      return has_due_rule(ops_[i]) || !ops_[i].contact.empty();
    });
    auto retakes
      = is_plain && is_first_attempt && (is_single || expects_free_rows_);
    auto& stmt = retakes ? sql_.retake : sql_.acquire;
    binary_array ttls{pg_type::bigint};
    for (auto i : chunk)
      ttls.add(std::int64_t{ops_[i].ttl.count()});
    auto requests = column(chunk, pg_type::bigint, &operation::request);
    auto res = is_plain ? run_on(chunk, stmt, ttls, requests)
                        : claim_with_details(chunk, ttls, requests);
    if (res.ok()) {
      auto answers = read_claims(chunk, res, incomplete);
      if (is_first_attempt && !is_single)
        expects_free_rows_ = std::ranges::all_of(chunk, [this](auto i) {
          return results_[i].ok()
                 && results_[i].previous.exit != exit_mode::none;
        });
      if (retakes && answers > 0)
        unflushed_.clear();
      if (is_single && !retakes && answers == 0)
        res = run(sql_.await_first, {ops_[chunk.front()].work_id});
    }
    return res.ok() ? statement_fault{} : fault_of(res, op_kind::acquire);
  }

  void after_claims() override {
    if (std::exchange(is_behind_, false))
      catch_up(highest_);
  }

  /// Returns the number of answers. There is none for a lease that someone else
  /// claimed between the statement's read and its write.
  int read_claims(const indexes& chunk, const reply& res, indexes& incomplete) {
    constexpr int found_again = 0;
    constexpr int held = 2;
    constexpr int ahead_of_sequence = 3;
    result_view view{res.result.get()};
    for (int r = 0; r < view.rows(); ++r) {
      auto pos = index_of(chunk, view.bytes(r, 2));
      if (!pos)
        continue;
      auto& result = results_[*pos];
      result.now_us = view.timestamp(r, 1);
      result.number = view.integer(r, 3);
      result.expires_us = view.timestamp(r, 4);
      if (view.integer(r, 0) == held) {
        result.code = ec::lease_held;
        result.holder_id = view.bytes(r, 6);
        if (result.expires_us < result.now_us)
          result.expires_us = result.now_us + open_transaction_us;
        if (view.is_null(r, 4) || view.is_null(r, 6))
          fail({*pos}, incomplete_record(
                         "PostgreSQL", options_.table, ops_[*pos].work_id,
                         view.is_null(r, 4) ? "expires_at" : "holder_id"));
        continue;
      }
      if (view.integer(r, 0) == found_again)
        repeats_.push_back(*pos);
      else
        note_token(result.number);
      if (view.integer(r, 0) == ahead_of_sequence && !has_caught_up_)
        is_behind_ = true;
      result.free_since_us = view.timestamp(r, 9);
      result.previous.reason = reason_from_store(view.bytes(r, 10));
      if (!read_prior(result_row{view, r}, 5, result.previous))
        incomplete.push_back(*pos);
    }
    return view.rows();
  }

  // -- changing ---------------------------------------------------------------

  statement_fault change(op_kind kind, const indexes& chunk) override {
    if (kind != op_kind::renew || chunk.size() < least_alike
        || !are_alike(chunk))
      return change_each(kind, chunk);
    auto& first = ops_[chunk.front()];
    auto work_ids = column(chunk, pg_type::text, &operation::work_id);
    auto tokens = tokens_of(chunk);
    binary_array ttl{pg_type::interval};
    ttl.add(first.ttl);
    auto res = run(sql_.renew_alike, {work_ids, tokens, first.holder_id, ttl});
    if (!res.ok())
      return fault_of(res, kind);
    result_view view{res.result.get()};
    auto found = static_cast<std::size_t>(view.integer(0, 0));
    auto now = view.timestamp(0, 2);
    if (found == chunk.size()
        && view.timestamp(0, 1) == now + first.ttl.count())
      confirm_renewals(chunk, now);
    else
      finish_renewals(chunk, found, change_each(kind, chunk));
    return {};
  }

  statement_fault change_each(op_kind kind, const indexes& chunk) {
    auto res = run_change(kind, chunk);
    if (!res.ok())
      return fault_of(res, kind);
    result_view view{res.result.get()};
    for (int r = 0; r < view.rows(); ++r) {
      auto i = index_at(chunk, view, r);
      auto& result = results_[i];
      result.number = ops_[i].number;
      result.expires_us = view.timestamp(r, 1);
      result.now_us = view.timestamp(r, 2);
      if (kind == op_kind::release && chunk.size() == 1
          && is_acquired_next(ops_[i]))
        unflushed_.push_back(i);
    }
    if (static_cast<std::size_t>(view.rows()) < chunk.size()) {
      auto skipped = chunk;
      std::erase_if(skipped,
                    [this](auto i) { return results_[i].now_us != 0; });
      explain_skipped(skipped);
    }
    return {};
  }

  reply run_change(op_kind kind, const indexes& chunk) {
    auto tokens = tokens_of(chunk);
    if (kind == op_kind::forget)
      return run_on(chunk, sql_.forget, tokens);
    if (kind == op_kind::release) {
      binary_array modes{pg_type::text};
      binary_array told{pg_type::bigint};
      binary_array reasons{pg_type::text};
      for (auto i : chunk) {
        modes.add(std::string_view{to_string(ops_[i].exit)});
        if (ops_[i].reason == release_reason::none)
          reasons.add_null();
        else
          reasons.add(std::string_view{to_string(ops_[i].reason)});
        // Nobody needs to hear of a lease that this call takes again.
        if (is_acquired_next(ops_[i]))
          told.add(std::int64_t{chunk.size() == 1 ? -1 : 0});
        else
          told.add(std::int64_t{1});
      }
      return run_on(chunk, sql_.release, tokens, modes, told, reasons,
                    notes_of(chunk));
    }
    binary_array ttls{pg_type::interval};
    for (auto i : chunk)
      ttls.add(kind == op_kind::fence ? reach_of_fence(ops_[i]) : ops_[i].ttl);
    if (kind == op_kind::fence)
      return run_on(chunk, sql_.fence, tokens, ttls, notes_of(chunk));
    if (kind == op_kind::renew)
      return run_on(chunk, sql_.renew, tokens, ttls);
    binary_array states{pg_type::bytes};
    for (auto i : chunk) {
      auto& op = ops_[i];
      if (op.state && !op.state->empty())
        states.add(std::string_view{*op.state});
      else
        states.add_null();
    }
    return run_on(chunk, sql_.checkpoint, tokens, ttls,
                  column(chunk, pg_type::bigint, &operation::sequence), states);
  }

  statement_fault rewrite(const indexes& chunk, std::size_t& found) override {
    binary_array released{pg_type::bigint};
    for (auto i : chunk)
      released.add(std::int64_t{ops_[i].kind == op_kind::release});
    auto res = run_on(chunk, sql_.rewrite, tokens_of(chunk), released);
    if (!res.ok())
      return fault_of(res, op_kind::renew);
    found = static_cast<std::size_t>(result_view{res.result.get()}.rows());
    return {};
  }

  statement_fault annotate(const indexes& chunk) override {
    auto res = run_on(chunk, sql_.annotate, tokens_of(chunk), notes_of(chunk));
    return res.ok() ? statement_fault{} : fault_of(res, op_kind::renew);
  }

  /// An operation has no effect if its token is superseded, its lease is over,
  /// or it repeats a release that succeeded.
  void explain_skipped(const indexes& chunk) {
    auto res
      = run_on(chunk, sql_.read, tokens_of(chunk), binary_bigint(no_states));
    if (!res.ok())
      return fail(chunk, fault_of(res).why);
    result_view view{res.result.get()};
    assume_fenced(chunk, view.timestamp(0, 1));
    for (int r = 1; r < view.rows(); ++r) {
      auto i = index_at(chunk, view, r);
      auto& op = ops_[i];
      if (op.kind == op_kind::forget) {
        catch_up_and_forget(i);
        continue;
      }
      auto is_done = op.repeat && view.bytes(r, 6) == to_string(op.exit);
      if (is_done)
        repeats_.push_back(i);
      results_[i].code = is_done ? ec::none : ec::lease_expired;
      results_[i].number = op.number;
      results_[i].expires_us = view.timestamp(r, 1);
    }
  }

  /// Deletes a row whose token the sequence had not reached.
  void catch_up_and_forget(std::size_t i) {
    if (is_second_forget_ || !catch_up(ops_[i].number))
      return fail({i}, sequence_behind());
    is_second_forget_ = true;
    results_[i] = {};
    isolate(op_kind::forget, {i}, change(op_kind::forget, {i}));
    is_second_forget_ = false;
  }

  /// A release that is followed by a claim leaves the flush to the commit of
  /// the claim. This flushes if there was no such commit.
  void finish() override {
    auto rest = std::exchange(unflushed_, {});
    if (rest.empty())
      return;
    if (auto res = run(sql_.flush, {}); !res.ok()) {
      auto why = fault_of(res).why;
      why.code = ec::unknown_outcome;
      fail(rest, why);
    }
  }

  failure sweep_page(const sweep_query& query,
                     sweep_progress& progress) override {
    auto retention = binary_bigint(query.retention.count());
    auto include_expired = binary_bigint(query.include_expired ? 1 : 0);
    auto limit = binary_bigint(sweep_page_rows);
    for (auto has_caught_up = false;; has_caught_up = true) {
      auto res
        = run(sql_.sweep, {progress.cursor, retention, include_expired, limit});
      if (!res.ok())
        return fault_of(res, op_kind::forget).why;
      result_view view{res.result.get()};
      auto found = view.integer(0, 0);
      auto deleted = view.integer(0, 1);
      progress.deleted += static_cast<std::uint64_t>(deleted);
      if (deleted == found) {
        progress.cursor = view.bytes(0, 2);
        progress.is_done = found < sweep_page_rows;
        return {};
      }
      // The others can go once the sequence has reached their tokens.
      if (has_caught_up || !catch_up(0))
        return sequence_behind();
    }
  }

  // -- reading ----------------------------------------------------------------

  matches find(const indexes& chunk, std::int64_t inline_limit) override {
    matches result;
    auto res
      = run_on(chunk, sql_.read, tokens_of(chunk), binary_bigint(inline_limit));
    if (!res.ok()) {
      result.fault = fault_of(res);
      return result;
    }
    result_view view{res.result.get()};
    result.is_replica = view.integer(0, 0) != 0;
    result.now_us = view.timestamp(0, 1);
    result.rows.reserve(chunk.size());
    for (int r = 1; r < view.rows(); ++r) {
      auto& row = result.rows.emplace_back();
      row.index = index_at(chunk, view, r);
      row.expires_us = view.timestamp(r, 1);
      row.is_complete = read_prior(result_row{view, r}, 2, row.previous);
      row.previous.reason = reason_from_store(view.bytes(r, 7));
    }
    return result;
  }

  std::optional<indexes> find_locked(const indexes& chunk) override {
    auto work_ids = column(chunk, pg_type::text, &operation::work_id);
    auto res = run(sql_.locked, {work_ids});
    if (!res.ok())
      return std::nullopt;
    result_view view{res.result.get()};
    indexes locked;
    for (int r = 0; r < view.rows(); ++r)
      locked.push_back(index_at(chunk, view, r));
    return locked;
  }

  failure leave_replica() override {
    connection_.drop();
    return {
      ec::unavailable, ec::none,
      "PostgreSQL: the server is a replica, which may be behind; name its "
      "primary, or several servers and target_session_attrs=read-write"};
  }

  listing list_page(const list_query& query, const std::string& from,
                    bool inclusive, std::size_t limit,
                    std::int64_t inline_limit) override {
    auto rows = binary_bigint(static_cast<std::int64_t>(limit));
    auto size = binary_bigint(inline_limit);
    auto first = binary_bigint(inclusive ? 1 : 0);
    auto end = end_of(query);
    auto which = extras_of(query);
    auto res
      = end.empty()
          ? run(sql_.list_from[which], {from, rows, size, first})
          : run(sql_.list_between[which], {from, rows, size, first, end});
    if (!res.ok())
      return result_of<listing>(fault_of(res).why);
    listing result;
    result_view view{res.result.get()};
    result.now_us = view.timestamp(0, 0);
    result.is_replica = view.integer(0, 1) != 0;
    result.rows.reserve(static_cast<std::size_t>(view.rows()));
    for (int r = 0; r < view.rows() && !view.is_null(r, 2); ++r) {
      auto& row = result.rows.emplace_back(read_row(result_row{view, r}, 2));
      read_extras(result_row{view, r}, 13, query, row);
      if (row.history && !view.is_null(r, 18)) {
        auto newest = line_of(row);
        newest.note = view.bytes(r, 18);
        newest.reason = view.bytes(r, 14);
        row.history = to_text(newest).append(*row.history);
      }
    }
    return result;
  }

  const postgres_options options_;
  postgres_connection connection_;
  postgres_statements sql_;
  bool has_own_columns_ = true;

  /// A SQL literal; empty if the sequence is unknown.
  std::string sequence_;
  int prepared_session_ = -1;

  /// The highest token that this store has issued.
  std::int64_t highest_ = 0;
  bool is_behind_ = false;

  /// Whether this session has compared the sequence with all rows.
  bool has_caught_up_ = false;

  /// Releases of the call in progress that may not be on disk yet.
  indexes unflushed_;
  bool is_second_forget_ = false;

  /// Whether all claims of the last batch took over existing records.
  bool expects_free_rows_ = false;
};

} // namespace

backend::store_ptr make_postgres_store(const postgres_options& options) {
  return std::make_unique<postgres_store>(options);
}

} // namespace leasehold::internal
