// SPDX-License-Identifier: Apache-2.0
//
// A pool consumes the partitions of a log, each under a lease of its own. A run
// takes one batch, and the checkpoint is the offset of the next batch. Several
// processes that run this pool on one store share the partitions.
#include "leasehold/blocking.hpp"

#include <iostream>
#include <map>
#include <mutex>

using namespace leasehold::blocking;
using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                {.holder_id = "consumer-1",
                 .schema = leasehold::backend::schema_policy::apply}};
  // Each letter is a record.
  const std::map<std::string, std::string> log{
    {"orders-0", "abcdefg"}, {"orders-1", "hij"}, {"orders-2", "klmno"}};
  std::mutex mutex; // partitions run on several threads at once
  std::map<std::string, std::string> consumed;

  auto consume = [&](work_context& job) {
    const auto& partition = job.token().work_id();
    const auto& records = log.at(partition);
    auto offset = std::stoul(job.found().state.value_or("0"));
    if (offset >= records.size())
      return retired(); // this log has an end; a live one would not retire
    auto batch = records.substr(offset, 3);
    std::lock_guard guard{mutex};
    consumed[partition] += " " + batch + "@" + std::to_string(offset);
    // The pool stores the offset, releases the lease, and runs this function
    // again after the pause `rerun`.
    return succeeded(std::to_string(offset + batch.size()));
  };
  auto outcome = leases
                   .run_pool({"orders-0", "orders-1", "orders-2"}, consume,
                             {.rerun = 10ms, .afresh = false})
                   .value();

  for (const auto& [partition, batches] : consumed)
    std::cout << partition << ':' << batches << '\n';
  std::cout << outcome.retired << " partitions are consumed to their end\n";

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
