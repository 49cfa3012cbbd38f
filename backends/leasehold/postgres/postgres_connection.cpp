// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_connection.hpp"

#include "leasehold/postgres/binary.hpp"
#include "leasehold/postgres/postgres_session.hpp"
#include "leasehold/sql/refusal_texts.hpp"
#include "leasehold/support/lent_call.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

std::string field(const PGresult* res, int code) {
  auto text = PQresultErrorField(res, code);
  return text == nullptr ? std::string{} : std::string{text};
}

/// Precedes the statements that set a session up. A standby would refuse them
/// in a database whose default isolation is serializable.
constexpr const char* read_committed
  = "set transaction isolation level read committed; ";

/// The SQLSTATE of an error. Behind a pooler, statements keep the database's
/// isolation, and a standby calls a serializable one "not supported". That is
/// recognized by the server's function, because the text may be in any
/// language, and counts as the standby's usual refusal.
std::string sqlstate_of(const PGresult* res) {
  auto result = field(res, PG_DIAG_SQLSTATE);
  auto is_standby = result == "0A000"
                    && field(res, PG_DIAG_SOURCE_FUNCTION)
                         == "GetSerializableTransactionSnapshot";
  return is_standby ? "25006" : result;
}

} // namespace

std::map<std::string, std::string> options_in(PQconninfoOption* all) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> owner{
    all, PQconninfoFree};
  std::map<std::string, std::string> result;
  for (; all != nullptr && all->keyword != nullptr; ++all)
    result[all->keyword] = all->val != nullptr ? all->val : "";
  return result;
}

postgres_rows::postgres_rows(const PGresult* res) noexcept
  : res_(res), size_(PQntuples(res)) {
  for (auto i = PQnfields(res); i-- > 0;)
    positions_.add(PQfname(res, i), i);
}

bool postgres_rows::is_null(column name) const {
  return PQgetisnull(res_, row_, positions_[name]) != 0;
}

std::int64_t postgres_rows::integer(column name) const {
  auto value = bytes(name);
  return read_integer(value.data(), value.size());
}

std::int64_t postgres_rows::timestamp(column name) const {
  auto value = bytes(name);
  return value.empty() ? 0 : within_calendar(read_timestamp(value.data()));
}

std::string_view postgres_rows::bytes(column name) const {
  auto pos = positions_[name];
  return {PQgetvalue(res_, row_, pos),
          static_cast<std::size_t>(PQgetlength(res_, row_, pos))};
}

postgres_connection::postgres_connection(connection_options options)
  : options_(std::move(options)),
    opener_(
      [options = options_, skipped = skipped_hosts_](opening how) {
        how.others += *skipped;
        return options.login->log_in(
          [&](const credentials& who) {
            return std::make_unique<session>(options, who, how);
          },
          [](auto& made) { return made->login_refusal(); });
      },
      options_.timeout, session::attempt_delay(options_),
      session::count_servers(options_)) {
  // nop
}

postgres_connection::~postgres_connection() = default;

PGconn* postgres_connection::conn() const noexcept {
  return session_->handle.get();
}

void postgres_connection::drop() noexcept {
  // Prepared statements end with the session.
  prepared_.clear();
  unread_.clear();
  has_our_identity_ = false;
  if (session_) {
    // The socket is shut down first, so that nothing more is sent or received,
    // and closing cannot block.
    ::shutdown(PQsocket(conn()), SHUT_RDWR);
    session_.reset();
  }
}

reply postgres_connection::lost(bool sent, std::string_view what) {
  reply result;
  result.sent = sent;
  result.message = safe_message(what, options_.secrets);
  drop();
  return result;
}

