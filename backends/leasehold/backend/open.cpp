// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"

#include "leasehold/backend/memory.hpp"
#include "leasehold/internal/schema.hpp"
#include "leasehold/internal/url.hpp"
#include "leasehold/locks/lock_sources.hpp"
#include "leasehold/mysql/mysql_store.hpp"
#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/redis/redis_store.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <filesystem>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace leasehold::backend {

using internal::percent_encode;
using internal::table_name;
using internal::url;

class store_source::impl {
public:
  virtual ~impl() = default;

  virtual store_ptr open() const = 0;

  virtual failure check_schema() const {
    return {};
  }

  virtual failure apply_schema() const {
    return {};
  }

  virtual std::vector<std::string> schema_statements() const {
    return {};
  }

  /// Plain locks in the same place; `shown` is the URL for messages. Those in
  /// memory have no layout.
  virtual internal::lock_source_parts locks(const internal::lock_layout&,
                                            const std::string&) const {
    return {};
  }

  std::string kind;
  std::string display;
  std::string table;
  bool single_writer = true;
};

namespace {

constexpr std::size_t most_state_bytes = 512u * 1024 * 1024;

failure invalid(std::string detail) {
  return {ec::config_invalid, ec::none, std::move(detail)};
}

/// Keys of a PostgreSQL URL whose values nobody may see.
bool is_secret(std::string_view key) {
  return key == "password" || key == "sslpassword"
         || key == "oauth_client_secret" || key == "scram_client_key"
         || key == "scram_server_key";
}

/// What libpq understands in the query part of a URL.
bool is_libpq_key(std::string_view key) {
  auto options = PQconndefaults();
  auto found = false;
  for (auto pos = options; pos != nullptr && pos->keyword != nullptr; ++pos)
    found = found || key == pos->keyword;
  PQconninfoFree(options);
  return found;
}

/// A & in a password makes parameters of the rest, which nobody may see either.
std::string problem_with_password(const url& parts) {
  constexpr std::array<std::string_view, 7> ours{
    "table",      "wake",         "durability",    "layout",
    "key-column", "owner-column", "expires-column"};
  auto pos = std::find_if(parts.query.begin(), parts.query.end(),
                          [](auto& item) { return is_secret(item.first); });
  if (pos == parts.query.end())
    return {};
  if (parts.scheme != "postgresql")
    return "has a parameter " + printable(pos->first)
           + "; a password stands in front of the host, as in " + parts.scheme
           + "://USER:PASSWORD@HOST";
  if (std::any_of(pos, parts.query.end(), [&](auto& item) {
        return !is_libpq_key(item.first)
               && std::find(ours.begin(), ours.end(), item.first) == ours.end();
      }))
    return "has an & in its password, or behind it a parameter that neither "
           "leasehold nor libpq knows; inside a password write %26 for &";
  return {};
}

std::string problem_with_port(std::string_view port) {
  int number = 0;
  auto [end, error]
    = std::from_chars(port.data(), port.data() + port.size(), number);
  // What is no number may be a part of a password: it is not repeated here.
  if (port.empty() || end != port.data() + port.size()
      || (error != std::errc{} && error != std::errc::result_out_of_range))
    return "holds a port that is not a number; reserved characters in a "
           "user or password are percent-encoded";
  if (error != std::errc{} || number < 1 || number > 65535)
    return "holds a port that is not between 1 and 65535";
  return {};
}

/// Parameters of libpq that take one of a few words; what they mean is its
/// business.
struct libpq_words {
  std::string_view key;
  std::string_view words;
};

constexpr std::array known_words{
  libpq_words{"sslmode", "disable allow prefer require verify-ca verify-full"},
  libpq_words{"gssencmode", "disable prefer require"},
  libpq_words{"channel_binding", "disable prefer require"},
  libpq_words{"target_session_attrs",
              "any read-write read-only primary standby prefer-standby"},
  libpq_words{"keepalives", "0 1"},
  libpq_words{"sslcompression", "0 1"},
  libpq_words{"sslsni", "0 1"},
};

constexpr std::array<std::string_view, 5> known_numbers{
  "connect_timeout", "tcp_user_timeout", "keepalives_idle",
  "keepalives_interval", "keepalives_count"};

/// Of what libpq itself would find only when it connects.
std::string problem_with_value(const std::string& key,
                               const std::string& value) {
  for (auto& known : known_words) {
    if (known.key != key)
      continue;
    std::istringstream words{std::string{known.words}};
    for (std::string word; words >> word;)
      if (word == value)
        return {};
    return "has " + key + "=" + printable(value) + "; it may be one of "
           + std::string{known.words};
  }
  if (std::find(known_numbers.begin(), known_numbers.end(), key)
        != known_numbers.end()
      && (value.empty() || value.size() > 9
          || value.find_first_not_of("0123456789") != std::string::npos))
    return "has " + key + "=" + printable(value) + "; it takes a whole number";
  if (key == "port") {
    std::istringstream ports{value};
    for (std::string port; std::getline(ports, port, ',');)
      if (auto problem = problem_with_port(port); !problem.empty())
        return problem;
  }
  return {};
}

std::string problem_with_hosts(std::string_view hosts) {
  while (!hosts.empty()) {
    auto comma = hosts.find(',');
    auto host = hosts.substr(0, comma);
    hosts = comma == std::string_view::npos ? std::string_view{}
                                            : hosts.substr(comma + 1);
    auto bracket = host.rfind(']');
    auto colon
      = host.find(':', bracket == std::string_view::npos ? 0 : bracket);
    if (colon == std::string_view::npos)
      continue;
    auto port = host.substr(colon + 1);
    if (auto problem = problem_with_port(port); !problem.empty())
      return problem;
  }
  return {};
}

/// Takes a parameter of ours out of the query.
std::string take(url& parts, std::string_view key, std::string otherwise) {
  auto pos = std::find_if(parts.query.begin(), parts.query.end(),
                          [&](auto& item) { return item.first == key; });
  if (pos == parts.query.end())
    return otherwise;
  auto result = std::move(pos->second);
  parts.query.erase(pos);
  return result;
}

/// Whether a server is refused that forgets leases when it crashes: yes, unless
/// the URL has durability=none. Returns what is wrong with that, if anything.
std::string take_durability(url& parts, std::string_view usual, bool& out) {
  auto value = take(parts, "durability", std::string{usual});
  out = value != "none";
  if (value == usual || value == "none")
    return {};
  return "has durability=" + printable(value) + "; it may be "
         + std::string{usual} + " or none";
}

class memory_source : public store_source::impl {
public:
  explicit memory_source(const store_options& options)
    : root_(options.clock, options.max_state_bytes) {
    // nop
  }

