// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sqlite/sqlite_connection.hpp"

#include "leasehold/backend/history_text.hpp"
#include "leasehold/sql/sqlite_file.hpp"
#include "leasehold/sql/sqlite_mount.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <string_view>
#include <thread>
#include <utility>

namespace leasehold::internal {

namespace {

std::string_view last_part(std::string_view text) {
  // SOCI starts its messages with the name of its function, which is removed.
  constexpr std::string_view separator = "::";
  if (auto pos = text.find(separator); pos != std::string_view::npos)
    if (auto end = text.find(": ", pos); end != std::string_view::npos)
      text = text.substr(end + 2);
  return text.substr(0, text.find('\n'));
}

backend::failure classify(int code, std::string_view message, bool in_commit,
                          const sqlite_options& options) {
  backend::failure result{ec::store_failed, ec::none, {}};
  result.detail = "SQLite: " + std::string{last_part(message)} + " (code "
                  + std::to_string(code) + ", " + options.path + ")";
  switch (code & 0xFF) {
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
    case SQLITE_PROTOCOL: // it has lost the race for a lock many times
    case SQLITE_SCHEMA:   // others keep changing tables
    case SQLITE_FULL:
      result.code = ec::unavailable;
      return result;
    case SQLITE_INTERRUPT:
    case SQLITE_NOMEM:
      // Both errors can also hit a commit that has already written everything.
      result.code = in_commit ? ec::unknown_outcome : ec::unavailable;
      return result;
    case SQLITE_IOERR:
      // A commit that failed may still be found complete when the file is
      // opened again.
      result.code = in_commit ? ec::unknown_outcome : ec::store_failed;
      result.also = ec::unavailable;
      result.detail += "; check the disk and its free space";
      return result;
    case SQLITE_TOOBIG:
      result.code = ec::state_too_large;
      return result;
    case SQLITE_READONLY:
      result.detail
        += code == SQLITE_READONLY_DBMOVED
             ? "; the file was moved or deleted while in use"
             : "; leasehold must be able to write the file and its directory";
      return result;
    case SQLITE_CANTOPEN:
      // SQLite creates -wal and -shm files even if the database exists.
      if (auto directory = directory_of(options.path);
          ::faccessat(AT_FDCWD, directory.c_str(), W_OK | X_OK, AT_EACCESS)
          != 0)
        result.detail = "SQLite: cannot open " + options.path
                        + ", because no file can be created in directory "
                        + directory + ": " + std::strerror(errno)
                        + "; let user " + std::to_string(::geteuid())
                        + " write there, or name another directory in the URL";
      return result;
    case SQLITE_NOTADB:
      result.also = ec::not_a_store;
      result.detail += "; check the path, or choose a new file name";
      return result;
    case SQLITE_CORRUPT:
      result.also = ec::not_a_store;
      result.detail += "; the file is damaged: stop all processes that use it, "
                       "then restore a backup, or remove it and run "
                       + apply_command(options.display)
                       + " (which loses all progress)";
      return result;
    default:
      if (message.contains("no such column")
          || message.contains("has no column")) {
        if (names_later_column(message))
          return outdated_table(options);
        result.also = ec::not_a_store;
        result.detail += "; " + foreign_table(options.table);
      } else if (message.contains("no such table")) {
        result.also = ec::schema_missing;
        result.detail += "; run " + apply_command(options.display)
                         + " for table " + options.table.plain();
      }
      return result;
  }
}

/// Implements the SQL function first_lines(TEXT, COUNT), for which SQLite has
/// nothing built in.
void first_lines_in_sql(sqlite_api::sqlite3_context* call, int,
                        sqlite_api::sqlite3_value** args) {
  using namespace sqlite_api;
  auto* text = static_cast<const char*>(sqlite3_value_blob(args[0]));
  auto size = static_cast<std::size_t>(sqlite3_value_bytes(args[0]));
  auto kept = first_lines({text, size},
                          static_cast<std::size_t>(sqlite3_value_int(args[1])));
  // NOLINTNEXTLINE(performance-no-int-to-ptr): SQLITE_TRANSIENT
  auto* copy = reinterpret_cast<void (*)(void*)>(-1);
  sqlite3_result_text(call, kept.data(), static_cast<int>(kept.size()), copy);
}

} // namespace

backend::failure explain_fault(const std::exception& e,
                               const sqlite_options& options, bool in_commit) {
  if (auto* ours = dynamic_cast<const session_error*>(&e);
      ours != nullptr && ours->code == ec::store_failed)
    return {ours->code, ours->also, std::string{"SQLite: "} + ours->what()};
  if (auto known = dynamic_cast<const soci::sqlite3_soci_error*>(&e))
    return classify(known->result(), known->get_error_message(), in_commit,
                    options);
  // Unlike what(), get_error_message() omits the bound values.
  auto other = dynamic_cast<const soci::soci_error*>(&e);
  auto message = other != nullptr ? other->get_error_message() : e.what();
  return {ec::store_failed, ec::none,
          "SQLite: " + std::string{last_part(message)}};
}

bool is_out_of_space(const std::exception& e) {
  auto known = dynamic_cast<const soci::sqlite3_soci_error*>(&e);
  return known != nullptr
         && (known->result() == SQLITE_FULL
             || known->result() == SQLITE_TOOBIG);
}

sqlite_connection::sqlite_connection(const sqlite_options& options, bool create,
                                     limit_clock::time_point end)
  : random_(std::random_device{}()), end_(end) {
  // The file system may have been mounted since the URL was read.
  if (!options.has_single_mount)
    refuse_shared_mount(options.path);
  prepare_sqlite_file(options.path, create, options.display);
  // Passes the plain path instead of db="PATH", unless the path contains "=".
  // SOCI's parser of KEY=VALUE loops for ever if one of its allocations fails.
  auto& path = options.path;
  sql_.emplace(soci::sqlite3,
               !path.contains('=') ? path : "db=\"" + path + "\"");
  sqlite_api::sqlite3_busy_handler(handle(), on_busy, this);
  sqlite_api::sqlite3_progress_handler(handle(), 10'000, on_progress, this);
  sqlite_api::sqlite3_create_function(handle(), "first_lines", 2, SQLITE_UTF8,
                                      nullptr, first_lines_in_sql, nullptr,
                                      nullptr);
  *sql_ << "pragma synchronous = full";
  // The CHECK constraint on an exit mode builds a temporary table each time. If
  // that table may go to a file, SQLite first allocates 20 pages, which costs
  // more than the whole acquire.
  *sql_ << "pragma temp_store = memory";
  std::string mode;
  *sql_ << "pragma journal_mode", soci::into(mode);
  if (mode != "wal")
    use_wal();
}

bool sqlite_connection::is_current() noexcept {
  int moved = 0;
  auto rc = sqlite_api::sqlite3_file_control(handle(), "main",
                                             SQLITE_FCNTL_HAS_MOVED, &moved);
  return rc == SQLITE_OK && moved == 0;
}

bool sqlite_connection::try_begin_write(
  limit_clock::time_point until) noexcept {
  auto end = std::exchange(end_, until);
  auto rc = sqlite_api::sqlite3_exec(handle(), "begin immediate", nullptr,
                                     nullptr, nullptr);
  end_ = end;
  return rc == SQLITE_OK;
}

void sqlite_connection::roll_back() noexcept {
  sqlite_api::sqlite3_exec(handle(), "rollback", nullptr, nullptr, nullptr);
}

sqlite_api::sqlite3* sqlite_connection::handle() {
  return static_cast<soci::sqlite3_session_backend*>(sql_->get_backend())
    ->conn_;
}

// Changing the journal mode needs an exclusive lock, and does not always call
// the busy handler.
void sqlite_connection::use_wal() {
  for (int count = 0;; ++count) {
    try {
      std::string mode;
      *sql_ << "pragma journal_mode = wal", soci::into(mode);
      return;
    } catch (const soci::sqlite3_soci_error& e) {
      if ((e.result() & 0xFF) == SQLITE_READONLY)
        return; // a reader does not need WAL
      if ((e.result() & 0xFF) != SQLITE_BUSY || on_busy(this, count) == 0)
        throw;
    }
  }
}

// SQLite's own backoff is unfair: its pauses grow, so the latest waiter wins.
// Short random pauses treat all alike.
int sqlite_connection::on_busy(void* self, int count) {
  using namespace std::chrono_literals;
  auto& x = *static_cast<sqlite_connection*>(self);
  if (limit_clock::now() >= x.end_)
    return 0;
  if (count == 0)
    x.lateness_ = {};
  std::uniform_int_distribution<int> pause{200, 1000};
  // Pauses that end late show that the processors are busy, and make the next
  // ones longer. Otherwise hundreds of waiters starve the one with the lock.
  auto stretch = std::clamp<std::int64_t>(x.lateness_ / 50us - 4, 1, 200);
  auto planned
    = std::min(limit_clock::now() + stretch * pause(x.random_) * 1us, x.end_);
  std::this_thread::sleep_until(planned);
  x.lateness_ += (limit_clock::now() - planned - x.lateness_) / 8;
  return 1;
}

int sqlite_connection::on_progress(void* self) {
  return limit_clock::now() >= static_cast<sqlite_connection*>(self)->end_ ? 1
                                                                           : 0;
}

} // namespace leasehold::internal
