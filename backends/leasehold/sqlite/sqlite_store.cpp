// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_store.hpp"

#include "leasehold/locks/lock_sources.hpp"

#include <fcntl.h>
#include <soci/soci.h>
#include <soci/sqlite3/soci-sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <limits>
#include <map>
#include <optional>
#include <random>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

using backend::failure;
using backend::list_query;
using backend::listing;
using backend::op_kind;
using backend::operation;
using backend::outcome;
using backend::sweep_query;
using backend::sweep_result;

using std::chrono::steady_clock;

// A transaction takes the only write lock there is: not for too long.
constexpr std::size_t max_rows = 1024;
constexpr std::size_t max_bytes = 16 * 1024 * 1024;

/// Beyond it SQLite counts in floating point, and does not get ahead.
constexpr auto largest_number = std::numeric_limits<std::int64_t>::max();

/// Where a call stands, for classification.
enum class phase : std::uint8_t { before_commit, commit };

/// What is wrong before SQLite is asked.
struct refused {
  failure why;
};

std::string_view last_part(std::string_view text) {
  // SOCI puts the name of its function in front.
  constexpr std::string_view mark = "::";
  if (auto pos = text.find(mark); pos != std::string_view::npos)
    if (auto end = text.find(": ", pos); end != std::string_view::npos)
      text = text.substr(end + 2);
  return text.substr(0, text.find('\n'));
}

std::string folder_of(const std::string& path) {
  auto slash = path.rfind('/');
  return slash == 0 ? "/" : path.substr(0, slash);
}

/// What a result code means to us. The one place that knows.
failure classify(int code, std::string_view message, phase at,
                 const sqlite_options& options) {
  failure result;
  result.detail = "SQLite: " + std::string{last_part(message)} + " (code "
                  + std::to_string(code) + ", " + options.path + ")";
  switch (code & 0xFF) {
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
    case SQLITE_FULL:
      result.code = ec::unavailable;
      return result;
    case SQLITE_INTERRUPT:
    case SQLITE_NOMEM:
      // A commit can be stopped, and needs memory, also after it has written
      // all.
      result.code = at == phase::commit ? ec::unknown_outcome : ec::unavailable;
      return result;
    case SQLITE_IOERR:
      // A commit that could not be written to the end may still be found
      // complete when the file is opened the next time.
      result.code
        = at == phase::commit ? ec::unknown_outcome : ec::store_failed;
      result.also = ec::unavailable;
      result.detail += "; look at the disk and its free space";
      return result;
    case SQLITE_TOOBIG:
      result.code = ec::state_too_large;
      return result;
    case SQLITE_READONLY:
      result.code = ec::store_failed;
      result.detail += "; leasehold must be able to write the file and its "
                       "directory";
      return result;
    case SQLITE_CANTOPEN:
      result.code = ec::store_failed;
      // SQLite makes others beside the file, also when that is there.
      if (auto folder = folder_of(options.path);
          ::faccessat(AT_FDCWD, folder.c_str(), W_OK | X_OK, AT_EACCESS) != 0)
        result.detail = "SQLite: cannot open " + options.path
                        + ", as no file can be made in directory " + folder
                        + ": " + std::strerror(errno) + "; let user "
                        + std::to_string(::geteuid())
                        + " write there, or name another directory in the URL";
      return result;
    case SQLITE_NOTADB:
      result.code = ec::store_failed;
      result.also = ec::not_a_store;
      result.detail += "; choose a path where no other file is";
      return result;
    case SQLITE_CORRUPT:
      result.code = ec::store_failed;
      result.also = ec::not_a_store;
      result.detail += "; the file is damaged: stop all that use it, then put "
                       "a copy in its place, or remove it and run `leasehold "
                       "schema apply -s "
                       + options.display + "` (all progress starts anew)";
      return result;
    default:
      result.code = ec::store_failed;
      if (message.find("no such column") != std::string_view::npos
          || message.find("has no column") != std::string_view::npos) {
        result.also = ec::not_a_store;
        result.detail += "; " + foreign_table(options.table);
      } else if (message.find("no such table") != std::string_view::npos) {
        result.also = ec::schema_missing;
        result.detail += "; run `leasehold schema apply -s " + options.display
                         + "` for table " + options.table.plain();
      }
      return result;
  }
}

failure to_failure(const std::exception& e, phase at,
                   const sqlite_options& options) {
  if (auto known = dynamic_cast<const soci::sqlite3_soci_error*>(&e))
    return classify(known->result(), known->get_error_message(), at, options);
  failure result;
  result.code = ec::store_failed;
  // The text of other errors of SOCI may carry bound values behind the first
  // part, which get_error_message leaves out.
  if (auto other = dynamic_cast<const soci::soci_error*>(&e))
    result.detail
      = "SQLite: " + std::string{last_part(other->get_error_message())};
  else
    result.detail = "SQLite: " + std::string{last_part(e.what())};
  return result;
}

/// Whether less might have been written.
bool found_no_room(const std::exception& e) {
  auto known = dynamic_cast<const soci::sqlite3_soci_error*>(&e);
  return known != nullptr
         && (known->result() == SQLITE_FULL
             || known->result() == SQLITE_TOOBIG);
}

/// The columns that decide, for `row_statement`.
struct fields {
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  std::string exit;
  std::string previous_exit;
  std::string previous_holder_id;
  long long request = 0;
  long long sequence = 0;

  /// A column that is null though it must not be; else empty.
  std::string missing;

  bool released() const noexcept {
    return !exit.empty();
  }
};

/// A kept statement with the variables that are bound to it. Whoever catches
/// an exception destroys all of them before the session.
class kept {
public:
  /// Runs it and returns whether there was a row. Reads to the end: a statement
  /// that is not at its end keeps the transaction from committing.
  bool run() {
    auto found = stmt_->execute(true);
    if (found)
      while (stmt_->fetch())
        ; // one row at most; all are selected by key
    return found;
  }

protected:
  template <class Prepared>
  void prepare(const Prepared& what) {
    stmt_.emplace(what);
  }

private:
  std::optional<soci::statement> stmt_;
};