  store_ptr open() const override {
    return root_.share();
  }

private:
  memory_store root_;
};

/// Options with another URL for messages.
template <class Options>
Options shown_as(Options options, const std::string& shown) {
  options.display = shown;
  return options;
}

/// A table of plain locks instead of one of leases.
class lock_source : public store_source::impl {
public:
  explicit lock_source(internal::lock_source_parts parts)
    : parts_(std::move(parts)) {
    // nop
  }

  store_ptr open() const override {
    return parts_.open();
  }

  failure check_schema() const override {
    list_query any;
    any.work_id = "-";
    auto found = open()->list(any);
    return {found.code, found.also, std::move(found.detail)};
  }

  failure apply_schema() const override {
    // A table that is found need not be where a new one would be made, nor
    // need this user be allowed to make one.
    if (auto found = check_schema();
        found.ok() || found.also != ec::schema_missing)
      return found;
    if (auto why = parts_.migrate(); !why.ok())
      return why;
    return check_schema();
  }

  std::vector<std::string> schema_statements() const override {
    return parts_.statements;
  }

private:
  const internal::lock_source_parts parts_;
};

class sqlite_source : public store_source::impl {
public:
  explicit sqlite_source(internal::sqlite_options options)
    : options_(std::move(options)) {
    // nop
  }

  store_ptr open() const override {
    return internal::make_sqlite_store(options_);
  }

  failure check_schema() const override {
    return internal::check_sqlite_schema(options_);
  }

  failure apply_schema() const override {
    return internal::apply_sqlite_schema(options_);
  }

  std::vector<std::string> schema_statements() const override {
    return internal::schema_statements(internal::sqlite_schema, options_.table);
  }

  internal::lock_source_parts locks(const internal::lock_layout& names,
                                    const std::string& shown) const override {
    return internal::sqlite_locks(shown_as(options_, shown), names);
  }

private:
  internal::sqlite_options options_;
};

class postgres_source : public store_source::impl {
public:
  explicit postgres_source(internal::postgres_options options)
    : options_(std::move(options)) {
    // nop
  }

