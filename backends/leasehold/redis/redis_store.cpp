// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_store.hpp"

#include "leasehold/backend/chunks.hpp"
#include "leasehold/backend/conflicts.hpp"
#include "leasehold/backend/digests.hpp"
#include "leasehold/backend/fleet_mirror.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/session/replica_reconnect.hpp"
#include "leasehold/sql/details.hpp"
#include "leasehold/support/lent_call.hpp"

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

// A script blocks the server. These limits keep one to about a millisecond.
constexpr chunk_limits limits{256, std::size_t{1024} * 1024,
                              std::size_t{64} * 1024};

/// Why a record cannot be used; `found` is the type of its key, or "damaged".
backend::failure explain_record(const redis_keys& keys, std::string_view key,
                                std::string_view found) {
  backend::failure result{ec::store_failed, ec::not_a_store, "Redis: "};
  if (found != "damaged")
    result.detail += "key " + printable(key) + " holds a " + std::string{found}
                     + " of another program; rename or delete it";
  else
    result.detail
      += "the record of " + printable(keys.work_id(key)) + " is damaged: field "
         + printable(key) + " of key " + keys.records
         + "; if nobody is working on it, delete the field with HDEL";
  return result;
}

/// Adds the owner of a lease as the scripts store it: the token, a space and
/// the holder.
void add_owner(redis_words& to, const operation& op,
               std::string_view before = {}) {
  to.add_joined({before, redis_digits{op.number}.text(), " ", op.holder_id});
}

std::string_view holder_of(redis_view owner) {
  auto text = owner.text();
  return text.substr(std::min(text.find(' '), text.size() - 1) + 1);
}

/// Encodes when an acquire may succeed, for the Lua script: "r" if it skips
/// retired work, "u" if it is no run, and then the numbers of its `due_rule`.
/// Empty if it has no such conditions.
std::string rule_of(const operation& op) {
  auto flags = std::string{op.skips_retired ? "r" : ""}
               + (op.reason == release_reason::unused ? "u" : "");
  if (!has_due_rule(op))
    return flags;
  auto word = [](std::int64_t x) { return std::to_string(x) + ' '; };
  auto& due = op.due;
  return flags + word(due.since_end.count()) + word(due.since_begin.count())
         + word(due.at_us) + word(due.missed_us) + std::to_string(due.schedule);
}

class redis_store : public backend::store,
                    public conflict_finder,
                    public lendable_store {
public:
  explicit redis_store(const redis_options& options)
    : options_(options), keys_(options),
      connection_(options.group, lease_scripts(options)) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    std::vector<outcome> results;
    results.reserve(ops.size());
    indexes all;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      results.push_back(check(ops[i], options_.max_state_bytes));
      if (results[i].ok())
        all.push_back(i);
    }
    if (auto why = all.empty() ? backend::failure{} : begin(); !why.ok()) {
      for (auto i : all)
        results[i] = result_of(why);
      return results;
    }
    // A script runs its operations in order, so several on one work ID need no
    // separate chunks.
    for_each_chunk(ops, all, limits, [&](const indexes& chunk) {
      if (!renew_all(ops, chunk, results))
        run_chunk(ops, chunk, inline_state_limit(ops, chunk), results);
    });
    return results;
  }

  listing list(const list_query& query) override {
    if (auto why = begin(); !why.ok())
      return result_of<listing>(why);
    auto result = mirror_.list(
      query, [&] { return read_rows(query); },
      [this](auto& x) { return list_changes(x); });
    // No holder lists the whole table at once.
    if (query == list_query{} && result.code == ec::none
        && result.detail.empty())
      result.detail = scan_for_conflict("");
    if (reconnect_.is_due_after(result))
      connection_.drop();
    return result;
  }

  sweep_result sweep(const sweep_query& query) override;

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    return make_redis_listener(options_, std::move(tell));
  }

  std::string find_conflict(const std::string& prefix) override {
    return begin().ok() ? scan_for_conflict(prefix) : "";
  }

