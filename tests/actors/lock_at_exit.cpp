// SPDX-License-Identifier: Apache-2.0
//
// A process that ends right after its last lock leaves no record behind, for
// which others would have to wait, even if the store is away for a while.
#include "leasehold/backend/open.hpp"
#include "leasehold/lock.hpp"

#include "support/temporary_folder.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

using namespace leasehold;

namespace {

/// Refuses the first attempts to delete a record.
class reluctant_store : public backend::store {
public:
  explicit reluctant_store(backend::store_ptr real) : real_(std::move(real)) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    if (ops.front().kind != backend::op_kind::forget || ++attempts_ > 4)
      return real_->execute(ops);
    backend::outcome none;
    none.code = ec::unavailable;
    return std::vector(ops.size(), none);
  }

  backend::listing list(const backend::list_query& query) override {
    return real_->list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return real_->sweep(query);
  }

private:
  backend::store_ptr real_;
  int attempts_ = 0;
};

} // namespace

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
  auto open = [&] { return std::make_unique<reluctant_store>(source.open()); };
  if (!set_default_lock_manager(lock_manager{open}).ok())
    return 1;
  {
    named_lock l{"l", {.release_timeout = std::chrono::milliseconds{10}}};
    l.lock();
  }
  // Ends the child as any other program; its folder is the parent's.
  std::exit(0);
}
