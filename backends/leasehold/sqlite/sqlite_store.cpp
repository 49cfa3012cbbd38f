// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_store.hpp"

#include "leasehold/sqlite/sqlite_clock.hpp"
#include "leasehold/sqlite/sqlite_connection.hpp"
#include "leasehold/sqlite/sqlite_spare.hpp"
#include "leasehold/sqlite/sqlite_statements.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

constexpr auto largest_number = std::numeric_limits<std::int64_t>::max();

// A transaction holds the file's only write lock, so it must be short.
constexpr chunk_limits limits{1024, std::size_t{16} * 1024 * 1024, SIZE_MAX};

outcome answer(ec code, std::int64_t now, std::int64_t number,
               std::int64_t expires) {
  return {.code = code, .number = number, .now_us = now, .expires_us = expires};
}

std::size_t state_size(const operation& op) {
  return op.state ? op.state->size() : 0;
}

class sqlite_store : public backend::store {
public:
  explicit sqlite_store(const sqlite_options& options)
    : options_(options), clock_(options_) {
    if (options_.spare)
      claim_ = options_.spare->make_claim();
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    end_ = limit_clock::now() + options_.timeout;
    std::vector<outcome> results;
    results.reserve(ops.size());
    indexes all;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      results.push_back(check(ops[i], options_.max_state_bytes));
      if (results[i].ok())
        all.push_back(i);
    }
    for_each_chunk(ops, all, limits,
                   [&](const indexes& chunk) { run(ops, chunk, results); });
    return results;
  }

  listing list(const list_query& query) override;

  sweep_result sweep(const sweep_query& query) override;

