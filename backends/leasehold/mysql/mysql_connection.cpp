// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_connection.hpp"

#include "leasehold/mysql/mysql_login.hpp"
#include "leasehold/sql/mysql_certificate.hpp"
#include "leasehold/support/immovable.hpp"

#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <mutex>
#include <ranges>
#include <utility>

namespace leasehold::internal {

namespace {

// The value of group_concat_max_len. A reply holds up to 256 rows of work ID,
// holder and a small state, in hex.
constexpr std::string_view longest_aggregate = "67108864";

/// The deadline of this thread's current call.
thread_local limit_clock::time_point wait_end;

/// The connection of this thread's current call.
thread_local const MYSQL* waiting_connection = nullptr;

/// Surrounds the calls of libmariadb on a connection that is logged in. Writes
/// through OpenSSL can raise SIGPIPE, which must not reach the program. And
/// libmariadb leaves errors in OpenSSL's queue, which would fail the thread's
/// next call on any connection.
class library_use : immovable {
public:
  explicit library_use(const mysql_login& of)
    : is_encrypted_(mysql_get_ssl_cipher(of.handle.get()) != nullptr),
      clear_errors_(of.clear_errors) {
    waiting_connection = of.handle.get();
    if (!is_encrypted_)
      return;
    if (clear_errors_ != nullptr)
      clear_errors_();
    ::sigemptyset(&pipe_);
    ::sigaddset(&pipe_, SIGPIPE);
    ::pthread_sigmask(SIG_BLOCK, &pipe_, &before_);
    sigset_t pending;
    was_pending_ = ::sigismember(&before_, SIGPIPE) == 1
                   && ::sigpending(&pending) == 0
                   && ::sigismember(&pending, SIGPIPE) == 1;
  }

  ~library_use() {
    if (!is_encrypted_)
      return;
    if (clear_errors_ != nullptr)
      clear_errors_();
    const timespec no_wait{};
    if (!was_pending_)
      ::sigtimedwait(&pipe_, nullptr, &no_wait);
    if (::sigismember(&before_, SIGPIPE) == 0)
      ::pthread_sigmask(SIG_UNBLOCK, &pipe_, nullptr);
  }

private:
  const bool is_encrypted_;
  void (*const clear_errors_)();
  bool was_pending_ = false;
  sigset_t pipe_{};
  sigset_t before_{};
};

/// libmariadb calls this before it would block. Returns whether the socket is
/// ready.
int on_io_wait(my_socket fd, my_bool is_read, int) {
  // With OpenSSL, libmariadb asks to read even when a write has to wait.
  constexpr auto writing = 2;
  auto reads
    = is_read != 0 && waiting_connection->net.reading_or_writing != writing;
  auto found = wait_for_socket(fd, reads ? POLLIN : POLLOUT, wait_end);
  if (found == readiness::late)
    return 0;
  return found == readiness::ready ? 1 : -1;
}

/// Whether the error comes from libmariadb, which leaves the connection
/// unusable.
bool is_client_error(unsigned number) {
  return (number >= CR_MIN_ERROR && number <= 2999)
         || (number >= 5000 && number <= 5999);
}

/// Initializes libmariadb. That makes the whole process ignore SIGPIPE, which a
/// library must not do, so the old handling is restored.
void start_library() {
  static std::once_flag once;
  std::call_once(once, [] {
    struct sigaction before {};
    ::sigaction(SIGPIPE, nullptr, &before);
    mysql_server_init(0, nullptr, nullptr);
    ::sigaction(SIGPIPE, &before, nullptr);
  });
}

mysql_reply refused_reply(unsigned number, std::string_view message) {
  auto result = make_reply<mysql_reply>(mysql_reply::status::refused, message);
  result.number = number;
  return result;
}

} // namespace

std::optional<std::size_t> find_commit(std::string_view packet) {
  auto pos = packet.find("\ncommit;");
  if (pos == std::string_view::npos)
    return std::nullopt;
  return std::ranges::count(packet.substr(0, pos), ';');
}

mysql_rows::mysql_rows(st_mysql_res* res) : res_(res, mysql_free_result) {
  for (auto i = 0; auto* field = mysql_fetch_field(res); ++i)
    positions_.add(field->name, i);
}

bool mysql_rows::next() {
  row_ = mysql_fetch_row(res_.get());
  lengths_ = row_ == nullptr ? nullptr : mysql_fetch_lengths(res_.get());
  return row_ != nullptr;
}

std::uint64_t mysql_rows::size() const noexcept {
  return mysql_num_rows(res_.get());
}

bool mysql_rows::is_null(column name) const {
  return row_[positions_[name]] == nullptr;
}

std::int64_t mysql_rows::integer(column name) const {
  std::int64_t result = 0;
  auto text = bytes(name);
  std::from_chars(text.data(), text.data() + text.size(), result);
  return result;
}

std::string_view mysql_rows::bytes(column name) const {
  if (is_null(name))
    return {};
  return {row_[positions_[name]], lengths_[positions_[name]]};
}

/// A logged-in connection, on which every wait ends at the deadline `wait_end`.
struct mysql_connection::session : mysql_login {
  explicit session(mysql_login made) : mysql_login(std::move(made)) {
    if (!handle)
      return;
    mysql_options(handle.get(), MARIADB_OPT_IO_WAIT,
                  reinterpret_cast<const void*>(on_io_wait));
    // On a blocking socket, OpenSSL would block without calling on_io_wait.
    auto fd = mysql_get_socket(handle.get());
    ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_NONBLOCK);
  }