// A server that closed an idle connection has left a message or an end of file
// in the socket. Detecting that before sending avoids an unknown outcome.
bool postgres_connection::is_alive() noexcept {
  constexpr int most_messages = 64;
  for (int i = 0; i < most_messages; ++i) {
    if (PQstatus(conn()) != CONNECTION_OK)
      return false;
    pollfd fd{PQsocket(conn()), POLLIN, 0};
    if (::poll(&fd, 1, 0) <= 0)
      return true;
    if (PQconsumeInput(conn()) == 0)
      return false;
    collect_notifications();
  }
  return PQstatus(conn()) == CONNECTION_OK;
}

void postgres_connection::collect_notifications() {
  while (auto note = PQnotifies(conn())) {
    notifications_.emplace_back(note->extra);
    PQfreemem(note);
  }
}

bool postgres_connection::await_notifications(limit_clock::time_point end,
                                              int stop) {
  while (session_ && notifications_.empty()) {
    auto found = wait_for_socket(PQsocket(conn()), POLLIN, end, stop);
    if (found != readiness::ready)
      return found != readiness::broken;
    if (!is_alive())
      drop();
  }
  return session_ != nullptr;
}

std::vector<std::string> postgres_connection::take_notifications() {
  return std::exchange(notifications_, {});
}

std::string postgres_connection::host() const {
  return session_ ? std::string{PQhost(conn())} + ':' + PQport(conn()) : "";
}

bool postgres_connection::needs_identity_check() const noexcept {
  return options_.pin && options_.pin->get() != 0 && !has_our_identity_
         && !has_unread_reply() && PQtransactionStatus(conn()) == PQTRANS_IDLE;
}

reply postgres_connection::connect(limit_clock::time_point end) {
  conversation whole{*this};
  for (auto tried = 1;; ++tried) {
    if (auto got = open_session(end); !got.ok() || !needs_identity_check())
      return got;
    if (lent_call::leave())
      return {};
    auto got = exchange(read_committed + options_.identity_sql, end);
    got.sent = false;
    // A server without the table has another store, too.
    if (!got.ok() && got.sqlstate != "42P01")
      return got;
    auto row = got.first_row();
    has_our_identity_
      = got.ok()
        && digest_of_identity(row.bytes("name")) == options_.pin->get();
    if (has_our_identity_)
      return ok_reply<reply>();
    auto refusal = lost(
      false, "the server " + host()
               + " has another store than the one that this process uses, "
                 "which no host serves now; list only a primary and its "
                 "standbys, or restart the process if the store was replaced");
    ++*skipped_hosts_;
    if (tried >= session::count_servers(options_))
      return refusal;
  }
}

reply postgres_connection::open_session(limit_clock::time_point end) {
  if (has_unread_reply() || (session_ && is_alive()))
    return ok_reply<reply>();
  if (lent_call::leave())
    return {};
  drop();
  auto start = [&] {
    auto got = start_session(end);
    if (lacks_feature(got.sqlstate, got.message))
      return refuse(unfit_state, "the server refuses the setup of a session: "
                                   + got.message + " (SQLSTATE " + got.sqlstate
                                   + ')' + unsupported_advice);
    // A pooler may accept the login, and refuse the first statement.
    if (got.state != reply::status::lost
        || !is_lasting_postgres_refusal(got.message))
      return got;
    auto why = options_.refusals->error(with_postgres_advice(got.message));
    return is_outage(why.code) ? std::move(got)
                               : refuse(unfit_state, why.what());
  };
  auto opened = opener_.connect(session_, end, start);
  auto& problem = opened.detail;
  if (opened.also == ec::config_invalid) {
    problem = safe_message(problem, options_.secrets);
    refusal_ = {std::string{unfit_state}, problem};
  }
  if (!problem.empty() && problem == refusal_.message) {
    auto result = make_reply<reply>(reply::status::refused, problem);
    result.sqlstate = refusal_.sqlstate;
    return result;
  }
  if (!problem.empty())
    return lost(false, problem);
  options_.refusals->note_connection();
  ++sessions_;
  return ok_reply<reply>();
}

