// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_login.hpp"

#include "leasehold/session/login_turn.hpp"
#include "leasehold/support/loaded_function.hpp"

#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <new>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <utility>

namespace leasehold::internal {

namespace {

const char* or_null(const std::string& text) {
  return text.empty() ? nullptr : text.c_str();
}

/// Sets the timeouts for connecting. Later, each call has its own deadline.
void set_timeouts(MYSQL* conn, duration timeout) {
  auto seconds = static_cast<unsigned>(
    std::chrono::ceil<std::chrono::seconds>(timeout).count());
  auto to_connect = std::max(2U, seconds);
  auto to_talk = seconds + 1;
  ::mysql_options(conn, MYSQL_OPT_CONNECT_TIMEOUT, &to_connect);
  ::mysql_options(conn, MYSQL_OPT_READ_TIMEOUT, &to_talk);
  ::mysql_options(conn, MYSQL_OPT_WRITE_TIMEOUT, &to_talk);
}

/// Returns what is wrong with the server's certificate, or null if it is
/// trusted and names `host` (if given). It calls the OpenSSL that libmariadb
/// has loaded, so this store need not link OpenSSL.
const char* fault_of_certificate(const void* ssl, const char* host) {
  void* (*certificate_of)(const void*) = nullptr;
  long (*verdict_of)(const void*) = nullptr;
  const char* (*text_of)(long) = nullptr;
  int (*has_name)(void*, const char*, std::size_t, unsigned, char**) = nullptr;
  int (*has_address)(void*, const char*, unsigned) = nullptr;
  if (!find_loaded(certificate_of, "SSL_get0_peer_certificate")
      || !find_loaded(verdict_of, "SSL_get_verify_result")
      || !find_loaded(text_of, "X509_verify_cert_error_string")
      || !find_loaded(has_name, "X509_check_host")
      || !find_loaded(has_address, "X509_check_ip_asc"))
    return "cannot check the certificate; use a libmariadb that is linked "
           "with a shared OpenSSL 3 or later";
  auto* certificate = certificate_of(ssl);
  if (certificate == nullptr)
    return "the server has no certificate";
  if (auto verdict = verdict_of(ssl); verdict != 0)
    return text_of(verdict);
  if (host != nullptr && has_name(certificate, host, 0, 0, nullptr) != 1
      && has_address(certificate, host, 0) != 1)
    return "Validation of SSL server certificate failed";
  return nullptr;
}

/// The first members of MARIADB_TLS, whose header does not compile on its own.
struct mariadb_tls {
  void* data;
  void* transport;
  void* ssl;
};

struct certificate_check {
  const char* host = nullptr;
  const char* fault = nullptr;
};

/// The certificate check of the login that this thread is performing.
thread_local certificate_check current_check;

/// libmariadb calls this after the handshake, before it sends the password.
int on_certificate(const mariadb_tls* tls, unsigned) {
  current_check.fault = fault_of_certificate(tls->ssl, current_check.host);
  return current_check.fault == nullptr ? 0 : 1;
}

/// Sets how the server's certificate is verified. libmariadb 3.3 always checks
/// the authority, and the host name on request. 3.4 checks both or neither, and
/// never the name of a loopback address, so there we do the check ourselves.
/// The version of the loaded library counts, not that of the headers.
void set_verification(MYSQL* conn, const mysql_connection_options& options) {
  // MARIADB_OPT_TLS_VERIFICATION_CALLBACK, which the headers of 3.3 lack.
  constexpr auto callback = static_cast<mysql_option>(MARIADB_OPT_IO_WAIT + 7);
#if MARIADB_PACKAGE_VERSION_ID >= 30402
  static_assert(callback == MARIADB_OPT_TLS_VERIFICATION_CALLBACK);
#endif
  current_check = {options.checks_name ? options.host.c_str() : nullptr};
  const char* library = "";
  mariadb_get_info(conn, MARIADB_TLS_LIBRARY, static_cast<void*>(&library));
  auto is_ours = options.encrypted && mysql_get_client_version() >= 30400;
  if (is_ours && std::string_view{library}.starts_with("OpenSSL"))
    ::mysql_options(conn, callback, reinterpret_cast<void*>(&on_certificate));
  // Unless verification is off, libmariadb 3.4 demands TLS of every server.
  my_bool verifies = is_ours || options.checks_name ? 1 : 0;
  ::mysql_options(conn, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
}

void set_tls(MYSQL* conn, const mysql_connection_options& options) {
  const auto& files = options.tls;
  mysql_ssl_set(conn, or_null(files.key), or_null(files.certificate),
                files.ca.c_str(), nullptr, nullptr);
  if (!options.checks_name)
    return;
  // Forces TCP also for localhost, for which libmariadb would use a Unix
  // socket.
  unsigned protocol = MYSQL_PROTOCOL_TCP;
  ::mysql_options(conn, MYSQL_OPT_PROTOCOL, &protocol);
}

/// A socket that we have connected to an address of our choice, for this
/// thread's current login. `on_login_wait` makes libmariadb use it.
thread_local descriptor chosen_socket;

/// One login at one address.
struct login_attempt {
  const mysql_connection_options& options;
  const credentials& who;
  login_progress& progress;
  login_turn& turn;
  const MYSQL* conn = nullptr;
};

thread_local const login_attempt* current_login = nullptr;

/// Waits without a limit for the server's first packet. A server that has
/// stalled would later count a closed connection as an error of this machine.
bool await_greeting(int fd, const login_attempt& login) {
  login.turn.note_accepted();
  // The probes end a connection that the server's machine has forgotten.
  constexpr int idle_seconds = 60;
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds,
               sizeof idle_seconds);
  auto set_waiting = [&](bool is_waiting) {
    login.progress.awaits_greeting = is_waiting;
    // If this process ends meanwhile, the kernel resets the connection. The
    // server then cannot learn whose it was, and counts no error.
    const linger reset{is_waiting ? 1 : 0, 0};
    ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  };
  set_waiting(true);
  auto found = wait_for_socket(fd, POLLIN, socket_deadline::max());
  set_waiting(false);
  return found == readiness::ready;
}

/// libmariadb can neither adopt a socket, nor verify another host name than the
/// one that it connects to. So our socket replaces libmariadb's own at the
/// first wait, before any byte is exchanged.
int on_login_wait(my_socket fd, my_bool is_read, int limit_ms) {
  if (auto ours = std::exchange(chosen_socket, {})) {
    ::fcntl(ours.get(), F_SETFL, ::fcntl(fd, F_GETFL));
    if (::dup3(ours.get(), fd, O_CLOEXEC) < 0)
      return -1;
  }
  auto end = limit_clock::now() + std::chrono::milliseconds{limit_ms};
  auto is_greeted = current_login->conn->server_version != nullptr;
  if (!is_greeted && is_read == 0) {
    // The connection may have been accepted just as the wait ended.
    pollfd connected{fd, POLLOUT, 0};
    return login_watch::await(fd, POLLOUT, end) || ::poll(&connected, 1, 0) > 0
             ? 1
             : 0;
  }
  login_watch::ignore_stop();
  if (!is_greeted)
    return await_greeting(fd, *current_login) ? 1 : 0;
  current_login->turn.note_answer();
  login_watch::note_answer();
  return login_watch::await(fd, is_read != 0 ? POLLIN : POLLOUT, end) ? 1 : 0;
}

mysql_login log_in_at(const std::string& host, login_attempt login) {
  const auto& options = login.options;
  const auto& who = login.who;
  mysql_login result{{mysql_init(nullptr), mysql_close}};
  auto* conn = result.handle.get();
  if (conn == nullptr)
    throw std::bad_alloc{};
  ::mysql_options(conn, MYSQL_SET_CHARSET_NAME, "utf8mb4");
  // A server must not be able to ask for our files.
  unsigned off = 0;
  ::mysql_options(conn, MYSQL_OPT_LOCAL_INFILE, &off);
  set_timeouts(conn, options.timeout);
  set_verification(conn, options);
  if (options.encrypted)
    set_tls(conn, options);
  login_watch::forget_answers();
  login.conn = conn;
  current_login = &login;
  ::mysql_options(conn, MARIADB_OPT_IO_WAIT,
                  reinterpret_cast<void*>(&on_login_wait));
  const auto* password
    = options.has_password ? who.password.c_str() : or_null(who.password);
  const auto* connected = mysql_real_connect(
    conn, or_null(host), or_null(who.user), password, options.database.c_str(),
    options.port, or_null(options.socket),
    CLIENT_FOUND_ROWS | CLIENT_MULTI_RESULTS);
  current_login = nullptr;
  if (connected != nullptr) {
    login.turn.note_answer();
    return result;
  }
  if (current_check.fault != nullptr)
    return {.refused = CR_SSL_CONNECTION_ERROR,
            .problem = std::string{"TLS/SSL error: "} + current_check.fault};
  return {.refused = mysql_errno(conn), .problem = mysql_error(conn)};
}

mysql_login log_in_at(socket_address address, bool is_only_one,
                      const login_attempt& login) {
  const auto& options = login.options;
  // libmariadb needs the name only for the certificate.
  if (!options.encrypted)
    return log_in_at(address.host(), login);
  auto is_first = [&] {
    auto own = resolve_host(options.host, 0).addresses;
    return !own.empty() && own.front().host() == address.host();
  };
  // libmariadb picks the first address by itself, so that one needs no socket
  // of ours.
  if (is_only_one || is_first())
    return log_in_at(options.host, login);
  if (!options.checks_name)
    return log_in_at(address.host(), login);
  chosen_socket = connect_to(address, limit_clock::now() + options.timeout);
  if (!chosen_socket)
    return {.refused = CR_CONNECTION_ERROR,
            .problem = "cannot connect to " + address.host() + ": "
                       + std::generic_category().message(errno)};
  auto result = log_in_at(options.host, login);
  chosen_socket = {};
  return result;
}

/// Returns the addresses to try in order, or none for a Unix socket or an
/// unknown name. libmariadb would stay with the first address that accepts a
/// connection, even if that server is frozen. So after `others` earlier
/// attempts, the list starts at another address.
std::vector<socket_address>
addresses_to_try(const mysql_connection_options& options, int others) {
  if (!options.checks_name && is_one_of(options.host, {"", "localhost"}))
    return {};
  auto port = options.port != 0 ? options.port : std::uint16_t{MYSQL_PORT};
  return server_addresses(options.host, port, static_cast<std::size_t>(others))
    .addresses;
}

/// The message of a failed login that may succeed later, with advice.
std::string explain_login(const mysql_login& got, const login_attempt& login) {
  const auto& options = login.options;
  auto result = without_secret(got.problem, login.who.password);
  if (options.checks_name && got.refused == CR_SSL_CONNECTION_ERROR)
    result += "; the server needs a certificate for " + options.host
              + " that is signed by ssl-ca " + options.tls.ca;
  return is_connection_limit(got.refused) ? result + connection_limit_advice
                                          : result;
}

mysql_login log_in_as(const credentials& who,
                      const mysql_connection_options& options,
                      const opening& how) {
  auto all = addresses_to_try(options, how.others);
  std::vector<std::string> failures;
  auto is_put_off = false;
  for (std::size_t i = 0; i < std::max<std::size_t>(all.size(), 1); ++i) {
    auto host = all.empty() ? options.host + options.socket : all[i].host();
    login_turn turn{host + ':' + std::to_string(options.port), how.stop};
    is_put_off = is_put_off || !turn;
    if (!turn)
      continue;
    const login_attempt login{options, who, *how.progress, turn};
    auto got = all.empty() ? log_in_at(options.host, login)
                           : log_in_at(all[i], all.size() == 1, login);
    if (got.handle || is_refused_login(got.refused))
      return got;
    failures.push_back((all.size() > 1 ? host + ": " : "")
                       + explain_login(got, login));
    how.progress->set_failures(join(failures, "; "));
  }
  // An earlier login at another address may still succeed.
  if (is_put_off && !says_server_is_full(join(failures, "; ")))
    throw login_put_off{};
  throw std::runtime_error{join(failures, "; ")};
}

} // namespace

mysql_login log_in_to_mysql(const mysql_connection_options& options,
                            const opening& how) {
  const login_watch watch{how};
  return options.login->log_in(
    [&](const credentials& who) { return log_in_as(who, options, how); },
    [](mysql_login& got) { return got.handle ? nullptr : &got.problem; });
}

} // namespace leasehold::internal