struct select_row : kept {
  std::string work_id;
  fields out;

  select_row(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare(
      (sql.prepare << "select coalesce(holder_id, ''),"
                      " coalesce(fencing_token, 0), coalesce(expires_at, 0),"
                      " coalesce(exit_mode, ''),"
                      " coalesce(prev_exit_mode, 'none'),"
                      " coalesce(prev_holder_id, ''), coalesce(request_id, 0),"
                      " coalesce(checkpoint_seq, 0), case when expires_at is"
                      " null then 'expires_at' when holder_id is null then"
                      " 'holder_id' else '' end from "
                        + table + " where work_id = :id",
       into(out.holder_id), into(out.number), into(out.expires_us),
       into(out.exit), into(out.previous_exit), into(out.previous_holder_id),
       into(out.request), into(out.sequence), into(out.missing),
       use(work_id, "id")));
  }
};

struct select_state : kept {
  std::string work_id;
  std::string state;

  select_state(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "select checkpoint from " + table
                              + " where work_id = :id"
                                " and length(checkpoint) > 0",
             into(state), use(work_id, "id")));
  }
};

struct next_number : kept {
  long long number = 0;

  next_number(soci::session& sql, const std::string& counter) {
    using namespace soci;
    prepare((sql.prepare << "update " + counter
                              + " set last_number = last_number + 1"
                                " where id = 1 and last_number < "
                              + std::to_string(largest_number)
                              + " returning last_number",
             into(number)));
  }
};

struct write_claim : kept {
  std::string work_id;
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;
  long long request = 0;
  std::string previous_exit;
  std::string previous_holder_id;

  write_claim(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare
               << "insert into " + table
                    + " (work_id, holder_id, fencing_token, expires_at,"
                      " prev_exit_mode, prev_holder_id, acquired_at,"
                      " updated_at, request_id) values (:id, :holder, :number,"
                      " :expires, :pexit, nullif(:pholder, ''), :now, :now,"
                      " nullif(:request, 0))"
                      " on conflict (work_id) do update set"
                      " holder_id = excluded.holder_id,"
                      " fencing_token = excluded.fencing_token,"
                      " expires_at = excluded.expires_at, exit_mode = null,"
                      " prev_exit_mode = excluded.prev_exit_mode,"
                      " prev_holder_id = excluded.prev_holder_id,"
                      " acquired_at = excluded.acquired_at,"
                      " updated_at = excluded.updated_at,"
                      " request_id = excluded.request_id,"
                      " checkpoint_seq = null",
             use(work_id, "id"), use(holder_id, "holder"),
             use(number, "number"), use(expires_us, "expires"),
             use(previous_exit, "pexit"), use(previous_holder_id, "pholder"),
             use(now_us, "now"), use(request, "request")));
  }
};

struct write_renewal : kept {
  std::string work_id;
  std::string holder_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;
  long long extended_us = 0;

  write_renewal(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set expires_at = max(expires_at, :expires),"
                                " updated_at = :now"
                                " where work_id = :id and holder_id = :holder"
                                " and fencing_token = :number"
                                " and exit_mode is null and expires_at > :now"
                                " returning expires_at",
             into(extended_us), use(expires_us, "expires"), use(now_us, "now"),
             use(work_id, "id"), use(holder_id, "holder"),
             use(number, "number")));
  }
};

struct write_state : kept {
  std::string work_id;
  long long expires_us = 0;
  long long now_us = 0;
  long long sequence = 0;
  std::string state;

  write_state(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set expires_at = :expires, updated_at = :now,"
                                " checkpoint_seq = :seq, checkpoint ="
                                " nullif(cast(:state as blob), x'')"
                                " where work_id = :id",
             use(expires_us, "expires"), use(now_us, "now"),
             use(sequence, "seq"), use(state, "state"), use(work_id, "id")));
  }
};

/// Also for a checkpoint whose state is not written.
struct write_expiry : kept {
  std::string work_id;
  long long expires_us = 0;
  long long now_us = 0;
  std::string exit;

  write_expiry(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set expires_at = :expires, updated_at = :now,"
                                " exit_mode = nullif(:exit, '')"
                                " where work_id = :id",
             use(expires_us, "expires"), use(now_us, "now"), use(exit, "exit"),
             use(work_id, "id")));
  }
};

struct write_fence : kept {
  std::string work_id;
  long long number = 0;
  long long expires_us = 0;
  long long now_us = 0;

  write_fence(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "update " + table
                              + " set fencing_token = :number,"
                                " expires_at = :expires, updated_at = :now,"
                                " request_id = null, checkpoint_seq = null"
                                " where work_id = :id",
             use(number, "number"), use(expires_us, "expires"),
             use(now_us, "now"), use(work_id, "id")));
  }
};

struct delete_row : kept {
  std::string work_id;

  delete_row(soci::session& sql, const std::string& table) {
    using namespace soci;
    prepare((sql.prepare << "delete from " + table + " where work_id = :id",
             use(work_id, "id")));
  }
};

/// What says how a table's time stands to the clock of a machine that runs, as
/// in `machine_time`.
struct time_base {
  std::string run;
  long long started_us = 0;

  /// Whether the wall clock is where it was. Corrections below this do no harm.
  bool fits(const machine_time& now) const noexcept {
    constexpr long long tolerated_us = 100'000;
    return run == now.run
           && std::abs(started_us - now.started_us()) < tolerated_us;
  }
};

struct select_time_base : kept {
  std::string table;
  time_base out;