  store_ptr open() const override {
    return internal::make_postgres_store(options_);
  }

  failure check_schema() const override {
    return internal::check_postgres_schema(options_);
  }

  failure apply_schema() const override {
    return internal::apply_postgres_schema(options_);
  }

  std::vector<std::string> schema_statements() const override {
    return internal::schema_statements(internal::postgres_schema,
                                       options_.table);
  }

  internal::lock_source_parts locks(const internal::lock_layout& names,
                                    const std::string& shown) const override {
    return internal::postgres_locks(shown_as(options_, shown), names);
  }

private:
  internal::postgres_options options_;
};

class mysql_source : public store_source::impl {
public:
  explicit mysql_source(internal::mysql_options options)
    : options_(std::move(options)) {
    // nop
  }

  store_ptr open() const override {
    return internal::make_mysql_store(options_);
  }

  failure check_schema() const override {
    return internal::check_mysql_schema(options_);
  }

  failure apply_schema() const override {
    return internal::apply_mysql_schema(options_);
  }

  std::vector<std::string> schema_statements() const override {
    return internal::mysql_schema_statements(options_.table);
  }

  internal::lock_source_parts locks(const internal::lock_layout& names,
                                    const std::string& shown) const override {
    return internal::mysql_locks(shown_as(options_, shown), names);
  }

private:
  internal::mysql_options options_;
};

/// Redis needs no tables; what it needs is looked at when it is connected to.
class redis_source : public store_source::impl {
public:
  explicit redis_source(internal::redis_options options)
    : options_(std::move(options)) {
    // nop
  }

  store_ptr open() const override {
    return internal::make_redis_store(options_);
  }

  failure check_schema() const override {
    list_query any;
    any.limit = 1;
    auto found = open()->list(any);
    return {found.code, found.also, std::move(found.detail)};
  }

  failure apply_schema() const override {
    return check_schema();
  }

