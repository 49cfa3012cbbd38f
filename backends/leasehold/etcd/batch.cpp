// SPDX-License-Identifier: Apache-2.0
//
// Reads records, applies the rules of backend/rules.hpp, and writes each record
// unless it has changed meanwhile. Records that have changed are tried again in
// another round.
#include "leasehold/etcd/batch.hpp"

#include "leasehold/session/store_call.hpp"
#include "leasehold/session/token_jump.hpp"

#include <set>
#include <thread>

namespace leasehold::internal::etcd {

namespace {

constexpr int most_rounds = 8;

/// How many timers (leases of etcd) a transaction has room for, beside its
/// records.
constexpr std::size_t most_timers = 16;

/// How long a holder pauses its writes, so that a competing write such as that
/// of `leasehold break` can succeed; see `ask_for_turns`.
constexpr std::chrono::milliseconds turn_length{200};

bool extends(const operation& op) noexcept {
  return op.kind == op_kind::acquire || op.kind == op_kind::checkpoint
         || op.kind == op_kind::renew;
}

bool changes_runs(const operation& op) noexcept {
  return op.kind == op_kind::acquire || op.kind == op_kind::fence
         || op.kind == op_kind::annotate;
}

/// The progress of one operation through the rounds of a batch.
struct task {
  const operation* op = nullptr;
  outcome* result = nullptr;
  bool is_done = false;
  int lost_races = 0;

  /// Where `seen` comes from. A cached (`remembered`) record may be stale. Only
  /// a write may rest on it, because etcd then checks the record's revision.
  enum class basis : std::uint8_t { none, remembered, read };
  basis rests_on = basis::none;
  observed_entry seen = {};

  /// Whether to fetch a second key into `extra`: the checkpoint for a read
  /// operation, and the history for other operations.
  bool wants_extra = false;
  std::string extra = {};

  entry next = {};

  bool draws_token() const noexcept {
    return next.rec.number > seen.stored.rec.number;
  }
};

class batch {
public:
  batch(table_session& session, std::int64_t inline_limit)
    : session_(session), table_(session.shared), inline_limit_(inline_limit) {
    // nop
  }

  task begin(const operation& op, outcome& result, bool is_alone) const {
    task x{&op, &result};
    // Several acquires at once are mostly polls that will be refused, so only a
    // single acquire fetches the record's history in advance.
    x.wants_extra = op.kind == op_kind::acquire
                      ? is_alone
                      : changes_runs(op)
                          || (op.kind == op_kind::read && !op.may_defer_state);
    if (!changes_runs(op) && op.kind != op_kind::read)
      if (auto known = table_.seen.find(op.work_id)) {
        x.seen = std::move(*known);
        x.rests_on = task::basis::remembered;
      }
    return x;
  }

  backend::failure run(std::vector<task> tasks) {
    while (!tasks.empty()) {
      try {
        ask_for_turns(tasks);
        read(tasks);
        write(tasks);
      } catch (const call_failed& error) {
        if (error.cure != remedy::new_timer)
          return give_up(tasks, error);
        table_.timers.clear();
      } catch (const std::exception& error) {
        // An unreadable reply fails only this batch; the later ones are still
        // tried.
        for (auto& x : tasks)
          if (!std::exchange(x.is_done, true))
            *x.result = result_of(failure_of(error));
      }
      std::erase_if(tasks, [](auto& x) { return x.is_done; });
    }
    return {};
  }

private:
  backend::failure give_up(std::vector<task>& tasks, const call_failed& error) {
    auto is_by_one = error.cure == remedy::smaller_request;
    auto why = is_by_one ? backend::failure{} : failure_of(error);
    for (auto& x : tasks) {
      if (x.is_done)
        continue;
      if (why.ok() && tasks.size() > 1)
        why = run({std::move(x)});
      else
        *x.result = result_of(why.ok() ? failure_of(error) : why);
    }
    return why;
  }

  /// A holder that writes without a pause would win every race against another
  /// writer, such as `leasehold break`. So an operation that does not extend
  /// the lease, and has lost twice, rewrites the record unchanged. The holder's
  /// next write then fails; it sees the unchanged record with a new revision,
  /// and pauses for `turn_length`.
  void ask_for_turns(const std::vector<task>& tasks) {
    transaction steps;
    for (auto& x : tasks)
      if (x.lost_races > 1 && !extends(*x.op)) {
        auto key = table_.keys.lease(x.op->work_id);
        steps.nest(
          transaction{}.if_value_is_above(key, final_token_tag).touch(key));
      }
    if (!steps.bytes().empty())
      session_.read(steps);
  }

