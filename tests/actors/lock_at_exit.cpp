// SPDX-License-Identifier: Apache-2.0
//
// A process that ends right after its last lock leaves no record behind, for
// which others would have to wait.
#include "leasehold/backend/open.hpp"
#include "leasehold/lock.hpp"

#include "support/temporary_folder.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

using namespace leasehold;

int main() {
  test::temporary_folder folder;
  auto url = "sqlite://" + folder.path() + "/locks.db";
  auto source
    = std::get<backend::store_source>(backend::store_source::parse(url));
  if (!source.apply_schema().ok())
    return 1;
  // Before there is any thread.
  if (auto child = fork(); child != 0) {
    int status = 0;
    waitpid(child, &status, 0);
    auto left = source.open()->list({}).rows.size();
    std::printf("the process ended with %d and left %zu records\n", status,
                left);
    return status == 0 && left == 0 ? 0 : 1;
  }
  if (!set_default_lock_manager(lock_manager{url}).ok())
    return 1;
  {
    named_lock l{"l"};
    l.lock();
  }
  // Ends the child as any other program; its folder is the parent's.
  std::exit(0);
}
