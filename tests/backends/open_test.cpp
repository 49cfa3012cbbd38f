// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/open.hpp"
#include "leasehold/url/url_login.hpp"

#include "support/temporary_folder.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

using namespace leasehold;
using namespace leasehold::backend;
using namespace std::chrono_literals;

namespace {

std::string problem(std::string_view url, store_options options = {}) {
  auto result = store_source::parse(url, std::move(options));
  auto why = std::get_if<failure>(&result);
  BOOST_TEST_REQUIRE(why != nullptr, "should be refused: " << url);
  BOOST_TEST((why->code == ec::config_invalid));
  BOOST_TEST(why->detail.find('\n') == std::string::npos);
  return why->detail;
}

store_source source(std::string_view url, store_options options = {}) {
  auto result = store_source::parse(url, std::move(options));
  if (auto why = std::get_if<failure>(&result))
    BOOST_FAIL(why->detail);
  return std::get<store_source>(std::move(result));
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

} // namespace

BOOST_AUTO_TEST_SUITE(open_suite)

BOOST_AUTO_TEST_CASE(tokens_follow_a_counter_or_the_clock) {
  for (std::string url :
       {"postgresql:///x", "mysql:///x", "redis:///1", "sqlite:x.db"}) {
    for (const auto* parameter : {"?tokens=counter", "?tokens=clock"})
      BOOST_TEST(source(url + parameter).display() == url + parameter);
    BOOST_TEST(has(problem(url + "?tokens=time"), "clock or counter"));
    BOOST_TEST(has(problem(url + "?tokens=clock&layout=locks"), "no fencing"));
  }
  source("postgresql:///x?password=a&tokens=clock");
}

BOOST_AUTO_TEST_CASE(shows_a_url_without_its_secrets) {
  auto shown = [](std::string_view url) { return source(url).display(); };
  BOOST_TEST(shown("postgresql://ann:s3cret@db:5433/work")
             == "postgresql://ann:***@db:5433/work");
  BOOST_TEST(shown("postgres://ann@db/work") == "postgresql://ann@db/work");
  BOOST_TEST(shown("postgresql:///work?host=/run/pg&table=ops.leases")
             == "postgresql:///work?table=ops.leases&host=%2Frun%2Fpg");
  BOOST_TEST(shown("postgresql://h/d?password=s3cret&sslpassword=s3cret")
             == "postgresql://h/d?password=***&sslpassword=***");
  BOOST_TEST(shown("POSTGRESQL://a,b:5433,[::1]:5/d")
             == "postgresql://a,b:5433,[::1]:5/d");
  BOOST_TEST(shown("mysql://ann:s3cret@db:3307/work")
             == "mysql://ann:***@db:3307/work");
  BOOST_TEST(shown("mariadb://ann@[::1]:3307/work?table=ops.leases")
             == "mysql://ann@[::1]:3307/work?table=ops.leases");
  BOOST_TEST(shown("mysql://:s3cret@/work?socket=/run/my%20sql&ssl-ca=/ca.pem")
             == "mysql://:***@/work?socket=%2Frun%2Fmy%20sql&ssl-ca=%2Fca.pem");
  BOOST_TEST(shown("redis://:s3cret@db/2?durability=none&table=mine")
             == "redis://:***@db/2?table=mine&durability=none");
  BOOST_TEST(shown("redis://ann:s3cret@[::1]:7000")
             == "redis://ann:***@[::1]:7000/");
  BOOST_TEST(shown("sqlite:///var/lib/my%20leases.db")
             == "sqlite:///var/lib/my%20leases.db");
  BOOST_TEST(shown("sqlite:leases.db?table=mine")
             == "sqlite:leases.db?table=mine");
  BOOST_TEST(shown("memory:") == "memory:");
}

BOOST_AUTO_TEST_CASE(urls_of_hosted_redis_are_taken_or_put_right) {
  BOOST_TEST(source("VALKEYS://hunter@h").display() == "rediss://***@h/");
  BOOST_TEST(source("rediss://h").kind() == "redis");
  BOOST_TEST(
    source("redis://a,b:1/2?replicas=1&sentinel=x&sentinel-password=hunter")
      .display()
    == "redis://a,b:1/2?sentinel=x&replicas=1");
  BOOST_TEST(has(problem("redis+sentinel://a,b/mine/0"), "/0?sentinel=NAME"));
  BOOST_TEST(has(problem("redis-sentinel://a,b#mine"), "/0?sentinel=NAME"));
  BOOST_TEST(has(problem("rediss+cluster://a"), "rediss://:PASSWORD@NODE1"));
  BOOST_TEST(has(problem("redis+tls://a"), "write rediss://"));
  BOOST_TEST(has(problem("redis+unix:///run/s"), "?socket=PATH"));
  BOOST_TEST(has(problem("redis://a?ssl=true"), "rediss://"));
}

// contract 554
BOOST_AUTO_TEST_CASE(a_url_of_sentinels_or_a_cluster_must_choose_replicas) {
  for (const std::string url : {"redis://a?sentinel=x", "redis://a,b?table=t",
                                "redis://a?sentinel=x&layout=locks"}) {
    BOOST_TEST(has(problem(url), "replicas=1 to the URL, which needs two"));
    BOOST_TEST(has(problem(url), "replicas=0, which accepts"));
    BOOST_TEST(has(source(url + "&replicas=0").display(), "&replicas=0"));
  }
  BOOST_TEST(has(problem("redis+sentinel://a,b/mine/0"), "&replicas=1"));
  BOOST_TEST(has(problem("redis+cluster://a"), "?replicas=1"));
}

BOOST_AUTO_TEST_CASE(a_mysql_url_names_no_file_that_its_ssl_mode_would_ignore) {
  const std::string url = "mysql://db/work?";
  for (const auto* mode : {"disabled", "PREFERRED", "Required"})
    source(url + "ssl-mode=" + mode);
  source(url + "ssl-mode=required&ssl-cert=a&ssl-key=b");
  BOOST_TEST(has(problem(url + "ssl-mode=yes"), "disabled, preferred"));
  BOOST_TEST(has(problem(url + "ssl-ca="), "empty ssl-ca"));
  for (const auto* mode : {"VERIFY_CA", "verify-identity"})
    BOOST_TEST(has(problem(url + "ssl-mode=" + mode), "no ssl-ca"));
  for (const auto* mode : {"disabled", "preferred"})
    for (const auto* file : {"&ssl-ca=a", "&ssl-cert=a"})
      BOOST_TEST(has(problem(url + "ssl-mode=" + mode + file), "clear text"));
}

BOOST_AUTO_TEST_CASE(names_the_known_schemes_when_it_knows_no_other) {
  BOOST_TEST(has(problem("oracle://db"), "unknown scheme \"oracle\""));
  BOOST_TEST(has(problem("oracle://db"), "sqlite:"));
  BOOST_TEST(has(problem("oracle://db"), "mysql://"));
  BOOST_TEST(has(problem(""), "is empty"));
  BOOST_TEST(has(problem("/var/lib/x.db"), "scheme"));
  BOOST_TEST(has(problem("leases"), "scheme"));
}

BOOST_AUTO_TEST_CASE(a_url_may_have_blanks_around_it_and_an_alias) {
  for (auto given : {" sqlite:x.db \t", "sqlite:x.db\r\n", "\uFEFFsqlite:x.db",
                     "sqlite:x.db\u00A0", "SQLite:x.db", "sqlite3:x.db"})
    BOOST_TEST(source(given).display() == "sqlite:x.db", given);
  for (auto given : {"POSTGRES://h/d", "postgresql://h/d/", "pgsql://h/d",
                     "postgresql+asyncpg://h/d"})
    BOOST_TEST(source(given).display() == "postgresql://h/d", given);
  BOOST_TEST(source("valkey://h/2/").display() == "redis://h/2");
}

BOOST_AUTO_TEST_CASE(no_url_is_looked_for_in_other_text) {
  for (auto given :
       {"# LEASEHOLD_STORE=sqlite:x.db", "# sqlite:x.db", "\"sqlite:x.db\"",
        "'sqlite:x.db'", "\u201Csqlite:x.db\u201D", "url: sqlite:x.db",
        "LEASEHOLD_STORE=sqlite:x.db", "--store=sqlite:x.db",
        "jdbc:sqlite:x.db", "jdbc:postgresql://h:5432/d",
        "# postgresql://u:hunter@h:5432/d", "host=h:5432 password=hunter"}) {
    BOOST_TEST(has(problem(given), "give the URL alone"), problem(given));
    BOOST_TEST(!has(problem(given), "hunter"));
  }
  for (auto given : {"postgresql: postgresql://h/d", "redis: redis://h",
                     "mysql: sqlite:x.db", "etcd: sqlite:x.db",
                     "memory: sqlite:x.db", "soci: sqlite:x.db"})
    problem(given);
}

BOOST_AUTO_TEST_CASE(a_url_that_is_formatted_again_keeps_its_parts) {
  for (auto given :
       {"postgresql://a%40b:p%2Fw@h:1,[::1]/d%3F?password-file=/a%26b&x=",
        "redis://:p@h", "sqlite:///a/n%3B", "sqlite:n;", "kubernetes:ns",
        "soci:mysql://db=a password='b c' password-file=/a%20b"})
    BOOST_TEST(format_url(internal::parts_of(given)) == given);
}

BOOST_AUTO_TEST_CASE(the_parts_of_a_url_tell_whether_it_may_be_shown) {
  for (auto given :
       {"postgresql://u:p@h/d", "postgresql://h/d?pass%77ord=p", "valkey://p@h",
        "redis://h?sentinel-password=p", "soci:odbc://DSN=a;PWD=p", "u p"})
    BOOST_TEST(may_have_secret(internal::parts_of(given)), given);
  for (auto given : {"postgresql://u@h:5432/d?password-file=f",
                     "sqlite:///a:b@c/password=.db", "soci:sqlite3://db=/a"})
    BOOST_TEST(!may_have_secret(internal::parts_of(given)), given);
}

BOOST_AUTO_TEST_CASE(a_tilde_is_the_home_folder) {
  std::string before;
  if (auto* home = std::getenv("HOME"))
    before = home;
  ::setenv("HOME", "/home/a b", 1);
  for (auto given : {"sqlite:~/x.db", "sqlite:///~/x.db"})
    BOOST_TEST(source(given).display() == "sqlite:///home/a%20b/x.db", given);
  BOOST_TEST(source("sqlite:~x.db").display() == "sqlite:~x.db");
  ::unsetenv("HOME");
  BOOST_TEST(has(problem("sqlite:~/x.db"), "write the whole path"));
  BOOST_TEST(has(problem("sqlite://~/x.db"), "write sqlite:~/x.db"));
  if (!before.empty())
    ::setenv("HOME", before.c_str(), 1);
}

BOOST_AUTO_TEST_CASE(shows_the_right_line_for_a_url_that_is_nearly_right) {
  for (auto [given, right] : {
         std::pair{"localhost:5432/db", "postgresql://localhost:5432/db"},
         std::pair{"db.internal:3306/x?a=b", "mysql://db.internal:3306/x"},
         std::pair{"ann:hunter@h:6379", "redis://USER:PASSWORD@h:6379"},
         std::pair{"/var/lib/x.db", "sqlite:///var/lib/x.db"},
         std::pair{"x.db", "sqlite:x.db"},
         std::pair{"sqlite://x.db", "sqlite:x.db"},
         std::pair{"sqlite://var/x.db", "sqlite:///var/x.db"},
         std::pair{"redis://h:6379/leases", "?table=NAME"},
         std::pair{"postgresql:///h/d", "write two"},
         std::pair{"postgresq://h/d", "did you mean postgresql?"},
       })
    BOOST_TEST(has(problem(given), right), problem(given));
}

BOOST_AUTO_TEST_CASE(a_socket_in_a_wrong_place_leads_to_its_parameter) {
  for (auto [given, right] : {
         std::pair{"postgres://a:hunter@/sql/shop:eu:main:5432/d", "?host=/"},
         std::pair{"postgresql:///run/postgresql/d", "?host=/"},
         std::pair{"postgresql://a:hunter@h:/run/postgresql/d", "?host=/"},
         std::pair{"postgresql://a:hunter@h/run/postgresql/d", "?host=/"},
         std::pair{"postgresql://a:hunter@/d?unix_sock=/run/x", "?host=/"},
         std::pair{"mysql://a:hunter@/run/mysqld.sock/d", "?socket=/"},
         std::pair{"mysql://a:hunter@localhost:/run/my.sock/d", "?socket=/"},
         std::pair{"mysql://a:hunter@unix(/run/mysqld.sock)/d", "?socket=/"},
         std::pair{"mysql://a:hunter@%2Frun%2Fmysqld.sock/d", "?socket=/"},
         std::pair{"redis://:hunter@/run/redis.sock", "?socket=/"},
         std::pair{"redis:///redis.sock", "?socket=/"},
         std::pair{"redis:///a:hunter@h/0", "?socket=/"},
         std::pair{"unix://:hunter@/run/redis.sock", "?socket="},
       }) {
    auto said = problem(given);
    BOOST_TEST(has(said, right), said);
    BOOST_TEST((!has(said, "hunter") && !has(said, "three slashes")), said);
  }
  BOOST_TEST(!has(problem("etcd:///h/folder"), "socket"));
}

BOOST_AUTO_TEST_CASE(a_slip_in_a_url_does_not_make_a_second_file) {
  const test::temporary_folder folder;
  const auto before = std::filesystem::current_path();
  std::filesystem::current_path(folder.path());
  for (auto given :
       {"sqlite: n.db",         "sqlite:'n.db'",      "sqlite:\"n.db\"",
        "sqlite:“n.db”",        "sqlite:n.db ?",      "sqlite:/a/ n.db",
        "sqlite:/a/'n.db",      "sqlite:n.db;",       "sqlite:n.db,",
        "sqlite:n.db)",         "sqlite:n.db\\n",     "sqlite:n.db'",
        "sqlite:file:n.db",     "sqlite:sqlite:n.db", "sqlite:n.db:",
        "sqlite:n.db.",         "sqlite:n.db%0A",     "sqlite:n.db --wait 5m",
        "sqlite:n.db;?table=x", "sqlite:C:\\n.db",    "sqlite:///a/n.db;",
        "sqlite:n.db\u2003"})
    BOOST_TEST(has(problem(given), "likely typo"), problem(given));
  for (auto given : {"sqlite: /a/n.db", "sqlite:'/a/n.db'", "sqlite:'a/n.db",
                     "sqlite:file:/a/n.db", "sqlite:sqlite:///a/n.db"})
    BOOST_TEST(has(problem(given), "before its path"), problem(given));
  for (auto given : {"sqlite:n.db&table=x", "sqlite:n.db;layout=locks"})
    BOOST_TEST(has(problem(given), "put a ? before it"), problem(given));
  for (auto given : {"sqlite:n.db/", "sqlite:n.db # the leases"})
    problem(given);
  for (auto [given, right] : {std::pair{"file:/x.db", "sqlite:///x.db"},
                              std::pair{"file:///x.db", "sqlite:///x.db"},
                              std::pair{"file:x", "sqlite:x"}})
    BOOST_TEST(problem(given).ends_with("write " + std::string{right}),
               problem(given));
  for (auto given : {"sqlite::memory:", "sqlite:memory:"})
    BOOST_TEST(has(problem(given), "use memory:"), problem(given));
  for (auto given : {"sqlite:$DB", "sqlite:${DB}", "sqlite:///a/$DB"})
    BOOST_TEST(has(problem(given), "variable"), problem(given));
  for (auto given :
       {"sqlite:%24DB", "sqlite:a$b", "sqlite:a;b=c", "sqlite:/a -- b/n.db",
        "sqlite:n%3B", "sqlite:n (1)", "sqlite:a & b", "sqlite:a b",
        "sqlite:ann's.db", "sqlite:timetable=2.db"})
    source(given);
  // A file that exists is meant.
  for (std::string name :
       {"n.db;", " n.db", "'n.db'", "n.db&table=x", "C:\\n.db", "n.db\\n"}) {
    std::ofstream{name};
    BOOST_TEST(source("sqlite:" + name).display()
               == "sqlite:" + internal::percent_encode(name));
  }
  std::filesystem::current_path(before);
}

BOOST_AUTO_TEST_CASE(no_part_of_a_password_is_shown) {
  // A colon was forgotten.
  BOOST_TEST(source("redis://hunter@h/0").display() == "redis://***@h/0");
  for (auto given :
       {"postgresql://h/d?password=a&hunter=c",
        "postgresql://h/d?password=a&x=hunter",
        "mysql://h/d?password=a&hunter=c", "redis://h/0?hunter=c&password=a",
        "ann:pa?hunter@h:5432/x", "sqlite://ann:hunter@h/x.db"})
    BOOST_TEST(!has(problem(given), "hunter"), problem(given));
}

BOOST_AUTO_TEST_CASE(a_password_is_blanked_and_names_with_its_letters_are_not) {
  using internal::without_secret;
  auto missing = std::string{"relation \"leasehold_leases\" is not there"};
  BOOST_TEST(without_secret(missing, "lease") == missing);
  BOOST_TEST(without_secret("no entry for user \"pool\"", "pool")
             == "no entry for user \"pool\"");
  BOOST_TEST(without_secret("in redis://pool:pool@h and //:pool@h", "pool")
             == "in redis://pool:***@h and //:***@h");
  BOOST_TEST(without_secret("//a:p%40ss@h, password='p@ss'", "p@ss")
             == "//a:***@h, password='***'");
  BOOST_TEST(without_secret("user=a password=pool host=pool", "pool")
             == "user=a password=*** host=pool");
  BOOST_TEST(without_secret("got hunter2, not hunter21", "hunter2")
             == "got ***, not hunter21");
  BOOST_TEST(without_secret("at 127.0.0.1", "1") == "at 127.0.0.1");
}

BOOST_AUTO_TEST_CASE(refuses_what_it_cannot_use_without_repeating_secrets) {
  for (auto url : {
         "postgresql://ann:pa/hunter@db/work",
         "postgresql://ann:pa?hunter@db/work",
         "postgresql://ann:pa#hunter@db/work",
         "postgresql://ann:pa@hunter@db/work",
         "postgresql://ann:pa%hunter@db/work",
         "postgresql://ann:pa%00hunter@db/work",
         "postgresql://ann:pa hunter@db:x/work",
         "postgresql://ann:pa\nhunter@db/work",
         "postgresql://ann:pa/hunter",
         "postgresql://db:0x1/work",
         "postgresql:work",
         "postgresql://db/a/b",
         "postgresql://db/work?nonsense=hunter",
         "postgresql://db/work?sslmode",
         "mysql://ann:pa/hunter@db/work",
         "mysql://ann:pa@hunter@db/work",
         "mysql://ann:hunter@db",
         "mysql://ann:hunter@db/",
         "mysql://ann:hunter@db/a/b",
         "mysql://ann:hunter@db:x/work",
         "mysql://ann:hunter@a,b/work",
         "mysql://ann:hunter@%2Frun%2Fsocket/work",
         "mysql://ann:hunter@db/work?socket=/run/socket",
         "mysql://ann@db/work?password=hunter",
         "mysql://ann:hunter@db/work?table=a%60b",
         "mysql:work",
         "redis:1",
         "redis://:hunter@db/x",
         "redis://:hunter@db/-1",
         "redis://:hunter@a,,b/1",
         "redis://:hunter@db?replicas=all",
         "redis://:hunter@db?sentinel=",
         "redis://db?sentinel-password=hunter",
         "redis://db?sentinel=x&sentinel-user=ann",
         "redis://db?sentinel=x&sentinel-password=a&hunter=b",
         "redis://db?layout=locks&hash-tag=on",
         "redis+sentinel://:hunter@db/mine/0",
         "redis://:hunter@db:x/1",
         "redis://:hunter@db/1?durability=much",
         "redis://:hunter@db/1?password=hunter",
         "redis://:hunter@db/1?socket=/run/socket",
         "redis://:hunter@db/1?table=a%20b",
         "sqlite:",
         "sqlite://leases.db",
         "sqlite://u:hunter@h/leases.db",
         "sqlite:/var/lib/",
         "sqlite:a%22b.db",
         "sqlite:leases.db?mode=ro",
         "sqlite:leases.db?table=a.b",
         "sqlite:leases.db?table=a%20b",
         "sqlite::memory:",
         "memory:x",
         "memory://",
       }) {
    auto text = problem(url);
    BOOST_TEST(!has(text, "hunter"), text);
  }
}

BOOST_AUTO_TEST_CASE(refuses_values_that_no_server_would_take) {
  for (auto url :
       {"postgresql://db:99999/x", "postgresql://db:0/x",
        "postgresql://a:1,b:65536/x", "postgresql:///x?port=99999",
        "postgresql:///x?port=1,x", "postgresql://db:99999999999999999999/x"})
    BOOST_TEST(has(problem(url), "port"));
  for (auto item : {"sslmode=maybe", "gssencmode=x", "channel_binding=x",
                    "target_session_attrs=x", "keepalives=2",
                    "connect_timeout=5s", "keepalives_idle="}) {
    auto text = problem("postgresql:///x?" + std::string{item});
    BOOST_TEST(has(text, std::string_view{item}.substr(
                           0, std::string_view{item}.find('='))),
               text);
  }
  BOOST_TEST(has(problem("postgresql:///x?sslmode=maybe"), "verify-full"));
  source("postgresql://a:1,b:65535/x?sslmode=verify-full&connect_timeout=5");
}

BOOST_AUTO_TEST_CASE(refuses_tables_that_databases_keep_for_themselves) {
  for (auto url :
       {"sqlite:x.db?table=sqlite_x", "sqlite:x.db?table=SQLite_stat1",
        "postgresql:///x?table=pg_leases",
        "postgresql:///x?table=pg_catalog.leases",
        "postgresql:///x?table=information_schema.leases"})
    BOOST_TEST(has(problem(url), "reserves"));
  auto own = "sqlite:x.db?table=" + std::string(59, 'x') + "_seq";
  BOOST_TEST(has(problem(own), "its own counter"));
  BOOST_TEST(source("sqlite:x.db?table=pg_leases").table() == "pg_leases");
  BOOST_TEST(source("postgresql:///x?table=sqlite_x").table() == "sqlite_x");
  BOOST_TEST(source("postgresql:///x?table=ops.y").table() == "ops.y");
}

BOOST_AUTO_TEST_CASE(refuses_options_out_of_range) {
  store_options options;
  options.timeout = 99ms;
  BOOST_TEST(has(problem("memory:", options), "timeout"));
  options.timeout = 11min;
  BOOST_TEST(has(problem("memory:", options), "timeout"));
  options = {};
  options.table = "1st";
  BOOST_TEST(has(problem("sqlite:x.db", options), "\"1st\""));
  options.table = "a\"b";
  BOOST_TEST(has(problem("postgresql:///x", options), "table"));
  options.table = std::string(64, 'x');
  BOOST_TEST(has(problem("postgresql:///x", options), "63"));
  options = {};
  options.clock = nullptr;
  BOOST_TEST(has(problem("memory:", options), "clock"));
}

BOOST_AUTO_TEST_CASE(a_table_in_the_url_wins) {
  store_options options;
  options.table = "from_options";
  auto statements
    = source("postgresql:///x?table=ops.from_url", options).schema_statements();
  auto all = std::string{};
  for (auto& stmt : statements)
    all += stmt + "\n";
  BOOST_TEST(has(all, "\"ops\".\"from_url\""));
  BOOST_TEST(has(all, "nextval('\"ops\".\"from_url_seq\"')"));
  BOOST_TEST(!has(all, "from_options"));
  BOOST_TEST(!has(all, "leasehold_leases"));
  all.clear();
  for (auto& stmt :
       source("mysql:///x?table=ops.from_url", options).schema_statements())
    all += stmt + "\n";
  BOOST_TEST(has(all, "`ops`.`from_url` ("));
  BOOST_TEST(has(all, "`ops`.`from_url_seq` ("));
  BOOST_TEST(!has(all, "from_options"));
  BOOST_TEST(!has(all, "leasehold_leases"));
}

BOOST_AUTO_TEST_CASE(schema_statements_hold_neither_comments_nor_terminators) {
  for (auto url : {"postgresql:///x", "mysql:///x", "sqlite:x.db"}) {
    auto statements = source(url).schema_statements();
    BOOST_TEST(statements.size() >= 3u);
    for (auto& stmt : statements) {
      BOOST_TEST(!has(stmt, "--"));
      BOOST_TEST((!has(stmt, ";\n") && !stmt.ends_with(';')));
      BOOST_TEST(!stmt.empty());
    }
  }
  BOOST_TEST(source("memory:").schema_statements().empty());
}

// contract 300-302, 306, 313
BOOST_AUTO_TEST_CASE(a_table_of_locks_has_names_of_its_own) {
  for (auto url : {"postgresql:///x?layout=locks", "mysql:///x?layout=locks",
                   "sqlite:x.db?layout=locks"}) {
    auto locks = source(url);
    BOOST_TEST(locks.table() == "distributed_locks");
    BOOST_TEST(has(locks.display(), "layout=locks"));
    auto statements = locks.schema_statements();
    BOOST_TEST_REQUIRE(statements.size() == 1u);
    for (auto name :
         {"distributed_locks", "lock_key", "owner_token", "expires_at"})
      BOOST_TEST(has(statements[0], name));
    auto other = source(std::string{url}
                        + "&table=t1&key-column=k&owner-column"
                          "=o&expires-column="
                        + std::string(63, 'e'));
    BOOST_TEST(other.table() == "t1");
    BOOST_TEST(has(other.display(), "key-column=k"));
    BOOST_TEST(has(other.schema_statements()[0], std::string(63, 'e')));
    for (auto wrong :
         {"table=ops.locks", "table=1st", "key-column=", "key-column=a.b",
          "owner-column=a-b", "expires-column=1st", "owner-column=lock_key"})
      problem(std::string{url} + "&" + wrong);
    problem(std::string{url} + "&key-column=" + std::string(64, 'k'));
  }
  // The default is that of leases, and the other way round.
  store_options options;
  options.table = "mine";
  BOOST_TEST(source("sqlite:x.db?layout=locks", options).table() == "mine");
  BOOST_TEST(source("sqlite:x.db").table() == "leasehold_leases");
  BOOST_TEST(source("redis://h/1?layout=locks&prefix=a:").display()
             == "redis://h/1?layout=locks&prefix=a%3A");
  BOOST_TEST(source("redis://h/1?layout=locks").schema_statements().empty());
  problem("redis://h/1?layout=locks&prefix=");
  problem("sqlite:x.db?layout=rows");
  problem("sqlite:x.db?key-column=k");
  problem("memory:?layout=locks");
}

// libmariadb has SIGPIPE ignored when it starts, and children would inherit it.
BOOST_AUTO_TEST_CASE(a_session_leaves_the_signals_of_the_program_alone) {
  auto before = std::signal(SIGPIPE, SIG_DFL);
  auto op = operation::acquire("job", "ann", 10s);
  auto result
    = source("mysql://ann@127.0.0.1:1/x").open()->execute({&op, 1})[0];
  BOOST_TEST((result.code == ec::unavailable));
  BOOST_TEST((std::signal(SIGPIPE, before) == SIG_DFL));
}

BOOST_AUTO_TEST_CASE(sessions_of_one_memory_source_share_their_data) {
  auto src = source("memory:");
  auto copy = src;
  auto op = operation::acquire("job", "ann", 10s);
  BOOST_TEST((src.open()->execute({&op, 1})[0].code == ec::none));
  BOOST_TEST((copy.open()->execute({&op, 1})[0].code == ec::lease_held));
  BOOST_TEST((source("memory:").open()->execute({&op, 1})[0].code == ec::none));
  BOOST_TEST(src.single_writer());
  BOOST_TEST(src.check_schema().ok());
  BOOST_TEST(src.apply_schema().ok());
}

BOOST_AUTO_TEST_CASE(the_clock_of_a_store_can_be_compared_with_ours) {
  store_options options;
  options.clock = [] { return std::int64_t{5'000'000}; };
  auto st = source("memory:", options).open();
  // Ours goes on by 10 ms whenever somebody looks.
  std::int64_t now = 1'990'000;
  auto found = internal::compare_clocks(*st, [&] { return now += 10'000; });
  BOOST_TEST((found.code == ec::none));
  BOOST_TEST((found.ahead == 2'995ms));
  BOOST_TEST((found.tolerance == 5ms));
}

BOOST_AUTO_TEST_SUITE_END()
