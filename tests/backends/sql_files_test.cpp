// SPDX-License-Identifier: Apache-2.0
//
// Compares the files in backends/sql with the statements that the stores
// render. With LEASEHOLD_WRITE_SQL=1 in the environment it writes them instead.
#include "leasehold/postgres/postgres_statements.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/transaction/routines.hpp"

#include "support/paths.hpp"

#include <boost/test/unit_test.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <stdexcept>

using namespace leasehold::internal;

namespace {

namespace fs = std::filesystem;

std::string read_file(const fs::path& path) {
  std::ostringstream text;
  text << std::ifstream{path}.rdbuf();
  return text.str();
}

/// Returns the renderer that leasehold uses for the statements in `file`, with
/// default options.
sql_text text_for(dialect kind, const std::string& file) {
  postgres_options options;
  options.table.base = "leasehold_leases";
  if (file == "guard.sql")
    return guard_sql(kind, {"", "orders"}, "shard", "fencing_token", false);
  if (file == "locks.sql")
    return lock_sql(kind, {"", "distributed_locks"}, {});
  if (file == "schema.sql" || file == "routines.sql")
    return schema_sql(kind, options.table);
  if (kind == dialect::postgres)
    return postgres_lease_sql(options, false, "'leasehold_leases_seq'");
  return lease_sql(kind, options);
}

/// A statement in the form that the database's client takes.
std::string for_client(dialect kind, const std::string& call,
                       const std::string& sql) {
  auto has = [&](std::string_view x) { return sql.find(x) != sql.npos; };
  if (kind == dialect::postgres && has("$1") && !sql.starts_with("do "))
    return "prepare lh_" + replace_all(call, " ", "_") + " as\n" + sql + ";\n";
  if (kind == dialect::mysql && sql.starts_with("create ") && has(";"))
    return "delimiter //\n" + sql + "//\ndelimiter ;\n";
  return sql + ";\n";
}

/// Turns a template into the SQL file that users read.
class file_writer {
public:
  file_writer(dialect kind, const std::string& file)
    : kind_(kind), base_(text_for(kind, file)), sql_(base_) {
    // nop
  }

  std::string write(const std::string& source, const std::string& origin) {
    std::istringstream lines{source};
    std::string line;
    std::getline(lines, line);
    out_ = line + "\n-- Generated from " + origin + "; see ../README.md.\n--\n";
    while (std::getline(lines, line))
      add(line);
    finish_statement();
    return out_;
  }

private:
  void add(const std::string& line) {
    auto colon = line.find(": ");
    auto value = colon == std::string::npos ? "" : line.substr(colon + 2);
    if (line.starts_with("-- statement: ") || line.starts_with("-- fragment: ")
        || line.starts_with("-- setup: "))
      finish_statement();
    if (line.starts_with("-- statement: ")) {
      calls_ = {value};
      out_ += "\n-- " + value + "\n";
      in_header_ = true;
    } else if (line.starts_with("-- setup: ")) {
      out_ += value + '\n';
    } else if (line.starts_with("-- variants: ")) {
      std::istringstream variants{value};
      for (std::string flags; std::getline(variants >> std::ws, flags, ',');)
        calls_.push_back(calls_.front() + ' ' + flags);
    } else if (line.starts_with("-- example: ")) {
      auto end = value.find(" =");
      sql_.set(value.substr(0, end),
               value.substr(std::min(end + 3, value.size())));
    } else if (!line.starts_with("--") || line.starts_with("-- fragment: ")) {
      in_header_ = false;
    } else if (in_header_) {
      out_ += line + '\n';
    }
  }

  void finish_statement() {
    for (auto& call : calls_) {
      if (&call != &calls_.front())
        out_ += "\n-- " + call + "\n";
      for (auto& stmt : sql_.render_all(call))
        out_ += for_client(kind_, call, stmt);
    }
    calls_.clear();
    sql_ = base_;
  }

  const dialect kind_;
  const sql_text base_;
  sql_text sql_;
  std::vector<std::string> calls_;
  std::string out_;
  bool in_header_ = true;
};

void check_files(dialect kind, const std::string& folder) {
  const fs::path top
    = fs::path{leasehold::test_paths::sources} / "backends/sql";
  std::ptrdiff_t count = 0;
  for (auto& entry : fs::directory_iterator{top / "templates" / folder}) {
    auto file = entry.path().stem().string();
    auto origin = "../templates" / fs::path{folder} / entry.path().filename();
    auto wanted
      = file_writer{kind, file}.write(read_file(entry.path()), origin);
    if (std::getenv("LEASEHOLD_WRITE_SQL") != nullptr)
      std::ofstream{top / folder / file} << wanted;
    auto is_current = read_file(top / folder / file) == wanted;
    BOOST_TEST(is_current, "backends/sql/"
                             << folder << '/' << file
                             << " differs from its template; run this test "
                                "with LEASEHOLD_WRITE_SQL=1");
    ++count;
  }
  BOOST_TEST(std::distance(fs::directory_iterator{top / folder}, {}) == count);
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

} // namespace

BOOST_AUTO_TEST_SUITE(sql_files_suite)

BOOST_AUTO_TEST_CASE(the_files_show_what_the_stores_send) {
  check_files(dialect::postgres, "postgres");
  check_files(dialect::mysql, "mysql");
  check_files(dialect::sqlite, "sqlite");
}

BOOST_AUTO_TEST_CASE(the_statements_for_worklease_name_no_later_column) {
  auto sql = postgres_lease_sql({}, true, "'s'");
  std::string text;
  for (const auto* call : {"acquire unused skipping", "retake unused", "fence",
                           "release standing", "annotate", "sweep"})
    text += sql.render(call);
  for (auto& later : later_columns(dialect::postgres))
    BOOST_TEST(!has(text, "l." + std::string{later.name}), later.name);
  BOOST_TEST(!has(text, "clock_timestamp"));
}

BOOST_AUTO_TEST_CASE(a_value_is_inserted_as_it_is) {
  const sql_text sql{dialect::mysql, {"", "t"}};
  BOOST_TEST(has(sql.render("is_behind", {{"token", "{{table}}\n1"}}),
                 "< {{table}}\n1"));
}

BOOST_AUTO_TEST_CASE(an_undefined_name_is_an_error) {
  const sql_text sql{dialect::mysql, {"", "t"}};
  BOOST_CHECK_THROW(sql.render("no_such_statement"), std::logic_error);
  BOOST_CHECK_THROW(sql.render("is_behind"), std::logic_error);
}

BOOST_AUTO_TEST_CASE(a_column_that_a_result_lacks_is_an_error) {
  column_positions found;
  found.add("work_id", 0);
  BOOST_TEST(found["work_id"] == 0);
  BOOST_CHECK_THROW(found["state"], missing_column);
}

BOOST_AUTO_TEST_SUITE_END()
