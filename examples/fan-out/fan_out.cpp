// SPDX-License-Identifier: Apache-2.0
//
// A worker has its children render four pages at a time. If the lease is lost
// or handed over, none of them begins another page.
#include "leasehold/leasehold.hpp"

#include <cstdio>

using namespace leasehold;

namespace {

// docs/guides/embed.md shows these functions.
caf::behavior render_page() {
  return {[](int page) { return "page-" + std::to_string(page) + ".pdf"; }};
}

void render_book(caf::event_based_actor* self, const assignment& job,
                 int done) {
  if (done >= 12)
    return finish(self, job, retired());
  auto missing = std::make_shared<int>(4);
  auto on_page = [=](const std::string&) {
    // Pages end in any order, so only a whole batch is progress.
    if (--*missing == 0)
      checkpoint(self, job, std::to_string(done + 4)).then([=](confirmation) {
        std::printf("%d pages are done\n", done + 4);
        render_book(self, job, done + 4);
      });
  };
  for (auto page = done; page < done + 4; ++page) {
    auto child = spawn_worker_child(self, job, render_page);
    post(self, page).request(child, caf::infinite).then(on_page);
  }
}

void resume_book(caf::event_based_actor* self, const assignment& job) {
  render_book(self, job, std::stoi(job.found.state.value_or("0")));
}

} // namespace

int main(int argc, char** argv) {
  lease_system sys;
  auto me = open_lease(sys, argc > 1 ? argv[1] : "sqlite:leases.db", "node-a");
  return pool_main(sys, me, {"book"}, worker_from(resume_book));
}
