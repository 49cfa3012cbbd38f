// SPDX-License-Identifier: Apache-2.0
// import_worker URL DONE ROWS BATCH: see importing.py.
#include "leasehold/transaction.hpp"

#include "session.hpp"

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <thread>

int main(int argc, char** argv) try {
  auto* number = std::getenv("LEASEHOLD_TOKEN");
  if (argc != 5 || number == nullptr)
    return 64;
  auto tok = leasehold::internal::token_access::make("import", "",
                                                     std::stoll(number), 0);
  auto sql = leasehold::test::session_for(argv[1]);
  for (auto done = std::stoi(argv[2]); done < std::stoi(argv[3]);) {
    soci::transaction all{sql};
    for (auto end = done + std::stoi(argv[4]); done < end;)
      sql << "insert into imported values (" << ++done << ")";
    leasehold::checkpoint_in(sql, tok, std::to_string(done));
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
    all.commit();
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
