// SPDX-License-Identifier: Apache-2.0
//
// The program as docs/guides/cpp/start-and-stop.md leaves it.
#include "worker.hpp"

#include <fstream>
#include <iterator>

std::vector<std::string> read_regions() {
  std::ifstream file{"regions"};
  if (!file)
    throw std::runtime_error{"cannot open the file regions"};
  return {std::istream_iterator<std::string>{file}, {}};
}

int main(int argc, char** argv) {
  lease_system<caf::id_block::billing> sys{argc, argv};
  lease_service service{sys};
  pool_options options;
  options.work = worker_from(bill, 100'000);
  options.fleet.name = "billing";
  service.add_pool(options, read_regions);
  return service.run();
}
