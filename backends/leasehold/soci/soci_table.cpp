// SPDX-License-Identifier: Apache-2.0
//
// Keys, records and states are stored as hex, which no encoding or collation
// changes. The row with the key "0" is the counter. A long record continues in
// the rows with part 1, 2, ..., and a long state in those with part -1, -2, ...
#include "leasehold/soci/soci_table.hpp"

#include "leasehold/random.hpp"

namespace leasehold::internal {

namespace {

/// Only rows below this size share an update, which must fit into one packet.
constexpr std::size_t most_joined_bytes = 16 << 10;

/// The WHERE condition, with its ORDER BY, that selects these records.
std::string with_keys(const std::vector<std::string>& work_ids) {
  std::string keys;
  for (auto& id : work_ids)
    keys += ",'" + to_hex(id) + "'";
  return "lease_key in (" + keys.substr(1) + ") order by lease_key ";
}

/// Whether stored text could end a literal. Keys, records and the counter go
/// back into statements as they were read, so such text counts as damaged.
bool could_end_literal(std::string_view text) {
  return text.contains('\'') || text.contains('\\');
}

/// Runs a statement, and returns whether it failed at a lock. On Firebird the
/// transaction stays usable after such a failure.
bool meets_lock(const std::function<void()>& statement) try {
  statement();
  return false;

} catch (const soci::soci_error& e) {

  if (auto fault = classify_soci_error(e); !fault || !fault->retry)
    throw;
  return true;
}

} // namespace

std::vector<std::string> soci_schema(const backend::soci_dialect& of,
                                     const table_name& table) {
  auto name = table.quoted(of.quote);
  return {
    substitute(
      R"(create table {table} (
  lease_key {key} not null, lease_part integer not null,
  lease_size bigint not null, lease_record {text}, lease_state {text},
  primary key (lease_key, lease_part)))",
      {{"{table}", name}, {"{key}", of.key_type}, {"{text}", of.text_type}}),
    "insert into " + name + " values ('0', 0, 0, '0', '')"};
}

void soci_table::lock_by_writing(const std::string& key) {
  if (are_locks_ignored_)
    run("update " + name + " set lease_size = lease_size where lease_key = '"
        + key + "' and lease_part = 0");
}

std::optional<sealable_counter> soci_table::find_counter(bool locks) {
  if (locks)
    lock_by_writing("0");
  std::string text;
  run("select lease_record from " + name + " where lease_key = '0' "
        + (locks ? dialect.lock : ""),
      {}, soci::into(text));
  if (locks)
    seen_["0"].record = text;
  if (auto found = sealable_counter::parse(text);
      found && !could_end_literal(text))
    return found;
  now(); // throws if the connection was lost
  return std::nullopt;
}

sealable_counter soci_table::counter(bool locks) {
  if (auto found = find_counter(locks))
    return *found;
  throw session_error{ec::store_failed,
                      "the table has no counter; run "
                        + apply_command(options.display),
                      ec::schema_missing};
}

bool soci_table::try_to_lock_counter() {
  if (no_wait.works())
    return !meets_lock([this] { find_counter(true); });
  return server.skips_locked.empty()
         || has_row("select 1 from {table} where lease_key = '0' for update "
                    "skip locked");
}

void soci_table::put_counter(const sealable_counter& x) {
  flush();
  auto& before = seen_.at("0").record;
  if (x.text() == before)
    return touch_key("0");
  change_first_row("update " + name + " set lease_record = '" + x.text() + "'",
                   "0");
  before = x.text();
}

void soci_table::keep_counter_ahead(std::int64_t token) {
  if (token >= implausible_token || counter(false).number >= token)
    return;
  if (auto found = counter(true); found.number < token) {
    put_counter({found.seal, jump_past(token, now())});
    log_token_jump();
  }
}

std::map<std::pair<std::string, int>, soci_table::piece>
soci_table::read_pieces(const std::string& where, std::int64_t state_limit) {
  std::map<std::pair<std::string, int>, piece> found;
  std::pair<std::string, int> at;
  piece x;
  auto record_is = soci::i_null;
  auto state_is = soci::i_null;
  auto add = [&] {
    auto& to = found[{at.first, std::abs(at.second)}];
    to.size = x.size;
    to.record += record_is == soci::i_null ? "" : x.record;
    to.state += state_is == soci::i_null ? "" : x.state;
  };
  auto query = [&](const std::string& rest, const auto&... state) {
    run("select lease_key, lease_part, lease_size, lease_record" + rest
          + " where " + where,
        add, soci::into(at.first), soci::into(at.second), soci::into(x.size),
        soci::into(x.record, record_is), state...);
  };
  // A join, not an expression such as CASE, leaves out the states above
  // `state_limit`. A driver would have to guess the width of an expression's
  // result, and might cut it off.
  if (state_limit == 0)
    query(" from " + name);
  else
    query(
      ", small_state from " + name
        + " left join (select lease_key as small_key, lease_part as "
          "small_part, lease_state as small_state from "
        + name
        + ") small_states on small_key = lease_key and small_part = lease_part "
          "and lease_size <= "
        + std::to_string(state_limit),
      soci::into(x.state, state_is));
  return found;
}

