// SPDX-License-Identifier: Apache-2.0
//
// The prepared statements of the lease store, and their bound variables.
#pragma once

#include "leasehold/sql/details.hpp"
#include "leasehold/sql/history_sql.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"

#include <soci/soci.h>

#include <cstdint>
#include <limits>
#include <string>

namespace leasehold::internal::sqlite_sql {

using soci::into;
using soci::use;

/// Beyond this SQLite switches to floating point, and stops counting.
inline constexpr auto largest_number = std::numeric_limits<std::int64_t>::max();

/// The columns that decide an operation.
struct fields {
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  std::string exit;
  std::string previous_exit;
  std::string previous_holder_id;
  long long request = 0;
  long long sequence = 0;

  /// The name of a required column that is null; usually empty.
  std::string missing;

  bool released() const noexcept {
    return !exit.empty();
  }
};

/// What the next grant of a free lease finds.
struct inheritance {
  std::string exit;
  std::string holder_id;
  std::string reason;
  long long began_us = 0;
  long long ended_us = 0;
  long long attempted_us = 0;
  long long schedule = 0;
};

/// Must be destroyed before its session.
class prepared {
public:
  explicit prepared(const soci::statement& stmt) : stmt_(stmt) {
    // nop
  }

  /// Returns whether there was a row. Reads to the end, because an unfinished
  /// statement blocks the commit.
  bool run() {
    auto found = stmt_.execute(true);
    if (found)
      while (stmt_.fetch())
        ; // one row at most; all are selected by key
    return found;
  }

private:
  soci::statement stmt_;
};

/// Set the variables that a statement uses, then run it.
struct statements {
  statements(soci::session& session, const sqlite_options& given,
             const table_format& format)
    : sql(session), options(given), has_details(format.has_details),
      has_history(format.has_history) {
    // nop
  }

  soci::session& sql;
  const sqlite_options& options;
  const bool has_details;
  const bool has_history;
  const std::string table = options.table.quoted();

  std::string work_id;
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;
  long long request = 0;
  long long sequence = 0;
  std::string exit;
  std::string previous_exit;
  std::string previous_holder_id;
  std::string state;
  std::string contact;
  std::string reason;
  std::string note;
  long long schedule = 0;

  // Only results.
  fields out;
  inheritance next;
  long long extended_us = 0;

  prepared select_row{(
    sql.prepare << "select coalesce(holder_id, ''),"
                   " coalesce(fencing_token, 0), coalesce(expires_at, 0),"
                   " coalesce(exit_mode, ''),"
                   " coalesce(prev_exit_mode, 'none'),"
                   " coalesce(prev_holder_id, ''), coalesce(request_id, 0),"
                   " coalesce(checkpoint_seq, 0), case when expires_at is"
                   " null then 'expires_at' when holder_id is null then"
                   " 'holder_id' else '' end from "
                     + table + " where work_id = :id",
    into(out.holder_id), into(out.number), into(out.expires_us), into(out.exit),
    into(out.previous_exit), into(out.previous_holder_id), into(out.request),
    into(out.sequence), into(out.missing), use(work_id, "id"))};

  prepared select_state{(sql.prepare << "select checkpoint from " + table
                                          + " where work_id = :id"
                                            " and length(checkpoint) > 0",
                         into(state), use(work_id, "id"))};

  prepared next_number{counter_update()};

  prepared select_next{
    (sql.prepare << expand(
       "select coalesce(%next_exit, 'none'), coalesce(%next_holder, ''),"
       " coalesce(%next_reason, ''), coalesce(%began, 0),"
       " coalesce(%ended, 0), coalesce(%attempted, 0),"
       " coalesce(%schedule, 0) from <table> where work_id = :id"),
     into(next.exit), into(next.holder_id), into(next.reason),
     into(next.began_us), into(next.ended_us), into(next.attempted_us),
     into(next.schedule), use(work_id, "id"))};

  prepared select_reason{
    (sql.prepare << expand(
       "select coalesce(%prior_reason, '') from <table> where work_id = :id"),
     into(reason), use(work_id, "id"))};

  prepared claim{claim_insert()};

  prepared renewal{
    (sql.prepare << "update " + table
                      + " set expires_at = max(expires_at, :expires),"
                        " updated_at = :now"
                        " where work_id = :id and holder_id = :holder"
                        " and fencing_token = :number"
                        " and exit_mode is null and expires_at > :now"
                        " returning expires_at",
     into(extended_us), use(expires_us, "expires"), use(now_us, "now"),
     use(work_id, "id"), use(holder_id, "holder"), use(number, "number"))};

  prepared checkpoint{
    (sql.prepare << "update " + table
                      + " set expires_at = :expires, updated_at = :now,"
                        " checkpoint_seq = :seq, checkpoint ="
                        " nullif(cast(:state as blob), x'')"
                        " where work_id = :id",
     use(expires_us, "expires"), use(now_us, "now"), use(sequence, "seq"),
     use(state, "state"), use(work_id, "id"))};

