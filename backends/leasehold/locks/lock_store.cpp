// SPDX-License-Identifier: Apache-2.0
#include "leasehold/locks/lock_store.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/chunks.hpp"
#include "leasehold/backend/due.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/support/request_id.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <charconv>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr std::size_t max_rows = 256;

/// Digits of half an owner.
constexpr std::size_t half = 16;

bool is_hex(std::string_view text) {
  return text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// An owner is 32 hex digits, which fit any column: the token, and the holder
/// ID or its hash. The owner of another program reads as a holder without a
/// token.
std::string to_owner(const std::string& holder_id, std::int64_t number) {
  if (number == 0)
    return holder_id;
  return hex_digits(static_cast<std::uint64_t>(number))
         + (holder_id.size() == half && is_hex(holder_id)
              ? holder_id
              : hex_digits(std::hash<std::string>{}(holder_id)));
}

std::pair<std::string, std::int64_t> from_owner(const std::string& owner) {
  std::int64_t number = 0;
  if (owner.size() == 2 * half && is_hex(owner))
    std::from_chars(owner.data(), owner.data() + half, number, 16);
  if (number <= 0)
    return {owner, 0};
  return {owner.substr(half), number};
}

/// Nothing for a kind that changes no lock.
std::optional<lock_verb> verb_of(op_kind kind) {
  switch (kind) {
    case op_kind::acquire:
      return lock_verb::claim;
    case op_kind::renew:
      return lock_verb::extend;
    case op_kind::read:
    case op_kind::annotate:
      return std::nullopt;
    default:
      return lock_verb::remove;
  }
}

/// The feature that `op` needs and a plain lock lacks; empty if there is none.
std::string lacking_for(const operation& op) {
  if (op.kind == op_kind::checkpoint)
    return "state";
  if (op.kind != op_kind::acquire)
    return {};
  if (fleet::is_fleet_record(op.work_id) && op.work_id != identity_work_id)
    return "state, which the fleet's record " + printable(op.work_id)
           + " needs";
  if (has_due_rule(op))
    return "past runs, so it cannot tell when work is due";
  return op.contact.empty() ? "" : "contacts";
}

} // namespace

sql_text lock_sql(dialect kind, const table_name& table,
                  const lock_layout& names) {
  sql_text sql{kind, table};
  auto mark = quote_of(kind);
  sql.set("key", mark + names.key + mark);
  sql.set("owner", mark + names.owner + mark);
  sql.set("expires", mark + names.expires + mark);
  return sql;
}

std::string_view statement_of(lock_verb verb) {
  return verb == lock_verb::claim    ? "claim_locks"
         : verb == lock_verb::extend ? "extend_locks"
         : verb == lock_verb::remove ? "remove_locks"
                                     : "remove_locks old";
}

source_parts lock_source(const table_options& options,
                         const std::function<backend::store_ptr()>& open,
                         std::function<backend::failure()> create,
                         std::vector<std::string> statements) {
  auto result = checked_by(check_by_listing({.work_id = "-"}),
                           {.display = options.display,
                            .table = options.table.plain(),
                            .open = open,
                            .statements = std::move(statements)});
  result.apply_schema
    = [check = result.check_schema, create = std::move(create)] {
        // An existing table may be in another schema than a new one would, and
        // the user may lack the privilege to create one.
        if (auto found = check(); found.also != ec::schema_missing)
          return found;
        auto why = create();
        return why.ok() ? check() : why;
      };
  return result;
}

lock_store::lock_store(duration timeout)
  : timeout_(timeout), random_(system_random()) {
  // nop
}

std::vector<outcome> lock_store::execute(std::span<const operation> ops) {
  end_ = limit_clock::now() + timeout_;
  std::vector<outcome> results;
  results.reserve(ops.size());
  for (auto& op : ops) {
    results.push_back(check(op, default_max_state_bytes));
    if (auto what = lacking_for(op); results.back().ok() && !what.empty())
      results.back() = result_of(
        {ec::invalid_argument, ec::none,
         "a store with layout=locks keeps no " + what + "; use layout=leases"});
  }
  for (auto& part : split_by_work_id(ops)) {
    // Renewals go first.
    for (auto verb : {lock_verb::extend, lock_verb::remove, lock_verb::claim}) {
      std::map<duration, indexes> by_ttl;
      for (auto i : part)
        if (results[i].ok() && verb_of(ops[i].kind) == verb)
          by_ttl[ops[i].ttl].push_back(i);
      for (auto& [ttl, chosen] : by_ttl)
        for_each_chunk(
          ops, chosen, {max_rows, 1024 * 1024, 0},
          [&](const indexes& chunk) { run_all(verb, ops, chunk, results); });
    }
    for (auto i : part)
      if (results[i].ok() && ops[i].kind == op_kind::read)
        read(ops[i], results[i]);
  }
  return results;
}

