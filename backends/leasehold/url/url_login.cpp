// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/url_login.hpp"

#include "leasehold/input/text_file.hpp"
#include "leasehold/url/connection_string.hpp"
#include "leasehold/url/url_reader.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

namespace leasehold::internal {

url parts_of(std::string_view text) {
  return parse_url(text).value_or(url{});
}

std::optional<std::string> parameter_of(const url& x, std::string_view key) {
  std::optional<std::string> result;
  for (const auto& [name, value] : x.query)
    if (name == key)
      result = value;
  return result;
}

backend::credentials credentials_of(const url& x) {
  return {parameter_of(x, "user").value_or(x.user.value_or("")),
          parameter_of(x, "password").value_or(x.password.value_or(""))};
}

bool takes_password(const url& x) {
  return !is_one_of(x.scheme, {"", "sqlite", "memory", "leasehold"});
}

bool names_password(const url& x) {
  return !credentials_of(x).password.empty()
         || parameter_of(x, "password-file");
}

bool may_have_secret(const url& x) {
  if (x.scheme == "soci")
    return shown_connection_string(x) != format_url(x);
  // A user of Redis is usually a password whose colon is missing.
  return x.scheme.empty() || x.password
         || (x.user && x.scheme.starts_with("redis"))
         || std::ranges::any_of(x.query, [](auto& item) {
              return is_secret_parameter(item.first)
                     || item.first.ends_with("password");
            });
}

bool is_same_server(const url& x, const url& y) {
  constexpr std::array keys{"host",    "hostaddr", "port",
                            "service", "socket",   "sentinel"};
  return x.scheme == y.scheme && x.hosts == y.hosts
         && std::ranges::all_of(keys, [&](auto key) {
              return parameter_of(x, key) == parameter_of(y, key);
            });
}

bool is_same_but_for_login(url x, url y) {
  for (auto* each : {&x, &y})
    std::erase_if(each->query, [](auto& item) {
      return is_one_of(item.first, {"user", "password"});
    });
  return takes_password(x) && is_same_server(x, y) && x.path == y.path
         && x.query == y.query;
}

std::string with_absolute_paths(const std::string& given,
                                const std::string& directory,
                                bool with_theirs) {
  auto parts = parts_of(given);
  auto is_changed = false;
  auto folder = [&] {
    is_changed = true;
    return std::filesystem::absolute(directory + "/")
      .lexically_normal()
      .string();
  };
  auto is_file = [&](std::string_view key, std::string_view value) {
    if (is_one_of(key, {"ssl-ca", "ssl-cert", "ssl-key"}))
      return with_theirs || !is_one_of(parts.scheme, {"mysql", "soci"});
    return key.ends_with("password-file")
           || (with_theirs && value != "system"
               && is_one_of(key, {"socket", "passfile", "sslrootcert",
                                  "sslcert", "sslkey", "sslcrl", "sslcrldir"}));
  };
  for (auto& [key, value] : parts.query)
    if (is_file(key, value) && !value.empty() && value[0] != '/')
      value.insert(0, folder());
  if (with_theirs && parts.scheme == "soci" && parts.hosts == "sqlite3")
    for (auto& [key, value] : parts.query) {
      auto is_quoted = value.size() > 1 && value.front() == '"';
      auto path = is_quoted ? value.substr(1, value.size() - 2) : value;
      if (is_one_of(key, {"db", "dbname"}) && !path.starts_with('/'))
        value = '"' + folder() + path + '"';
    }
  if (parts.scheme == "sqlite" && !parts.path.empty()
      && !std::string_view{"/:"}.contains(parts.encoded_path[0])) {
    parts.has_authority = true;
    parts.encoded_path.insert(0, percent_encode(folder(), "/"));
  }
  return is_changed || parts.scheme == "sqlite" ? format_url(parts) : given;
}

std::string url_in(const std::string& origin, std::string text) {
  auto lines = lines_in(origin, std::move(text));
  std::erase_if(lines, [](auto& line) {
    return trimmed(line).empty() || trimmed(line).starts_with('#');
  });
  if (lines.size() != 1)
    throw std::runtime_error{
      origin + (lines.empty() ? " is empty" : " has several lines")
      + "; it must have one URL, and comments must begin with #"};
  return std::string{trimmed(lines.front())};
}

} // namespace leasehold::internal