  internal::lock_source_parts locks(const internal::lock_layout& names,
                                    const std::string&) const override {
    return internal::redis_locks(options_, names);
  }

private:
  internal::redis_options options_;
};

template <class Source>
using parsed = std::variant<std::shared_ptr<Source>, failure>;

parsed<memory_source> parse_memory(const url& parts,
                                   const store_options& options) {
  if (parts.has_authority || !parts.path.empty() || !parts.query.empty())
    return invalid("store URL memory: takes nothing behind the colon");
  auto result = std::make_shared<memory_source>(options);
  result->display = "memory:";
  return result;
}

/// Of a URL whose two slashes are followed by something else than a path.
std::string problem_with_slashes(std::string_view text) {
  constexpr std::string_view start = "sqlite:";
  text.remove_prefix(start.size());
  if (text.starts_with("~/"))
    return "begins with a ~, but HOME names no folder; write the whole path, "
           "as in sqlite:///home/ann/leases.db";
  if (!text.starts_with("//") || text.starts_with("///")
      || text.starts_with("//?") || text.size() == 2)
    return {};
  auto path = std::string{text.substr(2, text.find('?') - 2)};
  // Who thinks of a server may have written a password.
  if (path.find_first_of("@:#") != std::string::npos
      || printable(path).size() != path.size() + 2)
    path = "leases.db";
  if (path.starts_with("~/"))
    return "has two slashes in front of ~; write sqlite:" + path;
  return "has two slashes in front of its path; an absolute path needs three "
         "slashes, as in sqlite:///"
         + path
         + ", one that starts in the current folder none, as in sqlite:" + path;
}

/// Whether it is there, under exactly that name.
bool names_a_file(std::string_view url) {
  std::string problem;
  std::error_code failed;
  auto parts = internal::parse_url(url, problem);
  return parts && std::filesystem::exists(parts->path, failed);
}

/// Whether a file would be called `$DB`, as no shell has seen that.
bool has_variable(std::string_view url) {
  auto path = url.substr(0, url.find('?'));
  auto name = path.substr(path.find_last_of("/:") + 1);
  return name.starts_with('$') || name.find("${") != std::string_view::npos;
}

parsed<sqlite_source> parse_sqlite(url parts, const store_options& options) {
  auto fail = [](std::string_view what) {
    return invalid("store URL sqlite: " + std::string{what});
  };
  internal::sqlite_options result;
  if (auto problem
      = internal::parse_table_name(take(parts, "table", options.table),
                                   internal::dialect::sqlite, result.table);
      !problem.empty())
    return invalid(std::move(problem));
  if (!parts.query.empty())
    return fail("takes no parameter but table");
  auto& path = parts.path;
  if (path.empty() || path.ends_with('/'))
    return fail("names no file");
  if (path.find('"') != std::string::npos)
    return fail("has a double quote in its path, which cannot be used");
  if (path == ":memory:")
    return fail("keeps leases in a file; use memory: for none");
  result.display = "sqlite:" + std::string{parts.has_authority ? "//" : ""};
  for (auto c : path)
    result.display
      += c == '/' ? std::string{c} : percent_encode(std::string_view{&c, 1});
  if (path.front() != '/') {
    std::array<char, PATH_MAX> buffer{};
    if (::getcwd(buffer.data(), buffer.size()) == nullptr)
      return fail("is relative, but there is no working directory");
    path = std::string{buffer.data()} + "/" + path;
    if (path.find('"') != std::string::npos)
      return fail("has a double quote in its path, which cannot be used");
  }
  if (result.table.base != store_options{}.table)
    result.display += "?table=" + result.table.plain();
  result.path = std::move(path);
  result.timeout = options.timeout;
  result.max_state_bytes = options.max_state_bytes;
  result.clock = options.clock;
  auto display = result.display;
  auto table = result.table.plain();
  auto source = std::make_shared<sqlite_source>(std::move(result));
  source->display = std::move(display);
  source->table = std::move(table);
  return source;
}

parsed<postgres_source> parse_postgres(url parts,
                                       const store_options& options) {
  auto fail = [](std::string_view what) {
    return invalid("store URL postgresql: " + std::string{what});
  };
  internal::postgres_options result;
  if (auto problem
      = internal::parse_table_name(take(parts, "table", options.table),
                                   internal::dialect::postgres, result.table);
      !problem.empty())
    return invalid(std::move(problem));
  auto wake = take(parts, "wake", "notify");
  if (wake != "notify" && wake != "poll")
    return fail("has wake=" + printable(wake) + "; it may be notify or poll");
  result.notify = wake == "notify";
  result.connection.table = result.table;
  if (auto problem = take_durability(parts, "full", result.connection.durable);
      !problem.empty())
    return fail(problem);
  if (!parts.has_authority)
    return fail("needs two slashes, as in postgresql://user@host/database");
  if (auto problem = problem_with_hosts(parts.hosts); !problem.empty())
    return fail(problem);
  if (parts.path.size() > 1 && parts.path.find('/', 1) != std::string::npos)
    return fail(parts.hosts.empty()
                  ? "has three slashes; in front of a host write two"
                  : "has a / in the name of its database; write %2F");
  auto& uri = result.connection.uri;
  auto& display = result.display;
  uri = display = "postgresql://";
  if (parts.user) {
    uri += percent_encode(*parts.user);
    display += percent_encode(*parts.user);
  }
  if (parts.password) {
    uri += ":" + percent_encode(*parts.password);
    display += ":***";
    result.connection.secrets.push_back(*parts.password);
  }
  if (parts.user || parts.password) {
    uri += "@";
    display += "@";
  }
  auto database
    = parts.path.empty() ? std::string{} : percent_encode(parts.path.substr(1));
  uri += parts.hosts + "/" + database;
  display += parts.hosts + "/" + database;
  auto separator = '?';
  auto table = result.table.plain();
  if (table != store_options{}.table) {
    display += separator + ("table=" + table);
    separator = '&';
  }
  if (!result.notify) {
    display += separator + std::string{"wake=poll"};
    separator = '&';
  }
  if (!result.connection.durable) {
    display += separator + std::string{"durability=none"};
    separator = '&';
  }
  auto has = [&](std::string_view key) {
    return std::any_of(parts.query.begin(), parts.query.end(),
                       [&](auto& item) { return item.first == key; });
  };
  for (auto& [key, value] : parts.query) {
    // As libpq takes it, for the sake of JDBC.
    if (key == "ssl" && value == "true") {
      key = "sslmode";
      value = "require";
    }
    if (!is_libpq_key(key))
      return fail("has a parameter " + printable(key)
                  + ", which neither leasehold nor libpq knows");
    if (auto problem = problem_with_value(key, value); !problem.empty())
      return fail(problem);
    display += separator + key + "="
               + (is_secret(key) ? "***" : percent_encode(value));
    separator = '&';
    if (is_secret(key))
      result.connection.secrets.push_back(value);
  }
  auto milliseconds
    = std::chrono::ceil<std::chrono::milliseconds>(options.timeout);
  // libpq takes its parameters in any order; the last value of a key counts.
  const std::pair<std::string, std::string> defaults[] = {
    {"tcp_user_timeout", std::to_string(milliseconds.count())},
    {"fallback_application_name", "leasehold"},
  };
  for (auto& item : defaults)
    if (!has(item.first))
      parts.query.push_back(item);
  std::erase_if(parts.query,
                [](auto& item) { return item.first == "client_encoding"; });
  parts.query.emplace_back("client_encoding", "UTF8");
  separator = '?';
  for (auto& [key, value] : parts.query) {
    uri += separator + key + "=" + percent_encode(value);
    separator = '&';
  }
  result.connection.timeout = options.timeout;
  result.max_state_bytes = options.max_state_bytes;
  auto shown = display;
  auto source = std::make_shared<postgres_source>(std::move(result));
  source->display = std::move(shown);
  source->table = std::move(table);
  source->single_writer = false;
  return source;
}

/// What stands in front of the path of a URL of one server.
struct server_place {
  std::string host;
  std::string port;
};

server_place split_host(std::string_view host) {
  server_place result;
  auto bracket = host.rfind(']');
  auto colon = host.find(':', bracket == std::string::npos ? 0 : bracket);
  if (colon != std::string_view::npos) {
    result.port = host.substr(colon + 1);
    host = host.substr(0, colon);
  }
  if (host.starts_with('[') && host.ends_with(']'))
    host = host.substr(1, host.size() - 2);
  result.host = host;
  return result;
}

/// A value for SOCI's list of connection parameters.
std::string soci_parameter(std::string_view key, std::string_view value) {
  std::string result{key};
  result += "='";
  for (auto c : value) {
    if (c == '\'' || c == '\\')
      result += '\\';
    result += c;
  }
  return result + "' ";
}

/// Keys of a MySQL URL, and what SOCI calls them.
std::string_view soci_key(std::string_view key) {
  if (key == "socket")
    return "unix_socket";
  if (key == "ssl-ca")
    return "sslca";
  if (key == "ssl-cert")
    return "sslcert";
  if (key == "ssl-key")
    return "sslkey";
  return {};
}

parsed<mysql_source> parse_mysql(url parts, const store_options& options) {
  auto fail = [](std::string_view what) {
    return invalid("store URL mysql: " + std::string{what});
  };
  internal::mysql_options result;
  if (auto problem
      = internal::parse_table_name(take(parts, "table", options.table),
                                   internal::dialect::mysql, result.table);
      !problem.empty())
    return invalid(std::move(problem));
  if (auto problem = take_durability(parts, "full", result.connection.durable);
      !problem.empty())
    return fail(problem);
  if (!parts.has_authority)
    return fail("needs two slashes, as in mysql://user@host/database");
  if (parts.hosts.find(',') != std::string::npos)
    return fail("names more than one host, which libmariadb does not know");
  if (parts.hosts.find('%') != std::string::npos)
    return fail("has a % in its host; a Unix socket is written "
                "?socket=/path/to/socket");
  if (auto problem = problem_with_hosts(parts.hosts); !problem.empty())
    return fail(problem);
  if (parts.path.size() < 2)
    return fail("names no database, as in mysql://user@host/database");
  auto database = parts.path.substr(1);
  if (database.find('/') != std::string::npos)
    return fail(parts.hosts.empty()
                  ? "has three slashes; in front of a host write two"
                  : "has a / in the name of its database");
  auto [host, port] = split_host(parts.hosts);
  // Without a port this means a Unix socket to libmariadb, with one it does
  // not mean that to anybody.
  if (host == "localhost" && !port.empty())
    host = "127.0.0.1";
  auto& connection = result.connection;
  auto& parameters = connection.parameters;
  auto& display = result.display;
  display = "mysql://";
  if (parts.user) {
    parameters += soci_parameter("user", *parts.user);
    display += percent_encode(*parts.user);
  }
  if (parts.password) {
    parameters += soci_parameter("password", *parts.password);
    display += ":***";
    connection.secrets.push_back(*parts.password);
  }
  if (parts.user || parts.password)
    display += "@";
  display += parts.hosts + "/" + percent_encode(database);
  if (!host.empty())
    parameters += soci_parameter("host", host);
  if (!port.empty())
    parameters += soci_parameter("port", port);
  parameters += soci_parameter("db", database);
  auto separator = '?';
  if (auto table = result.table.plain(); table != store_options{}.table) {
    display += separator + ("table=" + table);
    separator = '&';
  }
  if (!connection.durable) {
    display += separator + std::string{"durability=none"};
    separator = '&';
  }
  for (auto& [key, value] : parts.query) {
    auto known = soci_key(key);
    if (known.empty())
      return fail("has a parameter " + printable(key)
                  + "; known are table, durability, socket, ssl-ca, ssl-cert "
                    "and ssl-key");
    if (known == "unix_socket" && !host.empty())
      return fail("names a host and a socket; use one of them");
    parameters += soci_parameter(known, value);
    connection.encrypted = connection.encrypted || key.starts_with("ssl-");
    display += separator + key + "=" + percent_encode(value);
    separator = '&';
  }
  if (connection.encrypted
      && std::none_of(parts.query.begin(), parts.query.end(),
                      [](auto& item) { return item.first == "ssl-ca"; }))
    return fail(
      "has ssl-cert or ssl-key, but no ssl-ca: name the file with the "
      "certificate of the authority that has signed the server's, as "
      "in ?ssl-ca=/etc/ssl/db-ca.pem");
  auto seconds = std::chrono::ceil<std::chrono::seconds>(options.timeout);
  auto limit = std::to_string(seconds.count() + 1);
  parameters
    += soci_parameter("charset", "utf8mb4")
       + soci_parameter("connect_timeout",
                        std::to_string(std::max<long long>(2, seconds.count())))
       // While connecting; later, each call has its own.
       + soci_parameter("read_timeout", limit)
       + soci_parameter("write_timeout", limit);
  connection.timeout = options.timeout;
  result.max_state_bytes = options.max_state_bytes;
  auto shown = display;
  auto table = result.table.plain();
  auto source = std::make_shared<mysql_source>(std::move(result));
  source->display = std::move(shown);
  source->table = std::move(table);
  source->single_writer = false;
  return source;
}

parsed<redis_source> parse_redis(url parts, const store_options& options) {
  auto fail = [](std::string_view what) {
    return invalid("store URL redis: " + std::string{what});
  };
  internal::redis_options result;
  // The names of keys begin with it, by the same rule as elsewhere.
  if (auto problem
      = internal::parse_table_name(take(parts, "table", options.table),
                                   internal::dialect::mysql, result.table);
      !problem.empty())
    return invalid(std::move(problem));
  auto& connection = result.connection;
  if (auto problem = take_durability(parts, "aof", connection.durable);
      !problem.empty())
    return fail(problem);
  connection.socket = take(parts, "socket", "");
  if (!parts.query.empty())
    return fail("has a parameter " + printable(parts.query.front().first)
                + "; known are table, durability and socket");
  if (!parts.has_authority)
    return fail("needs two slashes, as in redis://host:6379/0");
  if (parts.hosts.find(',') != std::string::npos)
    return fail("names more than one host");
  if (parts.hosts.find('%') != std::string::npos)
    return fail("has a % in its host; a Unix socket is written "
                "?socket=/path/to/socket");
  if (auto problem = problem_with_hosts(parts.hosts); !problem.empty())
    return fail(problem);
  if (!connection.socket.empty() && !parts.hosts.empty())
    return fail("names a host and a socket; use one of them");
  auto database = parts.path.empty() ? std::string{} : parts.path.substr(1);
  if (database.size() > 5
      || database.find_first_not_of("0123456789") != std::string::npos)
    return fail("has a path that is not the number of a database, as in "
                "redis://host:6379/0; a name for the keys is written "
                "?table=NAME");
  if (!database.empty())
    connection.database = std::stoi(database);
  auto place = split_host(parts.hosts);
  if (!place.host.empty())
    connection.host = place.host;
  if (!place.port.empty())
    connection.port = std::stoi(place.port);
  connection.user = parts.user.value_or("");
  connection.password = parts.password.value_or("");
  connection.timeout = options.timeout;
  result.max_state_bytes = options.max_state_bytes;
  // A user alone is a password whose colon was forgotten, as a rule.
  auto is_user = parts.password || connection.user == "default";
  auto display = "redis://" + (is_user ? percent_encode(connection.user) : "");
  if (parts.password)
    display += ":***";
  else if (!connection.user.empty() && !is_user)
    display += "***";
  if (parts.user || parts.password)
    display += "@";
  display += parts.hosts + "/" + database;
  auto separator = '?';
  auto show = [&](std::string_view key, const std::string& value) {
    display += separator + std::string{key} + "=" + percent_encode(value);
    separator = '&';
  };
  auto table = result.table.plain();
  if (table != store_options{}.table)
    show("table", table);
  if (!connection.durable)
    show("durability", "none");
  if (!connection.socket.empty())
    show("socket", connection.socket);
  auto source = std::make_shared<redis_source>(std::move(result));
  source->display = std::move(display);
  source->table = std::move(table);
  source->single_writer = false;
  return source;
}

/// `layout=locks` with its names, taken out of the query.
struct layout {
  std::optional<internal::lock_layout> locks;

