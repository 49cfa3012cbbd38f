// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_statements.hpp"

#include "leasehold/sqlite/sqlite_api.hpp"

namespace leasehold::internal {

sqlite_statement::sqlite_statement(soci::session& session,
                                   const std::string& text,
                                   const variables& all)
  : stmt_(session) {
  using namespace sqlite_api;
  stmt_.alloc();
  stmt_.prepare(text);
  auto* handle
    = static_cast<soci::sqlite3_statement_backend*>(stmt_.get_backend())->stmt_;
  for (auto i = 0; i < sqlite3_column_count(handle); ++i)
    std::visit([&](auto* x) { stmt_.exchange(soci::into(*x)); },
               all.at(sqlite3_column_name(handle, i)));
  for (auto i = 1; i <= sqlite3_bind_parameter_count(handle); ++i) {
    std::string name = sqlite3_bind_parameter_name(handle, i);
    std::visit([&](auto* x) { stmt_.exchange(soci::use(*x, name.substr(1))); },
               all.at(name));
  }
  stmt_.define_and_bind();
}

bool sqlite_statement::run() {
  auto found = first();
  for (auto more = found; more;)
    more = next();
  return found;
}

sqlite_statements::sqlite_statements(soci::session& given,
                                     const table_options& options)
  : session(given), text(lease_sql(dialect::sqlite, options)),
    variables{{":work_id", &work_id},
              {":holder_id", &holder_id},
              {":exit_mode", &exit},
              {":reason", &reason},
              {":contact", &contact},
              {":state", &state},
              {":note", &note},
              {":standing", &standing},
              {":prev_exit_mode", &previous_exit},
              {":prev_holder_id", &previous_holder_id},
              {":start", &start},
              {":end", &end},
              {":token", &number},
              {":request_id", &request},
              {":sequence", &sequence},
              {":schedule", &schedule},
              {":expires_at", &expires_us},
              {":now", &now_us},
              {":oldest", &oldest_us},
              {":issued", &issued},
              {":limit", &limit},
              {":include_expired", &include_expired},
              {"next_number", &number},
              {"work_id", &row.work_id},
              {"holder_id", &row.holder_id},
              {"exit_mode", &row.exit},
              {"reason", &row.reason},
              {"contact", &row.contact},
              {"state", &row.state},
              {"history", &row.history},
              {"standing", &row.standing},
              {"prev_exit_mode", &row.previous_exit},
              {"prev_holder_id", &row.previous_holder_id},
              {"prev_reason", &row.previous_reason},
              {"next_exit", &row.next_exit},
              {"next_holder", &row.next_holder_id},
              {"next_reason", &row.next_reason},
              {"fencing_token", &row.number},
              {"request_id", &row.request},
              {"checkpoint_seq", &row.sequence},
              {"schedule", &row.schedule},
              {"expires_at", &row.expires_us},
              {"acquired_at", &row.acquired_us},
              {"updated_at", &row.updated_us},
              {"success_began_at", &row.began_us},
              {"success_ended_at", &row.ended_us},
              {"attempted_at", &row.attempted_us},
              {"state_bytes", &row.state_bytes},
              {"found", &row.count},
              {"missing", &row.missing}} {
  // nop
}

sqlite_statement sqlite_statements::prepare(std::string_view call) {
  return {session, text.render(call), variables};
}

} // namespace leasehold::internal
