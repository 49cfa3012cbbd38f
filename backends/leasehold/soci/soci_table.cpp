// SPDX-License-Identifier: Apache-2.0
//
// Keys, records and states are hex, which no encoding or collation changes. The
// row with the key "0" is the counter. A record goes on in parts 1, 2, ...,
// and its state in parts -1, -2, ...
#include "leasehold/soci/soci_table.hpp"

#include "leasehold/session/kept_signals.hpp"
#include "leasehold/session/text_file.hpp"

namespace leasehold::internal {

std::string with_timeouts(std::string_view text, duration timeout) {
  auto ms = timeout.count() / 1000;
  return substitute(text, {{"{ms}", std::to_string(ms)},
                           {"{s}", std::to_string(ms / 1000 + 1)},
                           {"{lock_ms}", std::to_string(ms / 4)},
                           {"{lock_s}", std::to_string(ms / 4000 + 1)}});
}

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

std::string soci_message(const std::exception& error) {
  auto* own = dynamic_cast<const soci::soci_error*>(&error);
  auto text = own != nullptr ? own->get_error_message() : error.what();
  // What follows these marks may quote values.
  for (const auto* mark : {"\nDETAIL", "\nLINE", " near '", "Problematic key"})
    text.erase(std::min(text.find(mark), text.size()));
  return std::string{trimmed(utf8_prefix(replace_all(text, "\n", " "), 300))};
}

void soci_table::closer::operator()(soci::statement* x) const noexcept try {
  x->clean_up();
  delete x;

} catch (const std::exception&) {

  // It is leaked.
}

void soci_table::closer::operator()(soci::session* x) const noexcept try {
  // Its destructor would commit.
  if (x->get_backend() != nullptr && x->get_backend_name() == "firebird")
    x->rollback();
  delete x;

} catch (const std::exception&) {

  // It is leaked.
}

soci_table::soci_table(soci_options given) : options(std::move(given)) {
  const kept_signals scope;
  options.open(*sql);
  dialect = soci_dialect_of(sql->get_backend_name());
  name = options.table.quoted(dialect.quote);
  for (auto& x : dialect.setup)
    if (auto text = with_timeouts(x, options.timeout); x.starts_with('?'))
      attempt(text.substr(1));
    else
      run(text);
  begin(false);
  std::string risk;
  if (options.durable && !dialect.risk.empty()
      && run(dialect.risk, {}, soci::into(risk)))
    throw session_error{ec::store_failed, ec::config_invalid,
                        "the server has " + risk
                          + ", so a crash loses leases; change that, or accept "
                            "it with durability=none in the URL"};
  sql->commit();
}

void soci_table::begin(bool writes) {
  long_keys_.clear();
  writes && !dialect.begin.empty() ? void(run(dialect.begin)) : sql->begin();
}

bool soci_table::attempt(const std::string& query) noexcept try {
  query.empty() ? sql->rollback() : void(run(query));
  return true;

} catch (const std::exception&) {

  return false;
}

failure soci_table::diagnose(const std::exception& error) {
  attempt("");
  now();
  auto text = soci_message(error);
  auto says = [lower = to_lower(text)](auto... words) {
    return ((lower.find(words) != lower.npos) || ...);
  };
  if (says("denied", "no permission"))
    return {ec::store_failed, ec::none,
            text
              + "; grant the user select, insert, update and delete on the "
                "table, and apply the schema as its owner"};
  if (!says("exist", "no such", "unknown")
      || attempt("select lease_key from " + name + " where 1 = 0"))
    return {ec::unavailable, ec::none, text};
  if (attempt("select 1 from " + name + " where 1 = 0"))
    return {ec::store_failed, ec::not_a_store,
            "table " + options.table.plain()
              + " is not that of a soci: store; use the URL that its other "
                "users have, or add table=NAME"};
  return {ec::store_failed, ec::schema_missing,
          text + "; run " + apply_command(options.display)};
}

std::int64_t soci_table::now() {
  long long result = 0;
  // The backend for MySQL may return no row when the connection is lost.
  if (!run(dialect.now, {}, soci::into(result)))
    throw soci::soci_error{"the connection was lost"};
  // Daylight saving time would end all leases at once.
  if (dialect.may_be_local
      && std::abs(result - system_store_clock()()) > 1'200'000'000)
    throw session_error{ec::store_failed, ec::config_invalid,
                        "the server's time is more than 20 minutes from our "
                        "UTC; run it with TZ=UTC, and check both clocks"};
  return result;
}

sealable_counter soci_table::counter(bool locks) {
  std::string text;
  run("select lease_record from " + name + " where lease_key = '0' "
        + (locks ? dialect.lock : ""),
      {}, soci::into(text));
  if (auto found = sealable_counter::parse(text))
    return *found;
  now(); // throws if the connection was lost
  throw session_error{ec::store_failed, ec::schema_missing,
                      "the table has no counter; run "
                        + apply_command(options.display)};
}

void soci_table::put_counter(const sealable_counter& x) {
  run("update " + name + " set lease_record = '" + x.text()
      + "' where lease_key = '0'");
}

soci_table::records soci_table::select(const std::string& rest,
                                       std::int64_t state_limit) {
  struct piece {
    long long size = 0;
    std::string record;
    std::string state;
  };

  auto is_wanted = "lease_size <= " + std::to_string(state_limit);
  auto read = [&](const std::string& where) {
    std::map<std::pair<std::string, int>, piece> found;
    std::pair<std::string, int> at;
    piece x;
    auto add = [&] {
      auto& to = found[{at.first, std::abs(at.second)}];
      to = {x.size, to.record + x.record, to.state + x.state};
    };
    run("select lease_key, lease_part, lease_size, lease_record, case when "
          + is_wanted + " then lease_state else '' end from " + name + " where "
          + where,
        add, soci::into(at.first), soci::into(at.second), soci::into(x.size),
        soci::into(x.record), soci::into(x.state));
    return found;
  };
  records result;
  for (auto& [at, x] : read("lease_part = 0 and " + rest)) {
    if (x.record.size() >= dialect.piece
        || std::cmp_greater(2 * x.size, dialect.piece)) {
      long_keys_.insert(at.first);
      // One statement, so that all parts are of one write.
      auto parts = read("lease_key = '" + at.first
                        + "' and (lease_part >= 0 or " + is_wanted + ")");
      if (parts.empty())
        throw soci::soci_error{"others keep changing the record"};
      x = {parts.begin()->second.size, "", ""};
      for (auto& each : parts) {
        x.record += each.second.record;
        x.state += each.second.state;
      }
    }
    auto rec = backend::record_from(from_hex(x.record));
    if (!rec || (x.size <= state_limit && std::ssize(x.state) != 2 * x.size))
      throw session_error{ec::store_failed, ec::not_a_store,
                          "the rows with lease_key " + at.first
                            + " are damaged; delete them"};
    if (x.size > state_limit)
      rec->external_state_bytes = static_cast<std::uint64_t>(x.size);
    else if (x.size > 0)
      rec->state = from_hex(x.state);
    result[from_hex(at.first)] = std::move(*rec);
  }
  return result;
}

soci_table::records soci_table::get(const std::vector<std::string>& work_ids,
                                    bool locks, std::int64_t state_limit) {
  std::string keys;
  for (auto& id : work_ids)
    keys += ",'" + to_hex(id) + "'";
  return keys.empty()
           ? records{}
           : select("lease_key in (" + keys.substr(1) + ") order by lease_key "
                      + (locks ? dialect.lock : ""),
                    state_limit);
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

void soci_table::put(const std::string& work_id, backend::record rec,
                     bool is_new) {
  auto key = to_hex(work_id);
  auto where = " where lease_key = '" + key + "'";
  auto keeps_state = rec.external_state_bytes != 0;
  if (!rec.exists())
    return void(run("delete from " + name + where));
  if (long_keys_.contains(key))
    run("delete from " + name + where + " and lease_part "
        + (keeps_state ? "> 0" : "<> 0"));
  auto state = to_hex(std::exchange(rec.state, {}).value_or(""));
  auto bytes = to_hex(to_bytes(rec));
  auto size = std::to_string(state.size() / 2);
  auto part = [this](const std::string& of, std::size_t i) {
    return "'" + of.substr(i * dialect.piece, dialect.piece) + "'";
  };
  auto insert = [&](const std::vector<std::string>& values) {
    run("insert into " + name + " values ('" + key + "', " + join(values)
        + ")");
  };
  if (is_new)
    insert({"0", size, part(bytes, 0), part(state, 0)});
  else
    run("update " + name + " set lease_record = " + part(bytes, 0)
        + (keeps_state
             ? ""
             : ", lease_size = " + size + ", lease_state = " + part(state, 0))
        + where + " and lease_part = 0");
  for (std::size_t i = 1; i * dialect.piece < bytes.size(); ++i)
    insert({std::to_string(i), size, part(bytes, i), "''"});
  for (std::size_t i = 1; i * dialect.piece < state.size(); ++i)
    insert({'-' + std::to_string(i), size, "''", part(state, i)});
}

} // namespace leasehold::internal