  select_time_base(soci::session& sql, const table_name& its)
    : table(its.base) {
    using namespace soci;
    prepare((sql.prepare << "select run, started_at from leasehold_clock"
                            " where lease_table = :name",
             into(out.run), into(out.started_us), use(table, "name")));
  }
};

struct plain_statement : kept {
  plain_statement(soci::session& sql, std::string_view text) {
    prepare((sql.prepare << std::string{text}));
  }
};

struct statements {
  select_row row;
  select_state state;
  next_number number;
  write_claim claim;
  write_renewal renewal;
  write_state checkpoint;
  write_expiry expiry;
  write_fence fence;
  delete_row erase;
  plain_statement begin;
  plain_statement begin_write;
  plain_statement commit;

  /// Missing in a file that no release has written to that knows it.
  std::optional<select_time_base> time;

  statements(soci::session& sql, const table_name& table)
    : row(sql, table.quoted()), state(sql, table.quoted()),
      number(sql, table.quoted_sequence()), claim(sql, table.quoted()),
      renewal(sql, table.quoted()), checkpoint(sql, table.quoted()),
      expiry(sql, table.quoted()), fence(sql, table.quoted()),
      erase(sql, table.quoted()), begin(sql, "begin"),
      begin_write(sql, "begin immediate"), commit(sql, "commit") {
    // nop
  }
};

// -- time ---------------------------------------------------------------------
//
// Times in the file are those of the wall clock, for people and for earlier
// releases. What is held is decided by the time since the machine was started,
// which nobody sets, and by when that was: see docs/adr/0031.

bool has_time_bases(soci::session& sql) {
  auto count = 0;
  sql << "select count(*) from sqlite_master where type = 'table'"
         " and name = 'leasehold_clock'",
    soci::into(count);
  return count != 0;
}

/// The wall clock was set while the machine ran: so are the times of leases.
/// Rows outside of these bounds were written by a release that goes by the wall
/// clock alone, and had the new time already, or before the last start. Other
/// records only matter to sweeps, which count in days.
void move_with_clock(soci::session& sql, const table_name& table,
                     const time_base& old, const machine_time& now) {
  constexpr long long hour_us = 3'600'000'000;
  long long step = now.started_us() - old.started_us;
  long long before = now.wall_us - step;
  auto since = step < 0 ? std::max<long long>(old.started_us, now.wall_us)
                        : old.started_us;
  auto all = step > hour_us ? 1 : 0;
  using soci::use;
  sql << "update " + table.quoted()
           + " set expires_at = expires_at + :step,"
             " acquired_at = acquired_at + :step,"
             " updated_at = updated_at + :step"
             " where updated_at > :since and updated_at <= :before"
             " and (exit_mode is null or :all)",
    use(step, "step"), use(since, "since"), use(before, "before"),
    use(all, "all");
}

/// The machine was started anew, perhaps with a clock that is behind: nothing
/// can be from the future. Who may still hold a lease keeps all of its time.
void move_out_of_the_future(soci::session& sql, const table_name& table,
                            const machine_time& now) {
  long long wall = now.wall_us;
  sql << "update " + table.quoted()
           + " set expires_at = expires_at - updated_at + :now,"
             " acquired_at = acquired_at - updated_at + :now,"
             " updated_at = :now where updated_at > :now and exit_mode is null",
    soci::use(wall, "now");
}

/// In a transaction that writes: makes the time of a table that of the wall
/// clock again.
void follow_wall_clock(soci::session& sql, const table_name& table,
                       const std::function<machine_time()>& read) {
  sql << "create table if not exists leasehold_clock ("
         " lease_table text not null collate nocase primary key,"
         " run text not null, started_at bigint not null) without rowid";
  select_time_base found{sql, table};
  auto old = found.run() ? found.out : time_base{};
  auto now = read();
  if (old.fits(now))
    return;
  if (old.run == now.run)
    move_with_clock(sql, table, old, now);
  else
    move_out_of_the_future(sql, table, now);
  std::string run{now.run};
  long long started = now.started_us();
  sql << "insert or replace into leasehold_clock values (:name, :run, :start)",
    soci::use(table.base, "name"), soci::use(run, "run"),
    soci::use(started, "start");
}

/// Makes the file, for its owner alone: SQLite would let everybody read it. The
/// files that it makes beside it get the same mode. Nothing is opened: closing
/// a file ends all locks that its process has on it. What is wrong SQLite says.
void make_private_file(std::string path) {
  constexpr auto most_links = 40;
  constexpr mode_t owner_only = S_IFREG | S_IRUSR | S_IWUSR;
  std::error_code failed;
  for (int i = 0; i < most_links && std::filesystem::is_symlink(path, failed);
       ++i)
    path = std::filesystem::path{path}.parent_path()
           / std::filesystem::read_symlink(path, failed);
  ::mknod(path.c_str(), owner_only, 0);
}

