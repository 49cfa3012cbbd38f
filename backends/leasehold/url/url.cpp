// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/url.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/nearest.hpp"
#include "leasehold/url/connection_string.hpp"
#include "leasehold/url/drivers.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace leasehold::internal {

namespace {

/// Percent-decodes `text`. Returns false for a malformed escape and for %00.
bool decode(std::string_view text, std::string& out) {
  out = percent_decode(text);
  auto escapes = static_cast<std::size_t>(std::ranges::count(text, '%'));
  return out.size() + 2 * escapes == text.size() && out.find('\0') == out.npos;
}

bool take_prefix(std::string_view& text, std::string_view start) {
  if (!text.starts_with(start))
    return false;
  text.remove_prefix(start.size());
  return true;
}

bool take_suffix(std::string_view& text, std::string_view end) {
  if (!text.ends_with(end))
    return false;
  text.remove_suffix(end.size());
  return true;
}

/// Strips what files and other programs leave around a value: blanks, line
/// ends, a byte order mark and quotes.
std::string_view bare(std::string_view text) {
  constexpr std::array<std::string_view, 7> blanks{
    " ", "\t", "\r", "\n", "\u00A0", "\u200B", "\uFEFF"};
  constexpr std::array<std::string_view, 8> quotes{
    "\"", "'", "`", "\u201C", "\u201D", "\u201E", "\u2018", "\u2019"};
  auto trim = [&] {
    for (auto again = true; again;) {
      again = false;
      for (auto blank : blanks)
        again = take_prefix(text, blank) || take_suffix(text, blank) || again;
    }
  };
  auto begins = [&](auto quote) { return take_prefix(text, quote); };
  trim();
  // No URL begins with a quote, so any leading quote can be removed.
  while (std::any_of(quotes.begin(), quotes.end(), begins)) {
    for (auto quote : quotes)
      if (take_suffix(text, quote))
        break;
    trim();
  }
  return text;
}

/// Cleans up the path of a sqlite: URL, and expands ~ as a shell would.
std::string tidy_path(std::string_view text) {
  // Stray characters before a path would hide that it is absolute, or become
  // part of its first folder's name.
  auto path = bare(text.substr(0, text.find('?')));
  auto is_hidden
    = !path.empty() && path[0] != text[0]
      && (path.find('/') != std::string_view::npos || text.starts_with('"'));
  for (std::string_view scheme : {"file:", "sqlite:"})
    if (path.starts_with(std::string{scheme} + "/"))
      is_hidden = take_prefix(path, scheme);
  if (is_hidden)
    return tidy_path(std::string{path}.append(
      text.substr(std::min(text.find('?'), text.size()))));
  auto home = environment_value("HOME");
  if ((!text.starts_with("~/") && !text.starts_with("///~/"))
      || !home.starts_with('/'))
    return std::string{text};
  return "//"
         + percent_encode(home, "/").append(text.substr(text.find('~') + 1));
}

/// Strips a key that was copied along with the URL, as in `url: sqlite:x.db`.
std::string_view without_key(std::string_view text) {
  auto is_url = [](std::string_view x) {
    auto scheme = url_scheme(x);
    return scheme == "memory" || scheme == "soci"
           || scheme.starts_with("sqlite")
           || (!scheme.empty() && x.substr(scheme.size()).starts_with("://"));
  };
  auto rest = text;
  while (!is_url(rest)) {
    auto end = rest.find_first_of("=: ");
    if (end == std::string_view::npos)
      return text;
    rest = bare(rest.substr(end + 1));
  }
  return rest;
}

/// Strips the punctuation that pasting leaves at the end of a path.
std::string_view without_stray_end(std::string_view path) {
  constexpr std::array<std::string_view, 20> strays{
    "\\n", "\\r", "\\t", "\\",     "%0A",    "%0a",   "%0D",
    "%0d", " ",   ";",   ",",      ".",      ":",     ">",
    "'",   "\"",  "`",   "\u201C", "\u201D", "\u2019"};
  constexpr std::array<std::string_view, 3> brackets{"()", "[]", "{}"};
  for (auto again = true; again;) {
    again = false;
    for (auto stray : strays)
      again = take_suffix(path, stray) || again;
    // A closing bracket is kept if the name has the opening one.
    for (auto pair : brackets)
      if (path.find(pair[0]) == std::string_view::npos)
        again = take_suffix(path, pair.substr(1)) || again;
  }
  return path;
}

/// The main scheme for an alias of a store. A final s that asks for TLS is
/// kept, so "valkeys" becomes "rediss".
std::string usual_name(const store_driver& driver, std::string_view scheme) {
  auto is_secure = take_suffix(scheme, "s") && find_driver(scheme) == &driver;
  return std::string{driver.scheme} + (is_secure ? "s" : "");
}

/// Our spelling of a scheme that other Redis clients have, such as
/// redis+sentinel, for an error message. Such URLs are not converted, because
/// those clients disagree on what the path and the password mean.
std::string redis_form_of(std::string_view scheme) {
  auto has = [&](auto part) { return scheme.find(part) != scheme.npos; };
  if (!has("redis") && !has("valkey") && scheme != "sentinel")
    return {};
  auto is_secure = has("rediss") || has("valkeys") || has("tls") || has("ssl");
  auto start = std::string{is_secure ? "rediss" : "redis"} + "://:PASSWORD@";
  if (has("sentinel"))
    return start + "SENTINEL1,SENTINEL2,SENTINEL3/0?sentinel=NAME";
  if (has("cluster"))
    return start + "NODE1,NODE2,NODE3; a cluster is detected";
  if (has("unix") || has("socket"))
    return start + "/0?socket=PATH";
  return has("tls") || has("ssl") ? start + "HOST:PORT" : "";
}

} // namespace