void lock_store::run_all(lock_verb verb, std::span<const operation> ops,
                         std::span<const std::size_t> chosen,
                         std::vector<outcome>& results) {
  std::vector<lock_call> calls;
  for (auto i : chosen) {
    auto& op = ops[i];
    auto number = op.number;
    // A repeat has the same request, and so the same owner.
    if (op.kind == op_kind::acquire)
      number = op.request != 0 ? op.request : new_request_id(*random_);
    results[i].number = number;
    calls.push_back({op.work_id, to_owner(op.holder_id, number)});
  }
  std::set<std::string_view> owners;
  for (auto& call : calls)
    owners.insert(call.owner);
  auto shares_owner = owners.size() < calls.size();
  lock_answer got;
  if (!shares_owner)
    got = run(verb, ops[chosen.front()].ttl, calls, end_);
  // For example, a name is too long for another program's column, or a row
  // stays locked.
  if (shares_owner || (got.by_one_row && chosen.size() > 1)) {
    for (auto& i : chosen)
      run_all(verb, ops, {&i, 1}, results);
    return;
  }
  // Matched by owner, which is unique here: the collation of another program's
  // table may treat different names as equal.
  std::map<std::string_view, const lock_record*> mine;
  std::map<std::string_view, const lock_record*> all;
  for (auto& record : got.records) {
    mine.emplace(record.owner, &record);
    all.emplace(record.name, &record);
  }
  indexes repeats;
  for (std::size_t k = 0; k < chosen.size(); ++k) {
    auto& op = ops[chosen[k]];
    auto& result = results[chosen[k]];
    if (!got.why.ok()) {
      result = result_of(got.why);
      continue;
    }
    result.now_us = got.now_us;
    if (auto pos = mine.find(calls[k].owner); pos != mine.end()) {
      result.expires_us = pos->second->expires_us;
      if (verb == lock_verb::extend && result.expires_us <= got.now_us)
        result.code = ec::lease_expired;
    } else if (verb == lock_verb::claim) {
      result.code = ec::lease_held;
      result.number = 0;
      // The record is missing if another owner held it briefly.
      if (auto other = all.find(calls[k].name); other != all.end()) {
        std::tie(result.holder_id, result.number)
          = from_owner(other->second->owner);
        result.expires_us = other->second->expires_us;
      }
    } else if (op.kind != op_kind::release || !op.is_repeat) {
      result.code = ec::fenced;
    } else {
      repeats.push_back(chosen[k]);
    }
  }
  // A deletion that an earlier attempt committed may not be replicated yet.
  if (auto why = repeats.empty() ? backend::failure{} : await_replicas(end_);
      !why.ok())
    for (auto i : repeats)
      results[i] = result_of({ec::unknown_outcome, why.also, why.detail});
}

void lock_store::read(const operation& op, outcome& result) {
  auto got = look(op.work_id, end_);
  if (!got.why.ok()) {
    result = result_of(got.why);
    return;
  }
  result.now_us = got.now_us;
  result.number = op.number;
  result.code = ec::fenced;
  auto owner = to_owner(op.holder_id, op.number);
  for (auto& record : got.records)
    if (record.owner == owner) {
      result.code = ec::none;
      result.expires_us = record.expires_us;
    }
}

listing lock_store::list(const list_query& query) {
  if (fleet::is_line_query(query))
    return failed_with<listing>(
      ec::invalid_argument,
      "a store with layout=locks keeps no holder IDs, which shared "
      "locks and semaphores need; use layout=leases");
  // The fleet has no records here, so reading one name is enough to get the
  // time.
  auto is_reserved = start_of(query).starts_with(reserved_prefix);
  auto got = look(is_reserved ? start_of(query) : query.work_id,
                  limit_clock::now() + timeout_);
  if (!got.why.ok())
    return result_of<listing>(got.why);
  auto& records = got.records;
  std::ranges::sort(records, {}, &lock_record::name);
  listing result;
  result.now_us = got.now_us;
  for (auto& record : records) {
    if ((!query.after.empty() && record.name <= query.after)
        || (query.work_id.empty() && !record.name.starts_with(query.prefix)))
      continue;
    if (query.limit != 0 && result.rows.size() == query.limit)
      break;
    auto& row = result.rows.emplace_back();
    row.work_id = record.name;
    std::tie(row.holder_id, row.number) = from_owner(record.owner);
    row.expires_us = record.expires_us;
  }
  return result;
}

// Only a crashed holder leaves a record behind.
sweep_result lock_store::sweep(const sweep_query& query) {
  sweep_result result;
  if (!query.include_expired)
    return result;
  auto end = limit_clock::now() + timeout_;
  auto got = look({}, end);
  std::vector<lock_call> old;
  for (auto& record : got.records)
    if (got.now_us - record.expires_us > query.retention.count())
      old.push_back({record.name, record.owner});
  std::ranges::sort(old, {}, &lock_call::name);
  for (std::span rest{old}; !rest.empty() && got.why.ok();) {
    auto part = rest.first(std::min(max_rows, rest.size()));
    rest = rest.subspan(part.size());
    // A repeated claim may have extended it meanwhile.
    got = run(lock_verb::sweep, query.retention, part, end);
    result.deleted += got.records.size();
  }
  return result_of(got.why, result);
}

} // namespace leasehold::internal
