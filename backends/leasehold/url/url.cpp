// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/url.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/support/nearest.hpp"
#include "leasehold/url/connection_string.hpp"
#include "leasehold/url/drivers.hpp"
#include "leasehold/url/socket_advice.hpp"
#include "leasehold/url/sqlite_path.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace leasehold::internal {

namespace {

/// Percent-decodes `text`. Returns false for a malformed escape and for %00.
bool decode(std::string_view text, std::string& out) {
  out = percent_decode(text);
  auto escapes = static_cast<std::size_t>(std::ranges::count(text, '%'));
  return out.size() + 2 * escapes == text.size() && !out.contains('\0');
}

constexpr std::array<std::string_view, 7> url_blanks{
  " ", "\t", "\r", "\n", "\u00A0", "\u200B", "\uFEFF"};

/// The main scheme for an alias of a store. A final s that asks for TLS is
/// kept, so "valkeys" becomes "rediss".
std::string usual_name(const std::string& scheme) {
  // SQLAlchemy names the client library after a plus, as in
  // postgresql+psycopg2. For other stores than the SQL servers, such a suffix
  // changes the meaning.
  auto name = scheme.substr(0, scheme.find('+'));
  const auto* driver = find_driver(name);
  if (driver == nullptr || (name != scheme && !driver->scheme.ends_with("sql")))
    return scheme;
  auto is_secure = name.ends_with('s')
                   && find_driver(name.substr(0, name.size() - 1)) == driver;
  return std::string{driver->scheme} + (is_secure ? "s" : "");
}

/// Our spelling of a scheme that other Redis clients have, such as
/// redis+sentinel, for an error message. Such URLs are not converted, because
/// those clients disagree on what the path and the password mean.
std::string redis_form_of(std::string_view scheme) {
  auto has = [&](auto part) { return scheme.contains(part); };
  if (!has("redis") && !has("valkey")
      && !is_one_of(scheme, {"sentinel", "unix"}))
    return {};
  auto is_secure = has("rediss") || has("valkeys") || has("tls") || has("ssl");
  auto start = std::string{is_secure ? "rediss" : "redis"} + "://:PASSWORD@";
  if (has("sentinel"))
    return start + "SENTINEL1,SENTINEL2,SENTINEL3/0?sentinel=NAME&replicas=1";
  if (has("cluster"))
    return start + "NODE1,NODE2,NODE3?replicas=1; a cluster is detected";
  if (has("unix") || has("socket"))
    return start + "/0?socket=PATH";
  return has("tls") || has("ssl") ? start + "HOST:PORT" : "";
}

} // namespace

std::string explain_scheme(std::string_view text) {
  text = trimmed(text, url_blanks);
  if (text.empty())
    return "the store URL is empty; for example "
           "sqlite:///var/lib/leasehold/leases.db";
  auto scheme = url_scheme(text);
  if (auto form = redis_form_of(scheme); !form.empty())
    return "store URL: unknown scheme " + printable(scheme) + "; write " + form;
  if (scheme == "firebird")
    return "store URL: write \"soci:firebird://service=HOST:DATABASE "
           "user=USER\"";
  auto is_file = scheme == "file";
  if (is_file) {
    text.remove_prefix(scheme.size() + 1);
    text.remove_prefix(text.starts_with("//") ? 2 : 0);
    scheme.clear();
  }
  auto is_missing
    = scheme.empty() || !text.substr(scheme.size() + 1).starts_with("//");
  std::string line;
  if (is_missing) {
    // The message omits the text before an @ and after a ?, which may contain a
    // password.
    auto at = text.rfind('@');
    auto location = text.substr(at == std::string_view::npos ? 0 : at + 1);
    location = location.substr(0, location.find('?'));
    line = location.starts_with('/') ? "sqlite://"
           : is_file || location.starts_with('.')
               || (location.ends_with(".db") && !location.contains(':'))
             ? "sqlite:"
             : "";
    for (auto& driver : store_drivers())
      if (!driver.port.empty()
          && location.contains(std::string{":"}.append(driver.port)))
        line = std::string{driver.scheme} + "://";
    if (!line.empty() && !text.contains("://")
        && percent_encode(location, "/:,[]") == location)
      return "the store URL does not start with a scheme; write " + line
             + (at == std::string_view::npos ? "" : "USER:PASSWORD@")
             + std::string{location};
  }
  std::vector<std::string> known;
  std::vector<std::string> candidates;
  for (auto& driver : store_drivers()) {
    known.push_back(std::string{driver.scheme}
                    + (driver.port.empty() ? ":" : "://"));
    candidates.emplace_back(driver.scheme);
    candidates.insert(candidates.end(), driver.aliases.begin(),
                      driver.aliases.end());
  }
  auto advice = (is_missing ? "give the URL alone, without quotes, a # or a "
                              "name before it, and use one of "
                            : "use one of ")
                + join(known);
  if (scheme.empty() || (is_missing && text.contains('@')))
    return "the store URL does not start with a scheme; " + advice;
  auto meant = nearest(candidates, scheme);
  return "store URL: unknown scheme " + printable(scheme)
         + (meant.empty() ? "" : " (did you mean " + meant + "?)") + "; "
         + advice;
}

