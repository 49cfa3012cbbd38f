// SPDX-License-Identifier: Apache-2.0
//
// Chooses one of a URL's servers, and logs in.
#include "leasehold/postgres/postgres_session.hpp"

#include "leasehold/sql/refusal_texts.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/support/text.hpp"

#include <poll.h>

#include <algorithm>
#include <new>
#include <stdexcept>

namespace leasehold::internal {

namespace {

// Replaces libpq's notice handler, which prints to stderr. Sets the flag if the
// server warns that a commit's wait for a standby was cancelled. The warning is
// recognized by the server function that raised it, because its text may be in
// any language.
void read_notice(void* is_unreplicated, const PGresult* notice) {
  auto* source = PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
  if (source != nullptr && std::string_view{source} == "SyncRepWaitForLSN")
    *static_cast<bool*>(is_unreplicated) = true;
}

/// The servers of a URL or of libpq's defaults, as parallel lists. There may be
/// one port for all. Empty if only libpq knows them.
struct server_list {
  std::vector<std::string> hosts;
  std::vector<std::string> addresses;
  std::vector<std::string> ports;
  bool checks_names = false;

  std::size_t size() const noexcept {
    return std::max(hosts.size(), addresses.size());
  }
};

server_list servers_of(const std::string& uri) {
  auto given = options_in(PQconninfoParse(uri.c_str(), nullptr));
  auto defaults = options_in(PQconndefaults());
  if (!given["service"].empty())
    return {};
  auto& where
    = given["host"].empty() && given["hostaddr"].empty() ? defaults : given;
  auto setting = [&](const std::string& key) {
    return given[key].empty() ? defaults[key] : given[key];
  };
  return {split_list(where["host"], ','), split_list(where["hostaddr"], ','),
          split_list(setting("port"), ','),
          setting("sslmode") == "verify-full"};
}

/// Expands a single host name into its addresses, which may be several servers.
void add_addresses(server_list& all) {
  auto name = all.hosts.front();
  if (name.empty() || name.front() == '/' || name.front() == '@')
    return;
  for (auto& address : server_addresses(name, 0).addresses)
    all.addresses.push_back(address.host());
  all.hosts.assign(std::max<std::size_t>(all.addresses.size(), 1), name);
}

/// Appends the credentials to a URI, where they override earlier values. For an
/// empty user or password, libpq uses its default.
std::string with_login(std::string uri, const credentials& who) {
  if (!who.user.empty())
    uri += "&user=" + percent_encode(who.user);
  if (!who.password.empty())
    uri += "&password=" + percent_encode(who.password);
  return uri;
}

bool has_final_dot(const std::string& host) {
  return host.ends_with('.');
}

/// Starts to connect. The list of servers is rotated by `others`, the number
/// of earlier attempts, so that this attempt begins with a different server.
PGconn* start_connecting(const std::string& uri, int others) {
  auto all = servers_of(uri);
  // A final dot is removed from host names, because libpq would expect it in
  // the certificate too.
  auto drops_dots
    = all.checks_names && std::ranges::any_of(all.hosts, has_final_dot);
  if ((others > 0 || drops_dots) && all.hosts.size() == 1
      && all.addresses.empty())
    add_addresses(all);
  if ((others == 0 || all.size() < 2) && !drops_dots)
    return PQconnectStart(uri.c_str());
  for (auto& host : all.hosts)
    if (drops_dots && has_final_dot(host))
      host.pop_back();
  auto first = static_cast<std::size_t>(others) % all.size();
  for (auto list : {&all.hosts, &all.addresses, &all.ports})
    if (list->size() == all.size())
      std::rotate(list->begin(),
                  list->begin() + static_cast<std::ptrdiff_t>(first),
                  list->end());
  // These override the values in the URI, which libpq expands from "dbname".
  const char* keys[] = {"dbname", "host", "hostaddr", "port", nullptr};
  const std::string values[] = {uri, join(all.hosts, ","),
                                join(all.addresses, ","), join(all.ports, ",")};
  const char* texts[] = {values[0].c_str(), values[1].c_str(),
                         values[2].c_str(), values[3].c_str(), nullptr};
  return PQconnectStartParams(keys, texts, 1);
}

/// Finds a rejected user in libpq's verbose error, where the SQLSTATE follows
/// two spaces. Empty for other errors.
refusal refusal_in(std::string_view text) {
  constexpr std::size_t code_size = 5;
  auto was_full = false;
  while (!text.empty()) {
    auto line = take_until(text, "\n");
    auto pos = line.find(":  ");
    if (pos == line.npos || line.substr(pos + 3 + code_size, 2) != ": ")
      continue;
    auto code = line.substr(pos + 3, code_size);
    // PgBouncer reports all its errors as 08P01, so only the text shows a
    // refused login.
    if (code == "08P01" && line.ends_with("authentication failed"))
      code = "28P01";
    // If the server has too many connections, libpq tries again without TLS.
    // pg_hba.conf may reject that second attempt, although the login is valid
    // with TLS.
    if (was_full && code == "28000")
      continue;
    was_full = code.starts_with("53");
    if (code.starts_with("28") || code == "42501")
      return {std::string{code},
              std::string{line.substr(pos + 3 + code_size + 2)}};
  }
  return {};
}

/// Joins what each server has said in libpq's error into one line. It leaves
/// out advice, which is indented, and fields such as "LOCATION:  ". A line
/// without its end names the server that libpq is still trying.
std::string failures_in(std::string_view text, const credentials& who) {
  std::vector<std::string> result;
  for (auto& line : split_list(text.substr(0, text.rfind('\n') + 1), '\n'))
    if (auto colon = line.find(":  ");
        !line.empty() && line.front() != '\t' && !is_one_of(line, result)
        && (colon == line.npos || line.find(' ') < colon))
      result.push_back(line);
  return without_secret(join(result, "; "), who.password);
}

/// Throws the error of a login that has failed, though not for its user.
[[noreturn]] void fail_login(PGconn* conn, const connection_options& options,
                             const credentials& who, const opening& how) {
  const std::string error = PQerrorMessage(conn);
  auto text = failures_in(error + '\n', who);
  // Without its CA the login cannot succeed, even if a server that is away
  // comes back.
  if (auto given = options_in(PQconninfo(conn));
      given["sslmode"].starts_with("verify") && !error.contains("certificate"))
    if (auto checked = check_tls_file("sslrootcert", given["sslrootcert"]);
        !checked)
      throw options.refusals->error(text + "; " + checked.error().detail);
  auto has_several_hosts = servers_of(options.uri).size() > 1;
  // A later attempt has skipped a host that may only be slow.
  if ((has_several_hosts && how.others > 0)
      || !is_lasting_postgres_login(error, has_several_hosts))
    throw std::runtime_error{text};
  throw options.refusals->error(with_postgres_advice(text));
}

} // namespace

postgres_connection::session::session(const connection_options& options,
                                      const credentials& who,
                                      const opening& how)
  : handle(start_connecting(with_login(options.uri, who), how.others),
           PQfinish) {
  auto* conn = handle.get();
  if (conn == nullptr)
    throw std::bad_alloc{};
  PQsetNoticeReceiver(conn, read_notice, &is_unreplicated);
  // Verbose messages include the SQLSTATE, which `refusal_in` needs.
  PQsetErrorVerbosity(conn, PQERRORS_VERBOSE);
  const login_watch watch{how};
  auto limit = std::max<duration>(options.timeout, std::chrono::seconds{2});
  auto state = PQstatus(conn) == CONNECTION_BAD ? PGRES_POLLING_FAILED
                                                : PGRES_POLLING_WRITING;
  while (state != PGRES_POLLING_OK && state != PGRES_POLLING_FAILED) {
    if (PQstatus(conn) == CONNECTION_STARTED) {
      login_watch::forget_answers();
      how.progress->set_failures(failures_in(PQerrorMessage(conn), who));
    }
    if (!login_watch::await(PQsocket(conn),
                            state == PGRES_POLLING_READING ? POLLIN : POLLOUT,
                            limit_clock::now() + limit))
      throw std::runtime_error{how.progress->explain_timeout()};
    state = PQconnectPoll(conn);
  }
  if (state == PGRES_POLLING_FAILED) {
    refused = refusal_in(PQerrorMessage(conn));
    if (refused.sqlstate.empty() && PQconnectionNeedsPassword(conn) != 0)
      refused = {"28P01", "the server asks for a password"};
    if (refused.sqlstate.empty())
      fail_login(conn, options, who, how);
  }
  PQsetErrorVerbosity(conn, PQERRORS_DEFAULT);
  PQsetnonblocking(conn, 1);
}

int postgres_connection::session::count_servers(
  const connection_options& options) {
  return static_cast<int>(servers_of(options.uri).size());
}

std::vector<postgres_host>
postgres_connection::hosts_of(const connection_options& options) {
  auto all = servers_of(options.uri);
  std::vector<postgres_host> result;
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto own = [i](const std::vector<std::string>& list) {
      return list.size() == 1 ? list[0] : i < list.size() ? list[i] : "";
    };
    auto host = own(all.hosts).empty() ? own(all.addresses) : own(all.hosts);
    auto port = own(all.ports).empty() ? "5432" : own(all.ports);
    result.push_back({join({host, port}, ":"),
                      options.uri + "&host=" + percent_encode(own(all.hosts))
                        + "&hostaddr=" + percent_encode(own(all.addresses))
                        + "&port=" + percent_encode(own(all.ports))
                        + "&target_session_attrs=any"});
  }
  return result;
}

duration
postgres_connection::session::attempt_delay(const connection_options& options) {
  auto count = count_servers(options);
  return count < 2 ? default_attempt_delay
                   : std::min<duration>(options.timeout / (count + 1),
                                        default_attempt_delay);
}

} // namespace leasehold::internal
