// SPDX-License-Identifier: Apache-2.0
// What can go wrong with a file.
#include "leasehold/backend/open.hpp"
#include "leasehold/backend/soci_store.hpp"
#include "leasehold/sqlite/sqlite_store.hpp"

#include "support/temporary_folder.hpp"
#include "support/times.hpp"

#include <boost/test/unit_test.hpp>
#include <linux/magic.h>
#include <sched.h>
#include <soci/soci.h>
#include <soci/sqlite3/soci-sqlite3.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

/// The type of file system that a folder "on-shared" seems to be on; 0 for its
/// own.
std::atomic<std::uint32_t> type_of_shared{0};

} // namespace

// Replaces the C library's function.
extern "C" int statfs(const char* path, struct statfs* disk) noexcept {
  auto result = static_cast<int>(syscall(SYS_statfs, path, disk));
  if (result == 0 && type_of_shared != 0
      && std::filesystem::canonical(path).string().contains("/on-shared"))
    disk->f_type = type_of_shared;
  return result;
}

namespace {

struct fixture {
  store_source source(const std::string& name = "leases.db",
                      duration timeout = 5s) {
    store_options options;
    options.timeout = timeout;
    auto result
      = store_source::parse("sqlite://" + folder.path() + "/" + name, options);
    if (auto why = std::get_if<failure>(&result))
      BOOST_FAIL(why->detail);
    return std::get<store_source>(std::move(result));
  }

  std::string path(const std::string& name = "leases.db") {
    return folder.path() + "/" + name;
  }

  outcome acquire(store& st, const std::string& work_id,
                  const std::string& holder = "ann") {
    auto op = operation::acquire(work_id, holder, 60s);
    auto result = st.execute({&op, 1}).front();
    if (!result.detail.empty())
      BOOST_TEST_MESSAGE(result.detail);
    return result;
  }

  /// Another user of the file, past the code under test.
  soci::session other(const char* name = "leases.db") {
    return soci::session{soci::sqlite3, "db=" + path(name)};
  }

  test::temporary_folder folder;
};

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

struct shared_folder : fixture {
  shared_folder() {
    std::filesystem::create_directory(path("on-shared"));
  }

  ~shared_folder() {
    type_of_shared = 0;
  }

  static failure refusal_of(const std::string& url) {
    auto got = store_source::parse(url);
    BOOST_TEST_REQUIRE(std::holds_alternative<failure>(got), url);
    return std::get<failure>(got);
  }

  static void check_refusal(const failure& why) {
    BOOST_TEST(has(why.detail, "network file system"), why.detail);
    BOOST_TEST(has(why.detail, "single-mount=on"), why.detail);
  }

