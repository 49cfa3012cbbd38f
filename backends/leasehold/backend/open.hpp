// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/clock.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace soci {

class connection_pool;
class session;

} // namespace soci

namespace leasehold::internal {

struct source_parts;

} // namespace leasehold::internal

namespace leasehold::backend {

/// What a program does about the tables of a store when it starts. A library
/// never changes a schema on its own: whoever starts the program decides.
enum class schema_policy : std::uint8_t {
  /// Look, and refuse to start if something is missing.
  check,
  /// Create what is missing.
  apply,
  /// Do not look; the first operation shows.
  off,
};

/// What a session logs in with.
struct credentials {
  /// Empty for the user of the URL.
  std::string user = {};
  std::string password = {};

  friend bool operator==(const credentials&, const credentials&) = default;
};

/// How a store is opened. `store_source::parse` checks each field.
struct store_options {
  /// Name of the lease table: letters, digits and underscores, at most 63; on
  /// PostgreSQL optionally behind the name of a schema, on MySQL behind that of
  /// a database, as in `ops.leases`. A `table` in the URL wins.
  std::string table = "leasehold_leases";

  /// Each call on a store ends within this time (and at most 200 ms more),
  /// whatever server and network do. From 100 ms to 10 minutes. Absent means 3
  /// s, and on Kubernetes 12 s, or less for the renewals of a short ttl.
  std::optional<duration> timeout{};

  /// Larger checkpoints are refused with `state_too_large`. At most 512 MiB.
  std::size_t max_state_bytes = default_max_state_bytes;

  /// What memory and SQLite stores take for the time. Several processes that
  /// share a SQLite file share a machine, and with it the default, its wall
  /// clock. PostgreSQL and MySQL ask the server instead.
  store_clock clock = system_store_clock();

  /// For secrets that change; its result wins over the URL. Called before the
  /// first login, after a refused one and after `reload_credentials`, on a
  /// thread of the store. It may block. If it throws a std::exception, the text
  /// is reported, so it must contain no secret.
  std::function<credentials()> get_credentials = {};
};

/// What went wrong outside of an operation; `code` is `none` if nothing did.
struct [[nodiscard]] failure {
  ec code = ec::none;

  /// A second code that says more, for example schema_missing.
  ec also = ec::none;

  /// For people: one line per problem, no trailing newline, no credentials.
  std::string detail;

  /// Leases can be used all the same, and the first one mends it: the counter
  /// of tokens is behind the records.
  bool heals = false;

  bool ok() const noexcept {
    return code == ec::none;
  }

  /// Throws std::runtime_error with the detail if something did.
  void or_throw() const;
};

/// A checked URL, ready to open any number of sessions on the store that it
/// names. A value: cheap to copy. Thread-compatible; the stores that it opens
/// are independent of it and of each other.
///
///     backend::store_source source{"sqlite:///var/tmp/leases.db"};
///     source.apply_schema().or_throw();
///
/// What a URL may be:
///
///     postgresql://user:password@host:5432/database?table=leases&sslmode=...
///     postgresql:///database?host=/run/postgresql     (a Unix socket)
///     postgresql://host/database?wake=poll
///     mysql://user:password@host:3306/database?table=leases&ssl-ca=...
///     mysql://user@/database?socket=/run/mysqld/mysqld.sock
///     redis://user:password@host:6379/0?table=leases&durability=none
///     rediss://host     redis://n1,n2,n3?replicas=1
///     redis://s1,s2,s3?sentinel=NAME&replicas=1
///     etcd://user:password@host1,host2,host3?table=leases&ssl-ca=...
///     kubernetes:     kubernetes://host:6443/namespace?password-file=...
///     soci:firebird://service=host:leases user=pool password=...
///     sqlite:///absolute/path     sqlite:relative/path     memory:
///
/// The store reference of the manual has all parameters. What a `postgresql`
/// URL leaves out comes from libpq's usual places: PGHOST and its kin, the
/// password file. A server is refused if it evicts leases when it is full and,
/// unless `durability=none` accepts that, if it forgets them in a crash.
///
/// On SQL databases and Redis every new fencing token is at least the store's
/// time in microseconds since 1970, which keeps a restored store from repeating
/// tokens. With `tokens=counter` they count up from 1 instead.
///
/// With `history=N` each record keeps its last N runs instead of 10, and with
/// `history=off` only the one that it shows anyway.
///
/// With `layout=locks` the table (`distributed_locks` unless `table` says
/// otherwise) holds plain locks: a name, an owner, and an expiry in
/// microseconds, in columns `lock_key`, `owner_token` and `expires_at`, or as
/// `key-column`, `owner-column` and `expires-column` say. On Redis a lock is a
/// key that begins with `prefix`, or `distributed_lock:`. Other programs may
/// share such a table if they use it in the same way. For locks that is all
/// that is needed; there is no state, and nothing is known of who was there
/// before.
///
/// Reserved characters are percent-encoded. Sources copied from one `memory:`
/// source share their data.
class store_source {
public:
  /// As `parse`, but throws std::runtime_error if something is wrong.
  explicit store_source(std::string_view url, store_options options = {});