  ~session() {
    if (!handle)
      return;
    const library_use scope{*this};
    // With a deadline in the past, closing sends the quit command only if that
    // does not block.
    wait_end = {};
    handle.reset();
  }
};

mysql_connection::mysql_connection(mysql_connection_options options)
  : options_(std::move(options)),
    opener_(
      [options = options_](const opening& how) {
        return std::make_unique<session>(log_in_to_mysql(options, how));
      },
      options_.timeout) {
  // nop
}

mysql_connection::~mysql_connection() = default;

st_mysql* mysql_connection::conn() const noexcept {
  return session_->handle.get();
}

void mysql_connection::drop() noexcept {
  // The socket is shut down first, so that nothing more is sent or received.
  if (session_ && session_->handle)
    ::shutdown(mysql_get_socket(conn()), SHUT_RDWR);
  session_.reset();
}

// The limit is 40% of a call's timeout, so that a call can try a locked row
// twice. A very short call cannot, because the limit is at least one second.
duration mysql_connection::lock_limit() const noexcept {
  auto seconds = std::chrono::duration_cast<std::chrono::seconds>(
    options_.timeout * 4 / 10);
  return std::max(seconds, std::chrono::seconds{1});
}

std::string mysql_connection::cleaned(std::string_view text) const {
  return safe_message(text, options_.secrets);
}

mysql_reply mysql_connection::lost(bool sent, std::string_view what,
                                   unsigned number) {
  mysql_reply result;
  result.sent = sent;
  result.number = number;
  result.message = cleaned(what);
  drop();
  return result;
}

mysql_reply mysql_connection::failed(std::size_t position) {
  auto number = mysql_errno(conn());
  std::string_view message = mysql_error(conn());
  if (is_client_error(number)) {
    // The server ignores a packet that was not sent completely.
    auto sent
      = number != CR_SERVER_GONE_ERROR && number != CR_NET_PACKET_TOO_LARGE;
    return lost(sent, limit_clock::now() >= wait_end ? too_late : message,
                number);
  }
  auto result = refused_reply(number, cleaned(message));
  result.sent = true;
  result.position = position;
  // Group Replication may report a conflict with another server's commit as
  // error 1180 with the inner code 149. Treat that as a deadlock (error 1213).
  if (number == 1180 && result.message.contains("149"))
    result.number = 1213;
  return result;
}

// A server that closed an idle connection has left a message or an end of file
// in the socket. Detecting that before sending avoids an unknown outcome.
bool mysql_connection::is_alive() const noexcept {
  pollfd one{mysql_get_socket(conn()), POLLIN | POLLRDHUP, 0};
  return one.fd >= 0 && ::poll(&one, 1, 0) == 0;
}

mysql_reply mysql_connection::connect(limit_clock::time_point end) {
  conversation whole{*this};
  if (session_ && is_alive())
    return ok_reply<mysql_reply>();
  drop();
  start_library();
  auto start = [&] {
    auto got = start_session(end);
    if (classify_mysql_error(got.number).is_unsupported)
      return refuse(got.number, got.message);
    return got;
  };
  auto opened = opener_.connect(session_, end, start);
  auto& problem = opened.detail;
  if (opened.also == ec::config_invalid)
    return refuse(unfit_number, cleaned(problem));
  if (!problem.empty() && problem == refusal_)
    return refused_reply(refusal_number_, refusal_);
  if (!problem.empty())
    return lost(false, problem);
  options_.refusals->note_connection();
  ++sessions_;
  return ok_reply<mysql_reply>();
}