/// An open file with our settings and a time limit. Not movable: SQLite keeps
/// a pointer to it.
class connection {
public:
  connection(const sqlite_options& options, bool create,
             steady_clock::time_point end)
    : options_(options), random_(std::random_device{}()), end_(end) {
    check_file(create);
    sql_.emplace(soci::sqlite3, "db=\"" + options_.path + "\"");
    sqlite_api::sqlite3_busy_handler(handle(), on_busy, this);
    sqlite_api::sqlite3_progress_handler(handle(), 10'000, on_progress, this);
    *sql_ << "pragma synchronous = full";
    std::string mode;
    *sql_ << "pragma journal_mode", soci::into(mode);
    if (mode != "wal")
      use_wal();
  }

  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  soci::session& sql() {
    return *sql_;
  }

  void limit(steady_clock::time_point end) noexcept {
    end_ = end;
  }

  /// Whether the path still leads to the file that is open. Writing to a file
  /// that was replaced would mean two truths about who holds what.
  bool is_current() noexcept {
    int moved = 0;
    auto rc = sqlite_api::sqlite3_file_control(handle(), "main",
                                               SQLITE_FCNTL_HAS_MOVED, &moved);
    return rc == SQLITE_OK && moved == 0;
  }

  /// For after a failure: ends what may be open.
  void abandon() noexcept {
    sqlite_api::sqlite3_exec(handle(), "rollback", nullptr, nullptr, nullptr);
  }

private:
  sqlite_api::sqlite3* handle() {
    return static_cast<soci::sqlite3_session_backend*>(sql_->get_backend())
      ->conn_;
  }

  // SQLite would create a file that is not there.
  void check_file(bool create) const {
    struct stat info {};

    failure why;
    why.code = ec::store_failed;
    // A path that can never be one is a mistake of whoever wrote it.
    auto no_path = [](int error) {
      return error == ENOENT || error == ENOTDIR || error == ELOOP
             || error == ENAMETOOLONG;
    };
    auto directory = folder_of(options_.path);
    if (::stat(options_.path.c_str(), &info) == 0) {
      if (S_ISREG(info.st_mode)) {
        // Who may only read it would still make the files beside it, which the
        // owner then could not write.
        if (::access(options_.path.c_str(), W_OK) == 0
            || ::access((options_.path + "-shm").c_str(), F_OK) == 0)
          return;
        why.detail = "SQLite: no permission to write " + options_.path
                     + "; run this as its owner, user "
                     + std::to_string(info.st_uid);
        throw refused{why};
      }
      why.also = ec::config_invalid;
      why.detail = "SQLite: " + options_.path + " is not a file"
                   + (S_ISDIR(info.st_mode) ? " but a directory" : "");
    } else if (errno != ENOENT) {
      if (no_path(errno))
        why.also = ec::config_invalid;
      why.detail = "SQLite: cannot look at " + options_.path + ": "
                   + std::strerror(errno);
    } else if (::stat(directory.c_str(), &info) != 0) {
      if (no_path(errno))
        why.also = ec::config_invalid;
      why.detail
        = "SQLite: directory " + directory
          + (errno == ENOENT ? std::string{" does not exist; create it first"}
                             : std::string{": "} + std::strerror(errno));
    } else if (!create) {
      why.also = ec::schema_missing;
      why.detail = "SQLite: file " + options_.path
                   + " does not exist; run `leasehold schema apply -s "
                   + options_.display + "`";
    } else {
      make_private_file(options_.path);
      return;
    }
    throw refused{why};
  }

  // Changing the mode needs the file for itself and does not call the busy
  // handler in every case.
  void use_wal() {
    for (int count = 0;; ++count) {
      try {
        std::string mode;
        *sql_ << "pragma journal_mode = wal", soci::into(mode);
        return;
      } catch (const soci::sqlite3_soci_error& e) {
        if ((e.result() & 0xFF) == SQLITE_READONLY)
          return; // reading works without
        if ((e.result() & 0xFF) != SQLITE_BUSY || on_busy(this, count) == 0)
          throw;
      }
    }
  }

  // SQLite's own waiting is unfair: its pauses grow, so that who came last
  // wins. Short random ones treat all alike.
  static int on_busy(void* self, int) {
    auto& x = *static_cast<connection*>(self);
    if (steady_clock::now() >= x.end_)
      return 0;
    std::uniform_int_distribution<int> pause{200, 1000};
    std::this_thread::sleep_for(std::chrono::microseconds{pause(x.random_)});
    return 1;
  }

  static int on_progress(void* self) {
    return steady_clock::now() >= static_cast<connection*>(self)->end_ ? 1 : 0;
  }

  sqlite_options options_;
  std::minstd_rand random_;
  steady_clock::time_point end_;
  std::optional<soci::session> sql_;
};

outcome answer(ec code, std::int64_t now, std::int64_t number,
               std::int64_t expires) {
  outcome result;
  result.code = code;
  result.now_us = now;
  result.number = number;
  result.expires_us = expires;
  return result;
}

std::size_t state_size(const operation& op) {
  return op.state ? op.state->size() : 0;
}

class sqlite_store : public backend::store {
public:
  explicit sqlite_store(const sqlite_options& options)
    : options_(options), has_own_clock_(is_system_store_clock(options.clock)) {
    // nop
  }

  ~sqlite_store() override {
    close();
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    end_ = steady_clock::now() + options_.timeout;
    std::vector<outcome> results;
    results.reserve(ops.size());
    std::vector<std::size_t> chunk;
    std::size_t bytes = 0;
    auto flush = [&] {
      if (!chunk.empty())
        run(ops, chunk, results);
      chunk.clear();
      bytes = 0;
    };
    for (std::size_t i = 0; i < ops.size(); ++i) {
      results.push_back(check(ops[i], options_.max_state_bytes));
      if (!results[i].ok())
        continue;
      auto size = state_size(ops[i]);
      if (chunk.size() == max_rows || bytes + size > max_bytes)
        flush();
      chunk.push_back(i);
      bytes += size;
    }
    flush();
    return results;
  }

  listing list(const list_query& query) override;

  sweep_result sweep(const sweep_query& query) override;

private:
  void read_rows(const list_query& query, listing& result);

  void open() {
    if (connection_ && !connection_->is_current())
      close();
    if (!connection_)
      connection_.emplace(options_, false, end_);
    connection_->limit(end_);
    if (!statements_)
      statements_.emplace(connection_->sql(), options_.table);
    if (has_own_clock_ && !is_in_time())
      follow_clock();
  }

  /// Whether the wall clock is where it was when this session last looked. Asks
  /// the file only if not.
  bool is_in_time() {
    auto now = options_.machine();
    return now.run.empty() || last_base_.fits(now);
  }

