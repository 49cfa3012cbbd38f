// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/refusal_texts.hpp"

#include "leasehold/support/text.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <vector>

namespace leasehold::internal {

namespace {

/// A file that could not be read for this reason may be read the next time.
bool tells_of_shortage(std::string_view message) {
  return contains_any(message, {"Too many open files", "allocate memory"});
}

/// The next step after a lasting refusal; null if `message` is none.
const char* postgres_remedy(std::string_view message) {
  if (tells_of_shortage(message))
    return nullptr;
  if (message.contains("root certificate file \"system\""))
    return "libpq before version 16 does not know sslrootcert=system; give the "
           "URL sslrootcert=system and sslmode=verify-full, or name a file";
  if (message.contains("root certificate file"))
    return "name the file of the server's CA with sslrootcert";
  if (contains_any(message, {"certificate verify failed", "match host name",
                             "host name from server certificate",
                             "host name must be specified"}))
    return "the server needs a valid certificate for the URL's host, from the "
           "CA in sslrootcert";
  if (contains_any(message,
                   {"certificate file", "private key file", "alert unknown ca",
                    "alert decrypt error", "alert certificate",
                    "alert bad certificate", "alert unsupported certificate",
                    "client certificate required"}))
    return "check sslcert and sslkey";
  if (contains_any(message,
                   {"server does not support SSL", "SSL required",
                    "TLS connection required", "alert protocol version",
                    "channel binding", "GSSAPI encryption required"}))
    return "make the URL and the server agree on encryption";
  if (contains_any(message, {"unsupported startup parameter",
                             "unsupported options", "command-line option"}))
    return "remove that parameter from the URL and from PGOPTIONS; `alter role "
           "USER set` gives a user a setting without it";
  if (contains_any(message,
                   {"configuration parameter", "invalid value for parameter",
                    "valid range for parameter", "command-line argument",
                    "cannot be changed", "requires a value",
                    " 22023: ", " 42601: ", " 42704: ", " 55P02: "}))
    return "correct options in the URL, or PGOPTIONS";
  if (contains_any(message, {"no such database", "No pool configured"})
      || (message.contains("route for") && message.contains("is not found")))
    return "add the database to the pooler, or name another one in the URL";
  if (message.contains("on socket") && message.contains("Not a directory"))
    return "give host= the folder of the socket, and not the socket itself";
  if (message.contains("bouncer config error"))
    return "the pooler's log has the cause, which may be an unknown database";
  // A server's own error may be in any language, so its SQLSTATE counts too.
  if (message.contains(" 3D000: ")
      || (contains_any(message, {"database \"", "role \""})
          && message.contains("does not exist")))
    return "create it, or name another one in the URL or in the pooler";
  if (contains_any(
        message, {"no such user", "or user not found", "login rejected",
                  "authentication failed", "wrong password type", "pg_hba.conf",
                  "not permitted to log in", "permission denied for database"}))
    return "check the user in the URL, and how the pooler logs in to its "
           "server";
  if (contains_any(message,
                   {"definition of service", "service file", "could not match",
                    "invalid port number", "invalid integer value",
                    "mode value", "_version value", "_attrs value",
                    "protocol version range", "requirepeer specifies"}))
    return "correct the URL, or libpq's variables";
  return nullptr;
}

/// Splits libpq's error at the words that begin each attempt.
std::vector<std::string_view> attempts_in(std::string_view error) {
  std::vector<std::string_view> result;
  for (std::size_t at = 0; at != std::string_view::npos;) {
    auto next = error.find("connection to server ", at + 1);
    auto attempt = error.substr(at, next - at);
    // SOCI begins with a sentence of its own.
    if (!attempt.starts_with("Cannot establish") || next == error.npos)
      result.push_back(attempt);
    at = next;
  }
  return result;
}

} // namespace

bool is_lasting_postgres_refusal(std::string_view message) {
  return postgres_remedy(message) != nullptr;
}

bool is_lasting_postgres_login(std::string_view error, bool has_several_hosts) {
  auto attempts = attempts_in(error);
  // A host may have an address at which nothing listens, as localhost often
  // does. And after a passing refusal, libpq tries again without TLS, which may
  // be refused for good.
  auto may_pass = [&](std::string_view attempt) {
    return !is_lasting_postgres_refusal(attempt)
           && (has_several_hosts
               || contains_any(attempt, {"FATAL: ", "ERROR: ", "SSL ",
                                         "closed the connection"}));
  };
  return std::ranges::any_of(attempts, is_lasting_postgres_refusal)
         && std::ranges::none_of(attempts, may_pass);
}

std::string with_postgres_advice(std::string message) {
  if (const auto* remedy = postgres_remedy(message))
    message.append("; ").append(remedy);
  return message;
}

bool is_lasting_mysql_refusal(unsigned number, std::string_view message) {
  switch (number) {
    case 1049: // no database
    case 1102: // no name of a database
    case 1251: // the client lacks the login method
    case 2059: // the plugin of the login method cannot be loaded
      return true;
    case 2026: // TLS, also if the connection broke during the handshake
      return !tells_of_shortage(message)
             && contains_any(message, {"certificate", "server does not support",
                                       "unknown ca", "no start line",
                                       "key values mismatch", "unsupported",
                                       "bad decrypt", "bad end line",
                                       "bad base64", "PEM lib", "system lib"});
    default:
      return false;
  }
}

fallible<> check_tls_file(const std::string& parameter,
                          const std::string& file) {
  if (file.empty() || (parameter == "sslrootcert" && file == "system")
      || ::access(file.c_str(), R_OK) == 0)
    return {};
  auto reason = std::generic_category().message(errno);
  return fail_with(ec::config_invalid, parameter + ' ' + file
                                         + " cannot be read: " + reason
                                         + "; correct the path");
}

} // namespace leasehold::internal
