// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"

#include "leasehold/mysql/mysql_sql.hpp"
#include "leasehold/sql/batch_store.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace leasehold::internal {

namespace {

// Bytes double in hex, and must fit the smallest max_allowed_packet in use,
// 1 MiB. States that do not fit the varchar(8192) of a checkpoint packet travel
// alone, in binary.
constexpr chunk_limits limits{256, std::size_t{256} * 1024, 4096};

/// A JSON array with one array per operation: its index, its work ID, and what
/// is added after that.
class json_rows {
public:
  void begin(std::size_t index, const operation& op) {
    text_ += text_.empty() ? "[[" : "],[";
    text_ += std::to_string(index);
    add_hex(op.work_id);
  }

  void add(std::int64_t number) {
    text_ += ',';
    text_ += std::to_string(number);
  }

  void add_hex(std::string_view bytes) {
    text_ += ",\"";
    append_hex(text_, bytes);
    text_ += '"';
  }

  /// Only for text that needs no escaping.
  void add_word(std::string_view word) {
    text_ += ",\"";
    text_ += word;
    text_ += '"';
  }

  void add_null() {
    text_ += ",null";
  }

  std::string finish() {
    return std::move(text_) + "]]";
  }

private:
  std::string text_;
};

/// Moves to the row that starts most replies: the time, and in some
/// @@read_only.
const mysql_rows& header_of(mysql_reply& res) {
  res.results.front().next();
  return res.results.front();
}

/// Only administrators may ask whether a server replicates, so a read-only one
/// counts as a replica.
bool is_replica(const mysql_rows& header) {
  auto read_only = header.bytes(1);
  return read_only != "0" && read_only != "OFF";
}

std::size_t index_at(const mysql_rows& row) {
  return static_cast<std::size_t>(row.integer(0));
}

class mysql_store : public batch_store {
public:
  explicit mysql_store(const mysql_options& options)
    : batch_store("MySQL", limits, options.connection.timeout,
                  options.max_state_bytes),
      options_(options), connection_(options.connection),
      sql_(options, format_) {
    // nop
  }

private:
  // -- packets ----------------------------------------------------------------

  /// The highest token that this process has seen.
  std::string issued() const {
    return std::to_string(options_.issued.get());
  }

  /// Ensures a session on a server that understands our SQL, and whose counter
  /// is not behind `issued`.
  mysql_reply start_session() {
    auto end = deadline_.end();
    auto result = connection_.connect(end);
    if (!result.ok() || connection_.sessions() == checked_session_)
      return result;
    result = check_version(connection_, end);
    if (!result.ok())
      return result;
    checked_session_ = connection_.sessions();
    auto send = [&](const mysql_packet& sql) {
      return connection_.run(replace_all(sql.text, "<number>", issued()), end);
    };
    // If this fails, the first claim will report it.
    if (options_.issued.get() != 0)
      if (auto found = send(sql_.behind); found.ok() && found.rows().size() > 0)
        send(sql_.catch_up);
    return result;
  }

  /// The packet finds `state` in @lh_state.
  mysql_reply run(const mysql_packet& sql, substitutions values,
                  const std::string* state = nullptr) {
    if (auto res = deadline_.run([this] { return start_session(); }); !res.ok())
      return res;
    return deadline_.run(
      [&] {
        return connection_.run(substitute(sql.text, values), deadline_.end(),
                               state);
      },
      [&](const mysql_reply& res) { return recover(res, sql); });
  }

  /// Ends the transaction of a refused packet. Returns whether to send it
  /// again.
  bool recover(const mysql_reply& res, const mysql_packet& sql) {
    auto fault = fault_of(res, sql);
    if (fault.reconnect
        || (sql.commit && !connection_.run("rollback", deadline_.end()).ok()))
      connection_.drop();
    if (res.number == 1054 && format_.note_missing(res.message)) {
      sql_ = {options_, format_}; // also changes `sql`
      return true;
    }
    if (!fault.retry || (fault.locked_row && can_isolate_))
      return false;
    auto needed = options_.connection.timeout / 10;
    if (fault.locked_row)
      needed += connection_.lock_limit();
    return deadline_.has_more_than(needed);
  }

  void look_for_upgrade() override {
    auto had_details = format_.has_details;
    format_.has_details = had_details || run(sql_.probe_details, {}).ok();
    format_.has_history
      = format_.has_details && run(sql_.probe_history, {}).ok();
    if (format_.has_details != had_details || format_.has_history)
      sql_ = {options_, format_};
  }

  failure outdated() const override {
    return outdated_table(options_);
  }

  std::string work_id_rows(const indexes& chunk) const {
    json_rows rows;
    for (auto i : chunk)
      rows.begin(i, ops_[i]);
    return rows.finish();
  }