private:
  /// Scans about 100,000 keys of the database.
  std::string scan_for_conflict(const std::string& prefix) {
    constexpr int most_steps = 100;
    std::string cursor = "0";
    for (int i = 0; i < most_steps && deadline_.has_more_than(timeout() / 2);
         ++i) {
      auto got = run(scan_script, {keys_.number},
                     {cursor, keys_.prefix, keys_(prefix)});
      if (!got.ok())
        break;
      auto view = got.view();
      cursor = view[1].text();
      if (view.size() > 2)
        return explain_record(keys_, view[2].text(), view[3].text()).detail;
      if (cursor == "0")
        break;
    }
    return {};
  }

  duration timeout() const {
    return options_.group->settings.timeout;
  }

  /// Starts the time limit of a call. The first call also connects, because the
  /// names of the keys depend on whether the server is a cluster.
  backend::failure begin() {
    deadline_ = call_deadline{limit_clock::now() + timeout()};
    if (knows_keys_)
      return {};
    if (auto got = connection_.connect(deadline_.end()); !got.ok())
      return explain(got, false);
    keys_ = redis_keys{options_};
    knows_keys_ = true;
    return {};
  }

  redis_answer run(lease_script which, const redis_words& keys,
                   const redis_words& arguments) {
    return deadline_.run(
      [&] { return connection_.run(which, keys, arguments, deadline_.end()); });
  }

  listing read_rows(const list_query& query);

  changes list_changes(const change_query& query);

  /// The fast path for a chunk that has only renewals. Returns whether it has
  /// set their results.
  bool renew_all(std::span<const operation> ops, indexes chunk,
                 std::vector<outcome>& results) {
    if (chunk.size() < least_alike || !std::ranges::all_of(chunk, [&](auto i) {
          return ops[i].kind == op_kind::renew;
        }))
      return false;
    // Sorts by ttl: if a lease is renewed twice, the longer renewal must be
    // written last.
    auto ttl_of = [&](std::size_t i) { return ops[i].ttl.count(); };
    if (!std::ranges::is_sorted(chunk, {}, ttl_of))
      std::ranges::sort(chunk, {}, ttl_of);
    std::string groups;
    for (auto first = chunk.begin(); first != chunk.end();) {
      auto last = std::ranges::upper_bound(chunk, ttl_of(*first), {}, ttl_of);
      groups += std::to_string(last - first) + ':'
                + std::to_string(ttl_of(*first)) + ' ';
      first = last;
    }
    redis_words words;
    words.add(groups);
    for (auto i : chunk)
      words.add_joined({keys_.prefix, ops[i].work_id});
    for (auto i : chunk)
      add_owner(words, ops[i], "  ");
    auto got = run(renew_script, {keys_.number, keys_.records}, words);
    if (is_moving(got) || (got.ok() && got.view().size() < 2))
      return false;
    if (!got.ok()) {
      auto failed = result_of(explain(got, true));
      for (auto i : chunk)
        results[i] = failed;
      return true;
    }
    auto now_us = got.view()[0].integer();
    for (auto i : chunk) {
      results[i].now_us = now_us;
      results[i].number = ops[i].number;
      results[i].expires_us = now_us + ttl_of(i);
    }
    return true;
  }

  void run_chunk(std::span<const operation> ops, const indexes& chunk,
                 std::int64_t inline_limit, std::vector<outcome>& results) {
    redis_words keys{keys_.number, keys_.names, keys_.records};
    redis_words words;
    words.add(inline_limit);
    for (auto i : chunk) {
      keys.add_joined({keys_.prefix, ops[i].work_id});
      add(words, ops[i]);
    }
    auto got = run(execute_script, keys, words);
    auto view = got.view();
    for (std::size_t k = 0; k < chunk.size(); ++k) {
      auto i = chunk[k];
      results[i] = got.ok()
                     ? to_outcome(ops[i], view[0].integer(), view[k + 1])
                     : result_of(explain(got, ops[i].kind != op_kind::read));
      auto size = view[k + 1][5].integer();
      if (!results[i].ok() || size <= inline_limit)
        continue;
      if (ops[i].may_defer_state)
        results[i].defer_state(static_cast<std::uint64_t>(size));
      else
        fetch_state(ops[i], results[i]);
    }
    // An element after the results says that the counter has jumped, and why.
    if (auto jump = got.view()[chunk.size() + 1].integer(); jump != 0)
      log_token_jump(jump == 2);
    if (is_moving(got))
      renew_during_move(ops, chunk, results);
  }

  /// Renews leases during a slot migration. A renewal needs only the hash of
  /// records, on whichever node has it now. Operations that are not renewed
  /// keep their results.
  void renew_during_move(std::span<const operation> ops, indexes chunk,
                         std::vector<outcome>& results) {
    std::erase_if(chunk, [&](auto i) { return ops[i].kind != op_kind::renew; });
    if (chunk.empty())
      return;
    redis_words words;
    for (auto i : chunk) {
      words.add_joined({keys_.prefix, ops[i].work_id});
      add_owner(words, ops[i]);
      words.add(ops[i].ttl.count());
    }
    auto got = run(roaming_renew_script, {keys_.records}, words);
    auto view = got.view();
    for (std::size_t k = 0; k < chunk.size(); ++k) {
      auto i = chunk[k];
      if (got.is_lost())
        results[i] = result_of(explain(got, true));
      else if (view[k + 1].integer() != 0)
        results[i] = to_outcome(ops[i], view[0].integer(), view[k + 1]);
    }
  }

  static void add(redis_words& words, const operation& op) {
    words.add(to_string(op.kind));
    if (op.kind == op_kind::acquire)
      words.add(op.holder_id);
    else
      add_owner(words, op);
    switch (op.kind) {
      case op_kind::acquire:
        words.add(op.ttl.count());
        words.add(op.request);
        words.add(op.contact);
        words.add(rule_of(op));
        break;
      case op_kind::checkpoint:
        words.add(op.ttl.count());
        words.add(op.sequence);
        words.add(op.state ? std::string_view{*op.state} : "");
        break;
      case op_kind::renew:
        words.add(op.ttl.count());
        break;
      case op_kind::fence:
        words.add(reach_of_fence(op).count());
        words.add(op.note);
        break;
      case op_kind::release:
        words.add(to_string(op.exit));
        words.add(op.is_repeat ? "1" : "0");
        words.add(stored_reason(op.reason));
        words.add(op.note);
        words.add(op.clears_state ? "1" : "0");
        words.add(op.standing);
        break;
      case op_kind::annotate:
        words.add(op.note);
        words.add(op.standing);
        break;
      default:
        break;
    }
  }

  outcome to_outcome(const operation& op, std::int64_t now,
                     redis_view from) const {
    outcome result;
    result.now_us = now;
    if (from.size() == 0) {
      result.number = op.number;
      result.expires_us = from.integer();
      return result;
    }
    auto status = from[0].text();
    if (status == "error")
      return result_of(explain_error(from[1].text()));
    if (status == "wrong_type")
      return result_of(explain_record(keys_, from[1].text(), from[2].text()));
    if (status == "damaged")
      return result_of(explain_record(keys_, keys_(op.work_id), status));
    if (status == "exhausted")
      return result_of({ec::store_failed, ec::none,
                        "Redis: token space exhausted: key " + keys_.number
                          + " has reached the maximum; choose another table "
                            "with `table:`, or with ?table= in the URL"});
    if (status == "retired")
      return refuse_retired(from[1].integer(), std::string{holder_of(from[1])},
                            now);
    result.number = from[1].integer();
    result.expires_us = from[2].integer();
    if (status == "held") {
      result.code = ec::lease_held;
      result.holder_id = holder_of(from[1]);
    } else if (status == "expired") {
      result.code = ec::lease_expired;
    } else if (status == "not_due") {
      result.code = ec::not_due;
    } else if (status == "fenced") {
      result.code = ec::fenced;
    } else {
      result.previous.exit = exit_mode_from_store(from[3].text());
      result.previous.holder_id = from[4].text();
      if (auto state = from[6].text(); !state.empty())
        result.previous.state = state;
      result.previous.reason = reason_from_store(from[8].text());
      result.free_since_us = from[7].integer();
    }
    return result;
  }

  /// Fetches a checkpoint that was too large to be included in the reply to its
  /// batch.
  void fetch_state(const operation& op, outcome& into) {
    auto read = operation::read(
      token_access::make(op.work_id, op.holder_id, into.number, 0));
    std::vector<outcome> found(1);
    run_chunk({&read, 1}, {0}, std::numeric_limits<std::int64_t>::max(), found);
    add_state(op.kind, into, std::move(found[0]));
  }

  const redis_options options_;
  redis_keys keys_;
  bool knows_keys_ = false;
  redis_connection connection_;
  call_deadline deadline_;
  fleet_mirror mirror_;
  replica_reconnect reconnect_;
};