  void read(std::vector<task>& tasks) {
    std::vector<task*> unread;
    std::vector<std::string> keys;
    for (auto& x : tasks) {
      if (x.rests_on != task::basis::none)
        continue;
      auto& id = x.op->work_id;
      unread.push_back(&x);
      keys.push_back(table_.keys.lease(id));
      if (x.wants_extra)
        keys.push_back(x.op->kind == op_kind::read ? table_.keys.state(id)
                                                   : table_.keys.runs(id));
    }
    auto may_draw = std::ranges::any_of(
      unread, [](auto* x) { return changes_runs(*x->op); });
    if (may_draw)
      keys.push_back(table_.keys.token_offset());
    auto issued = table_.options.issued.get();
    auto found = session_.get(keys);
    if (may_draw)
      take_offset(found.back());
    auto next = found.begin();
    std::vector<observed_entry*> fresh;
    auto should_yield = false;
    for (auto* x : unread) {
      auto before
        = std::exchange(x->seen, session_.see(x->op->work_id, *next++));
      should_yield
        |= extends(*x->op) && is_touched(before.stored, x->seen.stored);
      if (x->wants_extra)
        x->extra = std::move(next++->value);
      fresh.push_back(&x->seen);
    }
    for (auto* x : unread)
      if (changes_runs(*x->op))
        jump_if_behind(std::max(x->seen.stored.rec.number, issued));
    session_.check_timers(fresh);
    for (auto* x : unread)
      x->rests_on = task::basis::read;
    if (should_yield && limit_clock::now() + 2 * turn_length < session_.end())
      std::this_thread::sleep_for(turn_length);
  }

  void take_offset(const key_value& found) {
    auto offset = read_token_offset(found);
    token_offset_ = static_cast<std::uint64_t>(offset.number);
    is_sealed_ = !offset.seal.empty();
    offset_revision_ = found.revision;
  }

  /// Tokens are computed from etcd's revision plus a stored offset. This raises
  /// the offset if the next token would be below the token `known`. That
  /// happens when keys were copied from a cluster with a higher revision.
  void jump_if_behind(std::int64_t known) {
    auto key = table_.keys.token_offset();
    auto revision = table_.seen_revision.get();
    auto wanted
      = offset_for(jump_past(known, table_.clock.read().now_us), revision);
    while (!is_sealed_ && wanted <= highest_token_offset
           && token_at(revision + 1, token_offset_, 0) < known) {
      session_.write(transaction{}
                       .if_revision_is(key, offset_revision_)
                       .put(key, std::to_string(wanted)));
      take_offset(session_.get(std::vector{key}).front());
      log_token_jump();
    }
  }

  static bool is_touched(entry before, const entry& after) {
    return std::exchange(before.revision, after.revision) != after.revision
           && before == after;
  }

  /// Applies the task's operation to the record that it has seen, and sets its
  /// result and its next record. Returns whether that record must be written.
  /// If it returns false and the task is not done, the record must be read
  /// again.
  bool decide(task& x, moment at) const {
    auto& op = *x.op;
    auto& rec = x.next.rec;
    x.next = x.seen.stored;
    rec = x.seen.record_at(at);
    auto lacks_runs = changes_runs(op) && !x.wants_extra && rec.exists();
    if (changes_runs(op))
      read_runs(x.extra, rec);
    auto last_number = rec.number;
    *x.result = apply_operation(rec, last_number, op, at.now_us,
                                table_.options.history_runs);
    if (x.result->ok()
        && (x.seen.stored.is_frozen || (is_sealed_ && x.draws_token())))
      *x.result = result_of({ec::store_failed, ec::none, sealed_text});
    auto is_ok = x.result->ok();
    auto defers = op.may_defer_state
                  && std::cmp_greater(rec.external_state_bytes, inline_limit_);
    auto lacks_extra = lacks_runs
                       || (op.kind == op_kind::read && !x.wants_extra && !defers
                           && rec.external_state_bytes != 0);
    if (is_ok ? lacks_extra : x.rests_on == task::basis::remembered) {
      x.wants_extra = lacks_extra;
      x.rests_on = task::basis::none;
      return false;
    }
    if (is_ok && defers)
      x.result->defer_state(rec.external_state_bytes);
    else if (is_ok && op.kind == op_kind::read && !x.extra.empty())
      x.result->previous.state = std::move(x.extra);
    x.is_done = !is_ok || op.kind == op_kind::read
                || (op.kind == op_kind::annotate && !rec.exists());
    return !x.is_done;
  }

  /// Sets for how long the holder may rely on the record to be written
  /// (`lasts_us`). Returns whether the record needs a new timer, which is a
  /// lease of etcd.
  static bool set_end(task& x, moment at) {
    auto& rec = x.next.rec;
    auto wanted_us = rec.expires_us - at.now_us;
    auto left_us = x.seen.ended_after_us - at.running_us;
    auto has_moved = rec.expires_us != x.seen.record_at(at).expires_us;
    // An acquire, checkpoint or renewal never shortens the time that the holder
    // may rely on. Only a release or a fence does.
    x.next.lasts_us
      = std::max<std::int64_t>(-1, extends(*x.op) ? std::max(wanted_us, left_us)
                                   : has_moved    ? wanted_us
                                                  : left_us);
    return x.next.lasts_us >= 0 && (has_moved || extends(*x.op));
  }