std::string tidy_url(std::string_view text) {
  text = bare(text);
  // The user may have pasted a whole line of an environment file.
  if (take_prefix(text, "LEASEHOLD_STORE="))
    text = bare(text);
  text = without_key(text);
  take_prefix(text, "jdbc:");
  auto scheme = url_scheme(text);
  if (scheme.empty())
    return std::string{text};
  text.remove_prefix(scheme.size() + 1);
  // Drops the client library that SQLAlchemy names after a plus, as in
  // postgresql+psycopg2. For other stores than the SQL servers, such a suffix
  // changes the meaning, and stays.
  if (auto* driver = find_driver(scheme.substr(0, scheme.find('+'))))
    if (scheme.find('+') == std::string::npos
        || driver->scheme.ends_with("sql"))
      scheme = usual_name(*driver, scheme);
  return scheme + ":"
         + (scheme == "sqlite" ? tidy_path(text) : std::string{text});
}

corrected_url strip_typos(std::string_view url) {
  constexpr auto none = std::string_view::npos;
  constexpr std::string_view scheme = "sqlite:";
  // Cuts off a pasted comment or command-line options. " --" counts only after
  // the last slash, because a folder's name may contain it.
  auto last = url.rfind('/') + 1;
  auto text = url.substr(0, std::min(url.find(" #"), url.find(" --", last)));
  auto path = text.substr(0, text.find('?'));
  std::string query{text.substr(path.size())};
  auto whole = path.substr(0, path.find_last_not_of('/') + 1);
  auto start = std::max(whole.rfind('/') + 1, scheme.size());
  // A final slash is dropped after a name with a dot, which is probably a file.
  // Other paths that end with a slash are folders.
  if (whole.find('.', start) != none)
    path = whole;
  else
    start = std::max(path.rfind('/') + 1, scheme.size());
  std::string folder{path.substr(0, start)};
  auto name = bare(path.substr(start));
  auto certain = folder + std::string{name} + query;
  // Corrects parameters that follow "&", ";", "," or a space instead of "?", as
  // in "x.db&table=t".
  for (std::string_view key : {"table=", "layout="})
    if (auto pos = name.find(key);
        pos != none && pos != 0
        && std::string_view{"&;, "}.find(name[pos - 1]) != none) {
      query = "?" + std::string{name.substr(pos)}
              + (query.empty() ? "" : "&" + query.substr(1));
      name = name.substr(0, pos - 1);
    }
  name = name.ends_with("memory:") ? ":memory:" : without_stray_end(name);
  take_prefix(name, "file:");
  take_prefix(name, scheme);
  if (name.size() > 3 && is_letter(name[0]) && name.substr(1, 2) == ":\\") {
    folder = std::string{scheme} + "//";
    name.remove_prefix(2);
  }
  auto result = folder;
  for (std::size_t i = 0; i < name.size(); ++i)
    if (name[i] != '\\')
      result += name[i];
    else if (name.substr(i + 1, 1) != " ") // "\ " is an escaped space
      result += '/';
  result += query;
  auto is_certain = result == certain && text.size() == url.size()
                    && path.size() + query.size() == text.size();
  return {std::move(result), is_certain};
}