mysql_reply mysql_connection::refuse(unsigned number, std::string why) {
  refusal_number_ = number;
  refusal_ = std::move(why);
  return refused_reply(number, refusal_);
}

// Sets all session variables that the statements depend on.
mysql_reply mysql_connection::start_session(limit_clock::time_point end) {
  if (session_->refused != 0)
    return refuse(session_->refused, cleaned(session_->problem));
  // The login has seen to this, unless a new libmariadb behaves differently.
  if (options_.tls_mode >= mysql_tls::required
      && mysql_get_ssl_cipher(conn()) == nullptr)
    return lost(false, missing_tls_text);
  const library_use scope{*session_};
  wait_end = end;
  if (mysql_set_server_option(conn(), MYSQL_OPTION_MULTI_STATEMENTS_ON) != 0)
    return failed(0);
  std::string limits;
  if (auto looked = inspect_server(end, limits); !looked.ok())
    return looked;
  auto lock_seconds = std::to_string(
    std::chrono::duration_cast<std::chrono::seconds>(lock_limit()).count());
  return exchange(
    "set session transaction isolation level read committed, read write;"
    "set session autocommit = 1, completion_type = 0, sql_safe_updates = 0,"
    " sql_big_selects = 1, sql_select_limit = 18446744073709551615,"
    " sql_mode = 'STRICT_ALL_TABLES', group_concat_max_len = "
      + std::string{longest_aggregate} + ", innodb_lock_wait_timeout = "
      + lock_seconds + ", lock_wait_timeout = " + lock_seconds + limits,
    end);
}

// Missing or hidden variables are ignored. A proxy reports its own version in
// the handshake, so the version is read from the server's variables.
mysql_reply mysql_connection::inspect_server(limit_clock::time_point end,
                                             std::string& limits) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  // Make the server time out before the client does. After the server's error
  // we know the statement's outcome; after cutting the connection we do not.
  auto limit
    = std::chrono::duration_cast<milliseconds>(options_.timeout * 8 / 10);
  auto result
    = exchange("show global variables where variable_name in"
               " ('version', 'max_allowed_packet', 'max_statement_time',"
               " 'idle_transaction_timeout', 'max_execution_time',"
               " 'innodb_flush_log_at_trx_commit', 'wsrep_on')",
               end);
  is_galera_ = false;
  version_.clear();
  while (result.ok() && result.rows().next()) {
    auto name = result.rows().bytes("Variable_name");
    std::string value{result.rows().bytes("Value")};
    if (name == "version") {
      version_ = value;
    } else if (name == "max_allowed_packet") {
      max_packet_ = static_cast<std::uint64_t>(result.rows().integer("Value"));
    } else if (name == "max_statement_time") {
      auto thousandths = std::to_string(limit.count() % 1000 + 1000).substr(1);
      limits += ", max_statement_time = " + std::to_string(limit.count() / 1000)
                + "." + thousandths;
    } else if (name == "idle_transaction_timeout") {
      // The server ends a transaction that idles this long, which happens only
      // if the client is stopped between two packets.
      limits += ", idle_transaction_timeout = "
                + std::to_string(
                  std::chrono::ceil<seconds>(options_.timeout).count() + 1);
    } else if (name == "max_execution_time") {
      // MySQL applies this limit only to reads.
      limits += ", max_execution_time = " + std::to_string(limit.count());
    } else if (name == "wsrep_on") {
      is_galera_ = value == "ON";
    } else if (options_.durable && (value == "0" || value == "2")) {
      return refuse(unfit_number,
                    "the server has innodb_flush_log_at_trx_commit = " + value
                      + ": if its machine crashes, it loses leases and issues "
                        "the same token twice; run `set global "
                        "innodb_flush_log_at_trx_commit = 1` on it and on each "
                        "replica, and add "
                        "that to its configuration, or accept it with "
                        "?durability=none in the URL");
    }
  }
  if (result.state == mysql_reply::status::refused
      && classify_mysql_error(result.number).why.code != ec::unavailable)
    result.state = mysql_reply::status::ok;
  return result;
}

