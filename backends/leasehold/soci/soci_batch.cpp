// SPDX-License-Identifier: Apache-2.0
//
// A transaction locks its rows in the byte order of their keys, and then the
// row of the token counter if it may grant a lease. The counter's lock makes
// grants exclude each other, even if the lease has no row yet. Where locks do
// nothing, the conditional writes of the same rows, in the same order, do that.
#include "leasehold/soci/soci_batch.hpp"

#include "leasehold/backend/calls.hpp"

namespace leasehold::internal {

namespace {

constexpr chunk_limits soci_limits{48, 1 << 20, 64 << 10};

bool draws_token(const operation& op) {
  return op.kind == op_kind::acquire || op.kind == op_kind::fence;
}

/// Applies operations in one transaction. Without `writes` it takes no lock and
/// stores nothing, so the caller may use only the outcomes of reads and of
/// refused operations.
class soci_transaction {
public:
  soci_transaction(soci_table& table, bool writes)
    : table_(table), writes_(writes) {
    // nop
  }

  /// Applies the operations. One whose record is locked gets no outcome.
  std::vector<std::optional<outcome>> apply(const std::vector<operation>& ops) {
    if (ops.front().kind == op_kind::read
        && table_.has_row(table_.server.is_replica))
      throw session_error{ec::unavailable,
                          "the server is a replica, which may be behind; name "
                          "its primary in the URL"};
    std::vector<std::string> ids(ops.size());
    std::ranges::transform(ops, ids.begin(), &operation::work_id);
    rows_ = writes_ ? table_.lock(ids, busy_) : table_.get(ids, false);
    std::erase_if(ids, [this](auto& id) {
      return rows_.contains(id) || busy_.contains(id);
    });
    now_ = table_.now();
    if (writes_)
      lock_counter(ops, ids);
    std::vector<std::optional<outcome>> results;
    results.reserve(ops.size());
    for (auto& op : ops)
      results.push_back(busy_.contains(op.work_id)
                          ? std::nullopt
                          : std::optional{apply_one(op)});
    if (needs_counter_)
      table_.put_counter(counter_);
    if (deleted_ != 0)
      table_.keep_counter_ahead(deleted_);
    if (has_jumped_)
      log_token_jump();
    return results;
  }

private:
  bool revives(const operation& op) {
    return op.kind == op_kind::checkpoint && !busy_.contains(op.work_id)
           && !rows_[op.work_id].is_held(now_);
  }

  /// Locks the token counter for a grant, or for a checkpoint that revives a
  /// lapsed lease. Both are forbidden during an export or import, and the
  /// counter's row records whether one is under way. `missing` has the work IDs
  /// that had no row; this throws if one of them has a row by now.
  void lock_counter(const std::vector<operation>& ops,
                    const std::vector<std::string>& missing) {
    auto grants = draws_token(ops.front()) && busy_.size() < ops.size();
    if (!grants
        && std::ranges::none_of(ops, [this](auto& x) { return revives(x); }))
      return;
    if (!grants && !table_.try_to_lock_counter()) {
      for (auto& op : ops)
        if (revives(op))
          busy_.insert(op.work_id);
      return;
    }
    counter_ = table_.counter(true);
    if (!table_.get(missing, false).empty())
      throw_soci_conflict();
  }

  outcome apply_one(const operation& op) {
    const auto& before = rows_[op.work_id];
    auto rec = before;
    auto last = counter_.number;
    auto known = std::max(rec.number, issued_);
    auto is_behind = last < known;
    if (is_behind)
      last = jump_past(known, now_);
    else if (table_.options.has_clock_tokens())
      last = std::max(last, now_ - 1);
    if (last == INT64_MAX && draws_token(op))
      return result_of({ec::store_failed, ec::none,
                        "SOCI: token space exhausted; choose another table"});
    auto got
      = apply_operation(rec, last, op, now_, table_.options.history_runs);
    if (got.ok() && !counter_.seal.empty() && (draws_token(op) || revives(op)))
      return result_of({ec::store_failed, ec::none, sealed_text});
    if (got.ok() && op.kind == op_kind::read)
      add_state(op, before, got);
    if (!got.ok() || !writes_
        || (op.kind == op_kind::annotate && !rec.exists()))
      return got;
    if (op.kind == op_kind::acquire)
      add_state(op, before, got);
    needs_counter_ |= draws_token(op) || revives(op);
    if (!rec.exists())
      deleted_ = std::max(
        deleted_, before.number < implausible_token ? before.number : 0);
    if (rec == before)
      table_.touch(op.work_id);
    else
      table_.put(op.work_id, std::move(rec), !before.exists());
    // The counter must not jump to a token that is so high that it was set by
    // accident.
    if (draws_token(op)
        && (before.number < implausible_token
            || before.number <= counter_.number)) {
      has_jumped_ |= is_behind;
      counter_.number = last;
    }
    return got;
  }