  /// As it was given, for the URL for people.
  std::string shown;
};

std::variant<layout, failure> take_layout(url& parts, store_options& options) {
  auto fail = [&](std::string_view what) {
    return invalid("store URL " + parts.scheme + ": " + std::string{what});
  };
  auto kind = std::string{"leases"};
  if (parts.scheme != "memory")
    kind = take(parts, "layout", kind);
  if (kind == "leases")
    return layout{};
  if (kind != "locks")
    return fail("has layout=" + printable(kind)
                + "; it may be leases or locks");
  layout result;
  result.shown = "layout=locks";
  auto& names = result.locks.emplace();
  if (parts.scheme == "redis") {
    auto prefix = take(parts, "prefix", names.prefix);
    if (prefix.empty() || !identifier_problem(prefix).empty())
      return fail("has a prefix that cannot begin a key");
    if (prefix != names.prefix)
      result.shown += "&prefix=" + percent_encode(prefix);
    names.prefix = std::move(prefix);
    return result;
  }
  // What else stands for the table of leases is no name for one of locks.
  if (options.table == store_options{}.table)
    options.table = "distributed_locks";
  std::vector<std::string> seen;
  for (auto [key, name] : {std::pair{"key-column", &names.key},
                           std::pair{"owner-column", &names.owner},
                           std::pair{"expires-column", &names.expires}}) {
    auto given = take(parts, key, *name);
    internal::table_name checked;
    if (given.find('.') != std::string::npos
        || !internal::parse_table_name(given, internal::dialect::mysql, checked)
              .empty())
      return fail("has " + std::string{key} + "=" + printable(given)
                  + "; use letters, digits and underscores, not starting with "
                    "a digit, at most 63");
    if (std::find(seen.begin(), seen.end(), given) != seen.end())
      return fail("names column " + given + " twice");
    if (given != *name)
      result.shown += "&" + std::string{key} + "=" + given;
    seen.push_back(given);
    *name = std::move(given);
  }
  return result;
}

/// What `parse` found, or an exception.
store_source or_throw(std::variant<store_source, failure> got) {
  if (auto* why = std::get_if<failure>(&got))
    why->or_throw();
  return std::get<store_source>(std::move(got));
}

} // namespace