std::string postgres_connection::settings(duration left) {
  // Make the server time out before the client does. Its error tells us the
  // outcome, which a cut connection does not, and a statement that the client
  // has given up on cannot run later.
  auto milliseconds = [](duration x) {
    return std::to_string(std::max<long long>(
      1, std::chrono::duration_cast<std::chrono::milliseconds>(x).count()));
  };
  server_timeout_ = left;
  std::string result;
  auto set = [&](std::string_view name, const std::string& value) {
    result += result.empty() ? "select " : ", ";
    result += "set_config('";
    result += name;
    result += "', " + value + (is_pooled_ ? ", true)" : ", false)");
  };
  set("statement_timeout", "'" + milliseconds(left * 8 / 10) + "'");
  // A wait for a lock takes at most 40% of the call's time, so that a batch has
  // time to be sent again without its locked rows.
  set("lock_timeout", "'" + milliseconds(left * 4 / 10) + "'");
  // These settings force index scans. A plan that was cached while the table
  // was small must still be fast when it is large.
  set("plan_cache_mode", "'force_generic_plan'");
  for (auto name : {"enable_seqscan", "enable_hashjoin", "enable_mergejoin",
                    "enable_bitmapscan", "jit"})
    set(name, "'off'");
  // Commits and issued tokens must survive a crash, even if the role or the
  // database has weaker defaults.
  set("synchronous_commit",
      "replace(current_setting('synchronous_commit'), 'off', 'on')");
  return result;
}

duration postgres_connection::left_until(limit_clock::time_point end) const {
  auto left = std::chrono::duration_cast<duration>(end - limit_clock::now());
  return std::clamp(left, duration{0}, options_.timeout);
}

// The server's timeouts are set again only if this call has already used part
// of its time, or if the previous call has shortened them.
reply postgres_connection::begin_call(limit_clock::time_point end) {
  if (auto state = connect(end);
      !state.ok() || is_pooled_ || has_unread_reply())
    return state;
  auto left = left_until(end);
  auto tolerance = options_.timeout / 10;
  auto is_too_long = left < server_timeout_ - server_timeout_ / 10;
  auto is_too_short = server_timeout_ < options_.timeout - tolerance
                      && left > server_timeout_ + tolerance;
  if (!is_too_long && !is_too_short)
    return ok_reply<reply>();
  if (lent_call::leave())
    return {};
  auto result = exchange(settings(left), end);
  result.sent = false;
  return result;
}

// Detects three conditions. A pooler may run each transaction on another
// session, so settings and prepared statements would leak to other clients.
// With fsync off, a crash loses commits; an administrator can accept that for
// all users, with a setting that older programs ignore. Row level security
// without a policy silently hides all rows.
reply postgres_connection::inspect_server(limit_clock::time_point end) {
  auto result
    = exchange(read_committed
                 + sql_text{dialect::postgres, options_.table}.render("server"),
               end);
  if (!result.ok())
    return result;
  auto found = result.first_row();
  is_pooled_ = found.bytes("pid") != std::to_string(PQbackendPID(conn()));
  if (options_.durable && found.bytes("fsync") == "off"
      && found.bytes("durability") != "none")
    return refuse(
      unfit_state,
      "the server has fsync = off: if its machine crashes, it loses leases "
      "and issues the same token twice; run `alter system set "
      "fsync = on` and `select pg_reload_conf()` on it and on each standby, or "
      "accept that with "
      "?durability=none in the URL");
  if (!found.is_null("denied_user")) {
    auto table = options_.table.quoted();
    return refuse(hidden_state,
                  "row level security hides the rows of table "
                    + options_.table.plain()
                    + " from this user; run `alter table " + table
                    + " disable row level security` as its owner, or `create "
                      "policy leasehold on "
                    + table + " to " + std::string{found.bytes("denied_user")}
                    + " using (true)`");
  }
  return result;
}

