// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_store.hpp"

#include "leasehold/backend/digests.hpp"
#include "leasehold/sql/batch_store.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace leasehold::internal {

namespace {

// A chunk, the operations that are sent in one packet, has at most 256 rows and
// 256 KiB. Its bytes are sent as hex, at twice their size, and must fit the
// smallest max_allowed_packet that servers commonly have, 1 MiB. A state of
// more than 4096 bytes does not fit the varchar(8192) of a checkpoint packet as
// hex, so it is sent alone, in binary.
constexpr chunk_limits limits{256, std::size_t{256} * 1024, 4096};

/// A JSON array with one array per operation: its index, its work ID, and the
/// values that are added. SQL reads those that a row lacks as null.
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

  /// Adds a string as it is, so it must need no escaping in JSON.
  void add_word(std::string_view word) {
    text_ += ",\"";
    text_ += word;
    text_ += '"';
  }

  std::string finish() {
    return std::move(text_) + "]]";
  }

private:
  std::string text_;
};

bool is_replica(const mysql_rows& row) {
  return row.bytes("is_replica") != "0" && row.bytes("is_replica") != "OFF";
}

std::size_t index_at(const mysql_rows& row) {
  return static_cast<std::size_t>(row.integer("ord"));
}

class mysql_store : public batch_store {
public:
  explicit mysql_store(const mysql_options& options)
    : batch_store("MySQL", limits, options.connection.timeout,
                  options.max_state_bytes),
      options_(options), connection_(options.connection),
      sql_(lease_sql(dialect::mysql, options)) {
    // nop
  }

  mysql_connection& connection() noexcept {
    return connection_;
  }

private:
  // -- packets ----------------------------------------------------------------

  /// The highest token that this process has seen.
  std::string issued() const {
    return std::to_string(options_.issued.get());
  }

  /// Connects if needed. For a new session, it checks that the server
  /// understands our SQL, and advances the token counter if it is behind a
  /// token that this process has seen.
  mysql_reply start_session() {
    auto end = deadline_.end();
    auto result = connection_.connect(end);
    if (!result.ok() || connection_.sessions() == checked_session_)
      return result;
    result = check_version(connection_, end);
    if (!result.ok())
      return result;
    checked_session_ = connection_.sessions();
    auto send = [&](std::string_view call) {
      return connection_.run(sql_.render(call, {{"token", issued()}}), end);
    };
    // Errors are ignored here, because the first acquire will report them.
    if (options_.issued.get() != 0)
      if (auto found = send("is_behind");
          found.ok() && found.rows().size() > 0 && send("catch_up").ok())
        log_token_jump();
    return result;
  }

  /// Sends a statement of backends/sql/mysql. The statement can read `state`
  /// from the variable @lh_state.
  mysql_reply run(std::string_view call, substitutions values,
                  const std::string* state = nullptr) {
    packet_.clear();
    if (auto res = deadline_.run([this] { return start_session(); }); !res.ok())
      return res;
    return deadline_.run(
      [&] {
        packet_ = sql_.render(call, values);
        return connection_.run(packet_, deadline_.end(), state);
      },
      [this](const mysql_reply& res) { return recover(res); });
  }

  /// Ends the transaction of a refused packet. Returns whether to send it
  /// again.
  bool recover(const mysql_reply& res) {
    auto fault = fault_of(res);
    if (fault.reconnect
        || (find_commit(packet_)
            && !connection_.run("rollback", deadline_.end()).ok()))
      connection_.drop();
    if (!fault.retry || (fault.locked_row && can_isolate_))
      return false;
    auto needed = options_.connection.timeout / 10;
    if (fault.locked_row)
      needed += connection_.lock_limit();
    return deadline_.has_more_than(needed);
  }

  std::string work_id_rows(const indexes& chunk) const {
    json_rows rows;
    for (auto i : chunk)
      rows.begin(i, ops_[i]);
    return rows.finish();
  }