void failure::or_throw() const {
  if (!ok())
    throw std::runtime_error{detail.empty() ? std::string{explain(code)}
                                            : detail};
}

store_source::store_source(std::string_view url, store_options options)
  : store_source(or_throw(parse(url, std::move(options)))) {
  // nop
}

std::variant<store_source, failure> store_source::parse(std::string_view text,
                                                        store_options options) {
  using namespace std::chrono_literals;
  if (options.timeout < 100ms || options.timeout > 10min)
    return invalid("store timeout "
                   + format_duration(std::max(options.timeout, duration{0}))
                   + " is not between 100ms and 10m");
  if (options.max_state_bytes > most_state_bytes)
    return invalid("the limit for states is over 512MiB");
  if (!options.clock)
    return invalid("a store needs a clock");
  auto meant = internal::tidy_url(text);
  if (meant.empty())
    return invalid("the store URL is empty; for example "
                   "sqlite:///var/lib/leasehold/leases.db");
  auto scheme = internal::url_scheme(meant);
  if (scheme == "rediss" || scheme == "valkeys")
    return invalid("store URL: " + scheme
                   + ", which is Redis over TLS, is not supported; lead the "
                     "connection through a tunnel, and use redis://");
  if (scheme != "postgresql" && scheme != "mysql" && scheme != "redis"
      && scheme != "sqlite" && scheme != "memory")
    return invalid(internal::explain_scheme(meant));
  if (scheme == "sqlite") {
    if (auto why = problem_with_slashes(meant); !why.empty())
      return invalid("store URL sqlite: " + why);
    if (has_variable(meant) && !names_a_file(meant))
      return invalid(
        "store URL sqlite: names its file by a variable that nothing "
        "has replaced by its value; write the path itself (or %24 "
        "for a $ that belongs to it)");
    auto file = internal::without_slips(meant);
    if (file.url != meant && meant.size() < PATH_MAX && !names_a_file(meant)) {
      auto right = parse(file.url, options);
      auto* source = std::get_if<store_source>(&right);
      if (file.is_certain || source == nullptr)
        return right;
      return invalid("store URL sqlite: has a slip in its path; write "
                     + source->display()
                     + " (a character that does belong to the name is written "
                       "as % and two hex digits)");
    }
  }
  std::string problem;
  auto parts = internal::parse_url(meant, problem);
  if (!parts)
    return invalid("store URL " + scheme + ": " + problem);
  if (auto why = problem_with_password(*parts); !why.empty())
    return invalid("store URL " + scheme + ": " + why);
  // No database has a name that ends with a slash.
  if (scheme != "sqlite" && parts->path.size() > 1
      && parts->path.ends_with('/'))
    parts->path.pop_back();
  auto chosen = take_layout(*parts, options);
  if (auto why = std::get_if<failure>(&chosen))
    return std::move(*why);
  auto& how = std::get<layout>(chosen);
  auto wrap = [&](auto result,
                  std::string kind) -> std::variant<store_source, failure> {
    if (auto why = std::get_if<failure>(&result))
      return std::move(*why);
    std::shared_ptr<impl> ptr = std::move(std::get<0>(result));
    if (how.locks) {
      if (ptr->table.find('.') != std::string::npos)
        return invalid("table " + printable(ptr->table)
                       + " has a schema prefix, which a table of locks cannot "
                         "have; PostgreSQL finds it by its search path");
      auto display = ptr->display
                     + (ptr->display.find('?') == std::string::npos ? "?" : "&")
                     + how.shown;
      auto own = std::make_shared<lock_source>(ptr->locks(*how.locks, display));
      own->display = std::move(display);
      own->table = ptr->table;
      own->single_writer = ptr->single_writer;
      ptr = std::move(own);
    }
    ptr->kind = std::move(kind);
    return store_source{std::move(ptr)};
  };
  if (scheme == "memory")
    return wrap(parse_memory(*parts, options), "memory");
  if (scheme == "sqlite")
    return wrap(parse_sqlite(std::move(*parts), options), "sqlite");
  if (scheme == "mysql")
    return wrap(parse_mysql(std::move(*parts), options), "mysql");
  if (scheme == "redis")
    return wrap(parse_redis(std::move(*parts), options), "redis");
  return wrap(parse_postgres(std::move(*parts), options), "postgresql");
}

store_source::store_source(std::shared_ptr<const impl> ptr)
  : impl_(std::move(ptr)) {
  // nop
}

store_source::store_source(const store_source&) = default;
store_source& store_source::operator=(const store_source&) = default;
store_source::store_source(store_source&&) noexcept = default;
store_source& store_source::operator=(store_source&&) noexcept = default;
store_source::~store_source() = default;

store_ptr store_source::open() const {
  return impl_->open();
}

bool store_source::single_writer() const noexcept {
  return impl_->single_writer;
}

std::string_view store_source::kind() const noexcept {
  return impl_->kind;
}

const std::string& store_source::table() const noexcept {
  return impl_->table;
}

std::string store_source::display() const {
  return impl_->display;
}

std::vector<std::string> store_source::schema_statements() const {
  return impl_->schema_statements();
}

failure store_source::check_schema() const {
  return impl_->check_schema();
}

failure store_source::apply_schema() const {
  return impl_->apply_schema();
}

failure store_source::prepare_schema(schema_policy policy) const {
  switch (policy) {
    case schema_policy::check: {
      auto found = check_schema();
      return found.heals ? failure{} : found;
    }
    case schema_policy::apply:
      return apply_schema();
    default:
      return {};
  }
}

} // namespace leasehold::backend