  statement_fault fault_of(const mysql_reply& res,
                           const mysql_packet& sql) const {
    auto fault = explain_fault(res, options_, false);
    if (!sql.commit)
      return fault;
    // Nothing takes effect before the commit. A commit that asks for a retry,
    // as on a cluster, was rolled back.
    auto uncertain = res.state == mysql_reply::status::lost
                       ? res.sent
                       : res.position > *sql.commit
                           || (res.position == *sql.commit && !fault.retry);
    return uncertain ? explain_fault(res, options_, true) : fault;
  }

  void add_token(json_rows& rows, std::size_t i) const {
    rows.begin(i, ops_[i]);
    rows.add_hex(ops_[i].holder_id);
    rows.add(token_of(i));
  }

  // -- acquiring --------------------------------------------------------------

  std::string acquire_rows(const indexes& chunk) const {
    json_rows rows;
    for (auto i : chunk) {
      rows.begin(i, ops_[i]);
      rows.add_hex(ops_[i].holder_id);
      rows.add(ops_[i].ttl.count());
      rows.add(ops_[i].request);
      rows.add_hex(ops_[i].contact);
      if (has_due_rule(ops_[i])) {
        rows.add(ops_[i].due.schedule);
        rows.add(versions_[i]);
      }
    }
    return rows.finish();
  }

  statement_fault read_pasts(const indexes& chunk) override {
    auto res = run(sql_.pasts, {{"<rows>", work_id_rows(chunk)}});
    if (!res.ok())
      return fault_of(res, sql_.pasts);
    for (auto& found = res.rows(); found.next();)
      decide_due(index_at(found), found);
    return {};
  }

  /// A lapsed lease stays held while its holder's transaction has the row. No
  /// timeout can be set for one transaction, so this ends one that is overdue,
  /// if the user may.
  void refuse_open_transactions(const indexes& lapsed) {
    auto res = run(sql_.transactions, {{"<rows>", work_id_rows(lapsed)}});
    // The isolation level may still be pending.
    if (!res.ok())
      return connection_.drop();
    auto session = connection_.sessions();
    // A new session may be with a server where the ID is someone else's.
    auto end_connection = [&](std::int64_t id) {
      return connection_.connect(deadline_.end()).ok()
             && connection_.sessions() == session
             && connection_.run("kill " + std::to_string(id), deadline_.end())
                  .ok();
    };
    for (auto& found = res.rows(); found.next();) {
      if (found.integer(2) != 0 && end_connection(found.integer(1)))
        continue;
      auto& result = results_[index_at(found)];
      result.code = ec::lease_held;
      result.number = found.integer(3);
      result.holder_id = found.bytes(4);
      result.expires_us = result.now_us + open_transaction_us;
    }
  }

  /// Reads first, so that a refusal takes no lock.
  statement_fault claim(const indexes& chunk, bool,
                        indexes& incomplete) override {
    constexpr int held = 0;
    constexpr int released = 2;
    constexpr int expired = 3;
    indexes lapsed;
    auto res = run(sql_.look, {{"<rows>", acquire_rows(chunk)}});
    if (!res.ok())
      return fault_of(res, sql_.look);
    auto now = header_of(res).integer(0);
    for (auto i : chunk)
      results_[i].now_us = now;
    for (auto& found = res.rows(); found.next();) {
      if (found.integer(1) == expired)
        lapsed.push_back(index_at(found));
      if (found.integer(1) >= released)
        continue;
      auto& result = results_[index_at(found)];
      result.now_us = found.integer(8);
      result.number = found.integer(2);
      result.expires_us = found.integer(3);
      if (found.integer(1) == held) {
        result.code = ec::lease_held;
        result.holder_id = found.bytes(4);
        continue;
      }
      repeats_.push_back(index_at(found));
      result.previous.exit = exit_mode_from_store(found.bytes(5));
      result.previous.holder_id = found.bytes(6);
      result.previous.reason = reason_from_store(found.bytes(9));
      if (found.integer(7) > 0)
        incomplete.push_back(index_at(found));
    }
    if (!lapsed.empty() && format_.has_details)
      refuse_open_transactions(lapsed);
    auto rest = unanswered(chunk);
    return rest.empty() ? statement_fault{} : claim_vacant(rest, incomplete);
  }

  statement_fault claim_vacant(const indexes& chunk, indexes& incomplete) {
    auto res = run(sql_.claim,
                   {{"<given>", issued()}, {"<rows>", acquire_rows(chunk)}});
    if (!res.ok())
      return fault_of(res, sql_.claim);
    for (auto& granted = res.rows(); granted.next();) {
      auto& result = results_[index_at(granted)];
      result.now_us = granted.integer(1);
      result.number = granted.integer(2);
      if (result.number < implausible_token)
        options_.issued.note(result.number);
      result.expires_us = granted.integer(3);
      result.free_since_us = granted.integer(8);
      result.previous.reason = reason_from_store(granted.bytes(9));
      // The state is also omitted if the lease has already been taken over,
      // which fetching it will report.
      if (!read_prior(granted, 4u, result.previous))
        incomplete.push_back(index_at(granted));
    }
    return {};
  }

