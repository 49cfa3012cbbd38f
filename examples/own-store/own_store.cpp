// SPDX-License-Identifier: Apache-2.0
//
// own-store [FOLDER]: two holders share the store of file_store.hpp.
#include "leasehold/blocking.hpp"

#include "file_store.hpp"

#include <cstdio>

using namespace leasehold::blocking;

int main(int argc, char** argv) try {
  std::string folder = argc > 1 ? argv[1] : ".";
  store_factory open
    = [&] { return std::make_unique<example::file_store>(folder); };
  client first{open, {.holder_id = "node-a"}};
  client second{open, {.holder_id = "node-b"}};
  {
    scoped_lease lease{first.acquire("import").value()};
    lease.checkpoint("line 40").value();
    std::printf("node-b gets %s\n",
                to_string(second.acquire("import").why().code).c_str());
  }
  scoped_lease lease{second.acquire("import").value()};
  std::printf("node-b resumes at %s\n",
              lease.found().state.value_or("the start").c_str());

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