soci_table::records soci_table::select(const std::string& rest,
                                       std::int64_t state_limit) {
  records result;
  for (auto& [at, x] : read_pieces("lease_part = 0 and " + rest, state_limit)) {
    auto first_size = x.record.size();
    auto is_long = x.record.size() >= dialect.piece
                   || std::cmp_greater(2 * x.size, dialect.piece);
    if (is_long && !could_end_literal(at.first)) {
      long_keys_.insert(at.first);
      // All parts are read in one statement, so that they come from the same
      // write.
      auto parts = read_pieces("lease_key = '" + at.first
                                 + "' and (lease_part >= 0 or lease_size <= "
                                 + std::to_string(state_limit) + ")",
                               state_limit);
      if (parts.empty())
        throw_soci_conflict();
      first_size = parts.begin()->second.record.size();
      x = {parts.begin()->second.size, "", ""};
      for (auto& each : parts) {
        x.record += each.second.record;
        x.state += each.second.state;
      }
    }
    auto rec = backend::record_from(from_hex(x.record));
    if (!rec || could_end_literal(at.first) || could_end_literal(x.record)
        || (x.size <= state_limit && std::ssize(x.state) != 2 * x.size))
      throw soci_failure{
        {.why = {ec::store_failed, ec::not_a_store,
                 "the record of " + printable(from_hex(at.first))
                   + " does not come back whole; `leasehold schema check` says "
                     "whether the driver cuts it off; if not, restore the rows "
                     "with lease_key "
                   + at.first + ", or delete them and lose its checkpoint"},
         .bad_row = true}};
    if (x.size > state_limit)
      rec->external_state_bytes = static_cast<std::uint64_t>(x.size);
    else if (x.size > 0)
      rec->state = from_hex(x.state);
    if (writes_)
      seen_.emplace(at.first,
                    seen_record{x.size, x.record.substr(0, first_size),
                                x.record.substr(first_size)});
    result[from_hex(at.first)] = std::move(*rec);
  }
  return result;
}

soci_table::records soci_table::get(const std::vector<std::string>& work_ids,
                                    bool locks, std::int64_t state_limit) {
  return work_ids.empty()
           ? records{}
           : select(with_keys(work_ids) + (locks ? dialect.lock : ""),
                    state_limit);
}

soci_table::records soci_table::lock(const std::vector<std::string>& work_ids,
                                     std::set<std::string>& busy) {
  for (auto& id : work_ids)
    lock_by_writing(to_hex(id));
  records result;
  if (!server.skips_locked.empty()) {
    result = select(with_keys(work_ids) + "for update skip locked", 0);
    auto rest = work_ids;
    std::erase_if(rest, [&](auto& id) { return result.contains(id); });
    for (auto& each : get(rest, false))
      busy.insert(each.first);
  } else if (!no_wait.works()) {
    result = get(work_ids, true);
  } else if (meets_lock([&] { result = get(work_ids, true); })) {
    for (auto& id : work_ids)
      if (meets_lock([&] { result.merge(get({id}, true)); }))
        busy.insert(id);
  }
  return result;
}

soci_table::records soci_table::scan(const std::string& first,
                                     const std::string& prefix,
                                     std::size_t count,
                                     std::int64_t state_limit) {
  return select("lease_key >= '" + (first.empty() ? "00" : to_hex(first))
                  + "' and lease_key < '" + to_hex(prefix)
                  + "ff' order by lease_key "
                  + replace_all(dialect.limit, "{rows}", std::to_string(count)),
                state_limit);
}

void soci_table::change_first_row(const std::string& statement,
                                  const std::string& key) {
  auto where = " where lease_key = '" + key + "' and lease_part ";
  if (relies_on_locks)
    return void(run(statement + where + "= 0"));
  auto& before = seen_.at(key);
  if (count_changes(statement + where
                    + "= 0 and lease_size = " + std::to_string(before.size)
                    + " and lease_record = '" + before.record + "'")
      != 1) {
    // This change of one row, which is rolled back, tests an unknown driver.
    relies_on_locks
      = !server.counts_rows
        && count_changes(
             "update " + name
             + " set lease_size = lease_size + 1 where lease_key = '0'")
             != 1;
    are_locks_ignored_ |= key == "0" && !relies_on_locks;
    throw_soci_conflict();
  }
  // Each writer begins with the first row, so the others now stay as they are.
  std::string rest;
  if (before.record.size() >= dialect.piece)
    for (auto& each :
         read_pieces("lease_key = '" + key + "' and lease_part > 0", 0))
      rest += each.second.record;
  if (rest != before.rest)
    throw_soci_conflict();
}

