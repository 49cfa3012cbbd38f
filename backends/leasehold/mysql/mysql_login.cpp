// SPDX-License-Identifier: Apache-2.0
#include "leasehold/mysql/mysql_login.hpp"

#include "leasehold/session/login_turn.hpp"
#include "leasehold/sql/mysql_certificate.hpp"
#include "leasehold/sql/refusal_texts.hpp"
#include "leasehold/support/loaded_function.hpp"

#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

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

bool uses_openssl(MYSQL* conn) {
  const char* library = "";
  mariadb_get_info(conn, MARIADB_TLS_LIBRARY, static_cast<void*>(&library));
  return std::string_view{library}.starts_with("OpenSSL");
}

struct certificate_check {
  MYSQL* conn = nullptr;
  const mysql_connection_options* options = nullptr;
  const char* fault = nullptr;
};

/// The certificate check of the login that this thread is performing.
thread_local certificate_check current_check;

/// libmariadb 3.4 calls this after the handshake, before it sends the password.
int on_certificate(const mariadb_tls* tls, unsigned) {
  auto& [conn, options, fault] = current_check;
  if (options->tls_mode == mysql_tls::required) {
    // Otherwise the library acts later on what it found in the handshake.
#if MARIADB_PACKAGE_VERSION_ID >= 30401
    conn->net.tls_verify_status = 0;
#else
    conn->net.unused_2 = 0;
#endif
    return 0;
  }
  fault = fault_of_certificate(
    *tls, options->checks_name() ? options->host.c_str() : nullptr,
    [](auto*& function, const char* name) {
      return find_loaded(function, name);
    });
  return fault == nullptr ? 0 : 1;
}