private:
  void read_rows(const list_query& query, listing& result);

  void open() {
    if (claim_)
      connection_ = options_.spare->take(std::exchange(claim_, nullptr));
    if (connection_ && !connection_->is_current())
      close();
    if (!connection_)
      connection_ = std::make_unique<sqlite_connection>(options_, false, end_);
    connection_->limit(end_);
    if (!sql_)
      sql_.emplace(connection_->sql(), options_);
    clock_.synchronize(*connection_, end_);
  }

  void close() noexcept {
    sql_.reset();
    clock_.reset();
    connection_.reset();
  }

  /// Runs `body` on an open connection. An exception becomes a failure, and the
  /// next call reopens the file.
  template <class Body>
  backend::failure guarded(Body body) {
    in_commit_ = false;
    is_out_of_space_ = false;
    if (limit_clock::now() >= end_)
      return {ec::unavailable, ec::none,
              "SQLite: no time left for this operation"};
    try {
      open();
      body();
      return {};
    } catch (const std::exception& e) {
      close();
      is_out_of_space_ = is_out_of_space(e);
      return explain_fault(e, options_, in_commit_);
    }
  }

  void commit() {
    in_commit_ = true;
    sql_->commit.run();
  }

  void run(std::span<const operation> ops, std::span<const std::size_t> chunk,
           std::vector<outcome>& results) {
    if (chunk.empty())
      return;
    auto why = guarded([&] {
      if (only_reads(ops, chunk, results) || !lock(ops, chunk, results))
        return;
      // The time is read under the lock, so that all earlier writes are in the
      // past.
      auto now = clock_.now();
      for (auto i : chunk)
        results[i] = apply(ops[i], now);
      commit();
    });
    if (why.ok())
      return;
    // One oversized checkpoint must not fail the other operations.
    auto largest = std::ranges::max_element(
      chunk, {}, [&](auto i) { return state_size(ops[i]); });
    if (is_out_of_space_ && chunk.size() > 1 && state_size(ops[*largest]) > 0) {
      auto before = static_cast<std::size_t>(largest - chunk.begin());
      run(ops, chunk.first(before), results);
      run(ops, chunk.subspan(before, 1), results);
      run(ops, chunk.subspan(before + 1), results);
      return;
    }
    for (auto i : chunk)
      results[i] = result_of(why);
  }

  /// Takes the write lock, or sets the results without it and returns false. If
  /// the holder's own SQL transactions run back to back, a renewal may never
  /// get the lock. The renewal still succeeds once the checkpoints in those
  /// transactions have extended the lease far enough.
  bool lock(std::span<const operation> ops, std::span<const std::size_t> chunk,
            std::vector<outcome>& results) {
    auto renews = std::ranges::any_of(
      chunk, [&](auto i) { return ops[i].kind == op_kind::renew; });
    auto began = renews ? clock_.now() : 0;
    auto slice = options_.timeout / 20;
    for (auto until = limit_clock::now() + slice; renews && until < end_;
         until += slice) {
      if (connection_->try_begin_write(until))
        return true;
      std::size_t extended = 0;
      for (auto i : chunk) {
        results[i] = answer_while_locked(ops[i], began);
        extended += results[i].ok() ? 1u : 0u;
      }
      // If only some operations could be answered without the lock, the others
      // wait for it until half of the timeout has passed, and then fail.
      if (extended == chunk.size()
          || (extended > 0 && end_ - until < options_.timeout / 2))
        return false;
    }
    sql_->begin_write.run();
    return true;
  }

  outcome answer_while_locked(const operation& op, std::int64_t began) {
    bind(op, began);
    auto* row = op.kind == op_kind::renew ? find() : nullptr;
    if (row != nullptr && row->number == op.number
        && row->holder_id == op.holder_id && !row->released()
        && row->expires_us >= began + op.ttl.count())
      return answer(ec::none, began, op.number, began + op.ttl.count());
    return result_of({ec::unavailable, ec::none, "SQLite: database is locked"});
  }

  /// Tries to answer the chunk without taking the write lock. That works for
  /// reads, and for acquires that are refused or that repeat a granted request.
  /// Returns false if any operation needs a write.
  bool only_reads(std::span<const operation> ops,
                  std::span<const std::size_t> chunk,
                  std::vector<outcome>& results) {
    for (auto i : chunk)
      if (ops[i].kind != op_kind::acquire && ops[i].kind != op_kind::read)
        return false;
    sql_->begin.run();
    // The time is taken before the snapshot, which starts at the first
    // statement. An earlier time can make a lapsed lease look held, which is
    // harmless, but never the reverse.
    auto now = clock_.now();
    auto complete = std::ranges::all_of(chunk, [&](auto i) {
      bind(ops[i], now);
      auto found = ops[i].kind == op_kind::read ? apply(ops[i], now)
                                                : refusal(ops[i], find(), now);
      if (found)
        results[i] = std::move(*found);
      return found.has_value();
    });
    sql_->commit.run();
    return complete;
  }

  /// Sets the parameters that identify the record, and the time, for the
  /// statements that follow.
  void bind(const operation& op, std::int64_t now) {
    sql_->work_id = op.work_id;
    sql_->holder_id = op.holder_id;
    sql_->number = op.number;
    sql_->note = op.note;
    sql_->standing = op.standing;
    sql_->now_us = now;
  }

  const sqlite_row* find() {
    if (!sql_->select_row.run())
      return nullptr;
    sql_->row.expires_us = within_calendar(sql_->row.expires_us);
    return &sql_->row;
  }

  std::optional<std::string> read_state() {
    if (!sql_->select_state.run())
      return std::nullopt;
    return std::exchange(sql_->row.state, {});
  }

  outcome read(const sqlite_row& row, std::int64_t now) {
    auto result = answer(ec::none, now, row.number, row.expires_us);
    result.previous.exit = exit_mode_from_store(row.previous_exit);
    result.previous.holder_id = row.previous_holder_id;
    sql_->select_reason.run();
    result.previous.reason = reason_from_store(sql_->row.previous_reason);
    result.previous.state = read_state();
    return result;
  }

  std::optional<outcome> refusal_of_free(const operation& op,
                                         const sqlite_row* row,
                                         std::int64_t now) {
    if (!has_due_rule(op) && !op.skips_retired)
      return std::nullopt;
    past_runs past;
    if (row != nullptr && sql_->select_next.run()) {
      past = {within_calendar(row->began_us), within_calendar(row->ended_us),
              row->attempted_us, row->schedule, row->next_exit == "retired"};
      if (past.is_retired && op.skips_retired)
        return refuse_retired(row->number, row->holder_id, now);
    }
    return refuse_unless_due(op.due, past, now);
  }

  /// Answers an acquire that needs no write, because it is refused or repeats a
  /// granted request. Returns nothing if a new lease is to be granted.
  std::optional<outcome> refusal(const operation& op, const sqlite_row* row,
                                 std::int64_t now) {
    if (row == nullptr || row->released()
        || (row->missing != "expires_at" && row->expires_us < now))
      return refusal_of_free(op, row, now);
    if (!row->missing.empty())
      return result_of(
        incomplete_record("SQLite", options_.table, op.work_id, row->missing));
    if (op.request != 0 && row->request == op.request
        && row->holder_id == op.holder_id)
      return read(*row, now);
    auto result = answer(ec::lease_held, now, row->number, row->expires_us);
    result.holder_id = row->holder_id;
    return result;
  }

  outcome acquire(const operation& op, std::int64_t now) {
    auto row = find();
    if (auto result = refusal(op, row, now))
      return std::move(*result);
    if (!draw_number())
      return exhausted();
    auto result = answer(ec::none, now, sql_->number, now + op.ttl.count());
    if (row != nullptr) {
      sql_->select_next.run();
      result.previous.exit = exit_mode_from_store(row->next_exit);
      result.previous.holder_id = row->next_holder_id;
      result.previous.reason = reason_from_store(row->next_reason);
      result.previous.state = read_state();
      result.free_since_us = row->expires_us;
    }
    sql_->expires_us = result.expires_us;
    sql_->request = op.request;
    sql_->contact = op.contact;
    sql_->reason = stored_reason(op.reason);
    sql_->schedule = op.due.schedule;
    sql_->previous_exit = to_string(result.previous.exit);
    sql_->previous_holder_id = result.previous.holder_id;
    sql_->claim.run();
    return result;
  }

  /// Binds the next token as `number`. Returns false if there is none left.
  bool draw_number() {
    sql_->issued = options_.issued.get();
    if (sql_->next_token.run()) {
      sql_->draw_token.run();
      if (sql_->row.count != 0)
        log_token_jump();
      return sql_->number != 0;
    }
    sql_->prepare("count_counters").run();
    if (sql_->row.count != 0)
      return false;
    throw session_error{ec::store_failed,
                        "table " + options_.table.quoted_sequence()
                          + " is empty; run " + apply_command(options_.display),
                        ec::schema_missing};
  }

  /// The outcome when no token can be issued, because an export or import has
  /// blocked new leases ("sealed" the store) or the counter is at its maximum.
  /// It is not thrown, so that the operations that need no token continue.
  outcome exhausted() {
    if (sql_->prepare("has_seal").run() && sql_->row.count != 0)
      return result_of({ec::store_failed, ec::none, sealed_text});
    return result_of({ec::store_failed, ec::none,
                      "SQLite: token space exhausted: table "
                        + options_.table.plain() + " has issued "
                        + std::to_string(largest_number)
                        + ", which is the maximum; choose another table with "
                          "`table:`, or with ?table= in the URL"});
  }

  outcome checkpoint(const operation& op, const sqlite_row& row,
                     std::int64_t now) {
    sql_->expires_us
      = std::max<std::int64_t>(row.expires_us, now + op.ttl.count());
    if (op.sequence == 0 || op.sequence > row.sequence) {
      sql_->sequence = std::max<long long>(row.sequence, op.sequence);
      sql_->state = op.state.value_or(std::string{});
      sql_->checkpoint.run();
      // Frees the memory of the state, which may be large.
      std::string{}.swap(sql_->state);
    } else {
      sql_->extend.run();
    }
    return answer(ec::none, now, op.number, sql_->expires_us);
  }

  outcome release(const operation& op, const sqlite_row& row,
                  std::int64_t now) {
    if (op.is_repeat && row.exit == to_string(op.exit))
      return answer(ec::none, now, row.number, row.expires_us);
    if (row.released() || row.expires_us <= now)
      return answer(ec::lease_expired, now, row.number, row.expires_us);
    if (op.clears_state)
      checkpoint(op, row, now);
    sql_->expires_us = now - 1000;
    sql_->exit = to_string(op.exit);
    sql_->reason = stored_reason(op.reason);
    sql_->release.run();
    return answer(ec::none, now, op.number, sql_->expires_us);
  }

  outcome fence(const operation& op, const sqlite_row& row, std::int64_t now) {
    if (!draw_number())
      return exhausted();
    sql_->expires_us = std::min<std::int64_t>(row.expires_us,
                                              now + reach_of_fence(op).count());
    sql_->fence.run();
    return answer(ec::none, now, op.number, sql_->expires_us);
  }

  outcome apply(const operation& op, std::int64_t now) {
    bind(op, now);
    if (op.kind == op_kind::acquire)
      return acquire(op, now);
    if (op.kind == op_kind::annotate) {
      sql_->annotate.run();
      return {};
    }
    // A renewal tries its update first, and reads the record only if the update
    // matched no row.
    if (op.kind == op_kind::renew) {
      sql_->expires_us = now + op.ttl.count();
      if (sql_->renew.get().change() > 0)
        return answer(ec::none, now, op.number, sql_->expires_us);
    }
    auto row = find();
    if (row == nullptr || row->number != op.number
        || row->holder_id != op.holder_id)
      return answer(ec::fenced, now, 0, 0);
    if (op.kind == op_kind::read)
      return read(*row, now);
    if (op.kind == op_kind::release)
      return release(op, *row, now);
    if (op.kind == op_kind::forget) {
      sql_->forget.run();
      return answer(ec::none, now, row->number, row->expires_us);
    }
    if (op.kind == op_kind::renew && !row->released()
        && row->expires_us > now) {
      sql_->expires_us = std::max(sql_->expires_us, row->expires_us);
      sql_->extend.run();
      return answer(ec::none, now, op.number, sql_->expires_us);
    }
    if (op.kind == op_kind::renew || row->released())
      return answer(ec::lease_expired, now, row->number, row->expires_us);
    return op.kind == op_kind::fence ? fence(op, *row, now)
                                     : checkpoint(op, *row, now);
  }

  const sqlite_options options_;
  sqlite_spare::claim claim_;

  // The order of these members matters: statements must not outlive their
  // connection.
  std::unique_ptr<sqlite_connection> connection_;
  std::optional<sqlite_statements> sql_;
  sqlite_clock clock_;

  // The state of the call in progress.
  limit_clock::time_point end_;
  bool in_commit_ = false;
  bool is_out_of_space_ = false;
};

