// SPDX-License-Identifier: Apache-2.0
//
// `checkpoint_time URL COUNT` prints the median seconds that a checkpoint takes
// from C++. The script python_cost uses that figure as its baseline.
#include "leasehold/blocking.hpp"

#include <algorithm>
#include <iostream>
#include <vector>

int main(int argc, char** argv) try {
  using namespace leasehold;
  using clock = std::chrono::steady_clock;
  if (argc != 3)
    throw std::invalid_argument{"usage: checkpoint_time URL COUNT"};
  blocking::client leases{
    argv[1], {.holder_id = "c++", .schema = backend::schema_policy::apply}};
  std::vector<std::chrono::duration<double>> times(std::stoul(argv[2]));
  auto measure = [&times](blocking::work_context& job) {
    for (std::size_t n = 0; n < times.size(); ++n) {
      auto start = clock::now();
      job.checkpoint(std::to_string(n)).value();
      times[n] = clock::now() - start;
    }
    return blocking::succeeded();
  };
  leases.run("bench", measure).value();
  std::sort(times.begin(), times.end());
  std::cout << times.at(times.size() / 2).count() << '\n';

} catch (const std::exception& x) {

  std::cerr << x.what() << '\n';
  return 1;
}