  /// For a stale checkpoint.
  prepared expiry{
    (sql.prepare << "update " + table
                      + " set expires_at = :expires, updated_at = :now"
                        " where work_id = :id",
     use(expires_us, "expires"), use(now_us, "now"), use(work_id, "id"))};

  prepared release{release_update()};

  prepared fence{fence_update()};

  /// Only for a table that keeps notes.
  prepared annotate{annotate_update()};

  prepared erase{
    (sql.prepare << "delete from " + table + " where work_id = :id",
     use(work_id, "id"))};

  prepared begin{sql.prepare << "begin"};
  prepared begin_write{sql.prepare << "begin immediate"};
  prepared commit{sql.prepare << "commit"};

private:
  std::string expand(std::string_view text) const {
    return substitute(
      expand_details(expand_history(text, dialect::sqlite, has_history,
                                    options.history_runs),
                     has_details),
      {{"<table>", table + " as l"},
       {"$why", ":note"},
       {"$now", ":now"},
       {"$number", ":number"},
       {"$holder", ":holder"},
       {"$text", ":note"}});
  }

  soci::statement fence_update() {
    auto text = expand(R"(
      update <table> set fencing_token = :number, expires_at = :expires,
        updated_at = :now, request_id = null, checkpoint_seq = null[[,
        grant_token = case when %current then :number end,
        grant_contact = null]][|[+, $keep_broken+]|]
      where work_id = :id)");
    auto stmt
      = (sql.prepare << text, use(number, "number"), use(expires_us, "expires"),
         use(now_us, "now"), use(work_id, "id"));
    return has_history && options.history_runs > 0 ? (stmt, use(note, "note"))
                                                   : stmt;
  }

  soci::statement annotate_update() {
    if (!has_history)
      return sql.prepare << "select 1";
    return (sql.prepare << expand("update <table> set $add_note"
                                  " where work_id = :id and $takes_note"),
            use(number, "number"), use(holder_id, "holder"), use(note, "note"),
            use(work_id, "id"));
  }

  soci::statement claim_insert() {
    auto text = expand(R"(
      insert into <table> (work_id, holder_id, fencing_token, expires_at,
        prev_exit_mode, acquired_at, updated_at, request_id[[, grant_token,
        grant_ttl, grant_contact, grant_schedule]])
      values (:id, :holder, :number, :expires, 'none', :now, :now,
        nullif(:request, 0)[[, :number, :expires - :now, nullif(:contact, ''),
        nullif(:schedule, 0)]])
      on conflict (work_id) do update set holder_id = :holder,
        fencing_token = :number, expires_at = :expires, exit_mode = null,
        prev_exit_mode = :pexit, prev_holder_id = nullif(:pholder, ''),
        acquired_at = :now, updated_at = :now, request_id = excluded.request_id,
        checkpoint_seq = null[[, grant_token = :number,
        grant_ttl = excluded.grant_ttl, grant_contact = excluded.grant_contact,
        grant_schedule = coalesce(excluded.grant_schedule, l.grant_schedule),
        prev_exit_reason = %next_reason, success_began_at = %began,
        success_ended_at = %ended]][|,
        run_note_token = null, run_note = null[+, $keep_run+]|])");
    auto stmt
      = (sql.prepare << text, use(work_id, "id"), use(holder_id, "holder"),
         use(number, "number"), use(expires_us, "expires"),
         use(previous_exit, "pexit"), use(previous_holder_id, "pholder"),
         use(now_us, "now"), use(request, "request"));
    return has_details
             ? (stmt, use(contact, "contact"), use(schedule, "schedule"))
             : stmt;
  }

  soci::statement release_update() {
    auto text = expand(R"(
      update <table> set expires_at = :expires, updated_at = :now,
        exit_mode = :exit[[, exit_token = fencing_token,
        exit_reason = nullif(:reason, ''),
        success_began_at = iif(:exit <> 'abandoned' and :reason = '',
          acquired_at, success_began_at),
        success_ended_at = iif(:exit <> 'abandoned' and :reason = '',
          :now, success_ended_at)]][|,
        run_note_token = fencing_token, run_note = nullif(:note, '')|]
      where work_id = :id)");
    auto stmt = (sql.prepare << text, use(expires_us, "expires"),
                 use(now_us, "now"), use(exit, "exit"), use(work_id, "id"));
    return has_history   ? (stmt, use(reason, "reason"), use(note, "note"))
           : has_details ? (stmt, use(reason, "reason"))
                         : stmt;
  }

  soci::statement counter_update() {
    auto set_to = [&](const char* value) {
      return "update " + options.table.quoted_sequence() + " set last_number = "
             + value + " where id = 1 and last_number < "
             + std::to_string(largest_number) + " returning last_number";
    };
    if (options.clock_tokens)
      return (sql.prepare << set_to("max(last_number + 1, :now)"), into(number),
              use(now_us, "now"));
    return (sql.prepare << set_to("last_number + 1"), into(number));
  }
};

} // namespace leasehold::internal::sqlite_sql