  /// Nothing depends on it: where it fails, time goes on as it did.
  void follow_clock() noexcept {
    constexpr std::chrono::minutes pause{1};
    try {
      auto now = steady_clock::now();
      if (look_at_clock() || now < follows_again_)
        return;
      follows_again_ = now + pause;
      // Others wait for the lock, and this call has something else to do.
      connection_->limit(now + (end_ - now) / 2);
      auto& sql = connection_->sql();
      sql << "begin immediate";
      follow_wall_clock(sql, options_.table, options_.machine);
      sql << "commit";
      look_at_clock();
      follows_again_ = {};
    } catch (const std::exception&) {
      connection_->abandon();
    }
    connection_->limit(end_);
  }

  /// Returns whether there is nothing to be done.
  bool look_at_clock() {
    auto& time = statements_->time;
    if (!time && has_time_bases(connection_->sql()))
      time.emplace(connection_->sql(), options_.table);
    if (!time || !time->run())
      return false;
    last_base_ = time->out;
    return last_base_.fits(options_.machine());
  }

  /// The time of the table, in a transaction.
  std::int64_t time() {
    if (!has_own_clock_)
      return options_.clock();
    auto now = options_.machine();
    auto& base = statements_->time;
    // Another machine, or one that was started anew: see follow_clock.
    if (now.run.empty() || !base || !base->run() || base->out.run != now.run)
      return now.wall_us;
    return base->out.started_us + now.running_us;
  }

  void close() noexcept {
    // A statement that outlives its session refers to freed memory.
    statements_.reset();
    last_base_ = {};
    if (connection_)
      connection_->abandon();
    connection_.reset();
  }

  /// Runs `body` on an open connection; whatever it throws becomes a failure,
  /// and the next call opens the file anew.
  template <class Body>
  failure guarded(Body body) {
    phase_ = phase::before_commit;
    no_room_ = false;
    failure result;
    if (steady_clock::now() >= end_) {
      result.code = ec::unavailable;
      result.detail = "SQLite: no time left for this operation";
      return result;
    }
    try {
      open();
      body();
      return result;
    } catch (const refused& e) {
      result = e.why;
    } catch (const std::exception& e) {
      result = to_failure(e, phase_, options_);
      no_room_ = found_no_room(e);
    }
    close();
    return result;
  }

  void commit() {
    phase_ = phase::commit;
    statements_->commit.run();
  }

  void run(std::span<const operation> ops, std::span<const std::size_t> chunk,
           std::vector<outcome>& results) {
    if (chunk.empty())
      return;
    auto why = guarded([&] {
      if (only_reads(ops, chunk, results))
        return;
      statements_->begin_write.run();
      // After the lock is there: whoever had it before us is in the past.
      auto now = time();
      for (auto i : chunk)
        results[i] = apply(ops[i], now);
      commit();
    });
    if (why.ok())
      return;
    // Whoever stores too much must not take the others with it.
    auto largest = std::max_element(
      chunk.begin(), chunk.end(), [&](std::size_t lhs, std::size_t rhs) {
        return state_size(ops[lhs]) < state_size(ops[rhs]);
      });
    if (no_room_ && chunk.size() > 1 && state_size(ops[*largest]) > 0) {
      auto before = static_cast<std::size_t>(largest - chunk.begin());
      run(ops, chunk.first(before), results);
      run(ops, chunk.subspan(before, 1), results);
      run(ops, chunk.subspan(before + 1), results);
      return;
    }
    for (auto i : chunk) {
      results[i] = {};
      results[i].code = why.code;
      results[i].also = why.also;
      results[i].detail = why.detail;
    }
  }

  /// Tries to answer without taking the write lock: reads, and claims that
  /// are refused or were granted before. Returns false if it cannot.
  bool only_reads(std::span<const operation> ops,
                  std::span<const std::size_t> chunk,
                  std::vector<outcome>& results) {
    for (auto i : chunk)
      if (ops[i].kind != op_kind::acquire && ops[i].kind != op_kind::read)
        return false;
    statements_->begin.run();
    // SQLite fixes what a transaction sees at its first statement; a time
    // from before that would make a lapsed lease look held for a moment,
    // which is harmless, and never the other way round.
    auto now = time();
    auto complete = true;
    for (auto i : chunk) {
      if (ops[i].kind == op_kind::read) {
        results[i] = read(ops[i], now);
        continue;
      }
      auto found = refusal(ops[i], now);
      if (!found) {
        complete = false;
        break;
      }
      results[i] = std::move(*found);
    }
    statements_->commit.run();
    return complete;
  }

  const fields* find(const std::string& work_id) {
    auto& stmt = statements_->row;
    stmt.work_id = work_id;
    if (!stmt.run())
      return nullptr;
    stmt.out.expires_us = within_calendar(stmt.out.expires_us);
    return &stmt.out;
  }

  const fields* find_matching(const operation& op) {
    auto row = find(op.work_id);
    return row != nullptr && row->number == op.number
               && row->holder_id == op.holder_id
             ? row
             : nullptr;
  }

  prior prior_of(const std::string& work_id, const fields& row) {
    prior result;
    result.exit = exit_mode_from_store(row.previous_exit);
    result.holder_id = row.previous_holder_id;
    result.state = state_of(work_id);
    return result;
  }

  std::optional<std::string> state_of(const std::string& work_id) {
    auto& stmt = statements_->state;
    stmt.work_id = work_id;
    if (!stmt.run())
      return std::nullopt;
    return std::exchange(stmt.state, {});
  }

  /// The answer to an acquire that changes nothing, or nothing if it is a
  /// claim.
  std::optional<outcome> refusal(const operation& op, std::int64_t now) {
    auto row = find(op.work_id);
    if (row == nullptr || row->released())
      return std::nullopt;
    if (row->missing != "expires_at" && row->expires_us < now)
      return std::nullopt;
    if (!row->missing.empty()) {
      auto why
        = incomplete_record("SQLite", options_.table, op.work_id, row->missing);
      outcome result;
      result.code = why.code;
      result.detail = std::move(why.detail);
      return result;
    }
    if (op.request != 0 && row->request == op.request
        && row->holder_id == op.holder_id) {
      auto result = answer(ec::none, now, row->number, row->expires_us);
      result.previous = prior_of(op.work_id, *row);
      return result;
    }
    auto result = answer(ec::lease_held, now, row->number, row->expires_us);
    result.holder_id = row->holder_id;
    return result;
  }

