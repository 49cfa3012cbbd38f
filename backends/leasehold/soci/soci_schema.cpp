// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_schema.hpp"

#include "leasehold/sql/schema_report.hpp"

namespace leasehold::internal {

namespace {

/// The highest token among the first records. A higher one elsewhere is noticed
/// when its record is acquired.
std::int64_t highest_sampled_token(soci_table& x) {
  constexpr std::size_t sample_records = 256;
  std::int64_t result = 0;
  try {
    for (auto& each : x.scan("", "", sample_records, 0))
      if (each.second.number < implausible_token)
        result = std::max(result, each.second.number);
  } catch (const soci_failure&) {
    // A damaged record must not keep processes from starting.
  }
  return result;
}

/// Runs a statement, and rolls it back.
statement_fault rehearse(soci_table& x,
                         const std::function<void()>& statement) {
  statement_fault result;
  try {
    statement();
    x.roll_back();
  } catch (const soci::soci_error& e) {
    result = x.diagnose(e);
  }
  x.begin(false);
  return result;
}

/// The kinds of write that the user may not do. No query covers all sources of
/// privileges, so this tries statements that match no row.
std::vector<std::string> denied_actions(soci_table& x) {
  std::vector<std::string> result;
  for (std::string text :
       {"insert into {table} select * from {table} where 1 = 0",
        "update {table} set lease_size = 0 where 1 = 0",
        "delete from {table} where 1 = 0"}) {
    auto fault = rehearse(x, [&] { x.run(x.filled(text)); });
    // On a replica or behind a lock, the failure says nothing about privileges.
    if (is_outage(fault.why.code))
      break;
    if (fault.is_denial())
      result.push_back(text.substr(0, text.find(' ')));
  }
  return result;
}

struct table_findings {
  std::int64_t highest = 0;
  std::int64_t counter = 0;
  std::vector<std::string> flaws;
  std::vector<std::string> denied;
};

table_findings examine_table(soci_table& x) {
  table_findings result;
  // The records are read before the counter, so that a grant in between cannot
  // make the counter seem to be behind.
  result.highest = highest_sampled_token(x);
  result.counter = x.counter(false).number;
  for (auto& [query, text] : x.server.flaws)
    if (x.has_row(query))
      result.flaws.push_back(x.filled(text));
  result.denied = denied_actions(x);
  return result;
}

schema_report report_on(soci_link& link, const soci_options& options) {
  schema_report report{options};
  try {
    auto found = link.begin_call().run(false, examine_table);
    auto table = "table " + options.table.plain();
    for (auto& flaw : found.flaws)
      report.add_difference((table + ' ').append(flaw));
    for (auto& action : found.denied)
      report.add_denial((table + ": this user may not ").append(action));
    if (!found.denied.empty())
      report.add_denial("as its owner, grant the user " + join(found.denied)
                        + " on it");
    if (found.counter < found.highest)
      report.add_counter_behind("the counter", std::to_string(found.highest));
  } catch (const soci_failure& e) {
    report.abort(e.fault.why);
  }
  return report;
}

/// Inserts the counter if it is missing, and advances it if it is behind the
/// records.
bool repair_counter(soci_table& x) {
  if (!x.find_counter(true))
    x.run(soci_schema(x.dialect, x.options.table).back());
  x.keep_counter_ahead(highest_sampled_token(x));
  return true;
}

bool create_table(soci_table& x) {
  // Firebird locks its catalog only at the commit. So this uses an ordinary
  // transaction, which waits for that lock instead of failing.
  if (x.no_wait.works()) {
    x.sql->rollback();
    x.sql->begin();
  }
  return x.run(soci_schema(x.dialect, x.options.table).front());
}

backend::failure change_schema(soci_link& link, bool (*step)(soci_table&)) try {
  link.begin_call().run(true, step);
  return {};

} catch (const soci_failure& e) {

  return e.fault.why;
}

/// Adds a warning for each safeguard that the session lacks. That concerns
/// servers that `soci_server_of` does not know, and old versions of known ones.
void add_missing_promises(const soci_table& x, std::vector<std::string>& to) {
  auto& server = x.server;
  if (x.dialect.backend == "sqlite3")
    return;
  auto of = "the dialect of " + x.dialect.backend;
  if (x.options.durable && x.dialect.risk.empty())
    to.push_back(of
                 + " has no `risk` query, so check yourself that a crash of "
                   "the server loses no commit");
  if (x.no_wait.works())
    return;
  if (server.is_replica.empty())
    to.push_back(of
                 + " cannot tell a replica from its primary, so `verify` "
                   "may confirm an old token there; name only the primary");
  if (server.skips_locked.empty())
    to.push_back(
      of
      + " cannot skip locked rows on this server, so one of them holds up the "
        "other leases of its batch");
  auto limits_waits = [](auto& text) { return text.contains("{lock_"); };
  if (server.transaction_setup.empty()
      && std::ranges::none_of(x.dialect.setup, limits_waits))
    to.push_back(of
                 + " does not limit waits for locks, so each call that "
                   "times out keeps a connection until the lock goes; set "
                   "{lock_ms} or {lock_s} in its `setup`");
}

backend::failure inspect_server(soci_table& x) {
  auto is_whole = true;
  auto why = rehearse(x, [&] { is_whole = x.keeps_full_rows(); }).why;
  auto is_refused = !why.ok() && !is_outage(why.code);
  if (is_refused && !denied_actions(x).empty())
    return why;
  if (!is_whole || is_refused)
    return {ec::store_failed, ec::config_invalid,
            "SOCI: table " + x.options.table.plain() + " and its driver "
              + "do not keep " + std::to_string(x.dialect.piece)
              + " characters in a column, so checkpoints would be cut off; "
                "widen the columns, or lower `piece` in the dialect"
              + (why.ok() ? "" : ": " + why.detail)};
  std::vector<std::string> lines;
  for (auto& [query, text] : x.server.warnings)
    if (x.has_row(query))
      lines.push_back(text);
  add_missing_promises(x, lines);
  if (!x.options.url_warning.empty())
    lines.push_back(x.options.url_warning);
  return {ec::none, ec::none, join(lines, "\n")};
}

} // namespace

backend::failure check_soci_schema(soci_link& link,
                                   const soci_options& options) {
  return report_on(link, options).result();
}

backend::failure apply_soci_schema(soci_options options) {
  options.creates_file = true;
  options.timeout = apply_timeout(options.timeout);
  soci_link link{options};
  // If nothing is missing, this takes no lock and needs no privileges.
  if (auto found = report_on(link, options).result();
      found.also != ec::schema_missing)
    return found;
  auto why = change_schema(link, repair_counter);
  if (why.also == ec::schema_missing) {
    // A failure to create the table is reported only if it is still missing,
    // since another process may have created it.
    auto created = change_schema(link, create_table);
    why = change_schema(link, repair_counter);
    if (!why.ok() && !created.ok())
      why = {created.code, ec::none, created.detail};
  }
  return why.ok() ? report_on(link, options).result_after_apply() : why;
}

backend::failure inspect_soci(const soci_options& options) try {
  return soci_link{options}.begin_call().run(false, inspect_server);

} catch (const soci_failure& e) {

  return e.fault.why;
}

} // namespace leasehold::internal