void sqlite_store::read_rows(const list_query& query, listing& result) {
  auto& start = start_of(query);
  auto is_after = !query.after.empty() && query.after >= start;
  sql_->start = is_after ? query.after : start;
  // No byte of UTF-8 is 0xFF, so this is above all work IDs with the prefix.
  sql_->end = start + "\xFF\xFF";
  sql_->limit = !query.with_state ? 0
                : query.only_small_states
                  ? std::int64_t{backend::small_state_bytes}
                  : largest_number;
  result.now_us = clock_.now();
  auto stmt = sql_->prepare(list_call(query) + (is_after ? " after" : ""));
  auto& found = sql_->row;
  for (auto more = stmt.first(); more; more = stmt.next()) {
    if (ends_listing(query, result, found.work_id))
      break;
    auto& row = result.rows.emplace_back();
    row.work_id = found.work_id;
    row.holder_id = found.holder_id;
    row.number = found.number;
    row.expires_us = within_calendar(found.expires_us);
    row.acquired_us = within_calendar(found.acquired_us);
    row.updated_us = within_calendar(found.updated_us);
    if (found.released())
      row.exit = exit_mode_from_store(found.exit);
    row.previous_exit = exit_mode_from_store(found.previous_exit);
    row.previous_holder_id = found.previous_holder_id;
    if (query.with_details)
      row.details
        = {found.contact, reason_from_store(found.reason),
           within_calendar(found.began_us), within_calendar(found.ended_us)};
    hide_stale_contact(row, result.now_us);
    if (found.state_bytes > 0) {
      row.state_bytes = static_cast<std::uint64_t>(found.state_bytes);
      if (found.state_bytes <= sql_->limit)
        row.state = std::move(found.state);
    }
    if (query.with_history) {
      row.history = found.history;
      row.standing = found.standing;
    }
  }
  // Frees the memory of the last state, which may be large.
  std::string{}.swap(found.state);
}