  static store_source own_function(const std::string& file,
                                   std::string_view parameters) {
    return soci_source(
      [file](soci::session& sql) { sql.open(soci::sqlite3, file); }, {},
      parameters);
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(sqlite_fault_suite, fixture)

// contract 571
BOOST_FIXTURE_TEST_CASE(a_file_on_a_shared_file_system_is_refused,
                        shared_folder) {
  std::ofstream{path("on-shared/old.db")};
  std::filesystem::create_symlink("on-shared/old.db", path("to-old.db"));
  std::filesystem::create_symlink("on-shared/new.db", path("to-new.db"));
  std::filesystem::create_symlink("on-shared", path("to-folder"));
  constexpr std::uint32_t lustre = 0x0BD00BD0;
  constexpr std::uint32_t gpfs = 0x47504653;
  for (auto type : std::to_array<std::uint32_t>(
         {NFS_SUPER_MAGIC, CIFS_SUPER_MAGIC, CEPH_SUPER_MAGIC, FUSE_SUPER_MAGIC,
          V9FS_MAGIC, lustre, gpfs})) {
    type_of_shared = type;
    for (const auto* start :
         {"sqlite://", "soci:sqlite3://", "soci:sqlite3://db=",
          "soci:sqlite3://db=file:", "soci:sqlite3://file://localhost"})
      for (const auto* name : {"on-shared/new.db", "on-shared/old.db",
                               "to-new.db", "to-old.db", "to-folder/new.db"})
        check_refusal(refusal_of(start + path(name)));
  }
  check_refusal(refusal_of("sqlite://" + path("to-new.db?layout=locks")));
  check_refusal(
    refusal_of("soci:sqlite3://db=file:" + path("on%2Dshared/x?vfs=/a/b")));
  BOOST_TEST(!std::filesystem::exists(path("on-shared/new.db")));
}

BOOST_FIXTURE_TEST_CASE(a_shared_file_system_is_also_refused_at_the_opening,
                        shared_folder) {
  auto file = path("on-shared/x.db");
  const std::array sources{
    store_source{"sqlite://" + file}, store_source{"soci:sqlite3://db=" + file},
    store_source{"soci:sqlite3://db=file:" + file}, own_function(file, "")};
  type_of_shared = FUSE_SUPER_MAGIC;
  for (const auto& from : sources) {
    auto why = from.apply_schema();
    BOOST_TEST((why.also == ec::config_invalid));
    check_refusal(why);
    BOOST_TEST(!acquire(*from.open(), "job").ok());
  }
  BOOST_TEST(std::filesystem::file_size(file) == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_store_on_a_single_mount_opens_with_its_data,
                        shared_folder) {
  auto file = path("on-shared/x.db");
  const std::string through_soci = "table=other single-mount=on";
  for (const auto& url :
       {"sqlite://" + file, "soci:sqlite3://table=other db=" + file}) {
    const store_source from{url};
    BOOST_TEST_REQUIRE(from.apply_schema().ok());
    BOOST_TEST(acquire(*from.open(), "job").ok());
  }
  type_of_shared = FUSE_SUPER_MAGIC;
  auto session = other("on-shared/x.db");
  check_refusal(std::get<failure>(store_source::of(session)));
  for (const auto& from :
       {store_source{"sqlite://" + file + "?single-mount=on"},
        store_source{session, {}, "single-mount=on"},
        store_source{"soci:sqlite3://db=" + file + ' ' + through_soci},
        store_source{"soci:sqlite3://db=file:" + file + ' ' + through_soci},
        own_function(file, through_soci)})
    BOOST_TEST((acquire(*from.open(), "job", "bob").code == ec::lease_held));
  BOOST_TEST(has(refusal_of("sqlite://" + file + "&single-mount=on").detail,
                 "put a ? before it"));
}

BOOST_AUTO_TEST_CASE(a_call_does_not_read_the_checkpoints_of_other_units) {
  constexpr std::size_t state_bytes = std::size_t{1} << 20;
  auto bytes_read = [] {
    std::string key;
    std::size_t count = 0;
    std::ifstream{"/proc/self/io"} >> key >> count;
    return count;
  };
  auto from = source();
  BOOST_TEST_REQUIRE(from.apply_schema().ok());
  auto st = from.open();
  for (int i = 0; i < 32; ++i) {
    auto id = "unit-" + std::to_string(i);
    auto op = operation::checkpoint(
      internal::token_access::make(id, "ann", acquire(*st, id).number, 0), 60s,
      std::string(state_bytes, 'x'));
    BOOST_TEST_REQUIRE(st->execute({&op, 1}).front().ok());
  }
  // Now and then a call also copies the log into the file.
  auto least = SIZE_MAX;
  for (const auto* id : {"unit-1a", "unit-2a", "unit-3a"}) {
    auto before = bytes_read();
    BOOST_TEST(acquire(*st, id).ok());
    least = std::min(least, bytes_read() - before);
  }
  BOOST_TEST(least < state_bytes);
}

BOOST_AUTO_TEST_CASE(a_record_that_others_wrote_harms_no_other) {
  auto src = source();
  {
    auto sql = other();
    for (auto text : src.schema_statements()) {
      for (std::string_view column : {"holder_id text", "fencing_token bigint",
                                      "expires_at bigint", "updated_at bigint"})
        if (auto pos = text.find(column); pos != std::string::npos)
          text.erase(pos + column.size(), std::string{" not null"}.size());
      sql << text;
    }
  }
  auto st = src.open();
  auto spoil = [&](const std::string& what) {
    for (auto id : {"a", "it's", "z"})
      acquire(*st, id);
    auto sql = other();
    sql
      << "update leasehold_leases set expires_at = 1 where work_id <> 'it''s'";
    sql << "update leasehold_leases set " + what + " where work_id = 'it''s'";
  };
  auto claim = [&] {
    return st->execute(std::vector{operation::acquire("a", "bob", 60s),
                                   operation::acquire("it's", "bob", 60s),
                                   operation::acquire("z", "bob", 60s)});
  };
  for (std::string column : {"expires_at", "holder_id"}) {
    spoil(column + " = null");
    auto found = claim();
    BOOST_TEST((found[0].ok() && found[2].ok()));
    auto& detail = found[1].detail;
    BOOST_TEST((found[1].code == ec::store_failed));
    BOOST_TEST(
      has(detail, "\"it's\" in table leasehold_leases has no " + column));
    BOOST_TEST(st->list({}).rows.size() == 3u);
    auto begin = detail.find('`') + 1;
    other() << detail.substr(begin, detail.find('`', begin) - begin);
    BOOST_TEST(acquire(*st, "it's").ok());
    other() << "delete from leasehold_leases";
  }
  for (auto what : {"expires_at = -9e999", "expires_at = 'soon'",
                    "expires_at = 1, fencing_token = null, updated_at = null",
                    "expires_at = 1, fencing_token = -7"}) {
    spoil(what);
    for (auto& row : st->list({}).rows)
      BOOST_TEST(std::abs(row.expires_us) < 1'000'000'000'000'000'000);
    for (auto& got : claim())
      BOOST_TEST(got.ok(), what);
    other() << "delete from leasehold_leases";
  }
}

BOOST_AUTO_TEST_CASE(a_missing_file_is_not_created_by_looking) {
  auto src = source();
  auto st = src.open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::schema_missing));
  BOOST_TEST(has(result.detail, "leasehold schema apply -s sqlite:///"));
  BOOST_TEST((src.check_schema().also == ec::schema_missing));
  BOOST_TEST(!std::filesystem::exists(path()));
  BOOST_TEST(src.apply_schema().ok());
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_missing_folder_is_named) {
  auto src = source("nowhere/leases.db");
  BOOST_TEST(has(src.apply_schema().detail, "nowhere does not exist"));
  auto result = acquire(*src.open(), "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::config_invalid));
  BOOST_TEST(has(result.detail, "nowhere does not exist"));
}

BOOST_AUTO_TEST_CASE(a_path_that_can_be_no_file_is_a_mistake) {
  std::filesystem::create_directory(path("folder"));
  std::ofstream{path("file")}.flush();
  for (auto name : {"folder", "file/leases.db"}) {
    auto src = source(name);
    BOOST_TEST((src.apply_schema().also == ec::config_invalid));
    BOOST_TEST((src.check_schema().also == ec::config_invalid));
    auto result = acquire(*src.open(), "job");
    BOOST_TEST((result.code == ec::store_failed));
    BOOST_TEST((result.also == ec::config_invalid));
  }
}

BOOST_AUTO_TEST_CASE(what_is_no_database_says_what_to_do) {
  std::ofstream{path()} << std::string(8192, 'x');
  auto src = source();
  for (auto& found : {src.apply_schema(), src.check_schema()}) {
    BOOST_TEST((found.code == ec::store_failed));
    BOOST_TEST((found.also == ec::not_a_store));
    BOOST_TEST(has(found.detail, "check the path"));
  }
  BOOST_TEST((src.open()->list({}).also == ec::not_a_store));
}

BOOST_AUTO_TEST_CASE(a_damaged_database_says_what_to_do) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  {
    auto sql = other();
    sql << "pragma journal_mode = delete";
  }
  std::fstream file{path(), std::ios::in | std::ios::out | std::ios::binary};
  file.seekp(100);
  file << std::string(std::filesystem::file_size(path()) - 100, 'x');
  file.close();
  auto result = acquire(*src.open(), "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::not_a_store), result.detail);
  BOOST_TEST(has(result.detail, "restore a backup"));
}

BOOST_AUTO_TEST_CASE(a_table_of_another_program_is_left_alone) {
  {
    auto sql = other();
    sql << "create table leasehold_leases (a int)";
  }
  auto src = source();
  for (auto& found : {src.apply_schema(), src.check_schema()}) {
    BOOST_TEST((found.code == ec::store_failed));
    BOOST_TEST((found.also == ec::not_a_store));
    BOOST_TEST(has(found.detail, "is not leasehold's; rename it"));
    BOOST_TEST(has(found.detail, "`table:`"));
  }
  auto listed = src.open()->list({});
  BOOST_TEST((listed.also == ec::not_a_store));
  BOOST_TEST(has(listed.detail, "is not leasehold's; rename it"));
}

BOOST_AUTO_TEST_CASE(what_applying_does_not_change_is_not_to_be_applied_again) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  {
    auto sql = other();
    sql << "alter table leasehold_leases drop column request_id";
  }
  auto left = src.apply_schema();
  BOOST_TEST((left.also == ec::not_a_store));
  BOOST_TEST(has(left.detail, "column request_id is missing\n"));
  BOOST_TEST(has(left.detail, "does not change what exists"));
}

// contract 240
BOOST_AUTO_TEST_CASE(a_missing_table_says_what_to_do) {
  std::ofstream{path()}.flush();
  auto src = source();
  auto st = src.open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((result.also == ec::schema_missing));
  BOOST_TEST((st->list({}).also == ec::schema_missing));
  BOOST_TEST((st->sweep({}).also == ec::schema_missing));
  BOOST_TEST(
    has(src.check_schema().detail, "table leasehold_leases does not exist"));
  BOOST_TEST(src.apply_schema().ok());
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_check_names_each_difference) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  {
    auto sql = other();
    sql << "alter table leasehold_leases drop column request_id";
    sql << "alter table leasehold_leases rename column acquired_at to born_at";
  }
  auto found = src.check_schema();
  BOOST_TEST((found.also == ec::schema_missing));
  BOOST_TEST(found.detail
             == "table leasehold_leases: column acquired_at is missing\n"
                "table leasehold_leases: column request_id is missing\n"
                "run `leasehold schema apply -s "
                  + src.display() + "`");
}

// contract 233
BOOST_AUTO_TEST_CASE(many_may_apply_the_schema_at_once) {
  std::vector<failure> results(20);
  std::vector<std::thread> threads;
  for (auto& result : results)
    threads.emplace_back([&, this] { result = source().apply_schema(); });
  for (auto& thread : threads)
    thread.join();
  for (auto& result : results)
    BOOST_TEST(result.detail == "");
  BOOST_TEST((acquire(*source().open(), "job").code == ec::none));
}

// contract 234
BOOST_AUTO_TEST_CASE(the_exit_columns_refuse_unknown_words) {
  BOOST_TEST(source().apply_schema().ok());
  BOOST_TEST((acquire(*source().open(), "job").code == ec::none));
  auto sql = other();
  BOOST_CHECK_THROW(sql << "update leasehold_leases set exit_mode = 'none'",
                    soci::soci_error);
  BOOST_CHECK_THROW(sql << "update leasehold_leases set prev_exit_mode = 'x'",
                    soci::soci_error);
}

BOOST_AUTO_TEST_CASE(paths_with_blanks_and_odd_characters_work) {
  std::size_t number = 0;
  for (auto name : {"a%20b%20%20c.db", "quote'.db", "%25percent%3Fmark.db",
                    "b%C3%A4r%23.db", "semi;colon=x.db", "trail%20"}) {
    auto src = source(name);
    BOOST_TEST(src.apply_schema().detail == "");
    BOOST_TEST((acquire(*src.open(), "job").code == ec::none));
    ++number;
  }
  std::size_t files = 0;
  for (auto& entry : std::filesystem::directory_iterator{folder.path()}) {
    auto ending = entry.path().extension().string();
    if (!ending.ends_with("-wal") && !ending.ends_with("-shm"))
      ++files;
  }
  BOOST_TEST(files == number);
  BOOST_TEST(std::filesystem::exists(path("a b  c.db")));
}

BOOST_AUTO_TEST_CASE(a_lock_that_stays_is_reported_within_the_limit) {
  BOOST_TEST(source().apply_schema().ok());
  auto st = source("leases.db", 300ms).open();
  BOOST_TEST((acquire(*st, "job").code == ec::none));
  auto sql = other();
  sql << "begin immediate";
  auto start = std::chrono::steady_clock::now();
  auto result = acquire(*st, "next");
  auto took = std::chrono::steady_clock::now() - start;
  BOOST_TEST((result.code == ec::unavailable));
  BOOST_TEST((took >= 290ms && took < 300ms + test::longest_stall));
  // What only reads does not need the lock.
  BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  sql << "rollback";
  BOOST_TEST((acquire(*st, "next").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_refused_acquire_writes_nothing) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto st = src.open();
  BOOST_TEST((acquire(*st, "job").code == ec::none));
  auto size = std::filesystem::file_size(path("leases.db-wal"));
  auto time = std::filesystem::last_write_time(path("leases.db-wal"));
  for (int i = 0; i < 50; ++i)
    BOOST_TEST((acquire(*st, "job", "bob").code == ec::lease_held));
  BOOST_TEST(std::filesystem::file_size(path("leases.db-wal")) == size);
  BOOST_TEST((std::filesystem::last_write_time(path("leases.db-wal")) == time));
}

BOOST_AUTO_TEST_CASE(a_file_that_is_no_database_fails_for_good) {
  std::ofstream{path()} << std::string(5000, 'x');
  auto src = source();
  auto st = src.open();
  auto result = acquire(*st, "job");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST(has(result.detail, "not a database"));
  BOOST_TEST((src.apply_schema().code == ec::store_failed));
  BOOST_TEST((st->list({}).code == ec::store_failed));
  // Healed by whoever puts a good file there.
  std::filesystem::remove(path());
  BOOST_TEST(src.apply_schema().ok());
  BOOST_TEST((acquire(*st, "job").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_corrupt_file_fails_for_good) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  {
    auto st = src.open();
    std::vector<operation> ops;
    for (int i = 0; i < 500; ++i)
      ops.push_back(operation::acquire("job" + std::to_string(i), "ann", 60s));
    BOOST_TEST((st->execute(ops).back().code == ec::none));
  }
  auto size = std::filesystem::file_size(path());
  {
    std::fstream file{path(), std::ios::in | std::ios::out | std::ios::binary};
    file.seekp(4096);
    file << std::string(size - 4096, '\x5a');
  }
  auto result = acquire(*src.open(), "job400", "bob");
  BOOST_TEST((result.code == ec::store_failed));
  BOOST_TEST((src.open()->list({}).code == ec::store_failed));
}

BOOST_AUTO_TEST_CASE(a_replaced_file_is_noticed) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto st = src.open();
  BOOST_TEST((acquire(*st, "job").code == ec::none));
  std::filesystem::remove(path());
  std::filesystem::remove(path("leases.db-wal"));
  std::filesystem::remove(path("leases.db-shm"));
  BOOST_TEST((acquire(*st, "job", "bob").also == ec::schema_missing));
  BOOST_TEST(src.apply_schema().ok());
  BOOST_TEST((acquire(*st, "job", "bob").code == ec::none));
}

BOOST_AUTO_TEST_CASE(a_check_leaves_the_file_open_only_for_an_unused_session) {
  auto src = source();
  auto is_open = [&] { return std::filesystem::exists(path("leases.db-wal")); };
  BOOST_TEST(src.apply_schema().ok());
  BOOST_TEST((src.check_schema().ok() && !is_open()));
  auto unused = src.open();
  BOOST_TEST((src.check_schema().ok() && is_open()));
  // Another session takes that connection, and closes it.
  BOOST_TEST(acquire(*src.open(), "job").ok());
  BOOST_TEST(!is_open());
  BOOST_TEST((src.check_schema().ok() && is_open()));
  unused.reset();
  BOOST_TEST(!is_open());
}

BOOST_AUTO_TEST_CASE(a_name_may_look_like_options) {
  for (auto* name : {"a b.db", "a timeout=1.db"}) {
    BOOST_TEST(source(name).apply_schema().detail == "");
    BOOST_TEST(std::filesystem::file_size(path(name)) > 0u);
  }
}

BOOST_AUTO_TEST_CASE(a_file_removed_after_its_check_is_noticed) {
  auto src = source();
  auto st = src.open();
  BOOST_TEST((src.apply_schema().ok() && src.check_schema().ok()));
  std::filesystem::remove(path());
  BOOST_TEST((acquire(*st, "job").also == ec::schema_missing));
}

BOOST_AUTO_TEST_CASE(a_read_only_file_answers_reads_and_refuses_claims) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto keeper = src.open();
  BOOST_TEST((acquire(*keeper, "job").code == ec::none));
  for (auto name : {"leases.db", "leases.db-wal", "leases.db-shm"})
    ::chmod(path(name).c_str(), 0444);
  ::chmod(folder.path().c_str(), 0555);
  // Root may write anything; nobody may not.
  auto is_root = ::geteuid() == 0;
  if (is_root)
    BOOST_TEST_REQUIRE(::seteuid(65534) == 0);
  outcome claim;
  outcome refusal;
  {
    auto st = src.open();
    refusal = acquire(*st, "job", "bob");
    claim = acquire(*st, "next", "bob");
  }
  if (is_root)
    BOOST_TEST_REQUIRE(::seteuid(0) == 0);
  ::chmod(folder.path().c_str(), 0755);
  BOOST_TEST((refusal.code == ec::lease_held));
  BOOST_TEST((claim.code == ec::store_failed));
  BOOST_TEST(has(claim.detail, "readonly"));
}

BOOST_AUTO_TEST_CASE(a_folder_that_may_not_be_written_is_named) {
  ::chmod(folder.path().c_str(), 0555);
  auto is_root = ::geteuid() == 0;
  if (is_root)
    BOOST_TEST_REQUIRE(::seteuid(65534) == 0);
  auto why = source().apply_schema();
  if (is_root)
    BOOST_TEST_REQUIRE(::seteuid(0) == 0);
  ::chmod(folder.path().c_str(), 0755);
  BOOST_TEST((why.code == ec::store_failed));
  BOOST_TEST(has(why.detail, "in directory " + folder.path() + ": Permission"),
             why.detail);
}

BOOST_AUTO_TEST_CASE(a_state_over_the_limit_leaves_the_rest_of_a_batch_alone) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto st = src.open();
  auto granted = acquire(*st, "job");
  auto tok = internal::token_access::make("job", "ann", granted.number, 0);
  std::vector<operation> ops{
    operation::renew(tok, 60s),
    operation::checkpoint(tok, 60s, std::string(17u * 1024 * 1024, 'x')),
    operation::checkpoint(tok, 60s, "small")};
  auto results = st->execute(ops);
  BOOST_TEST((results[0].code == ec::none));
  BOOST_TEST((results[1].code == ec::state_too_large));
  BOOST_TEST(results[1].detail.size() < 200u);
  BOOST_TEST((results[2].code == ec::none));
}