backend::row to_row(redis_view from, std::string work_id,
                    const list_query& query, std::int64_t now_us) {
  backend::row result;
  result.work_id = std::move(work_id);
  result.acquired_us = from[0].integer();
  result.previous_exit = exit_mode_from_store(from[1].text());
  result.previous_holder_id = from[2].text();
  if (auto size = from[3].integer(); size > 0) {
    result.state_bytes = static_cast<std::uint64_t>(size);
    if (auto state = from[4].text(); !state.empty())
      result.state = state;
  }
  result.expires_us = from[6].integer();
  result.updated_us = from[7].integer();
  if (auto exit = from[8].text(); !exit.empty())
    result.exit = exit_mode_from_store(exit);
  result.number = from[9].integer();
  result.holder_id = holder_of(from[9]);
  if (auto history = from[15].text(); !history.empty())
    result.history = history;
  result.standing = from[16].text();
  if (!query.with_details)
    return result;
  result.details
    = {std::string{from[11].text()}, reason_from_store(from[12].text()),
       from[13].integer(), from[14].integer()};
  hide_stale_contact(result, now_us);
  return result;
}

listing redis_store::read_rows(const list_query& query) {
  std::int64_t page = !query.work_id.empty()   ? 1
                      : has_large_pages(query) ? backend::history_page_rows
                                               : 256;
  auto page_of_states = query.only_small_states
                          ? page * backend::small_state_bytes + 1
                          : std::int64_t{4} * 1024 * 1024;
  if (query.limit != 0)
    page = std::min<std::int64_t>(page, query.limit);
  listing result;
  auto& start = start_of(query);
  auto is_exclusive = !query.after.empty() && query.after >= start;
  auto cursor = keys_(is_exclusive ? query.after : start);
  const redis_words table{keys_.names, keys_.records};
  for (;;) {
    redis_words words;
    words.add(cursor);
    words.add(is_exclusive ? "1" : "0");
    words.add(page);
    words.add(query.with_state ? page_of_states : 0);
    words.add(query.work_id.empty() || is_exclusive ? "0" : "1");
    words.add(keys_(start).append("\xFF\xFF"));
    words.add(static_cast<std::int64_t>(extras_of(query)));
    if (query.only_small_states)
      words.add(std::int64_t{backend::small_state_bytes});
    auto got = run(list_script, table, words);
    if (!got.ok())
      return result_of<listing>(explain(got, false));
    auto view = got.view();
    result.now_us = view[0].integer();
    result.is_replica = view[2].integer() != 0;
    for (std::size_t r = 3; r < view.size(); ++r) {
      auto work_id = keys_.work_id(view[r][5].text());
      if (ends_listing(query, result, work_id))
        return result;
      auto problem = view[r][10].text();
      if (!problem.empty()) {
        auto why = explain_record(keys_, view[r][5].text(), problem);
        if (!query.work_id.empty()) {
          auto failed = result_of<listing>(why);
          failed.now_us = result.now_us;
          return failed;
        }
        if (result.detail.empty())
          result.detail = why.detail;
      }
      // A row without a token and holder only reports a problem, and is not
      // listed.
      if (!view[r][9].text().empty())
        result.rows.push_back(
          to_row(view[r], std::move(work_id), query, result.now_us));
    }
    cursor = view[1].text();
    is_exclusive = true;
    if (cursor.empty() || !query.work_id.empty()
        || (query.limit != 0 && result.rows.size() == query.limit))
      return result;
  }
}