  // -- changing ---------------------------------------------------------------

  statement_fault change(op_kind kind, const indexes& chunk) override {
    switch (kind) {
      case op_kind::renew:
        return renew(chunk);
      case op_kind::checkpoint:
        return is_large(ops_[chunk.front()], limits)
                 ? large_checkpoint(chunk)
                 : apply(sql_.checkpoint, chunk);
      case op_kind::release:
        return apply(sql_.release, chunk);
      case op_kind::fence:
        return apply(sql_.fence, chunk);
      default:
        return apply(sql_.forget, chunk);
    }
  }

  statement_fault renew(const indexes& chunk) {
    auto& first = ops_[chunk.front()];
    if (!are_alike(chunk))
      return apply(sql_.renew, chunk);
    std::string tokens = "(work_id, fencing_token) in (";
    for (auto i : chunk) {
      tokens += "(x'";
      append_hex(tokens, ops_[i].work_id);
      tokens.append("',").append(std::to_string(ops_[i].number)).append("),");
    }
    tokens.back() = ')';
    // MariaDB uses the index for several pairs, but not for a single one.
    if (chunk.size() == 1)
      tokens += " and work_id = x'" + to_hex(first.work_id) + '\'';
    auto res
      = run(sql_.renew_alike, {{"<ttl>", std::to_string(first.ttl.count())},
                               {"<holder>", to_hex(first.holder_id)},
                               {"<tokens>", tokens}});
    if (!res.ok())
      return fault_of(res, sql_.renew_alike);
    auto& row = res.rows();
    row.next();
    auto now = row.integer(0);
    auto found = static_cast<std::size_t>(row.integer(1));
    if (found == chunk.size())
      confirm_renewals(chunk, now);
    else
      finish_renewals(chunk, found, apply(sql_.renew, chunk));
    return {};
  }

  statement_fault large_checkpoint(const indexes& chunk) {
    auto res
      = deadline_.run([this] { return connection_.connect(deadline_.end()); });
    if (!res.ok())
      return fault_of(res, sql_.large_checkpoint);
    auto& state = *ops_[chunk.front()].state;
    if (auto most = connection_.max_packet(); most != 0 && state.size() > most)
      return {{ec::state_too_large, ec::none,
               "the state is larger than the server's max_allowed_packet of "
                 + std::to_string(most) + " bytes; raise it, or store less"}};
    return apply(sql_.large_checkpoint, chunk, &state);
  }

  std::string change_rows(const indexes& chunk) const {
    json_rows rows;
    for (auto i : chunk) {
      auto& op = ops_[i];
      auto kind = op.kind;
      add_token(rows, i);
      if (kind == op_kind::renew || kind == op_kind::checkpoint)
        rows.add(op.ttl.count());
      if (kind == op_kind::fence)
        rows.add(reach_of_fence(op).count());
      if (kind == op_kind::checkpoint) {
        rows.add(op.sequence);
        if (op.state && !op.state->empty() && !is_large(op, limits))
          rows.add_hex(*op.state);
        else
          rows.add_null();
      }
      if (kind == op_kind::release) {
        rows.add_word(to_string(op.exit));
        rows.add(op.repeat ? 1 : 0);
        rows.add_word(stored_reason(op.reason));
        rows.add(is_success(op.exit, op.reason) ? 1 : 0);
      }
      if (kind == op_kind::release || kind == op_kind::fence
          || op.is_annotation())
        rows.add_hex(op.note);
    }
    return rows.finish();
  }

  statement_fault apply(const mysql_packet& sql, const indexes& chunk,
                        const std::string* state = nullptr) {
    constexpr int expired = 1;
    constexpr int found_again = 2;
    constexpr int counter_behind = 3;
    auto res = run(sql, {{"<given>", issued()}, {"<rows>", change_rows(chunk)}},
                   state);
    if (!res.ok())
      return fault_of(res, sql);
    assume_fenced(chunk, header_of(res).integer(0));
    indexes kept;
    for (auto& found = res.rows(); found.next();) {
      auto i = index_at(found);
      results_[i].code
        = found.integer(1) == expired ? ec::lease_expired : ec::none;
      results_[i].number = ops_[i].number;
      results_[i].expires_us = found.integer(2);
      if (found.integer(1) == found_again)
        repeats_.push_back(i);
      if (found.integer(1) == counter_behind)
        kept.push_back(i);
    }
    if (!kept.empty())
      isolate(op_kind::forget, kept, catch_up_and_forget(kept));
    return {};
  }