  outcome acquire(const operation& op, std::int64_t now) {
    if (auto result = refusal(op, now))
      return std::move(*result);
    auto number = draw_number();
    if (number == 0)
      return exhausted();
    outcome result;
    if (auto row = find(op.work_id)) {
      result.previous.exit = row->released() ? exit_mode_from_store(row->exit)
                                             : exit_mode::expired;
      result.previous.holder_id = row->holder_id;
      result.previous.state = state_of(op.work_id);
      result.free_since_us = row->expires_us;
    }
    auto& stmt = statements_->claim;
    stmt.work_id = op.work_id;
    stmt.holder_id = op.holder_id;
    stmt.number = number;
    stmt.expires_us = now + op.ttl.count();
    stmt.now_us = now;
    stmt.request = op.request;
    stmt.previous_exit = to_string(result.previous.exit);
    stmt.previous_holder_id = result.previous.holder_id;
    stmt.run();
    result.number = stmt.number;
    result.now_us = now;
    result.expires_us = stmt.expires_us;
    return result;
  }

  /// Draws the next number; 0 if there is none left.
  long long draw_number() {
    auto& stmt = statements_->number;
    if (stmt.run())
      return stmt.number;
    auto rows = 0;
    connection_->sql() << "select count(*) from "
                            + options_.table.quoted_sequence(),
      soci::into(rows);
    if (rows != 0)
      return 0;
    failure why;
    why.code = ec::store_failed;
    why.also = ec::schema_missing;
    why.detail = "SQLite: table " + options_.table.quoted_sequence()
                 + " is empty; run `leasehold schema apply -s "
                 + options_.display + "`";
    throw refused{why};
  }

  /// Others in the same batch need no number, and go on.
  outcome exhausted() const {
    outcome result;
    result.code = ec::store_failed;
    result.detail = "SQLite: token space exhausted: table "
                    + options_.table.plain() + " has given out "
                    + std::to_string(largest_number)
                    + ", the largest number there is; choose another table "
                      "with `table:`, or with ?table= in the URL";
    return result;
  }

  outcome read(const operation& op, std::int64_t now) {
    auto row = find_matching(op);
    if (row == nullptr)
      return answer(ec::fenced, now, 0, 0);
    auto result = answer(ec::none, now, row->number, row->expires_us);
    result.previous = prior_of(op.work_id, *row);
    return result;
  }

  outcome checkpoint(const operation& op, std::int64_t now) {
    auto row = find_matching(op);
    if (row == nullptr)
      return answer(ec::fenced, now, 0, 0);
    if (row->released())
      return answer(ec::lease_expired, now, row->number, row->expires_us);
    auto expires
      = std::max<std::int64_t>(row->expires_us, now + op.ttl.count());
    if (op.sequence == 0 || op.sequence > row->sequence) {
      auto& stmt = statements_->checkpoint;
      stmt.work_id = op.work_id;
      stmt.expires_us = expires;
      stmt.now_us = now;
      stmt.sequence = std::max<long long>(row->sequence, op.sequence);
      stmt.state = op.state.value_or(std::string{});
      stmt.run();
      stmt.state = std::string{};
    } else {
      write(op, expires, now, {});
    }
    return answer(ec::none, now, op.number, expires);
  }

  outcome renew(const operation& op, std::int64_t now) {
    auto& stmt = statements_->renewal;
    stmt.work_id = op.work_id;
    stmt.holder_id = op.holder_id;
    stmt.number = op.number;
    stmt.now_us = now;
    stmt.expires_us = now + op.ttl.count();
    if (stmt.run())
      return answer(ec::none, now, op.number, stmt.extended_us);
    auto row = find_matching(op);
    if (row == nullptr)
      return answer(ec::fenced, now, 0, 0);
    return answer(ec::lease_expired, now, row->number, row->expires_us);
  }

  outcome release(const operation& op, std::int64_t now) {
    auto row = find_matching(op);
    if (row == nullptr)
      return answer(ec::fenced, now, 0, 0);
    if (op.repeat && row->exit == to_string(op.exit))
      return answer(ec::none, now, row->number, row->expires_us);
    if (row->released() || row->expires_us <= now)
      return answer(ec::lease_expired, now, row->number, row->expires_us);
    auto expires = now - 1000;
    write(op, expires, now, to_string(op.exit));
    return answer(ec::none, now, op.number, expires);
  }

  outcome forget(const operation& op, std::int64_t now) {
    auto row = find_matching(op);
    if (row == nullptr)
      return answer(ec::fenced, now, 0, 0);
    auto result = answer(ec::none, now, row->number, row->expires_us);
    statements_->erase.work_id = op.work_id;
    statements_->erase.run();
    return result;
  }

  outcome fence(const operation& op, std::int64_t now) {
    auto row = find_matching(op);
    if (row == nullptr)
      return answer(ec::fenced, now, 0, 0);
    if (row->released())
      return answer(ec::lease_expired, now, row->number, row->expires_us);
    auto number = draw_number();
    if (number == 0)
      return exhausted();
    auto& stmt = statements_->fence;
    stmt.work_id = op.work_id;
    stmt.number = number;
    stmt.expires_us = std::min<std::int64_t>(row->expires_us,
                                             now + reach_of_fence(op).count());
    stmt.now_us = now;
    stmt.run();
    return answer(ec::none, now, op.number, stmt.expires_us);
  }