reply postgres_connection::start_session(limit_clock::time_point end) {
  if (auto& why = session_->refused; !why.sqlstate.empty())
    return refuse(why.sqlstate, safe_message(why.message, options_.secrets));
  if (auto found = inspect_server(end); !found.ok() || is_pooled_)
    return found;
  auto sql = read_committed + settings(options_.timeout)
             + "; set default_transaction_isolation = 'read committed'"
               "; set default_transaction_deferrable = off"
               "; set client_min_messages = warning";
  return exchange(sql, end);
}

reply postgres_connection::refuse(std::string_view sqlstate, std::string why) {
  refusal_ = {std::string{sqlstate}, std::move(why)};
  return make_reply<reply>(reply::status::refused, refusal_.message);
}

reply postgres_connection::exchange(const std::string& sql,
                                    limit_clock::time_point end) {
  if (PQsendQuery(conn(), (to_primary + sql).c_str()) == 0)
    return lost(false, PQerrorMessage(conn()));
  return finish(end);
}

// Flushes the output buffer and collects the results of the statement.
reply postgres_connection::finish(limit_clock::time_point end,
                                  const prepared_statement* prepares) {
  auto wait = [&](short events) {
    return wait_for_socket(PQsocket(conn()), events, end) == readiness::ready;
  };
  // Until the output is flushed, the server has no complete message and commits
  // nothing. `lost` shuts the socket down, so the request certainly has no
  // effect.
  for (int left = PQflush(conn()); left != 0; left = PQflush(conn())) {
    if (left < 0)
      return lost(false, PQerrorMessage(conn()));
    if (!wait(POLLIN | POLLOUT))
      return lost(false, too_late);
    pollfd input{PQsocket(conn()), POLLIN, 0};
    if (::poll(&input, 1, 0) > 0 && PQconsumeInput(conn()) == 0)
      return lost(false, PQerrorMessage(conn()));
  }
  for (const auto* lent = lent_call::current();
       lent != nullptr && PQisBusy(conn()) != 0;) {
    if (wait_for_socket(PQsocket(conn()), POLLIN, lent->reply_by)
          != readiness::ready
        && lent_call::leave())
      return {};
    if (PQconsumeInput(conn()) == 0)
      return lost(true, PQerrorMessage(conn()));
  }
  reply result;
  result.sent = true;
  result.state = reply::status::ok;
  auto is_pipeline = PQpipelineStatus(conn()) != PQ_PIPELINE_OFF;
  for (auto was_null = false;;) {
    while (PQisBusy(conn()) != 0) {
      if (!wait(POLLIN))
        return lost(true, too_late);
      if (PQconsumeInput(conn()) == 0)
        return lost(true, PQerrorMessage(conn()));
    }
    result_ptr next{PQgetResult(conn()), PQclear};
    // libpq returns one null result at the end of a statement, and two in a row
    // at the end of a pipeline.
    if (!next && (was_null || !is_pipeline))
      break;
    was_null = !next;
    if (!next)
      continue;
    auto status = PQresultStatus(next.get());
    if (status == PGRES_PIPELINE_SYNC)
      continue;
    // The statement stays prepared even if its first use fails.
    if (const auto* stmt = std::exchange(prepares, nullptr);
        stmt != nullptr && status == PGRES_COMMAND_OK)
      prepared_.insert(stmt->name);
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK
        && result.state == reply::status::ok) {
      result.state = reply::status::refused;
      result.sqlstate = sqlstate_of(next.get());
      result.message = safe_message(field(next.get(), PG_DIAG_MESSAGE_PRIMARY),
                                    options_.secrets);
    }
    if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT)
      return lost(true, "unexpected copy");
    result.result = std::move(next);
  }
  if (is_pipeline)
    PQexitPipelineMode(conn());
  collect_notifications();
  if (PQstatus(conn()) != CONNECTION_OK) {
    auto what = result.message.empty()
                  ? std::string{"the connection was closed"}
                  : result.message;
    return lost(true, what);
  }
  if (session_->is_unreplicated)
    return lost(true, "the wait for a synchronous standby was cancelled; look "
                      "for the standby in pg_stat_replication");
  // With these errors the server is ending the session, or does not know the
  // outcome. The transaction may have been committed, so treat them like a lost
  // connection.
  auto& state = result.sqlstate;
  if (result.state == reply::status::refused
      && (state.empty() || state.starts_with("57P") || state.starts_with("08")
          || state == "40003"))
    return lost(true, result.message);
  if (is_pooled_ && is_one_of(state, {"42P01", "3F000"}))
    result.message += search_path_advice;
  return result;
}

