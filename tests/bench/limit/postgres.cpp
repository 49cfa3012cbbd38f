// SPDX-License-Identifier: Apache-2.0
//
// renew, checkpoint  one update over a batch
// single             one row by a statement of its own
// cycle              acquire and release, a prepared statement each
// plain              the same as programs do that prepare nothing: three
//                    statements, two round trips each
// handoff            a release that notifies, and a listener that acquires
// fair-renew, fair-checkpoint, fair-cycle
//                    any number of rows, with the checks of a correct lease:
//                    holder, token, release, expiry, the order of checkpoints,
//                    a request ID, and an answer for each row
#include "limit.hpp"

#include <endian.h>
#include <libpq-fe.h>
#include <poll.h>

#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace {

constexpr int text = 25;
constexpr int bigint = 20;
constexpr int bytes = 17;

std::string number(std::int64_t value, std::size_t size = 8) {
  auto big = htobe64(static_cast<std::uint64_t>(value) << (64 - 8 * size));
  return {reinterpret_cast<const char*>(&big), size};
}

/// A binary array.
class array {
public:
  explicit array(int element) : element_(element) {
    // nop
  }

  void add(std::string_view value) {
    items_ += number(static_cast<std::int64_t>(value.size()), 4);
    items_ += value;
    ++count_;
  }

  std::string finish() const {
    return number(1, 4) + number(0, 4) + number(element_, 4) + number(count_, 4)
           + number(1, 4) + items_;
  }

  /// For `rows_of`: one row needs no array.
  std::string column() const {
    return count_ == 1 ? items_.substr(4) : finish();
  }

private:
  int element_;
  int count_ = 0;
  std::string items_;
};

class connection {
public:
  explicit connection(const std::string& url)
    : conn_(PQconnectdb(url.c_str()), PQfinish) {
    if (PQstatus(conn_.get()) != CONNECTION_OK)
      limit::fail(PQerrorMessage(conn_.get()));
    PQsetNoticeProcessor(
      conn_.get(), [](void*, const char*) {}, nullptr);
    run("set plan_cache_mode = force_generic_plan; set enable_seqscan = off; "
        "set enable_hashjoin = off; set enable_mergejoin = off; set jit = off; "
        "set enable_bitmapscan = off");
  }

  void run(const std::string& sql) {
    check(PQexec(conn_.get(), sql.c_str()));
  }

  void prepare(const char* name, const std::string& sql) {
    check(PQprepare(conn_.get(), name, sql.c_str(), 0, nullptr));
  }

  /// Returns how many rows it was about, and the first field of the first.
  std::pair<int, std::string> run(const char* name,
                                  const std::vector<std::string>& params) {
    std::vector<const char*> values;
    std::vector<int> lengths;
    std::vector<int> formats(params.size(), 1);
    for (auto& x : params) {
      values.push_back(x.data());
      lengths.push_back(static_cast<int>(x.size()));
    }
    return check(PQexecPrepared(conn_.get(), name,
                                static_cast<int>(params.size()), values.data(),
                                lengths.data(), formats.data(), 1));
  }

  /// The first field of a row of the last result.
  std::string_view first_of(int row) const {
    return {PQgetvalue(last_.get(), row, 0),
            static_cast<std::size_t>(PQgetlength(last_.get(), row, 0))};
  }

  void await_notification() {
    for (;;) {
      if (auto* note = PQnotifies(conn_.get())) {
        PQfreemem(note);
        return;
      }
      pollfd fd{PQsocket(conn_.get()), POLLIN, 0};
      poll(&fd, 1, -1);
      PQconsumeInput(conn_.get());
    }
  }

private:
  std::pair<int, std::string> check(PGresult* raw) {
    last_.reset(raw);
    auto status = PQresultStatus(raw);
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
      limit::fail(PQerrorMessage(conn_.get()));
    std::pair<int, std::string> result{PQntuples(raw), {}};
    if (result.first > 0)
      result.second = first_of(0);
    return result;
  }

  std::unique_ptr<PGconn, decltype(&PQfinish)> conn_;
  std::unique_ptr<PGresult, decltype(&PQclear)> last_{nullptr, PQclear};
};

void fill(connection& on, int rows) {
  on.run("drop table if exists leasehold_limit;"
         "create table leasehold_limit (work_id text collate \"C\" primary key,"
         " holder_id text not null, fencing_token bigserial,"
         " expires_at timestamptz not null, checkpoint bytea, exit_mode text,"
         " prev_exit_mode text not null default 'none', prev_holder_id text,"
         " acquired_at timestamptz not null default now(),"
         " updated_at timestamptz not null default now(), request_id bigint,"
         " checkpoint_seq bigint) with (fillfactor = 70);"
         "alter table leasehold_limit alter checkpoint set storage external");
  auto prefix = limit::work_id(0);
  prefix.pop_back();
  on.run("insert into leasehold_limit (work_id, holder_id, fencing_token,"
         " expires_at) select '"
         + prefix + "' || i, '" + limit::holder_id
         + "', i + 1, now() + interval '1 h' from generate_series(0, "
         + std::to_string(rows - 1) + ") i");
  on.run("vacuum analyze leasehold_limit");
}