  transaction steps_of(task& x, std::size_t position) const {
    auto& keys = table_.keys;
    auto& id = x.op->work_id;
    auto& rec = x.next.rec;
    if (!rec.exists())
      return deletion_of(keys, id, x.seen.stored.revision);
    transaction steps;
    steps.if_revision_is(keys.lease(id), x.seen.stored.revision);
    if (x.draws_token())
      steps.if_revision_is(keys.token_offset(), offset_revision_);
    if (auto state = std::exchange(rec.state, std::nullopt)) {
      steps.put(keys.state(id), *state);
      rec.external_state_bytes = state->size();
    } else if (rec.external_state_bytes
               != x.seen.stored.rec.external_state_bytes) {
      steps.erase(keys.state(id));
    } else if (x.op->kind == op_kind::acquire && rec.external_state_bytes != 0
               && x.result->deferred_bytes == 0) {
      steps.get({keys.state(id)});
    }
    if (auto runs = take_runs(rec); runs != x.extra)
      steps.put(keys.runs(id), runs);
    auto open_position = x.draws_token()
                           ? std::optional{token_offset_ + position}
                           : std::nullopt;
    steps.put(keys.lease(id), entry_bytes(x.next, open_position));
    return steps;
  }

  void write(std::vector<task>& tasks) {
    auto at = table_.clock.read();
    transaction steps;
    std::vector<task*> written;
    std::set<std::int64_t> timers;
    std::string freed;
    for (auto& x : tasks) {
      if (steps.bytes().size() > batch_limits.bytes
          || timers.size() == most_timers || !decide(x, at))
        continue;
      if (set_end(x, at)) {
        x.next.timer = session_.timer_for(x.next.lasts_us, at);
        timers.insert(x.next.timer);
      }
      if (x.next.lasts_us < 0)
        freed += x.op->work_id + '\0';
      steps.nest(steps_of(x, written.size()));
      written.push_back(&x);
    }
    if (written.empty())
      return;
    session_.give_identity();
    // Attaches a key to each timer (a lease of etcd). If a timer has already
    // ended, etcd rejects the whole transaction.
    for (auto id : timers)
      steps.put(table_.keys.timer(id), "", id);
    // Listeners watch the key `freed` to learn which leases were freed. It is
    // also written if no timer key was: etcd checks permissions only for steps
    // that are not nested, so the transaction needs at least one such write.
    if (!freed.empty() || timers.empty())
      steps.put(table_.keys.freed(), freed);
    auto got = session_.write(steps);
    for (std::size_t position = 0; position < written.size(); ++position)
      if (got.steps.at(position).succeeded)
        confirm(*written[position], got, position, at);
      else
        lose_race(*written[position]);
  }

  void confirm(task& x, transaction_result& got, std::size_t position,
               moment at) {
    auto& rec = x.next.rec;
    if (x.draws_token())
      rec.number = token_at(got.revision, token_offset_ + position, rec.number);
    if (x.op->kind == op_kind::acquire)
      x.result->number = rec.number;
    for (auto& state : got.steps[position].found)
      x.result->previous.state = std::move(state.value);
    x.next.revision = got.revision;
    x.is_done = true;
    // Caches the record as written. The holder counts its lease's time from
    // before `at`, so it stops relying on the lease at most `lasts_us` after
    // `at`.
    table_.seen.note({x.op->work_id, x.next, at.running_us + x.next.lasts_us},
                     at);
  }

  static void lose_race(task& x) {
    x.rests_on = task::basis::none;
    x.is_done = ++x.lost_races == most_rounds;
    *x.result = result_of({ec::unavailable, ec::none,
                           "etcd: others keep changing the record; try again"});
  }

  table_session& session_;
  table& table_;
  std::int64_t inline_limit_;

  // The key `token-offset` as last read: the offset, whether the store is
  // sealed (refuses all grants during an export or import), and the key's
  // revision.
  std::uint64_t token_offset_ = 0;
  bool is_sealed_ = false;
  std::int64_t offset_revision_ = 0;
};

} // namespace

backend::failure run_batch(table_session& session,
                           std::span<const operation> ops,
                           const indexes& chosen,
                           std::vector<outcome>& results) {
  batch all{session, inline_state_limit(ops, chosen)};
  std::vector<task> tasks;
  for (auto i : chosen)
    tasks.push_back(all.begin(ops[i], results[i], chosen.size() == 1));
  return all.run(std::move(tasks));
}

} // namespace leasehold::internal::etcd