changes redis_store::list_changes(const change_query& query) {
  redis_words words;
  words.add(keys_(query.prefix));
  for (auto number : {query.since_us, query.digest, digest::modulus})
    words.add(number);
  auto got = run(changes_script, {keys_.names, keys_.records}, words);
  if (!got.ok())
    return {result_of<listing>(explain(got, false))};
  auto view = got.view();
  changes result{{}, view[2].integer(), view[3].integer()};
  auto& recent = result.recent;
  recent.code = view.size() > 1 ? ec::none : ec::store_failed;
  recent.now_us = view[0].integer();
  recent.is_replica = view[1].integer() != 0;
  for (std::size_t r = 4; r < view.size(); ++r)
    recent.rows.push_back(
      to_row(view[r], keys_.work_id(view[r][5].text()), {}, recent.now_us));
  return result;
}

sweep_result redis_store::sweep(const sweep_query& query) {
  constexpr std::int64_t page = 500;
  if (auto why = begin(); !why.ok())
    return result_of<sweep_result>(why);
  sweep_result result;
  const redis_words table{keys_.names, keys_.records};
  for (auto cursor = keys_.prefix; !cursor.empty();) {
    redis_words words;
    words.add(cursor);
    words.add(query.retention.count());
    words.add(query.include_expired ? "1" : "0");
    words.add(page);
    words.add(keys_.prefix + std::string{wish_prefix});
    words.add(keys_.prefix + std::string{entity_prefix});
    auto got = run(sweep_script, table, words);
    if (!got.ok()) {
      auto why = explain(got, true);
      return result_of(why, result);
    }
    cursor = got.view()[1].text();
    result.deleted += static_cast<std::uint64_t>(got.view()[2].integer());
  }
  return result;
}

} // namespace

backend::store_ptr make_redis_store(const redis_options& options) {
  return std::make_unique<redis_store>(options);
}

} // namespace leasehold::internal
