// SPDX-License-Identifier: Apache-2.0
//
// The prepared statements of the lease store, each with its bound variables.
#pragma once

#include "leasehold/sqlite/sqlite_store.hpp"

#include <soci/soci.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal::sqlite_sql {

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

/// Must be destroyed before its session.
class prepared {
public:
  /// Returns whether there was a row. Reads to the end, because an unfinished
  /// statement blocks the commit.
  bool run() {
    auto found = stmt_->execute(true);
    if (found)
      while (stmt_->fetch())
        ; // one row at most; all are selected by key
    return found;
  }

protected:
  template <class Prepared>
  void prepare(const Prepared& what) {
    stmt_.emplace(what);
  }

private:
  std::optional<soci::statement> stmt_;
};

struct select_row : prepared {
  std::string work_id;
  fields out;

  select_row(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare(
      (sql.prepare << "select coalesce(holder_id, ''),"
                      " coalesce(fencing_token, 0), coalesce(expires_at, 0),"
                      " coalesce(exit_mode, ''),"
                      " coalesce(prev_exit_mode, 'none'),"
                      " coalesce(prev_holder_id, ''), coalesce(request_id, 0),"
                      " coalesce(checkpoint_seq, 0), case when expires_at is"
                      " null then 'expires_at' when holder_id is null then"
                      " 'holder_id' else '' end from "
                        + table + " where work_id = :id",
       into(out.holder_id), into(out.number), into(out.expires_us),
       into(out.exit), into(out.previous_exit), into(out.previous_holder_id),
       into(out.request), into(out.sequence), into(out.missing),
       use(work_id, "id")));
  }
};

struct select_state : prepared {
  std::string work_id;
  std::string state;

  select_state(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "select checkpoint from " + table
                              + " where work_id = :id"
                                " and length(checkpoint) > 0",
             into(state), use(work_id, "id")));
  }
};

struct next_number : prepared {
  long long number = 0;
  long long now_us = 0;

  next_number(soci::session& sql, const sqlite_options& options) {
    using namespace soci;
    auto set_to = [&](const char* value) {
      return "update " + options.table.quoted_sequence() + " set last_number = "
             + value + " where id = 1 and last_number < "
             + std::to_string(largest_number) + " returning last_number";
    };
    if (options.clock_tokens)
      prepare((sql.prepare << set_to("max(last_number + 1, :now)"),
               into(number), use(now_us, "now")));
    else
      prepare((sql.prepare << set_to("last_number + 1"), into(number)));
  }
};

struct write_claim : prepared {
  std::string work_id;
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;
  long long request = 0;
  std::string previous_exit;
  std::string previous_holder_id;

  write_claim(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare
               << "insert into " + table
                    + " (work_id, holder_id, fencing_token, expires_at,"
                      " prev_exit_mode, prev_holder_id, acquired_at,"
                      " updated_at, request_id) values (:id, :holder, :number,"
                      " :expires, :pexit, nullif(:pholder, ''), :now, :now,"
                      " nullif(:request, 0))"
                      " on conflict (work_id) do update set"
                      " holder_id = excluded.holder_id,"
                      " fencing_token = excluded.fencing_token,"
                      " expires_at = excluded.expires_at, exit_mode = null,"
                      " prev_exit_mode = excluded.prev_exit_mode,"
                      " prev_holder_id = excluded.prev_holder_id,"
                      " acquired_at = excluded.acquired_at,"
                      " updated_at = excluded.updated_at,"
                      " request_id = excluded.request_id,"
                      " checkpoint_seq = null",
             use(work_id, "id"), use(holder_id, "holder"),
             use(number, "number"), use(expires_us, "expires"),
             use(previous_exit, "pexit"), use(previous_holder_id, "pholder"),
             use(now_us, "now"), use(request, "request")));
  }
};

struct write_renewal : prepared {
  std::string work_id;
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;
  long long extended_us = 0;

  write_renewal(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set expires_at = max(expires_at, :expires),"
                                " updated_at = :now"
                                " where work_id = :id and holder_id = :holder"
                                " and fencing_token = :number"
                                " and exit_mode is null and expires_at > :now"
                                " returning expires_at",
             into(extended_us), use(expires_us, "expires"), use(now_us, "now"),
             use(work_id, "id"), use(holder_id, "holder"),
             use(number, "number")));
  }
};

struct write_state : prepared {
  std::string work_id;
  long long expires_us = 0;
  long long now_us = 0;
  long long sequence = 0;
  std::string state;

  write_state(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set expires_at = :expires, updated_at = :now,"
                                " checkpoint_seq = :seq, checkpoint ="
                                " nullif(cast(:state as blob), x'')"
                                " where work_id = :id",
             use(expires_us, "expires"), use(now_us, "now"),
             use(sequence, "seq"), use(state, "state"), use(work_id, "id")));
  }
};

/// For a release, and for a stale checkpoint.
struct write_expiry : prepared {
  std::string work_id;
  long long expires_us = 0;
  long long now_us = 0;
  std::string exit;

  write_expiry(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set expires_at = :expires, updated_at = :now,"
                                " exit_mode = nullif(:exit, '')"
                                " where work_id = :id",
             use(expires_us, "expires"), use(now_us, "now"), use(exit, "exit"),
             use(work_id, "id")));
  }
};

struct write_fence : prepared {
  std::string work_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;

  write_fence(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set fencing_token = :number,"
                                " expires_at = :expires, updated_at = :now,"
                                " request_id = null, checkpoint_seq = null"
                                " where work_id = :id",
             use(number, "number"), use(expires_us, "expires"),
             use(now_us, "now"), use(work_id, "id")));
  }
};

struct delete_row : prepared {
  std::string work_id;

  delete_row(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "delete from " + table + " where work_id = :id",
             use(work_id, "id")));
  }
};

struct plain_statement : prepared {
  plain_statement(soci::session& sql, std::string_view text) {
    prepare((sql.prepare << std::string{text}));
  }
};

struct statements {
  std::string table;
  select_row row;
  select_state state;
  next_number number;
  write_claim claim;
  write_renewal renewal;
  write_state checkpoint;
  write_expiry expiry;
  write_fence fence;
  delete_row erase;
  plain_statement begin;
  plain_statement begin_write;
  plain_statement commit;

  statements(soci::session& sql, const sqlite_options& options)
    : table(options.table.quoted()), row(sql, table), state(sql, table),
      number(sql, options), claim(sql, table), renewal(sql, table),
      checkpoint(sql, table), expiry(sql, table), fence(sql, table),
      erase(sql, table), begin(sql, "begin"),
      begin_write(sql, "begin immediate"), commit(sql, "commit") {
    // nop
  }
};

} // namespace leasehold::internal::sqlite_sql