std::string url_scheme(std::string_view text) {
  text = trimmed(text, url_blanks);
  auto colon = text.find(':');
  if (colon == std::string_view::npos || colon == 0 || !is_letter(text[0]))
    return {};
  for (auto c : text.substr(0, colon))
    if (!is_alphanumeric(c) && c != '+' && c != '-' && c != '.')
      return {};
  return usual_name(to_lower(text.substr(0, colon)));
}

fallible<url> parse_url(std::string_view text) {
  auto fail = [](std::string_view what) {
    return fail_with(ec::config_invalid, std::string{what});
  };
  constexpr std::string_view bad_percent
    = "contains a % that is not followed by two hex digits (write %25 for a "
      "percent sign; %00 cannot be used)";
  text = trimmed(text, url_blanks);
  url result;
  result.scheme = url_scheme(text);
  if (result.scheme.empty())
    return fail("does not start with a scheme such as postgresql:");
  for (auto c : text)
    if (static_cast<unsigned char>(c) < 0x20 || c == '\x7f')
      return fail("contains a control character");
  text.remove_prefix(text.find(':') + 1);
  if (result.scheme == "soci")
    return parse_connection_string(text);
  if (text.contains('#'))
    return fail("contains a #; write %23, or remove it if it starts a comment");
  auto query = text;
  text = take_until(query, "?");
  std::string file;
  if (result.scheme == "sqlite") {
    if (auto checked = check_sqlite_start(text); !checked)
      return std::unexpected{checked.error()};
    text = file = with_home_folder(text);
  }
  if (text.starts_with("//")) {
    result.has_authority = true;
    text.remove_prefix(2);
    auto authority = text.substr(0, text.find('/'));
    text.remove_prefix(authority.size());
    if (auto at = authority.rfind('@'); at != std::string_view::npos) {
      auto info = authority.substr(0, at);
      authority.remove_prefix(at + 1);
      auto colon = info.find(':');
      if (info.contains('@'))
        return fail("contains more than one @; write %40 inside a password");
      if (!decode(info.substr(0, colon), result.user.emplace()))
        return fail(bad_percent);
      if (colon != std::string_view::npos
          && !decode(info.substr(colon + 1), result.password.emplace()))
        return fail(bad_percent);
    }
    for (auto c : authority)
      if (!is_alphanumeric(c) && !std::string_view{"-._,:[]%"}.contains(c))
        return fail(
          "contains a character that cannot be part of a host; percent-encode "
          "reserved characters in the user and password, such as %2F for /"
          + socket_advice(result.scheme));
    result.hosts = authority;
    if (auto rest = std::string{text} + std::string{query};
        !authority.empty() && rest.contains('@'))
      return fail("contains an @ after its host; inside a password write %2F "
                  "for /, %3F for ? and %40 for @, elsewhere %40 for @");
  }
  result.encoded_path = text;
  if (!decode(text, result.path))
    return fail(bad_percent);
  for (std::string_view item : split(query, '&')) {
    if (item.empty())
      continue;
    auto equals = item.find('=');
    if (equals == std::string_view::npos || equals == 0)
      return fail("contains a parameter without a value after its ?");
    auto& [key, value] = result.query.emplace_back();
    if (!decode(item.substr(0, equals), key)
        || !decode(item.substr(equals + 1), value))
      return fail(bad_percent);
  }
  return result;
}

std::string format_url(const url& x) {
  if (x.scheme == "soci")
    return format_connection_string(x);
  auto result = x.scheme + (x.has_authority ? "://" : ":");
  if (x.user)
    result += percent_encode(*x.user)
              + (x.password ? ":" + percent_encode(*x.password) : "") + "@";
  result += x.hosts + x.encoded_path;
  auto separator = '?';
  for (const auto& [key, value] : x.query)
    result += std::exchange(separator, '&') + percent_encode(key) + "="
              + percent_encode(value, "/:,");
  return result;
}

} // namespace leasehold::internal