std::string explain_scheme(std::string_view text) {
  auto scheme = url_scheme(text);
  if (auto form = redis_form_of(scheme); !form.empty())
    return "store URL: unknown scheme " + printable(scheme) + "; write " + form;
  if (scheme == "firebird")
    return "store URL: write \"soci:firebird://service=HOST:DATABASE "
           "user=USER\"";
  auto is_file = scheme == "file";
  if (is_file) {
    text.remove_prefix(scheme.size() + 1);
    take_prefix(text, "//");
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
    auto is_typo = !nearest(std::vector<std::string>{"sqlite"}, scheme).empty();
    line = location.starts_with('/') ? "sqlite://"
           : is_file || location.starts_with('.')
               || (location.ends_with(".db") && !is_typo)
             ? "sqlite:"
             : "";
    for (auto& driver : store_drivers())
      if (!driver.port.empty()
          && location.find(std::string{":"}.append(driver.port))
               != location.npos)
        line = std::string{driver.scheme} + "://";
    if (!line.empty() && printable(location).size() == location.size() + 2)
      return "the store URL does not start with a scheme; write " + line
             + (at == std::string_view::npos ? "" : "USER:PASSWORD@")
             + std::string{location};
  }
  std::string known;
  std::vector<std::string> candidates;
  for (auto& driver : store_drivers()) {
    known.append(known.empty() ? "" : ", ")
      .append(driver.scheme)
      .append(driver.port.empty() ? ":" : "://");
    candidates.emplace_back(driver.scheme);
    candidates.insert(candidates.end(), driver.aliases.begin(),
                      driver.aliases.end());
  }
  if (scheme.empty()
      || (is_missing && text.find('@') != std::string_view::npos))
    return "the store URL does not start with a scheme; use one of " + known;
  auto meant = nearest(candidates, scheme);
  return "store URL: unknown scheme " + printable(scheme)
         + (meant.empty() ? "" : " (did you mean " + meant + "?)")
         + "; use one of " + known;
}

std::string url_scheme(std::string_view text) {
  auto colon = text.find(':');
  if (colon == std::string_view::npos || colon == 0 || !is_letter(text[0]))
    return {};
  for (auto c : text.substr(0, colon))
    if (!is_alphanumeric(c) && c != '+' && c != '-' && c != '.')
      return {};
  return to_lower(text.substr(0, colon));
}

std::optional<url> parse_url(std::string_view text, std::string& problem) {
  auto fail = [&](std::string_view what) {
    problem = what;
    return std::nullopt;
  };
  constexpr std::string_view bad_percent
    = "contains a % that is not followed by two hex digits (write %25 for a "
      "percent sign; %00 cannot be used)";
  url result;
  result.scheme = url_scheme(text);
  if (result.scheme.empty())
    return fail("does not start with a scheme such as postgresql:");
  for (auto c : text)
    if (static_cast<unsigned char>(c) < 0x20 || c == '\x7f')
      return fail("contains a control character");
  text.remove_prefix(result.scheme.size() + 1);
  if (result.scheme == "soci")
    return parse_connection_string(text, problem);
  if (auto hash = text.find('#'); hash != std::string_view::npos)
    return fail("contains a #; write %23");
  std::string_view query;
  if (auto question_mark = text.find('?');
      question_mark != std::string_view::npos) {
    query = text.substr(question_mark + 1);
    text = text.substr(0, question_mark);
  }
  if (text.starts_with("//")) {
    result.has_authority = true;
    text.remove_prefix(2);
    auto slash = text.find('/');
    auto authority = text.substr(0, slash);
    text = slash == std::string_view::npos ? std::string_view{}
                                           : text.substr(slash);
    if (auto at = authority.rfind('@'); at != std::string_view::npos) {
      auto info = authority.substr(0, at);
      authority.remove_prefix(at + 1);
      auto colon = info.find(':');
      if (info.find('@') != std::string_view::npos)
        return fail("contains more than one @; write %40 inside a password");
      if (!decode(info.substr(0, colon), result.user.emplace()))
        return fail(bad_percent);
      if (colon != std::string_view::npos
          && !decode(info.substr(colon + 1), result.password.emplace()))
        return fail(bad_percent);
    }
    for (auto c : authority)
      if (!is_alphanumeric(c)
          && std::string_view{"-._,:[]%"}.find(c) == std::string_view::npos)
        return fail(
          "contains a character that cannot be part of a host; percent-encode "
          "reserved characters in the user and password, such as %2F for /");
    result.hosts = authority;
    if (auto rest = std::string{text} + std::string{query};
        !authority.empty() && rest.find('@') != std::string::npos)
      return fail("contains an @ after its host; inside a password write %2F "
                  "for /, %3F for ? and %40 for @, elsewhere %40 for @");
  }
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

} // namespace leasehold::internal