// contract 76
BOOST_AUTO_TEST_CASE(a_counter_behind_the_rows_is_found_and_repaired) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto st = src.open();
  for (auto id : {"a", "b", "c"})
    BOOST_TEST((acquire(*st, id).code == ec::none));
  for (auto damage : {"update leasehold_leases_seq set last_number = 1",
                      "delete from leasehold_leases_seq"}) {
    other() << damage;
    auto found = src.check_schema();
    BOOST_TEST((found.code == ec::store_failed));
    BOOST_TEST((found.also == ec::schema_missing));
    BOOST_TEST(has(found.detail, "is behind the tokens in table "
                                 "leasehold_leases, "));
    BOOST_TEST(has(found.detail, "leasehold schema apply -s sqlite:"));
    auto highest = 0;
    other() << "select max(fencing_token) from leasehold_leases",
      soci::into(highest);
    BOOST_TEST(src.apply_schema().detail == "");
    BOOST_TEST(src.check_schema().detail == "");
    BOOST_TEST((acquire(*st, std::string{"next"} + damage).number > highest));
  }
}

BOOST_AUTO_TEST_CASE(the_largest_number_is_the_last_and_costs_nobody_a_lease) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto st = src.open();
  auto granted = acquire(*st, "job");
  auto tok = internal::token_access::make("job", "ann", granted.number, 0);
  other() << "update leasehold_leases_seq set last_number = "
             "9223372036854775806";
  BOOST_TEST(acquire(*st, "last").number == 9'223'372'036'854'775'807);
  auto all = st->execute(std::vector{
    operation::renew(tok, 60s), operation::acquire("next", "ann", 60s),
    operation::fence(tok), operation::checkpoint(tok, 60s, "x")});
  BOOST_TEST(all[0].ok());
  for (auto i : {1u, 2u}) {
    BOOST_TEST((all[i].code == ec::store_failed));
    BOOST_TEST(has(all[i].detail, "token space exhausted"));
    BOOST_TEST(has(all[i].detail, "choose another table"));
  }
  BOOST_TEST(all[3].ok());
}