void soci_table::put(const std::string& work_id, backend::record rec,
                     bool is_new) {
  auto key = to_hex(work_id);
  auto where = " where lease_key = '" + key + "'";
  auto keeps_state = rec.external_state_bytes != 0;
  if (!rec.exists()) {
    change_first_row("delete from " + name, key);
    if (long_keys_.contains(key))
      run("delete from " + name + where);
    return;
  }
  auto state = to_hex(std::exchange(rec.state, {}).value_or(""));
  auto bytes = to_hex(to_bytes(rec));
  // On a known server, short rows share a statement, which makes up for the
  // cost of the conditions.
  auto joins_updates = server.counts_rows && !server.skips_locked.empty();
  if (!is_new && joins_updates && seen_.size() > 2 && !long_keys_.contains(key)
      && bytes.size() + state.size()
           < std::min(dialect.piece, most_joined_bytes)
      && bytes != seen_.at(key).record) {
    updates_[key] = {keeps_state ? -1 : std::ssize(state) / 2, std::move(bytes),
                     std::move(state)};
    return;
  }
  auto size = std::to_string(state.size() / 2);
  auto part = [this](const std::string& of, std::size_t i) {
    return "'" + of.substr(i * dialect.piece, dialect.piece) + "'";
  };
  auto insert = [&](const std::vector<std::string>& values) {
    run("insert into " + name + " values ('" + key + "', " + join(values)
        + ")");
  };
  auto update = "update " + name + " set lease_record = " + part(bytes, 0)
                + (keeps_state ? ""
                               : ", lease_size = " + size
                                   + ", lease_state = " + part(state, 0));
  if (is_new) {
    insert({"0", size, part(bytes, 0), part(state, 0)});
  } else if (seen_.at(key).record != bytes.substr(0, dialect.piece)) {
    change_first_row(update, key);
  } else {
    // MySQL counts no row whose values stay the same.
    touch_key(key);
    run(update + where + " and lease_part = 0");
  }
  seen_.erase(key);
  // The "+ 0" prevents a range scan, with which MySQL would also lock the next
  // row.
  if (long_keys_.contains(key))
    run("delete from " + name + where + " and lease_part + 0 "
        + (keeps_state ? "> 0" : "<> 0"));
  for (std::size_t i = 1; i * dialect.piece < bytes.size(); ++i)
    insert({std::to_string(i), size, part(bytes, i), "''"});
  for (std::size_t i = 1; i * dialect.piece < state.size(); ++i)
    insert({'-' + std::to_string(i), size, "''", part(state, i)});
}

void soci_table::flush() {
  auto all = std::exchange(updates_, {});
  if (all.empty())
    return;
  // Each expression has a value for each key, or else keeps the column's.
  std::string keys;
  std::map<std::string, std::string> values;
  std::map<std::string, std::string> conditions;
  for (auto& [key, x] : all) {
    auto when = " when '" + key + "' then ";
    auto before = std::move(seen_.extract(key).mapped());
    keys += ",'" + key + "'";
    conditions["lease_size"] += when + std::to_string(before.size);
    conditions["lease_record"] += when + "'" + before.record + "'";
    values["lease_record"] += when + "'" + x.record + "'";
    if (x.size >= 0) {
      values["lease_size"] += when + std::to_string(x.size);
      values["lease_state"] += when + "'" + x.state + "'";
    }
  }
  auto equations = [](auto& columns, const char* separator) {
    std::vector<std::string> parts;
    parts.reserve(columns.size());
    for (auto& [column, cases] : columns)
      parts.push_back(substitute("@ = case lease_key? else @ end",
                                 {{"@", column}, {"?", cases}}));
    return join(parts, separator);
  };
  if (count_changes("update " + name + " set " + equations(values, ", ")
                    + " where lease_part = 0 and lease_key in ("
                    + keys.substr(1) + ") and "
                    + equations(conditions, " and "))
      != std::ssize(all))
    throw_soci_conflict();
}

void soci_table::touch(const std::string& work_id) {
  touch_key(to_hex(work_id));
}

void soci_table::touch_key(const std::string& key) {
  auto update = "update " + name + " set lease_size = lease_size ";
  change_first_row(update + "+ 1", key);
  run(update + "- 1 where lease_key = '" + key + "' and lease_part = 0");
}

bool soci_table::keeps_full_rows() {
  // The key has an odd length, so it cannot be the hex form of a work ID.
  auto key = '0' + hex_digits(system_random()->next()) + "00";
  std::string full(dialect.piece, 'f');
  run("insert into " + name + " values ('" + key + "', 1, 1, '" + full + "', '"
      + full + "')");
  auto found = read_pieces("lease_key = '" + key + "'", 1)[{key, 1}];
  return found.record == full && found.state == full;
}

} // namespace leasehold::internal