  statement_fault rewrite(const indexes& chunk, std::size_t& found) override {
    json_rows rows;
    for (auto i : chunk) {
      add_token(rows, i);
      rows.add(ops_[i].kind == op_kind::release ? 1 : 0);
    }
    auto res = run(sql_.rewrite, {{"<rows>", rows.finish()}});
    if (!res.ok())
      return fault_of(res, sql_.rewrite);
    found = static_cast<std::size_t>(header_of(res).integer(0));
    return {};
  }

  statement_fault annotate(const indexes& chunk) override {
    auto res = run(sql_.annotate, {{"<rows>", change_rows(chunk)}});
    return res.ok() ? statement_fault{} : fault_of(res, sql_.annotate);
  }

  /// Deletes rows whose tokens the counter had not reached.
  statement_fault catch_up_and_forget(const indexes& chunk) {
    std::int64_t most = 0;
    for (auto i : chunk)
      most = std::max(most, ops_[i].number);
    auto res = run(sql_.catch_up, {{"<number>", std::to_string(most)}});
    return res.ok() ? apply(sql_.forget, chunk) : fault_of(res, sql_.catch_up);
  }

  failure sweep_page(const sweep_query& query,
                     sweep_progress& progress) override {
    auto res = run(sql_.sweep,
                   {{"<start>", to_hex(progress.cursor)},
                    {"<retention>", std::to_string(query.retention.count())},
                    {"<expired>", query.include_expired ? "1" : "0"},
                    {"<limit>", std::to_string(sweep_page_rows)}});
    if (!res.ok())
      return fault_of(res, sql_.sweep).why;
    auto& found = res.rows();
    found.next();
    progress.is_done = found.integer(0) < sweep_page_rows;
    progress.deleted += static_cast<std::uint64_t>(found.integer(1));
    progress.cursor = found.bytes(2);
    return {};
  }

  // -- reading ----------------------------------------------------------------

  matches find(const indexes& chunk, std::int64_t inline_limit) override {
    json_rows rows;
    for (auto i : chunk)
      add_token(rows, i);
    matches result;
    auto res = run(sql_.read, {{"<inline>", std::to_string(inline_limit)},
                               {"<rows>", rows.finish()}});
    if (!res.ok()) {
      result.fault = fault_of(res, sql_.read);
      return result;
    }
    auto& header = header_of(res);
    result.now_us = header.integer(0);
    result.is_replica = is_replica(header);
    result.rows.reserve(chunk.size());
    for (auto& found = res.rows(); found.next();) {
      auto& row = result.rows.emplace_back();
      row.index = index_at(found);
      row.expires_us = found.integer(1);
      row.is_complete = read_prior(found, 2u, row.previous);
      row.previous.reason = reason_from_store(found.bytes(6));
    }
    return result;
  }

  std::optional<indexes> find_locked(const indexes& chunk) override {
    auto res = run(sql_.locked, {{"<rows>", work_id_rows(chunk)}});
    if (!res.ok())
      return std::nullopt;
    indexes locked;
    while (res.rows().next())
      locked.push_back(index_at(res.rows()));
    return locked;
  }

  failure leave_replica() override {
    connection_.drop();
    return {ec::unavailable, ec::none,
            "MySQL: the server is a read-only replica, which may be behind; "
            "name its primary"};
  }

  listing list_page(const list_query& query, const std::string& from,
                    bool inclusive, std::size_t limit,
                    std::int64_t inline_limit) override {
    auto state = inline_limit == no_states
                   ? "null"
                   : "if(checkpoint_bytes <= " + std::to_string(inline_limit)
                       + ", checkpoint, null)";
    auto& sql = sql_.list[extras_of(query)];
    auto res = run(sql, {{"<prefix>", to_hex(start_of(query))},
                         {"<compare>", inclusive ? ">=" : ">"},
                         {"<start>", to_hex(from)},
                         {"<limit>", std::to_string(limit)},
                         {"<state>", state}});
    if (!res.ok())
      return result_of<listing>(fault_of(res, sql).why);
    listing result;
    auto& header = header_of(res);
    result.now_us = header.integer(0);
    result.is_replica = is_replica(header);
    while (res.rows().next()) {
      result.rows.push_back(read_row(res.rows(), 0u));
      read_extras(res.rows(), 11u, query, result.rows.back());
    }
    return result;
  }

  const mysql_options options_;
  mysql_connection connection_;
  mysql_packets sql_;
  std::size_t checked_session_ = 0;
};

} // namespace

backend::store_ptr make_mysql_store(const mysql_options& options) {
  return std::make_unique<mysql_store>(options);
}

} // namespace leasehold::internal