  void write(const operation& op, std::int64_t expires, std::int64_t now,
             std::string exit) {
    auto& stmt = statements_->expiry;
    stmt.work_id = op.work_id;
    stmt.expires_us = expires;
    stmt.now_us = now;
    stmt.exit = std::move(exit);
    stmt.run();
  }

  outcome apply(const operation& op, std::int64_t now) {
    switch (op.kind) {
      case op_kind::acquire:
        return acquire(op, now);
      case op_kind::read:
        return read(op, now);
      case op_kind::checkpoint:
        return checkpoint(op, now);
      case op_kind::renew:
        return renew(op, now);
      case op_kind::release:
        return release(op, now);
      case op_kind::fence:
        return fence(op, now);
      default:
        return forget(op, now);
    }
  }

  sqlite_options options_;
  const bool has_own_clock_;
  std::optional<connection> connection_;
  std::optional<statements> statements_;

  // What the clock was like when this session last looked, and when it may look
  // again after it failed.
  time_base last_base_;
  steady_clock::time_point follows_again_;

  // Of the call that is under way.
  steady_clock::time_point end_;
  phase phase_ = phase::before_commit;
  bool no_room_ = false;
};

void sqlite_store::read_rows(const list_query& query, listing& result) {
  using namespace soci;
  auto start = query.work_id.empty() ? query.prefix : query.work_id;
  auto exclusive = !query.after.empty() && query.after >= start;
  auto from = exclusive ? query.after : start;
  backend::row next;
  long long number = 0;
  long long expires = 0;
  long long acquired = 0;
  long long updated = 0;
  long long size = 0;
  std::string exit;
  std::string previous_exit;
  std::string state;
  auto text
    = "select work_id, coalesce(holder_id, ''), coalesce(fencing_token, 0),"
      " coalesce(expires_at, 0), coalesce(acquired_at, 0),"
      " coalesce(updated_at, 0), coalesce(exit_mode, ''),"
      " coalesce(prev_exit_mode, 'none'), coalesce(prev_holder_id, ''),"
      " coalesce(length(checkpoint), 0), "
      + std::string{query.with_state ? "coalesce(checkpoint, x'')" : "x''"}
      + " from " + options_.table.quoted() + " where work_id "
      + (exclusive ? ">" : ">=") + " :start order by work_id";
  result.now_us = time();
  statement stmt = (connection_->sql().prepare << text, into(next.work_id),
                    into(next.holder_id), into(number), into(expires),
                    into(acquired), into(updated), into(exit),
                    into(previous_exit), into(next.previous_holder_id),
                    into(size), into(state), use(from, "start"));
  for (auto more = stmt.execute(true); more; more = stmt.fetch()) {
    auto selected = query.work_id.empty()
                      ? next.work_id.starts_with(query.prefix)
                      : next.work_id == query.work_id;
    if (!selected || (query.limit != 0 && result.rows.size() == query.limit))
      break;
    auto& row = result.rows.emplace_back(next);
    row.number = number;
    row.expires_us = within_calendar(expires);
    row.acquired_us = within_calendar(acquired);
    row.updated_us = within_calendar(updated);
    if (!exit.empty())
      row.exit = exit_mode_from_store(exit);
    row.previous_exit = exit_mode_from_store(previous_exit);
    if (size > 0) {
      row.state_bytes = static_cast<std::uint64_t>(size);
      if (query.with_state)
        row.state = state;
    }
  }
}

listing sqlite_store::list(const list_query& query) {
  end_ = steady_clock::now() + options_.timeout;
  listing result;
  auto why = guarded([&] {
    // The times of rows are those of the clock that the same moment has.
    statements_->begin.run();
    read_rows(query, result);
    statements_->commit.run();
  });
  if (!why.ok()) {
    result = {};
    result.code = why.code;
    result.also = why.also;
    result.detail = why.detail;
  }
  return result;
}

sweep_result sqlite_store::sweep(const sweep_query& query) {
  constexpr long long page = 1000;
  end_ = steady_clock::now() + options_.timeout;
  sweep_result result;
  std::string cursor;
  for (auto more = true; more;) {
    std::uint64_t deleted = 0;
    auto why = guarded([&] {
      using namespace soci;
      statements_->begin_write.run();
      long long before = time();
      long long oldest = before - query.retention.count();
      long long expired = query.include_expired ? 1 : 0;
      auto limit = page;
      std::string work_id;
      auto& table = options_.table;
      statement stmt
        = (connection_->sql().prepare
             << "delete from " + table.quoted()
                  + " where work_id in (select work_id from " + table.quoted()
                  + " where work_id > :cursor and updated_at < :oldest"
                    " and (exit_mode = 'retired' or (:expired <> 0 and"
                    " exit_mode is null and expires_at < :now))"
                    " order by work_id limit :n) returning work_id",
           into(work_id), use(cursor, "cursor"), use(oldest, "oldest"),
           use(expired, "expired"), use(before, "now"), use(limit, "n"));
      auto highest = cursor;
      for (auto found = stmt.execute(true); found; found = stmt.fetch()) {
        highest = std::max(highest, work_id);
        ++deleted;
      }
      commit();
      cursor = highest;
    });
    if (!why.ok()) {
      result.code = why.code;
      result.also = why.also;
      result.detail = why.detail;
      return result;
    }
    result.deleted += deleted;
    more = deleted == static_cast<std::uint64_t>(page);
  }
  return result;
}

// ---------------------------------------------------------------------------

/// What would let numbers go back: a counter that is behind the rows.
void check_numbers(connection& conn, const sqlite_options& options,
                   std::vector<std::string>& problems) {
  long long last = 0;
  long long highest = 0;
  auto counter = options.table.quoted_sequence();
  conn.sql() << "select coalesce((select last_number from " + counter
                  + " where id = 1), -1), (select coalesce(max(fencing_token),"
                    " 0) from "
                  + options.table.quoted() + ")",
    soci::into(last), soci::into(highest);
  if (last < highest)
    problems.push_back("table " + counter.substr(1, counter.size() - 2)
                       + " is behind the numbers of table "
                       + options.table.plain() + ", " + std::to_string(highest)
                       + " is taken; run `leasehold schema apply -s "
                       + options.display + "`");
}

failure check_on(connection& conn, const sqlite_options& options) {
  std::vector<std::string> problems;
  auto foreign = false;
  auto look = [&](const std::string& quoted,
                  std::span<const std::string_view> columns) {
    std::map<std::string, std::string> found;
    auto name = quoted.substr(1, quoted.size() - 2);
    std::string column;
    std::string type;
    soci::statement stmt
      = (conn.sql().prepare
           << "select name, lower(type) from pragma_table_info(:table)",
         soci::into(column), soci::into(type), soci::use(name, "table"));
    for (auto more = stmt.execute(true); more; more = stmt.fetch())
      found.emplace(column, type);
    if (found.empty()) {
      problems.push_back("table " + name + " does not exist");
      return;
    }
    if (std::any_of(columns.begin(), columns.end(), [&](auto wanted) {
          auto key = wanted.substr(0, wanted.find(' '));
          return is_key_column(key) && !found.contains(std::string{key});
        }))
      foreign = true;
    for (auto wanted : columns) {
      auto blank = wanted.find(' ');
      auto pos = found.find(std::string{wanted.substr(0, blank)});
      auto label
        = "table " + name + ": column " + std::string{wanted.substr(0, blank)};
      if (pos == found.end())
        problems.push_back(label + " is missing");
      else if (pos->second != wanted.substr(blank + 1))
        problems.push_back(label + " is " + pos->second + " instead of "
                           + std::string{wanted.substr(blank + 1)});
    }
  };
  constexpr std::array<std::string_view, 12> lease_columns{
    "work_id text",        "holder_id text",        "fencing_token bigint",
    "expires_at bigint",   "exit_mode text",        "prev_exit_mode text",
    "prev_holder_id text", "acquired_at bigint",    "updated_at bigint",
    "request_id bigint",   "checkpoint_seq bigint", "checkpoint blob"};
  constexpr std::array<std::string_view, 2> counter_columns{
    "id bigint", "last_number bigint"};
  look(options.table.quoted(), lease_columns);
  look(options.table.quoted_sequence(), counter_columns);
  if (problems.empty())
    check_numbers(conn, options, problems);
  failure result;
  if (problems.empty())
    return result;
  result.code = ec::store_failed;
  if (foreign) {
    result.also = ec::not_a_store;
    result.detail = foreign_table(options.table);
    return result;
  }
  result.also = ec::schema_missing;
  for (auto& line : problems)
    result.detail += (result.detail.empty() ? "" : "\n") + line;
  return result;
}

template <class Body>
failure with_connection(const sqlite_options& options, bool create,
                        duration timeout, Body body) {
  try {
    connection conn{options, create, steady_clock::now() + timeout};
    return body(conn);
  } catch (const refused& e) {
    return e.why;
  } catch (const std::exception& e) {
    return to_failure(e, phase::before_commit, options);
  }
}

} // namespace