BOOST_AUTO_TEST_CASE(a_new_file_is_for_its_owner_alone) {
  auto mode = [&](const std::string& name) {
    struct stat info {};
    BOOST_TEST_REQUIRE(::stat(path(name).c_str(), &info) == 0);
    return info.st_mode & 0777;
  };
  auto before = ::umask(0);
  std::filesystem::create_symlink("far.db", path("link.db"));
  for (auto name : {"leases.db", "link.db"}) {
    auto src = source(name);
    BOOST_TEST(src.apply_schema().ok());
    auto st = src.open();
    BOOST_TEST(acquire(*st, "job").ok());
    BOOST_TEST(mode(name) == 0600u);
    std::string made = name == std::string{"link.db"} ? "far.db" : name;
    BOOST_TEST(mode(made + "-wal") == 0600u);
    BOOST_TEST(mode(made + "-shm") == 0600u);
  }
  // Who shares a file says so by its mode.
  ::chmod(path().c_str(), 0660);
  auto st = source().open();
  BOOST_TEST(acquire(*st, "next").ok());
  ::umask(before);
  BOOST_TEST(mode("leases.db") == 0660u);
  BOOST_TEST(mode("leases.db-wal") == 0660u);
}

// A disk that fills up while a checkpoint is written: a file system of 1 MiB,
// for a process of its own, as only that may mount one.
BOOST_AUTO_TEST_CASE(a_full_disk_refuses_and_recovers) {
  auto src = source("disk/leases.db");
  std::filesystem::create_directory(path("disk"));
  constexpr auto skipped = 77;
  auto child = ::fork();
  BOOST_TEST_REQUIRE(child >= 0);
  if (child == 0) {
    auto expect = [number = 0](bool good) mutable {
      ++number;
      if (!good)
        ::_exit(number);
    };
    auto user = ::geteuid();
    auto group = ::getegid();
    auto put = [](const std::string& file, const std::string& text) {
      return (std::ofstream{"/proc/self/" + file} << text << std::flush).good();
    };
    // A user without a mapping can create no file in the new namespace.
    auto map_ids = [&] {
      return put("setgroups", "deny")
             && put("uid_map", "0 " + std::to_string(user) + " 1")
             && put("gid_map", "0 " + std::to_string(group) + " 1");
    };
    if (::unshare(CLONE_NEWNS | (user == 0 ? 0 : CLONE_NEWUSER)) != 0
        || (user != 0 && !map_ids())
        || ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0
        || ::mount("none", path("disk").c_str(), "tmpfs", 0, "size=1m") != 0)
      ::_exit(skipped);
    expect(src.apply_schema().ok());
    auto st = src.open();
    auto run = [&](const operation& op) {
      return st->execute({&op, 1}).front();
    };
    auto granted = run(operation::acquire("job", "ann", 60s));
    auto tok = internal::token_access::make("job", "ann", granted.number, 0);
    expect(run(operation::checkpoint(tok, 60s, "small")).ok());
    auto large
      = run(operation::checkpoint(tok, 60s, std::string(2'000'000, 'x')));
    // 3: surely not applied, and so it is.
    expect(large.code == ec::unavailable);
    expect(run(operation::read(tok)).previous.state.value_or("") == "small");
    expect(src.open()->list({}).rows.size() == 1);
    // Small things find room, or say that they do not; nothing is half done.
    auto renewed = run(operation::renew(tok, 60s));
    expect(renewed.ok() || renewed.code == ec::unavailable);
    expect(run(operation::read(tok)).previous.state.value_or("") == "small");
    // 9: nor does it cost others their leases.
    auto number = run(operation::acquire("other", "ann", 60s)).number;
    auto other = internal::token_access::make("other", "ann", number, 0);
    auto all = st->execute(std::vector{
      operation::renew(other, 60s),
      operation::checkpoint(tok, 60s, std::string(2'000'000, 'x')),
      operation::checkpoint(other, 60s, "small too"),
    });
    expect(all[0].ok());
    expect(all[1].code == ec::unavailable);
    expect(all[2].ok());
    ::_exit(0);
  }
  auto status = 0;
  ::waitpid(child, &status, 0);
  BOOST_TEST_REQUIRE(WIFEXITED(status));
  if (WEXITSTATUS(status) == skipped)
    BOOST_TEST_MESSAGE("skipped: no file system may be mounted here");
  else
    BOOST_TEST(WEXITSTATUS(status) == 0);
}