/// Sets how the server's certificate is verified, and makes libmariadb end a
/// login at the greeting if TLS is required but not offered. libmariadb 3.3
/// checks the authority if it has one, and the host name on request. 3.4 checks
/// both or neither, and never the name of a loopback address, so there we do
/// the check ourselves. The version of the loaded library counts, not that of
/// the headers.
void set_verification(MYSQL* conn, const mysql_connection_options& options) {
  // MARIADB_OPT_TLS_VERIFICATION_CALLBACK, which the headers of 3.3 lack.
  constexpr auto callback = static_cast<mysql_option>(MARIADB_OPT_IO_WAIT + 7);
#if MARIADB_PACKAGE_VERSION_ID >= 30402
  static_assert(callback == MARIADB_OPT_TLS_VERIFICATION_CALLBACK);
#endif
  current_check = {conn, &options};
  auto is_required = options.tls_mode >= mysql_tls::required;
  auto is_ours = is_required && mysql_get_client_version() >= 30400;
  if (is_ours
      && (options.tls_mode == mysql_tls::required || uses_openssl(conn)))
    ::mysql_options(conn, callback, reinterpret_cast<void*>(&on_certificate));
  // With verification, both versions demand TLS of the server.
  my_bool verifies = is_ours || options.checks_name() ? 1 : 0;
  ::mysql_options(conn, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
  // 3.3 also demands it for a fingerprint, and does not compare an empty one.
  if (is_required && verifies == 0)
    ::mysql_options(conn, MARIADB_OPT_TLS_PEER_FP, "");
}

/// Whether the next context of OpenSSL on this thread is that of a login which
/// accepts any certificate.
thread_local bool accepts_any_certificate = false;

/// Without a CA, libmariadb parses all those of the system for each connection,
/// which takes ten times as long as the rest of a login. A folder of CAs keeps
/// it from that, but turns verification on. So we turn that off again when
/// OpenSSL makes the context, to which libmariadb gives no access.
void skip_system_authorities(MYSQL* conn) {
  using verifier = int (*)(void*, void*);
  using creation_hook = void (*)(void*, void*, void*, int, long, void*);
  static void (*set_verifier)(void*, verifier, void*) = nullptr;
  static const bool is_hooked = [] {
    auto find = []<class Function>(Function*& function, const char* name) {
      function = reinterpret_cast<Function*>(
        symbol_beside(mysql_get_client_info(), private_prefix() + name));
      return function != nullptr;
    };
    int (*add_hook)(int, long, void*, creation_hook, void*, void*) = nullptr;
    auto on_context = [](void* context, void*, void*, int, long, void*) {
      if (std::exchange(accepts_any_certificate, false))
        set_verifier(
          context, [](void*, void*) { return 1; }, nullptr);
    };
    constexpr int of_contexts = 1; // CRYPTO_EX_INDEX_SSL_CTX
    return find(set_verifier, "SSL_CTX_set_cert_verify_callback")
           && find(add_hook, "CRYPTO_get_ex_new_index")
           && add_hook(of_contexts, 0, nullptr, on_context, nullptr, nullptr)
                >= 0;
  }();
  if (!is_hooked || !uses_openssl(conn))
    return;
  accepts_any_certificate = true;
  ::mysql_options(conn, MYSQL_OPT_SSL_CAPATH, "/dev/null");
}

void set_tls(MYSQL* conn, const mysql_connection_options& options) {
  const auto& files = options.tls;
  mysql_ssl_set(conn, or_null(files.key), or_null(files.certificate),
                or_null(files.ca), nullptr, nullptr);
  if (options.tls_mode <= mysql_tls::required)
    skip_system_authorities(conn);
  if (!options.checks_name())
    return;
  // Forces TCP also for localhost, for which libmariadb would use a Unix
  // socket.
  unsigned protocol = MYSQL_PROTOCOL_TCP;
  ::mysql_options(conn, MYSQL_OPT_PROTOCOL, &protocol);
}

/// The message of a login that has failed in TLS, with the next step.
std::string explain_tls(const std::string& problem,
                        const mysql_connection_options& options) {
  if (problem.contains("server does not support"))
    return missing_tls_text;
  if (options.tls_mode == mysql_tls::preferred)
    return problem + "; if the server's TLS is broken, add ssl-mode=disabled";
  if (!options.tls.key.empty() && !problem.contains("certificate"))
    return problem + "; check the files in ssl-cert and ssl-key";
  if (options.tls.ca.empty())
    return problem;
  if (problem.contains("Validation of SSL server certificate failed"))
    return problem + wrong_name_advice(options.host);
  return problem + "; the server needs a certificate "
         + (options.checks_name() ? "for " + options.host + " " : "")
         + "that is signed by ssl-ca " + options.tls.ca;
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
  MYSQL* conn = nullptr;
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

/// Waits for the first `size` bytes from the server, and leaves them unread.
/// Returns fewer if the connection ends.
std::string peek_at_greeting(int fd, int size, const login_attempt& login) {
  ::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &size, sizeof size);
  await_greeting(fd, login);
  constexpr int usual = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &usual, sizeof usual);
  std::string result(static_cast<std::size_t>(size), '\0');
  auto got = ::recv(fd, result.data(), result.size(), MSG_PEEK | MSG_DONTWAIT);
  result.resize(static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
  return result;
}

/// Turns TLS on if the server's greeting offers it. If it were on from the
/// start, libmariadb would also go on without it, but would then take the
/// connection for secure, and send caching_sha2_password's password in clear.
void accept_offer_of_tls(int fd, const login_attempt& login) {
  // Reading from a socket that failed to connect would clear its error.
  if (pollfd state{fd, 0, 0}; ::poll(&state, 1, 0) > 0)
    return;
  login_watch::ignore_stop();
  constexpr int header_size = 4;
  auto packet = peek_at_greeting(fd, header_size, login);
  if (packet.size() < header_size)
    return;
  auto byte = [&](std::size_t i) -> int {
    return i < packet.size() ? static_cast<unsigned char>(packet[i]) : 0;
  };
  packet = peek_at_greeting(fd, header_size + byte(0) + (byte(1) << 8), login);
  // The server's version ends with a null byte. The connection's number, a part
  // of the challenge and a filler lie between that and the capabilities.
  auto end = packet.find('\0', header_size);
  if (byte(header_size) == PROTOCOL_VERSION && end != std::string::npos
      && ((byte(end + 15) << 8) & CLIENT_SSL) != 0)
    set_tls(login.conn, login.options);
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
    if (!login_watch::await(fd, POLLOUT, end) && ::poll(&connected, 1, 0) <= 0)
      return 0;
    if (current_login->options.tls_mode == mysql_tls::preferred)
      accept_offer_of_tls(fd, *current_login);
    return 1;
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
  if (options.tls_mode >= mysql_tls::required)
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
  accepts_any_certificate = false;
  if (connected != nullptr) {
    login.turn.note_answer();
    result.clear_errors = reinterpret_cast<void (*)()>(
      symbol_beside(conn->methods, private_prefix() + "ERR_clear_error"));
    if (result.clear_errors == nullptr)
      find_loaded(result.clear_errors, "ERR_clear_error");
    return result;
  }
  if (current_check.fault != nullptr)
    return {.refused = CR_SSL_CONNECTION_ERROR,
            .problem = std::string{"TLS/SSL error in the certificate: "}
                       + current_check.fault};
  return {.refused = mysql_errno(conn), .problem = mysql_error(conn)};
}

mysql_login log_in_at(socket_address address, bool is_only_one,
                      const login_attempt& login) {
  const auto& options = login.options;
  // libmariadb needs the name only for the certificate.
  if (!options.checks_name())
    return log_in_at(address.host(), login);
  auto is_first = [&] {
    auto own = resolve_host(options.host, 0).addresses;
    return !own.empty() && own.front().host() == address.host();
  };
  // libmariadb picks the first address by itself, so that one needs no socket
  // of ours.
  if (is_only_one || is_first())
    return log_in_at(options.host, login);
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
  if (!options.checks_name() && is_one_of(options.host, {"", "localhost"}))
    return {};
  auto port = options.port != 0 ? options.port : std::uint16_t{MYSQL_PORT};
  return server_addresses(options.host, port, static_cast<std::size_t>(others))
    .addresses;
}

/// The message of a login that has failed, though not for its user, with
/// advice.
std::string explain_login(const mysql_login& got, const login_attempt& login) {
  const auto& options = login.options;
  auto result = without_secret(got.problem, login.who.password);
  if (got.refused == CR_SSL_CONNECTION_ERROR)
    return explain_tls(result, options);
  if (got.refused == ER_BAD_DB_ERROR)
    return result + "; create it, or name another one in the URL";
  return is_connection_limit(got.refused) ? result + connection_limit_advice
                                          : result;
}

mysql_login log_in_as(const credentials& who,
                      const mysql_connection_options& options,
                      const opening& how) {
  for (const auto& checked :
       {check_tls_file("ssl-ca", options.tls.ca),
        check_tls_file("ssl-cert", options.tls.certificate),
        check_tls_file("ssl-key", options.tls.key)})
    if (!checked)
      throw options.refusals->error(checked.error().detail);
  auto all = addresses_to_try(options, how.others);
  std::vector<std::string> failures;
  auto is_put_off = false;
  auto is_lasting = false;
  auto may_pass = false;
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
    // Only what a server says counts, since a host may have an address at which
    // nothing listens, as localhost often does.
    if (is_lasting_mysql_refusal(got.refused, got.problem))
      is_lasting = true;
    else if (got.refused < CR_MIN_ERROR)
      may_pass = true;
    failures.push_back((all.size() > 1 ? host + ": " : "")
                       + explain_login(got, login));
    how.progress->set_failures(join(failures, "; "));
  }
  // An earlier login at another address may still succeed.
  if (is_put_off && !says_server_is_full(join(failures, "; ")))
    throw login_put_off{};
  if (is_lasting && !may_pass)
    throw options.refusals->error(join(failures, "; "));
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