backend::store_ptr make_sqlite_store(const sqlite_options& options) {
  return std::make_unique<sqlite_store>(options);
}

failure check_sqlite_schema(const sqlite_options& options) {
  return with_connection(
    options, false, options.timeout,
    [&](connection& conn) { return check_on(conn, options); });
}

failure apply_sqlite_schema(const sqlite_options& options) {
  auto patient = std::max<duration>(options.timeout, std::chrono::seconds{30});
  return with_connection(options, true, patient, [&](connection& conn) {
    if (auto found = check_on(conn, options);
        found.ok() || found.also != ec::schema_missing)
      return found;
    conn.sql() << "begin immediate";
    for (auto& stmt : schema_statements(sqlite_schema, options.table))
      conn.sql() << stmt;
    // Numbers go on behind those of the rows.
    conn.sql() << "update " + options.table.quoted_sequence()
                    + " set last_number = max(last_number, (select"
                      " coalesce(max(fencing_token), 0) from "
                    + options.table.quoted() + "))";
    if (is_system_store_clock(options.clock))
      follow_wall_clock(conn.sql(), options.table, options.machine);
    conn.sql() << "commit";
    return beyond_repair(check_on(conn, options), options.table);
  });
}

// -- for other tables in such files -------------------------------------------

class sqlite_file::impl {
public:
  explicit impl(const sqlite_options& options) : options_(options) {
    // nop
  }

  ~impl() {
    close();
  }

  failure run(bool writes, limit_clock::time_point end,
              const std::function<void(soci::session&)>& body, bool create) {
    auto at = phase::before_commit;
    failure why;
    try {
      if (connection_ && !connection_->is_current())
        close();
      if (!connection_)
        connection_.emplace(options_, create, end);
      connection_->limit(end);
      auto& sql = connection_->sql();
      sql << (writes ? "begin immediate" : "begin");
      body(sql);
      at = phase::commit;
      sql << "commit";
      return why;
    } catch (const refused& e) {
      why = e.why;
    } catch (const std::exception& e) {
      why = to_failure(e, at, options_);
    }
    close();
    return why;
  }

private:
  void close() noexcept {
    if (connection_)
      connection_->abandon();
    connection_.reset();
  }

  const sqlite_options options_;
  std::optional<connection> connection_;
};

sqlite_file::sqlite_file(const sqlite_options& options)
  : impl_(std::make_unique<impl>(options)) {
  // nop
}

sqlite_file::~sqlite_file() = default;

failure sqlite_file::run(bool writes, limit_clock::time_point end,
                         const std::function<void(soci::session&)>& body,
                         bool create) {
  return impl_->run(writes, end, body, create);
}

} // namespace leasehold::internal