  void add_state(const operation& op, const backend::record& rec, outcome& to) {
    auto size = rec.external_state_bytes;
    if (size > backend::small_state_bytes && op.may_defer_state)
      return to.defer_state(size);
    if (size == 0)
      return;
    auto whole
      = std::move(table_.get({op.work_id}, false, INT32_MAX)[op.work_id]);
    if (whole.number != rec.number)
      throw_soci_conflict();
    to.previous.state = std::move(whole.state);
  }

  soci_table& table_;
  const bool writes_;
  /// The highest token that this process has seen. It is read before the
  /// counter. In the other order, a concurrent grant could make the counter
  /// seem to be behind.
  const std::int64_t issued_ = table_.options.issued.get();
  soci_table::records rows_;
  std::set<std::string> busy_;
  std::int64_t now_ = 0;
  sealable_counter counter_;
  /// Whether a write depends on the counter or its seal.
  bool needs_counter_ = false;
  bool has_jumped_ = false;
  /// The highest token of the deleted records.
  std::int64_t deleted_ = 0;
};

} // namespace

std::vector<outcome> soci_batch::run() && {
  link_.begin_call();
  for (auto& op : ops_)
    results_.push_back(check(op, options_.max_state_bytes));
  for (auto& part : split_by_work_id(ops_))
    run_part(part);
  return std::move(results_);
}

void soci_batch::run_part(const indexes& part) {
  for (auto kind : {step::change, step::read, step::look, step::grant}) {
    auto some = part;
    std::erase_if(some, [this](auto i) { return !results_[i].ok(); });
    run_step(kind, std::move(some));
  }
  // Retries the postponed operations. Most row locks belong to the transactions
  // of other holders, and are released in a moment.
  constexpr std::chrono::milliseconds longest_pause{100};
  for (std::chrono::milliseconds pause{1}; !deferred_.empty();
       pause = std::min(2 * pause, longest_pause)) {
    std::this_thread::sleep_for(pause * system_random()->fraction());
    auto some = std::exchange(deferred_, {});
    run_step(step::change, some);
    run_step(step::grant, some);
    if (!link_.has_used_less_than(0.4))
      deferred_.clear();
  }
}

void soci_batch::run_step(step kind, indexes some) {
  std::erase_if(some, [&](auto i) {
    return draws_token(ops_[i])            ? kind < step::look
           : ops_[i].kind == op_kind::read ? kind != step::read
                                           : kind != step::change;
  });
  for_each_chunk(ops_, some, soci_limits,
                 [&](const indexes& chunk) { run_chunk(kind, chunk); });
}

void soci_batch::defer(std::size_t i) {
  results_[i] = result_of({ec::unavailable, ec::none,
                           "SOCI: another transaction keeps the record locked; "
                           "look for one that was left open"});
  deferred_.push_back(i);
}

void soci_batch::run_chunk(step kind, const indexes& chunk) {
  auto writes = kind == step::change || kind == step::grant;
  auto own = std::make_shared<std::vector<operation>>();
  for (auto i : chunk)
    own->push_back(ops_[i]);
  try {
    auto got = link_.run(writes, [=](auto& x) {
      return soci_transaction{x, writes}.apply(*own);
    });
    for (auto next = got.begin(); auto i : chunk) {
      auto& answer = *next++;
      if (answer)
        results_[i] = std::move(*answer);
      else
        defer(i);
      if (kind == step::grant && results_[i].ok()
          && results_[i].number < implausible_token)
        options_.issued.note(results_[i].number);
    }
  } catch (const soci_failure& e) {
    for (auto i : chunk)
      if (e.fault.bad_row && chunk.size() > 1)
        run_chunk(kind, {i});
      else
        results_[i] = result_of(e.fault.why);
  }
}

} // namespace leasehold::internal