const std::string extend
  = " set expires_at = statement_timestamp() + interval '60 s',"
    " updated_at = statement_timestamp()";

const std::string upsert
  = "insert into leasehold_limit as l (work_id, holder_id, expires_at) values"
    " ($1::text, $2::text, statement_timestamp() + interval '60 s')"
    " on conflict (work_id) do update set holder_id = excluded.holder_id,"
    " fencing_token = default, expires_at = excluded.expires_at,"
    " prev_exit_mode = coalesce(l.exit_mode, 'expired'), exit_mode = null,"
    " prev_holder_id = l.holder_id, acquired_at = statement_timestamp(),"
    " updated_at = statement_timestamp()"
    " where l.exit_mode is not null or l.expires_at < statement_timestamp()"
    " returning l.fencing_token, l.expires_at, l.prev_exit_mode,"
    " l.prev_holder_id, l.checkpoint";

const std::string give_back
  = "update leasehold_limit set exit_mode = 'finished',"
    " expires_at = statement_timestamp() - interval '1 ms',"
    " updated_at = statement_timestamp() where work_id = $1::text and"
    " holder_id = $2::text and fencing_token = $3::bigint returning expires_at";

/// Batches of renewals or checkpoints.
limit::round batches(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  auto with_state = s.operation == "checkpoint";
  conn->prepare("x",
                "update leasehold_limit l" + extend
                  + (with_state ? ", checkpoint = i.state" : "")
                  + " from unnest($1::text[], $2::bigint[]"
                  + (with_state ? ", $3::bytea[]) as i(work_id, number, state)"
                                : ") as i(work_id, number)")
                  + " where l.work_id = i.work_id and"
                    " l.fencing_token = i.number returning l.expires_at");
  auto rows = std::make_shared<limit::picker>(s, index);
  auto state = std::make_shared<limit::states>(s.state_bytes);
  return [=] {
    array ids{text};
    array numbers{bigint};
    array contents{bytes};
    auto& picked = rows->next();
    for (auto i : picked) {
      ids.add(limit::work_id(i));
      numbers.add(number(i + 1));
      if (with_state)
        contents.add(state->next());
    }
    std::vector<std::string> params{ids.finish(), numbers.finish()};
    if (with_state)
      params.push_back(contents.finish());
    if (conn->run("x", params).first != static_cast<int>(picked.size()))
      limit::fail("rows are missing");
  };
}

/// One renewal or checkpoint.
limit::round singles(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  auto with_state = s.state_bytes > 0;
  conn->prepare("x", "update leasehold_limit" + extend
                       + (with_state ? ", checkpoint = $3::bytea" : "")
                       + " where work_id = $1::text and"
                         " fencing_token = $2::bigint returning expires_at");
  auto rows = std::make_shared<limit::picker>(s, index);
  auto state = std::make_shared<limit::states>(s.state_bytes);
  return [=] {
    auto i = rows->next().front();
    std::vector<std::string> params{limit::work_id(i), number(i + 1)};
    if (with_state)
      params.push_back(state->next());
    if (conn->run("x", params).first != 1)
      limit::fail("a row is missing");
  };
}

limit::round cycles(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  conn->run("update leasehold_limit set exit_mode = 'finished'");
  conn->prepare("acquire", upsert);
  conn->prepare("release", give_back);
  auto rows = std::make_shared<limit::picker>(s, index);
  return [=] {
    auto id = limit::work_id(rows->next().front());
    auto got = conn->run("acquire", {id, limit::holder_id});
    if (got.first != 1
        || conn->run("release", {id, limit::holder_id, got.second}).first != 1)
      limit::fail("a row is missing");
  };
}

/// Joins `l` with the rows `i` of a call. $1 is the holder, $2 has the work
/// IDs, and the columns that follow are named after their parameters.
std::string rows_of(const limit::settings& s,
                    std::initializer_list<std::string> types) {
  std::string result = " from (select ";
  auto position = 1;
  for (auto& type : types) {
    auto name = std::to_string(++position);
    auto value = "$" + name + "::" + type;
    result += (s.batch == 1 ? value : "unnest(" + value + "[])") + " as c"
              + name + ", ";
  }
  return result + (s.batch == 1 ? "1" : "generate_series(1, cardinality($2))")
         + " as ord) i where l.work_id between i.c2 and i.c2";
}

const std::string is_holder = " and l.holder_id = $1::text and"
                              " l.fencing_token = i.c3 and l.exit_mode is null";

const std::string is_live = " and l.expires_at > statement_timestamp()";