  /// Connects to nothing and touches no file. Fails with `config_invalid`.
  static std::variant<store_source, failure> parse(std::string_view url,
                                                   store_options options = {});

  /// The database that a program's own session is on, as the same user: SQLite,
  /// PostgreSQL or MySQL. `parameters` are those of a URL, as in "table=jobs".
  ///
  /// The session is used only in this call. Stores open connections of their
  /// own, so that no renewal waits behind the program's transactions.
  static std::variant<store_source, failure>
  of(soci::session& sql, store_options options = {},
     std::string_view parameters = {});

  /// The same for a pool, from which it borrows a session for a moment.
  static std::variant<store_source, failure>
  of(soci::connection_pool& pool, store_options options = {},
     std::string_view parameters = {});

  /// As `of`, but these throw std::runtime_error if something is wrong.
  explicit store_source(soci::session& sql, store_options options = {},
                        std::string_view parameters = {});
  explicit store_source(soci::connection_pool& pool, store_options options = {},
                        std::string_view parameters = {});

  /// One session. Connects at its first use; never fails and never throws:
  /// what is wrong shows as the outcome of the operations.
  store_ptr open() const;

  /// Makes the next login of any session of this source read its credentials
  /// again. Open connections stay. Thread-safe.
  void reload_credentials() const;

  /// Whether the store has one writer at a time, so that more than one session
  /// gains nothing.
  bool single_writer() const noexcept {
    return single_writer_;
  }

  /// How many sessions serve a holder's ordinary work, unless it chooses.
  std::size_t default_sessions() const noexcept {
    return single_writer() ? 1 : 2;
  }

  /// "postgresql", "mysql", "redis", "etcd", "kubernetes", "soci", "sqlite" or
  /// "memory".
  std::string_view kind() const noexcept {
    return kind_;
  }

  /// The table, from the URL or else the options; empty for `memory:`.
  const std::string& table() const noexcept;

  /// The URL for people, secrets shown as ***.
  std::string display() const;

  /// The statements that `apply_schema` would run on an empty store, without
  /// their semicolons.
  std::vector<std::string> schema_statements() const;

  /// Whether the table is there, with all that the store needs of it. Names
  /// each difference on a line of `detail`; changes nothing. Fails with
  /// `store_failed` and `schema_missing`, or as an operation would.
  failure check_schema() const;

  /// What `leasehold schema check` adds to that, and is too slow for each
  /// start: asks each member of etcd, and the replicas of Redis. If the result
  /// is ok, each line of its `detail` is a warning.
  failure inspect() const;

  /// Creates what is missing and leaves alone what is there; safe to run by
  /// many processes at once. Takes up to 30 s, or the timeout if that is more.
  failure apply_schema() const;

  /// Does what `policy` says.
  failure prepare_schema(schema_policy policy) const;

  /// Internal: for a server without a URL. Throws if the options are wrong.
  store_source(internal::source_parts parts, std::string_view kind,
               store_options options);

  /// Internal.
  const internal::source_parts& parts() const noexcept {
    return *parts_;
  }

private:
  store_source() = default;

  std::shared_ptr<const internal::source_parts> parts_;
  std::string_view kind_;
  bool single_writer_ = false;
};

} // namespace leasehold::backend

namespace leasehold::internal {

/// The default of store_options::timeout on all stores but Kubernetes.
inline constexpr duration usual_timeout = std::chrono::seconds{3};

/// The options for a holder with this store timeout and size limit. Each call
/// ends within 3 s, except on Kubernetes, so that the holder has time for
/// another.
backend::store_options options_for(std::string_view url,
                                   std::optional<duration> store_timeout,
                                   std::size_t max_state_bytes);

/// A store whose tables are ready, or why not.
struct prepared_store {
  backend::failure why;

  /// Opens one session; null unless `why` is ok.
  std::function<backend::store_ptr()> open = {};

  /// See store_source::default_sessions.
  std::size_t sessions = 1;
};

/// Does what `schema` says. Without it, creates a missing SQLite table, but
/// only checks that of a server.
prepared_store prepare_store(const backend::store_source& source,
                             std::optional<backend::schema_policy> schema);

prepared_store prepare_store(std::string_view url,
                             backend::store_options options,
                             std::optional<backend::schema_policy> schema);

/// The libraries that the linked stores are built on, each with its version.
std::vector<std::pair<std::string, std::string>> library_versions();

} // namespace leasehold::internal
