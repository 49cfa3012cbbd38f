// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/connection_string.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/url/url_login.hpp"

namespace leasehold::internal {

namespace {

/// The length of the first word, which ends at a blank outside of quotes. ODBC
/// quotes with braces, inside which "}}" stands for "}".
std::size_t size_of_word(std::string_view text, bool is_odbc) {
  auto quote = '\0';
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (quote == '}' ? text.substr(i).starts_with("}}") : text[i] == '\\')
      ++i;
    else if (is_odbc && quote == '\0' && text[i] == '{')
      quote = '}';
    else if (text[i] == quote)
      quote = '\0';
    else if (quote == '\0' && text[i] == ' ')
      return i;
    else if (quote == '\0' && (text[i] == '\'' || text[i] == '"'))
      quote = text[i];
  }
  return text.size();
}

std::string quotes_of(std::string_view backend) {
  return backend == "odbc"                             ? "braces"
         : is_one_of(backend, {"firebird", "sqlite3"}) ? "double quotes"
                                                       : "single quotes";
}

/// Appends the login in ODBC's syntax, which separates keys by semicolons and
/// calls them UID and PWD.
std::string with_odbc_login(std::string text, const backend::credentials& who) {
  for (auto [key, value] :
       {std::pair{"UID", &who.user}, {"PWD", &who.password}})
    if (!value->empty())
      text.append(text.ends_with(';') ? "" : ";")
        .append(key)
        .append(value->find_first_of(";{} ") == value->npos
                    || (value->front() == '{' && value->back() == '}')
                  ? '=' + *value
                  : "={" + replace_all(*value, "}", "}}") + '}');
  return text;
}

std::string joined_words(const url& x) {
  std::string result;
  for (auto& [key, value] : x.query)
    result.append(result.empty() ? "" : " ")
      .append(key)
      .append(key.empty() ? "" : "=")
      .append(value);
  return result;
}

} // namespace

fallible<url> parse_connection_string(std::string_view text) {
  url result;
  result.scheme = "soci";
  result.hosts = text.substr(0, text.find("://"));
  auto malformed = [&result] {
    return fail_with(
      ec::config_invalid,
      "needs SOCI's connection string, as in \"soci:postgresql://host=db "
      "dbname=leases user=pool\"; put a value that has blanks in "
        + quotes_of(result.hosts));
  };
  if (result.hosts == text
      || !std::ranges::all_of(result.hosts, is_alphanumeric))
    return malformed();
  text.remove_prefix(result.hosts.size() + 3);
  auto is_file = result.hosts == "sqlite3";
  auto is_key
    = [](char c) { return is_alphanumeric(c) || c == '_' || c == '-'; };
  for (std::size_t size = 0; !text.empty();
       text.remove_prefix(std::min(size + 1, text.size()))) {
    auto word
      = text.substr(0, size = size_of_word(text, result.hosts == "odbc"));
    auto key = word.substr(0, word.find('='));
    if (word.starts_with("password-file="))
      result.query.emplace_back(key,
                                percent_decode(word.substr(key.size() + 1)));
    else if (key != word && std::ranges::all_of(key, is_key))
      result.query.emplace_back(key, word.substr(key.size() + 1));
    else if (!word.empty() && (!is_file || key != word))
      return malformed();
    else if (!word.empty())
      result.query.emplace_back("", word);
  }
  // Without a file, SQLite would give each session a database of its own.
  auto names_file = [](auto& x) {
    return is_one_of(x.first, {"", "db", "dbname"})
           && !is_one_of(x.second, {"", ":memory:"});
  };
  if (is_file && std::ranges::none_of(result.query, names_file))
    return fail_with(ec::config_invalid,
                     "names no file; write soci:sqlite3://db=/absolute/path");
  return result;
}

std::string connection_string(url x, const backend::credentials& who) {
  if (x.hosts == "odbc") {
    std::erase_if(x.query, [](auto& item) {
      return is_one_of(item.first, {"user", "password"});
    });
    return with_odbc_login(joined_words(x), who);
  }
  auto set = [&x](const std::string& key, std::string value) {
    auto quote = x.hosts == "firebird" ? '"' : '\'';
    if (value.empty())
      return;
    if (value.size() > 1 && value.front() == value.back()
        && (value.front() == '"' || value.front() == '\''))
      value = value.substr(1, value.size() - 2);
    else if (parameter_of(x, key) == value)
      return;
    else if (quote == '\'')
      value = replace_all(replace_all(value, "\\", "\\\\"), "'", "\\'");
    std::erase_if(x.query, [&](auto& item) { return item.first == key; });
    // Firebird has no escapes, and needs quotes only for blanks.
    x.query.emplace_back(key, quote == '"' && !value.contains(' ')
                                ? value
                                : quote + value + quote);
  };
  set("user", who.user);
  set("password", who.password);
  return joined_words(x);
}

std::string format_connection_string(url x) {
  for (auto& [key, value] : x.query)
    if (key == "password-file")
      value = percent_encode(value, "/");
  return "soci:" + x.hosts + "://" + joined_words(x);
}

std::string shown_connection_string(url x) {
  for (auto& [key, value] : x.query)
    if (value.find_first_of(key == "user" ? "=@;:" : "=@;") != value.npos
        || !is_one_of(key,
                      {"", "host", "hostaddr", "port", "unix_socket", "service",
                       "db", "dbname", "user", "charset", "sslmode", "ssl-mode",
                       "timeout", "table", "history", "durability",
                       "password-file", "single-mount"}))
      value = "***";
  return "soci:" + x.hosts + "://" + joined_words(x);
}

} // namespace leasehold::internal