mysql_reply mysql_connection::exchange(std::string_view sql,
                                       limit_clock::time_point end) {
  wait_end = end;
  if (limit_clock::now() >= end)
    return lost(false, too_late);
  if (mysql_real_query(conn(), sql.data(), sql.size()) != 0)
    return failed(0);
  mysql_reply result;
  result.sent = true;
  for (std::size_t position = 0;; ++position) {
    if (auto rows = mysql_store_result(conn()))
      result.results.emplace_back(rows);
    else if (mysql_errno(conn()) != 0)
      return failed(position);
    // mysql_next_result returns -1 both after the last result and for a lost
    // connection, so the error number is checked too.
    auto more = mysql_next_result(conn());
    if (more > 0 || mysql_errno(conn()) != 0)
      return failed(position + 1);
    if (more < 0)
      break;
  }
  result.state = mysql_reply::status::ok;
  return result;
}

// Sends each statement in a packet of its own, for a Galera cluster. Galera
// rolls back a transaction that conflicts with another node's, but reports that
// only to the next packet. The rest of a longer packet would run and commit
// alone. Splitting at semicolons is safe, because text values are sent in hex.
mysql_reply mysql_connection::exchange_each(std::string_view sql,
                                            limit_clock::time_point end) {
  mysql_reply result;
  auto is_open = false;
  auto may_count = false;
  for (std::size_t position = 0; !sql.empty(); ++position) {
    auto one = take_until(sql, ";");
    one.remove_prefix(std::min(one.find_first_not_of(" \n"), one.size()));
    auto is_commit = one == "commit";
    auto is_change = one.starts_with("insert") || one.starts_with("update")
                     || one.starts_with("delete");
    is_open = !is_commit && (is_open || one.starts_with("start transaction"));
    may_count = may_count || is_commit || (is_change && !is_open);
    auto next = exchange(one, end);
    next.position = position;
    next.sent = next.sent && may_count;
    result.results.append_range(next.results | std::views::as_rvalue);
    next.results = std::move(result.results);
    result = std::move(next);
    if (!result.ok())
      break;
  }
  return result;
}

mysql_reply mysql_connection::run(std::string_view sql,
                                  limit_clock::time_point end,
                                  const std::string* state) {
  auto result = run_once(sql, end, state);
  // Errors 1142 and 1143 deny access to a table or a column. The user may have
  // been replaced, so log in again and retry.
  if ((result.number != 1142 && result.number != 1143)
      || result.position > find_commit(sql).value_or(result.position)
      || !options_.login->renews_after_denial(denied_at_))
    return result;
  drop();
  return run_once(sql, end, state);
}

mysql_reply mysql_connection::run_once(std::string_view sql,
                                       limit_clock::time_point end,
                                       const std::string* state) {
  conversation whole{*this};
  if (auto res = connect(end); !res.ok())
    return res;
  const library_use scope{*session_};
  // The uploaded state belongs to the session, so nothing may reconnect below.
  if (state != nullptr)
    if (auto res = upload(*state, end); !res.ok())
      return res;
  // `create procedure` is sent whole, because the semicolons in its body do not
  // end statements.
  return is_galera_ && !sql.starts_with("create ") ? exchange_each(sql, end)
                                                   : exchange(sql, end);
}

mysql_reply mysql_connection::upload(std::string_view bytes,
                                     limit_clock::time_point end) {
  constexpr std::string_view sql = "set @lh_state = ?";
  constexpr auto piece = 512 * 1024;
  wait_end = end;
  std::unique_ptr<MYSQL_STMT, decltype(&mysql_stmt_close)> stmt{
    mysql_stmt_init(conn()), mysql_stmt_close};
  if (!stmt)
    return lost(false, "out of memory");
  auto problem = [&] {
    auto number = mysql_stmt_errno(stmt.get());
    std::string message = mysql_stmt_error(stmt.get());
    if (!is_client_error(number))
      return refused_reply(number, cleaned(message));
    stmt.reset();
    return lost(false, limit_clock::now() >= end ? too_late : message, number);
  };
  if (mysql_stmt_prepare(stmt.get(), sql.data(), sql.size()) != 0)
    return problem();
  MYSQL_BIND bind{};
  bind.buffer_type = MYSQL_TYPE_LONG_BLOB;
  if (mysql_stmt_bind_param(stmt.get(), &bind) != 0)
    return problem();
  // The state is sent in pieces, because it may exceed the size limit of a
  // packet.
  for (auto part : bytes | std::views::chunk(piece))
    if (mysql_stmt_send_long_data(stmt.get(), 0, part.data(), part.size()) != 0)
      return problem();
  if (mysql_stmt_execute(stmt.get()) != 0)
    return problem();
  return ok_reply<mysql_reply>();
}

} // namespace leasehold::internal