// As a quota would: no file grows beyond a size.
BOOST_AUTO_TEST_CASE(a_write_that_fails_in_a_commit_is_unknown_and_undone) {
  auto src = source();
  BOOST_TEST(src.apply_schema().ok());
  auto st = src.open();
  auto granted = acquire(*st, "job");
  auto tok = internal::token_access::make("job", "ann", granted.number, 0);
  auto run = [&](const operation& op) { return st->execute({&op, 1}).front(); };
  BOOST_TEST(run(operation::checkpoint(tok, 60s, "small", 1)).ok());
  auto large = operation::checkpoint(tok, 60s, std::string(500'000, 'x'), 2);
  auto before = ::signal(SIGXFSZ, SIG_IGN);
  rlimit old{};
  ::getrlimit(RLIMIT_FSIZE, &old);
  auto limit = old;
  limit.rlim_cur = std::filesystem::file_size(path("leases.db-wal")) + 100'000;
  ::setrlimit(RLIMIT_FSIZE, &limit);
  auto result = run(large);
  auto found = run(operation::read(tok)).previous.state.value_or("");
  ::setrlimit(RLIMIT_FSIZE, &old);
  ::signal(SIGXFSZ, before);
  BOOST_TEST((result.code == ec::unknown_outcome));
  BOOST_TEST(found == "small");
  BOOST_TEST(run(large).ok());
  BOOST_TEST(run(operation::read(tok)).previous.state.value_or("").size()
             == 500'000u);
}

BOOST_AUTO_TEST_SUITE_END()

namespace {

/// A machine whose clock people set.
struct machine {
  machine() {
    BOOST_TEST_REQUIRE(internal::apply_sqlite_schema(options).detail == "");
    st = internal::make_sqlite_store(options);
  }

  void pass(duration x) {
    now.wall_us += x.count();
    now.running_us += x.count();
  }

  void set_clock(duration x) {
    now.wall_us += x.count();
  }

  void restart(duration clock) {
    now = {now.wall_us + clock.count(), 20'000'000, "second"};
  }

  /// Somebody with an earlier release, who goes by the wall clock.
  store_ptr open_as_before() {
    auto theirs = options;
    theirs.clock = [this] { return now.wall_us; };
    return internal::make_sqlite_store(theirs);
  }

  static outcome run(store& on, const operation& op) {
    auto result = on.execute({&op, 1}).front();
    BOOST_TEST(result.detail == "");
    return result;
  }

  token take(store& on, const std::string& work_id,
             const std::string& holder = "ann") {
    auto got = run(on, operation::acquire(work_id, holder, 10s));
    BOOST_TEST_REQUIRE(got.ok());
    return internal::token_access::make(work_id, holder, got.number, 0);
  }

  /// How long somebody else would have to wait for it.
  duration left(store& on, const std::string& work_id) {
    auto got = run(on, operation::acquire(work_id, "bob", 10s));
    return duration{got.code == ec::lease_held ? got.expires_us - got.now_us
                                               : 0};
  }

  duration left(const std::string& work_id) {
    return left(*st, work_id);
  }

  internal::sqlite_options make() {
    internal::sqlite_options result;
    result.path = folder.path() + "/leases.db";
    result.table = internal::parse_table_name("leasehold_leases",
                                              internal::dialect::sqlite)
                     .value();
    result.timeout = 20s;
    result.clock = system_store_clock();
    result.machine = [this] { return now; };
    return result;
  }

  test::temporary_folder folder;
  internal::machine_time now{1'700'000'000'000'000, 86'400'000'000, "first"};
  internal::sqlite_options options = make();
  store_ptr st;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(sqlite_clock_suite, machine)

BOOST_AUTO_TEST_CASE(a_lease_keeps_its_time_when_the_clock_is_set) {
  for (auto step : {duration{1h}, duration{-1h}, duration{3s}, duration{-5s},
                    duration{24h * 365 * 50}}) {
    auto work = "job " + std::to_string(step.count());
    auto tok = take(*st, work);
    pass(4s);
    set_clock(step);
    // By one who was there before, and one who was not.
    BOOST_TEST(left(work).count() == duration{6s}.count());
    BOOST_TEST(left(*internal::make_sqlite_store(options), work).count()
               == duration{6s}.count());
    BOOST_TEST(run(*st, operation::renew(tok, 10s)).ok());
    pass(9s);
    BOOST_TEST(left(work).count() == duration{1s}.count());
    // People see the time that it is.
    list_query one;
    one.work_id = work;
    auto seen = st->list(one);
    BOOST_TEST(seen.now_us == now.wall_us);
    BOOST_TEST(seen.rows.at(0).expires_us == now.wall_us + 1'000'000);
    pass(1001ms);
    BOOST_TEST(left(work).count() == 0);
  }
}

// It could have been written since, by the wall clock.
BOOST_AUTO_TEST_CASE(a_small_step_back_makes_a_lease_longer_by_no_more) {
  take(*st, "job");
  pass(4s);
  set_clock(-3s);
  BOOST_TEST(left("job").count() == duration{9s}.count());
}

BOOST_AUTO_TEST_CASE(who_went_before_a_clock_was_set_back_stays_gone) {
  take(*st, "job");
  pass(11s);
  set_clock(-1h);
  BOOST_TEST(left("job").count() == 0);
}

BOOST_AUTO_TEST_CASE(a_start_with_a_clock_that_is_behind_frees_leases_in_time) {
  take(*st, "job");
  restart(-1h);
  st = internal::make_sqlite_store(options);
  BOOST_TEST(left("job").count() == duration{10s}.count());
  set_clock(1h);
  pass(9s);
  BOOST_TEST(left("job").count() == duration{1s}.count());
  pass(1001ms);
  BOOST_TEST(left("job").count() == 0);
}

BOOST_AUTO_TEST_CASE(a_sweep_counts_days_that_have_passed) {
  auto tok = take(*st, "job");
  BOOST_TEST(run(*st, operation::release(tok, exit_mode::retired)).ok());
  set_clock(24h * 365);
  BOOST_TEST(st->sweep({24h * 30}).deleted == 0u);
  pass(24h * 31);
  BOOST_TEST(st->sweep({24h * 30}).deleted == 1u);
}

BOOST_AUTO_TEST_CASE(releases_that_go_by_the_wall_clock_share_the_file) {
  auto old = open_as_before();
  auto ours = take(*st, "ours");
  auto theirs = take(*old, "theirs");
  BOOST_TEST(left("theirs").count() == duration{10s}.count());
  BOOST_TEST(left(*old, "ours").count() == duration{10s}.count());
  for (auto step : {duration{1h}, duration{-1h}}) {
    set_clock(step);
    // The first one of ours sets all to rights.
    BOOST_TEST(run(*st, operation::renew(ours, 10s)).ok());
    BOOST_TEST(left(*old, "ours").count() == duration{10s}.count());
    BOOST_TEST(run(*old, operation::renew(theirs, 10s)).ok());
    BOOST_TEST(left("theirs").count() == duration{10s}.count());
    // What they write before that has the new time.
    auto work = "job " + std::to_string(step.count());
    set_clock(step);
    take(*old, work);
    BOOST_TEST(left(work).count() == duration{10s}.count());
    pass(5s);
  }
}

BOOST_AUTO_TEST_CASE(a_file_of_an_earlier_release_gets_what_it_lacks) {
  auto tok = take(*st, "job");
  soci::session{soci::sqlite3, "db=" + options.path}
    << "drop table leasehold_clock";
  BOOST_TEST(internal::check_sqlite_schema(options).ok());
  st = internal::make_sqlite_store(options);
  BOOST_TEST(run(*st, operation::renew(tok, 10s)).ok());
  set_clock(1h);
  BOOST_TEST(left("job").count() == duration{10s}.count());
}

BOOST_AUTO_TEST_CASE(a_file_that_cannot_follow_goes_on_with_its_own_time) {
  auto tok = take(*st, "job");
  soci::session busy{soci::sqlite3, "db=" + options.path};
  busy << "begin immediate";
  set_clock(1h);
  options.timeout = 200ms;
  auto quick = internal::make_sqlite_store(options);
  BOOST_TEST(left(*quick, "job").count() == duration{10s}.count());
  // Also when it has to be opened anew.
  auto next = operation::acquire("next", "ann", 10s);
  BOOST_TEST((quick->execute({&next, 1}).front().code == ec::unavailable));
  BOOST_TEST(left(*quick, "job").count() == duration{10s}.count());
  busy << "rollback";
  BOOST_TEST(run(*quick, operation::renew(tok, 10s)).ok());
  set_clock(1h);
  BOOST_TEST(left("job").count() == duration{10s}.count());
}

BOOST_AUTO_TEST_CASE(a_file_in_the_place_of_another_has_its_own_time) {
  take(*st, "job");
  std::filesystem::remove(options.path);
  std::filesystem::remove(options.path + "-wal");
  std::filesystem::remove(options.path + "-shm");
  auto theirs = options;
  theirs.clock = [this] { return now.wall_us; };
  BOOST_TEST(internal::apply_sqlite_schema(theirs).ok());
  take(*st, "job");
  set_clock(1h);
  BOOST_TEST(left("job").count() == duration{10s}.count());
}

BOOST_AUTO_TEST_SUITE_END()
