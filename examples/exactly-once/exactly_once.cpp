// SPDX-License-Identifier: Apache-2.0
//
// The leases live in the program's own database, so a row and its checkpoint
// are committed in one transaction. A failure between the two undoes the row,
// and the next run writes it once. The argument is the name of a SQLite file.
#include "leasehold/blocking.hpp"
#include "leasehold/transaction.hpp"

#include <soci/soci.h>
#include <soci/sqlite3/soci-sqlite3.h>

#include <iostream>

using namespace leasehold::blocking;
namespace backend = leasehold::backend;

namespace {

work_result import_orders(soci::session& sql, work_context& job, int fail_at) {
  auto done = std::stoi(job.found().state.value_or("0"));
  for (auto order = done + 1; order <= 5; ++order) {
    soci::transaction all{sql}; // rolls back unless it is committed
    sql << "insert into orders values (:id)", soci::use(order);
    if (order == fail_at)
      return failed("failed after inserting order " + std::to_string(order));
    // Call this just before the commit. It throws after a takeover.
    leasehold::checkpoint_in(sql, job, std::to_string(order));
    all.commit();
  }
  return succeeded();
}

} // namespace

int main(int argc, char** argv) try {
  std::string file = argc > 1 ? argv[1] : "shop.db";
  // Renewals write to the same file: wait for them instead of failing.
  soci::session sql{soci::sqlite3, "db=\"" + file + "\" timeout=10"};
  sql << "create table if not exists orders (id integer)"; // allows duplicates
  backend::store_source source{sql};
  client leases{
    source, {.holder_id = "importer", .schema = backend::schema_policy::apply}};

  for (auto fail_at : {3, 0}) {
    auto got = leases.run(
      "import",
      [&](work_context& job) { return import_orders(sql, job, fail_at); },
      {.afresh = false});
    if (got.matches(leasehold::ec::work_failed))
      std::cout << got.why().detail << '\n';
    else
      std::cout << to_string(got.value().exit) << '\n';
    soci::rowset<int> orders = sql.prepare
                               << "select id from orders order by id";
    std::cout << "  orders:";
    for (auto id : orders)
      std::cout << ' ' << id;
    std::cout << '\n';
  }

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