listing sqlite_store::list(const list_query& query) {
  end_ = limit_clock::now() + options_.timeout;
  listing result;
  auto why = guarded([&] {
    // The rows and the stored boot time are read in one transaction, because
    // the times in the rows depend on that boot time.
    sql_->begin.run();
    read_rows(query, result);
    sql_->commit.run();
  });
  if (!why.ok())
    return result_of<listing>(why);
  return result;
}

sweep_result sqlite_store::sweep(const sweep_query& query) {
  constexpr long long page = 1000;
  end_ = limit_clock::now() + options_.timeout;
  sweep_result result;
  std::string cursor;
  for (auto more = true; more;) {
    std::uint64_t deleted = 0;
    auto why = guarded([&] {
      // Lets temporary data go to a file, because the statement's journal may
      // hold all states that it deletes.
      connection_->sql() << "pragma temp_store = default";
      sql_->begin_write.run();
      sql_->now_us = clock_.now();
      sql_->oldest_us = sql_->now_us - query.retention.count();
      sql_->include_expired = query.include_expired ? 1 : 0;
      sql_->start = cursor;
      sql_->limit = page;
      sql_->prepare("last_to_sweep").run();
      deleted = static_cast<std::uint64_t>(sql_->prepare("sweep").change());
      commit();
      connection_->sql() << "pragma temp_store = memory";
      cursor = sql_->row.work_id;
    });
    if (!why.ok())
      return result_of(why, result);
    result.deleted += deleted;
    more = deleted == static_cast<std::uint64_t>(page);
  }
  return result;
}

} // namespace

backend::store_ptr make_sqlite_store(const sqlite_options& options) {
  return std::make_unique<sqlite_store>(options);
}

} // namespace leasehold::internal