limit::round fair_batches(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  auto with_state = s.operation == "fair-checkpoint";
  auto checkpoint
    = ", checkpoint = case when i.c4 > coalesce(l.checkpoint_seq, 0) then i.c5"
      " else l.checkpoint end, checkpoint_seq = greatest(l.checkpoint_seq, "
      "i.c4)"
      + rows_of(s, {"text", "bigint", "bigint", "bytea"});
  auto renew = rows_of(s, {"text", "bigint"}) + is_live;
  conn->prepare("x", "update leasehold_limit l" + extend
                       + (with_state ? checkpoint : renew) + is_holder
                       + " returning i.ord, l.expires_at");
  auto rows = std::make_shared<limit::picker>(s, index);
  auto state = std::make_shared<limit::states>(s.state_bytes);
  return [=, sequence = 0]() mutable {
    array ids{text};
    array numbers{bigint};
    array sequences{bigint};
    array contents{bytes};
    for (auto i : rows->next()) {
      ids.add(limit::work_id(i));
      numbers.add(number(i + 1));
      if (with_state) {
        sequences.add(number(++sequence));
        contents.add(state->next());
      }
    }
    std::vector params{limit::holder_id, ids.column(), numbers.column()};
    if (with_state) {
      params.push_back(sequences.column());
      params.push_back(contents.column());
    }
    if (conn->run("x", params).first != s.batch)
      limit::fail("rows are missing");
  };
}

limit::round fair_cycles(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  conn->run("update leasehold_limit set exit_mode = 'finished'");
  auto from = rows_of(s, {"text", "bigint"});
  conn->prepare(
    "acquire",
    "update leasehold_limit l" + extend
      + ", holder_id = $1::text, fencing_token = default, exit_mode = null,"
        " prev_exit_mode = coalesce(l.exit_mode, 'expired'),"
        " prev_holder_id = l.holder_id, acquired_at = statement_timestamp(),"
        " request_id = i.c3, checkpoint_seq = null"
      + from
      + " and (l.exit_mode is not null or l.expires_at < statement_timestamp())"
        " returning l.fencing_token, i.ord, l.expires_at, l.prev_exit_mode,"
        " l.prev_holder_id, l.checkpoint");
  conn->prepare("release",
                "update leasehold_limit l set exit_mode = 'finished',"
                " expires_at = statement_timestamp() - interval '1 ms',"
                " updated_at = statement_timestamp()"
                  + from + is_holder + is_live + " returning i.ord");
  auto rows = std::make_shared<limit::picker>(s, index);
  return [=, request = 0]() mutable {
    array ids{text};
    array requests{bigint};
    for (auto i : rows->next()) {
      ids.add(limit::work_id(i));
      requests.add(number(++request));
    }
    auto run = [&](const char* name, const array& numbers) {
      if (conn->run(name, {limit::holder_id, ids.column(), numbers.column()})
            .first
          != s.batch)
        limit::fail("rows are missing");
    };
    run("acquire", requests);
    array tokens{bigint};
    for (int row = 0; row < s.batch; ++row)
      tokens.add(conn->first_of(row));
    run("release", tokens);
  };
}

limit::round plain_cycles(const limit::settings& s, int index) {
  auto conn = std::make_shared<connection>(s.url);
  conn->run("update leasehold_limit set exit_mode = 'finished'");
  auto rows = std::make_shared<limit::picker>(s, index);
  return [=] {
    auto once
      = [&](const std::string& sql, const std::vector<std::string>& params) {
          conn->prepare("", sql);
          return conn->run("", params);
        };
    auto id = limit::work_id(rows->next().front());
    auto got = once(upsert, {id, limit::holder_id});
    once("select checkpoint, prev_exit_mode, prev_holder_id from "
         "leasehold_limit where work_id = $1::text",
         {id});
    if (got.first != 1
        || once(give_back, {id, limit::holder_id, got.second}).first != 1)
      limit::fail("a row is missing");
  };
}

limit::round handoffs(const limit::settings& s, int) {
  auto from = std::make_shared<connection>(s.url);
  auto to = std::make_shared<connection>(s.url);
  from->run("update leasehold_limit set exit_mode = 'finished'");
  to->run("listen leasehold_limit");
  from->prepare("acquire", upsert);
  to->prepare("acquire", upsert);
  from->prepare("release",
                give_back + ", pg_notify('leasehold_limit', work_id)");
  to->prepare("release", give_back);
  auto id = limit::work_id(0);
  auto number = std::make_shared<std::string>(
    from->run("acquire", {id, limit::holder_id}).second);
  return [=] {
    from->run("release", {id, limit::holder_id, *number});
    to->await_notification();
    *number = to->run("acquire", {id, limit::holder_id}).second;
  };
}

} // namespace

int main(int argc, char** argv) {
  auto s = limit::parse(argc, argv);
  connection own{s.url};
  fill(own, s.rows);
  auto make = s.operation == "single"            ? singles
              : s.operation == "cycle"           ? cycles
              : s.operation == "plain"           ? plain_cycles
              : s.operation == "handoff"         ? handoffs
              : s.operation == "fair-cycle"      ? fair_cycles
              : s.operation.starts_with("fair-") ? fair_batches
                                                 : batches;
  limit::run(s, [&](int i) { return make(s, i); });
  own.run("drop table leasehold_limit");
}
