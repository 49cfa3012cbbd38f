// SPDX-License-Identifier: Apache-2.0
//
// A table of the SOCI store, in the database that LEASEHOLD_TEST_SOCI names.
#pragma once

#include "leasehold/backend/soci_store.hpp"
#include "leasehold/soci/soci_table.hpp"

#include "support/any_server.hpp"
#include "support/server.hpp"
#include "support/temporary_folder.hpp"

namespace leasehold::test {

/// Registers the smallest dialect that a user can write.
inline void add_odbc_dialect() {
  backend::add_soci_dialect({.backend = "odbc",
                             .now = "select cast(extract(epoch from "
                                    "clock_timestamp()) * 1000000 as bigint)",
                             .key_type = R"(varchar(1024) collate "C")"});
}

inline const bool has_odbc_dialect = (add_odbc_dialect(), true);

class soci_test_table {
public:
  soci_test_table() {
    source.apply_schema().or_throw();
  }

  static bool is_file() {
    auto kind = internal::environment_value("LEASEHOLD_TEST_SOCI");
    return kind.empty() || kind == "sqlite";
  }

  backend::store_source with_timeout(duration timeout) const {
    return backend::store_source{"soci:" + address,
                                 {.table = name, .timeout = timeout}};
  }

  /// Opens a separate session on the table, for the test's own statements.
  std::unique_ptr<internal::soci_table> open_side() const {
    internal::soci_options options;
    options.table.base = name;
    options.timeout = std::chrono::minutes{5};
    options.open = [this](soci::session& sql) { sql.open(address); };
    auto result = std::make_unique<internal::soci_table>(options);
    if (is_file())
      result->run("pragma busy_timeout = 60000");
    return result;
  }

  const temporary_folder folder;
  const std::string address
    = is_file() ? "sqlite3://db=" + folder.path() + "/leases.db"
                : any_server{}.connection_string(any_server{}.port());
  const std::string name = "table_" + std::to_string(++count_);
  const backend::store_source source = with_timeout(std::chrono::seconds{60});

private:
  static inline int count_ = 0;
};

} // namespace leasehold::test