reply postgres_connection::run(const prepared_statement& stmt,
                               std::span<const parameter> params,
                               limit_clock::time_point end) {
  auto result = run_once(stmt, params, end);
  has_succeeded_ |= result.ok();
  // These errors mean a missing privilege or role, so a new login may help. A
  // user who has lost the right to the schema is told that the table is
  // missing.
  auto is_denied = is_one_of(result.sqlstate, {"42501", "42704"})
                   || (result.sqlstate == "42P01" && has_succeeded_);
  // A prepared statement is also "not supported" if its table was altered.
  if (result.sqlstate != "0A000"
      && (!is_denied || !options_.login->renews_after_denial(denied_at_)))
    return result;
  drop();
  return run_once(stmt, params, end);
}

reply postgres_connection::run_once(const prepared_statement& stmt,
                                    std::span<const parameter> params,
                                    limit_clock::time_point end) {
  conversation whole{*this};
  if (auto state = begin_call(end); !state.ok())
    return state;
  const auto* prepares
    = is_pooled_ || prepared_.contains(stmt.name) ? nullptr : &stmt;
  if (has_unread_reply())
    return std::exchange(unread_, {}) == stmt.name
             ? finish(end, prepares)
             : lost(true, "the call has changed while it was under way");
  if (lent_call::leave_unless_first())
    return {};
  std::vector<const char*> values;
  std::vector<int> lengths;
  std::vector<int> formats(params.size(), 1);
  for (auto& param : params) {
    values.push_back(param ? param->data() : nullptr);
    lengths.push_back(param ? static_cast<int>(param->size()) : 0);
  }
  auto count = static_cast<int>(params.size());
  auto is_pipeline = is_pooled_ || prepares != nullptr;
  auto is_sent = !is_pipeline || PQenterPipelineMode(conn()) != 0;
  if (prepares != nullptr)
    is_sent = is_sent
              && PQsendPrepare(conn(), stmt.name.c_str(),
                               (to_primary + stmt.text).c_str(), 0, nullptr)
                   != 0;
  if (is_pooled_)
    // All commands before a sync form one transaction, so the settings apply to
    // this statement alone.
    is_sent = is_sent
              && PQsendQueryParams(
                   conn(), (to_primary + settings(left_until(end))).c_str(), 0,
                   nullptr, nullptr, nullptr, nullptr, 1)
                   != 0
              && PQsendQueryParams(conn(), (to_primary + stmt.text).c_str(),
                                   count, nullptr, values.data(),
                                   lengths.data(), formats.data(), 1)
                   != 0;
  else
    is_sent
      = is_sent
        && PQsendQueryPrepared(conn(), stmt.name.c_str(), count, values.data(),
                               lengths.data(), formats.data(), 1)
             != 0;
  if (!is_sent || (is_pipeline && PQpipelineSync(conn()) == 0))
    return lost(false, PQerrorMessage(conn()));
  auto result = finish(end, prepares);
  if (lent_call::was_left())
    unread_ = stmt.name;
  return result;
}

reply postgres_connection::run_text(const std::string& sql,
                                    limit_clock::time_point end) {
  conversation whole{*this};
  if (auto state = begin_call(end); !state.ok())
    return state;
  return exchange(sql, end);
}

} // namespace leasehold::internal
