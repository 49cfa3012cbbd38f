// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/url_reader.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/socket_advice.hpp"
#include "leasehold/url/url_login.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

namespace leasehold::internal {

bool is_secret_parameter(std::string_view key) {
  return is_one_of(key, {"password", "sslpassword", "oauth_client_secret",
                         "scram_client_key", "scram_server_key"});
}

url_reader::url_reader(std::string_view text,
                       const backend::store_options& options,
                       bool allows_secret_parameters)
  : options_(options), default_table_(options.table) {
  scheme = url_scheme(text);
  auto parts = parse_url(text);
  if (!parts)
    refuse(parts.error().detail);
  url::operator=(std::move(*parts));
  // This check comes first, because an unescaped & in a password turns the rest
  // of it into parameters, which an error about those would reveal.
  for (auto& item : query)
    if (is_secret_parameter(item.first) && !allows_secret_parameters)
      refuse("has a parameter " + printable(item.first)
             + "; put the password before the host, as in " + scheme
             + "://USER:PASSWORD@HOST");
}

void url_reader::refuse(const std::string& what) const {
  throw invalid_input{"store URL " + scheme + ": " + what};
}

bool url_reader::has(std::string_view key) const {
  return parameter_of(*this, key).has_value();
}

std::string url_reader::take(std::string_view key, std::string_view fallback) {
  auto pos = std::ranges::find(query | std::views::keys, key).base();
  if (pos == query.end())
    return std::string{fallback};
  auto result = std::move(pos->second);
  query.erase(pos);
  return result;
}

bool url_reader::take_switch(const std::string& key,
                             const std::string& fallback,
                             const std::string& other) {
  auto value = take(key, fallback);
  if (value == fallback)
    return false;
  if (value != other)
    refuse("has " + key + "=" + printable(value) + "; use " + fallback + " or "
           + other);
  show(key, value);
  return true;
}

bool url_reader::take_layout() {
  auto has_locks = take_switch("layout", "leases", "locks");
  shown_layout_ = std::exchange(shown_, {});
  return has_locks;
}

std::optional<lock_layout> url_reader::take_lock_columns() {
  if (!take_layout())
    return std::nullopt;
  if (default_table_ == backend::store_options{}.table)
    default_table_ = "distributed_locks";
  lock_layout names;
  std::set<std::string> seen;
  auto take_column = [&](const std::string& key, std::string& name) {
    auto given = take(key, name);
    if (given.contains('.') || !parse_table_name(given, dialect::mysql))
      refuse("has " + key + "=" + printable(given)
             + "; use at most 63 letters, digits and underscores, not starting "
               "with a digit");
    if (!seen.insert(given).second)
      refuse("names column " + given + " twice");
    if (given != name)
      shown_layout_ += "&" + key + "=" + given;
    name = std::move(given);
  };
  take_column("key-column", names.key);
  take_column("owner-column", names.owner);
  take_column("expires-column", names.expires);
  return names;
}

std::optional<lock_layout> url_reader::take_lock_prefix() {
  if (!take_layout())
    return std::nullopt;
  lock_layout names;
  auto prefix = take("prefix", names.prefix);
  if (auto problem = identifier_problem(prefix); !problem.empty())
    refuse("has a prefix that " + std::string{problem});
  if (prefix != names.prefix)
    shown_layout_ += "&prefix=" + percent_encode(prefix);
  names.prefix = std::move(prefix);
  return names;
}

void url_reader::refuse_locks() {
  if (take_lock_prefix())
    refuse("has layout=locks, which is for the tables of other programs; "
           "remove it, since locks work without it");
}

std::uint32_t url_reader::take_history() {
  constexpr std::uint32_t most = 1000;
  auto value = take("history", "on");
  if (value == "on")
    return backend::default_history_runs;
  auto runs = parse_number<std::uint32_t>(value == "off" ? "0" : value);
  if (!runs || *runs > most)
    refuse("has history=" + printable(value)
           + "; use off, or the number of runs to keep for each unit, up to "
           + std::to_string(most));
  show("history", value);
  return *runs;
}

void url_reader::take_table(dialect kind, table_options& out) {
  auto name = take("table", default_table_);
  auto table = parse_table_name(name, kind);
  if (!table)
    throw invalid_input{table.error().detail};
  out.table = *std::move(table);
  if (name != backend::store_options{}.table)
    show("table", name);
  if (has("tokens")) {
    auto is_clock = !take_switch("tokens", "clock", "counter");
    out.tokens = is_clock ? token_source::clock : token_source::counter;
    if (is_clock)
      show("tokens", "clock");
  }
  out.history_runs = take_history();
  out.max_state_bytes = options_.max_state_bytes;
  if (shown_layout_.empty())
    return;
  if (out.tokens == token_source::clock)
    refuse("has tokens=clock, but layout=locks has no fencing tokens; remove "
           "one of the two");
  if (!out.table.schema.empty())
    throw invalid_input{
      "table " + printable(name)
      + " has a schema prefix, which a lock table cannot have; "
        "on PostgreSQL, use the search path"};
}

std::shared_ptr<login_source> url_reader::take_login() {
  if (has("password-command"))
    refuse("has password-command, but a URL never starts a program; set "
           "store.password-command in the configuration file");
  auto own = credentials_of(*this);
  auto read = options_.get_credentials;
  if (has("password-file")) {
    auto file = take("password-file", "");
    if (file.empty())
      refuse("needs a name after password-file=");
    if (!own.password.empty())
      refuse("has a password and a password-file; keep one");
    show("password-file", file);
    if (!read)
      read = [get = password_reader("password-file", file)] {
        return credentials{.password = get()};
      };
  }
  return std::make_shared<login_source>(std::move(own), std::move(read));
}

void url_reader::check_port(std::string_view port) const {
  // The value is not shown: it may be part of a password.
  if (!is_digits(port.substr(port.starts_with('-') ? 1 : 0)))
    refuse("has a port that is not a number; percent-encode reserved "
           "characters in the user and password");
  if (parse_number<std::uint16_t>(port).value_or(0) == 0)
    refuse("has a port that is not between 1 and 65535");
}

std::string url_reader::database(const std::string& example) const {
  if (!has_authority)
    refuse("needs two slashes, as in " + example);
  auto name = path.substr(path.empty() ? 0 : 1);
  if (name.ends_with('/'))
    name.pop_back();
  if (hosts.empty() && name.contains('/'))
    refuse("has a path in the place of its host" + socket_advice(scheme)
           + (user ? "; before a host's name, remove the slash"
                   : "; before a host's name, write two slashes"));
  if (hosts.ends_with(':') && name.contains('/'))
    refuse("has a path in the place of its port" + socket_advice(scheme));
  for (auto& each : split(hosts, ','))
    if (auto [host, port] = split_address(each); port)
      // An address with a second colon is refused like a port that is not a
      // number.
      check_port(split_address(host).port ? "" : *port);
  return name;
}

url_reader::address url_reader::single_host() const {
  if (hosts.contains(','))
    refuse("names more than one host, which is not supported");
  if (hosts.contains('%'))
    refuse("has a % in its host" + socket_advice(scheme));
  auto parts = split_address(hosts);
  return {parts.bare_host(), std::string{parts.port.value_or("")}};
}

void url_reader::show(const std::string& key, std::string_view value) {
  shown_ += "&" + key + "="
            + (is_secret_parameter(key) ? "***" : percent_encode(value));
}

std::string url_reader::shown_user() const {
  return user ? percent_encode(*user) + (password ? ":***@" : "@") : "";
}

std::string url_reader::display(const std::string& start) const {
  auto parameters = shown_ + shown_layout_;
  return parameters.empty() ? start : start + "?" + parameters.substr(1);
}

} // namespace leasehold::internal