  /// Classifies a failed reply to the packet that `run` sent last.
  statement_fault fault_of(const mysql_reply& res) const {
    auto fault = explain_fault(res, options_, false);
    auto commit = find_commit(packet_);
    if (!commit)
      return fault;
    // Nothing takes effect before the commit. A commit that asks for a retry,
    // as on a cluster, was rolled back.
    auto uncertain
      = res.state == mysql_reply::status::lost
          ? res.sent
          : res.position > *commit || (res.position == *commit && !fault.retry);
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

  statement_fault read_past_runs(const indexes& chunk) override {
    auto res = run("past_runs", {{"rows", work_id_rows(chunk)}});
    if (!res.ok())
      return fault_of(res);
    for (auto& found = res.rows(); found.next();)
      decide_due(index_at(found), found);
    return {};
  }

  /// Refuses the acquires of lapsed leases whose rows are still locked by a
  /// transaction of their holder. MySQL has no timeout for a single
  /// transaction, so this kills the connection of an overdue one, if our user
  /// may do that.
  void refuse_open_transactions(const indexes& lapsed) {
    auto res = run("open_transactions", {{"rows", work_id_rows(lapsed)}});
    // The failed packet may have left its isolation level set for the next
    // transaction, so the session is dropped.
    if (!res.ok())
      return connection_.drop();
    auto session = connection_.sessions();
    // Kills only within the same session. A new one may reach another server,
    // where the connection ID belongs to somebody else.
    auto end_connection = [&](std::int64_t id) {
      return connection_.connect(deadline_.end()).ok()
             && connection_.sessions() == session
             && connection_.run("kill " + std::to_string(id), deadline_.end())
                  .ok();
    };
    for (auto& found = res.rows(); found.next();) {
      if (found.integer("is_overdue") != 0
          && end_connection(found.integer("connection_id")))
        continue;
      auto& result = results_[index_at(found)];
      result.code = ec::lease_held;
      result.number = found.integer("fencing_token");
      result.holder_id = found.bytes("holder_id");
      result.expires_us = result.now_us + open_transaction_us;
    }
  }

  /// Runs a chunk of acquire operations. It reads the records first, so that
  /// refusing a held lease takes no row lock.
  statement_fault claim(const indexes& chunk, bool,
                        omissions& incomplete) override {
    constexpr int held = 0;
    constexpr int released = 2;
    constexpr int expired = 3;
    constexpr int retired = 4;
    indexes lapsed;
    auto res = run("look" + flags_of(chunk), {{"rows", acquire_rows(chunk)}});
    if (!res.ok())
      return fault_of(res);
    auto now = res.first_row().integer("now");
    for (auto i : chunk)
      results_[i].now_us = now;
    for (auto& found = res.rows(); found.next();) {
      if (found.integer("answer") == expired)
        lapsed.push_back(index_at(found));
      if (found.integer("answer") == retired)
        results_[index_at(found)]
          = refuse_retired(found.integer("fencing_token"),
                           std::string{found.bytes("holder_id")}, now);
      if (found.integer("answer") >= released)
        continue;
      auto& result = results_[index_at(found)];
      result.now_us = found.integer("now");
      result.number = found.integer("fencing_token");
      result.expires_us = found.integer("expires_at");
      if (found.integer("answer") == held) {
        result.code = ec::lease_held;
        result.holder_id = found.bytes("holder_id");
        continue;
      }
      repeats_.push_back(index_at(found));
      if (auto bytes = read_prior(found, result.previous))
        incomplete.emplace_back(index_at(found), bytes);
    }
    if (!lapsed.empty())
      refuse_open_transactions(lapsed);
    auto rest = unanswered(chunk);
    return rest.empty() ? statement_fault{} : claim_vacant(rest, incomplete);
  }

  statement_fault claim_vacant(const indexes& chunk, omissions& incomplete) {
    auto res
      = run("claim" + flags_of(chunk),
            {{"highest_seen", issued()},
             {"rows", acquire_rows(chunk)},
             {"state_limit", std::to_string(inline_state_limit(ops_, chunk))}});
    if (!res.ok())
      return fault_of(res);
    for (auto& granted = res.rows(); granted.next();) {
      auto& result = results_[index_at(granted)];
      result.now_us = granted.integer("now");
      result.number = granted.integer("fencing_token");
      if (result.number < implausible_token)
        options_.issued.note(result.number);
      if (granted.integer("is_behind") != 0)
        log_token_jump();
      result.expires_us = granted.integer("expires_at");
      result.free_since_us = granted.integer("free_since");
      // A state that the reply omits is fetched later. It is omitted if it is
      // large, or if the lease has already been taken over; the fetch then
      // reports that takeover.
      if (auto bytes = read_prior(granted, result.previous))
        incomplete.emplace_back(index_at(granted), bytes);
    }
    return {};
  }

  // -- changing ---------------------------------------------------------------

  statement_fault change(op_kind kind, const indexes& chunk) override {
    if (kind == op_kind::renew)
      return renew(chunk);
    if (kind == op_kind::release)
      return release(chunk);
    if (is_large(ops_[chunk.front()], limits))
      return large_checkpoint(chunk);
    return apply(to_string(kind), chunk);
  }

  statement_fault release(const indexes& chunk) {
    auto is_extended = std::ranges::any_of(chunk, [this](auto i) {
      return ops_[i].clears_state || !ops_[i].standing.empty();
    });
    return apply(is_extended ? "release extended" : "release", chunk);
  }

  statement_fault renew(const indexes& chunk) {
    auto& first = ops_[chunk.front()];
    if (!are_alike(chunk))
      return apply("renew", chunk);
    std::string tokens;
    for (auto i : chunk) {
      tokens += tokens.empty() ? "(x'" : ",(x'";
      append_hex(tokens, ops_[i].work_id);
      tokens.append("',").append(std::to_string(ops_[i].number)).append(")");
    }
    auto res
      = run("renew_alike",
            {{"ttl", std::to_string(first.ttl.count())},
             {"holder", to_hex(first.holder_id)},
             {"tokens", tokens},
             {"only_work", chunk.size() == 1 ? to_hex(first.work_id) : ""}});
    if (!res.ok())
      return fault_of(res);
    auto& row = res.first_row();
    auto found = static_cast<std::size_t>(row.integer("found"));
    if (found == chunk.size())
      confirm_renewals(chunk, row.integer("now"));
    else
      finish_renewals(chunk, found, apply("renew", chunk));
    return {};
  }

  statement_fault large_checkpoint(const indexes& chunk) {
    auto res
      = deadline_.run([this] { return connection_.connect(deadline_.end()); });
    if (!res.ok())
      return explain_fault(res, options_, false);
    auto& state = *ops_[chunk.front()].state;
    if (auto most = connection_.max_packet(); most != 0 && state.size() > most)
      return {{ec::state_too_large, ec::none,
               "the state is larger than the server's max_allowed_packet of "
                 + std::to_string(most) + " bytes; raise it, or store less"}};
    return apply("checkpoint large", chunk, &state);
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
      }
      if (kind == op_kind::release) {
        rows.add_word(to_string(op.exit));
        rows.add(op.is_repeat ? 1 : 0);
        rows.add_word(stored_reason(op.reason));
        rows.add(is_success(op.exit, op.reason) ? 1 : 0);
      }
      if (kind == op_kind::release || kind == op_kind::fence
          || kind == op_kind::annotate)
        rows.add_hex(op.note);
      if (kind == op_kind::release)
        rows.add(op.clears_state ? 1 : 0);
      if (kind == op_kind::release || kind == op_kind::annotate)
        rows.add_hex(op.standing);
    }
    return rows.finish();
  }

  statement_fault apply(std::string_view call, const indexes& chunk,
                        const std::string* state = nullptr) {
    constexpr int expired = 1;
    constexpr int repeated = 2;
    constexpr int counter_behind = 3;
    auto res = run(
      call, {{"highest_seen", issued()}, {"rows", change_rows(chunk)}}, state);
    if (!res.ok())
      return fault_of(res);
    assume_fenced(chunk, res.first_row().integer("now"));
    indexes kept;
    for (auto& found = res.rows(); found.next();) {
      auto i = index_at(found);
      results_[i].code
        = found.integer("answer") == expired ? ec::lease_expired : ec::none;
      results_[i].number = ops_[i].number;
      results_[i].expires_us = found.integer("expires_at");
      if (found.integer("answer") == repeated)
        repeats_.push_back(i);
      if (found.integer("answer") == counter_behind)
        kept.push_back(i);
    }
    if (!kept.empty()) {
      log_token_jump();
      isolate(op_kind::forget, kept, catch_up_and_forget(kept));
    }
    return {};
  }

  statement_fault rewrite(const indexes& chunk, std::size_t& found) override {
    json_rows rows;
    for (auto i : chunk) {
      add_token(rows, i);
      rows.add(ops_[i].kind == op_kind::release ? 1 : 0);
    }
    auto res = run("rewrite", {{"rows", rows.finish()}});
    if (!res.ok())
      return fault_of(res);
    found = static_cast<std::size_t>(res.first_row().integer("found"));
    return {};
  }

  statement_fault annotate(const indexes& chunk) override {
    auto res = run("annotate", {{"rows", change_rows(chunk)}});
    return res.ok() ? statement_fault{} : fault_of(res);
  }

  /// Deletes rows whose tokens are above the counter, after advancing the
  /// counter past them.
  statement_fault catch_up_and_forget(const indexes& chunk) {
    std::int64_t most = 0;
    for (auto i : chunk)
      most = std::max(most, ops_[i].number);
    auto res = run("catch_up", {{"token", std::to_string(most)}});
    return res.ok() ? apply("forget", chunk) : fault_of(res);
  }

  backend::failure sweep_page(const sweep_query& query,
                              sweep_progress& progress) override {
    auto res
      = run("sweep", {{"start", to_hex(progress.cursor)},
                      {"retention", std::to_string(query.retention.count())},
                      {"include_expired", query.include_expired ? "1" : "0"},
                      {"limit", std::to_string(sweep_page_rows)}});
    if (!res.ok())
      return fault_of(res).why;
    auto& found = res.first_row();
    if (found.integer("is_behind") > 0)
      log_token_jump();
    progress.is_done = found.integer("found") < sweep_page_rows;
    progress.deleted += static_cast<std::uint64_t>(found.integer("deleted"));
    progress.cursor = found.bytes("work_id");
    return {};
  }

  // -- reading ----------------------------------------------------------------

  matches find(const indexes& chunk, std::int64_t inline_limit) override {
    json_rows rows;
    for (auto i : chunk)
      add_token(rows, i);
    matches result;
    auto res = run("read", {{"state_limit", std::to_string(inline_limit)},
                            {"rows", rows.finish()}});
    if (!res.ok())
      return {fault_of(res)};
    auto& header = res.first_row();
    result.now_us = header.integer("now");
    result.is_replica = is_replica(header);
    result.rows.reserve(chunk.size());
    for (auto& found = res.rows(); found.next();) {
      auto& row = result.rows.emplace_back();
      row.index = index_at(found);
      row.expires_us = found.integer("expires_at");
      row.omitted_bytes = read_prior(found, row.previous);
    }
    return result;
  }

  std::optional<indexes> find_locked(const indexes& chunk) override {
    auto res = run("locked", {{"rows", work_id_rows(chunk)}});
    if (!res.ok())
      return std::nullopt;
    indexes locked;
    while (res.rows().next())
      locked.push_back(index_at(res.rows()));
    return locked;
  }

  backend::failure leave_replica() override {
    connection_.drop();
    return {ec::unavailable, ec::none,
            "MySQL: the server is a read-only replica, which may be behind; "
            "name its primary"};
  }

  changes list_changes(const change_query& query) override {
    auto res = run("changes", {{"prefix", to_hex(query.prefix)},
                               {"since", std::to_string(query.since_us)},
                               {"digest", std::to_string(query.digest)},
                               {"modulus", std::to_string(digest::modulus)}});
    if (!res.ok())
      return {result_of<listing>(fault_of(res).why)};
    changes result;
    auto& header = res.first_row();
    result.recent.now_us = header.integer("now");
    result.recent.is_replica = is_replica(header);
    read_changes(res.rows(), result);
    return result;
  }

  listing list_page(const list_query& query, const std::string& from,
                    bool inclusive, std::size_t limit,
                    std::int64_t inline_limit) override {
    auto state_limit
      = inline_limit == no_states ? "" : std::to_string(inline_limit);
    auto res = run(list_call(query), {{"prefix", to_hex(start_of(query))},
                                      {"comparison", inclusive ? ">=" : ">"},
                                      {"start", to_hex(from)},
                                      {"limit", std::to_string(limit)},
                                      {"state_limit", state_limit}});
    if (!res.ok())
      return result_of<listing>(fault_of(res).why);
    listing result;
    auto& header = res.first_row();
    result.now_us = header.integer("now");
    result.is_replica = is_replica(header);
    while (res.rows().next())
      result.rows.push_back(read_row(res.rows(), query));
    return result;
  }

  const mysql_options options_;
  mysql_connection connection_;
  const sql_text sql_;
  /// The packet that `run` has sent last.
  std::string packet_;
  std::size_t checked_session_ = 0;
};

} // namespace

backend::store_ptr make_mysql_store(const mysql_options& options) {
  return std::make_unique<mysql_store>(options);
}

mysql_connection& mysql_connection_of(backend::store& session) {
  return dynamic_cast<mysql_store&>(session).connection();
}

} // namespace leasehold::internal
