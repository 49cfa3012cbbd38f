// SPDX-License-Identifier: Apache-2.0
//
// A run is asked to stop halfway, and the next one resumes. The checkpoint is a
// struct, stored as JSON.
#include "leasehold/blocking.hpp"
#include "leasehold/codec/json.hpp"

#include <array>
#include <iostream>

using namespace leasehold::blocking;
using namespace std::chrono_literals;
using leasehold::codec::json;

namespace {

struct progress {
  std::size_t next = 0;
  int total = 0;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(progress, next, total)

constexpr std::array amounts{10, 20, 30, 40, 50};

} // namespace

int main(int argc, char** argv) try {
  client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                {.holder_id = "node-a",
                 .schema = leasehold::backend::schema_policy::apply}};
  std::stop_source shutdown;
  auto add_up = [&](work_context& job) {
    std::cout << "found exit " << to_string(job.found().exit) << ", checkpoint "
              << job.found().state.value_or("none") << '\n';
    // Without a checkpoint, this is a default constructed value.
    auto at = leasehold::decode<progress>(job.found().state, json{});
    if (!at)
      return failed_for_good(at.error().detail); // damaged, or another format
    while (at->next < amounts.size()) {
      if (job.stop_requested())
        return stopped();
      at->total += amounts[at->next++];
      auto stored = job.checkpoint(*leasehold::encode(*at, json{}));
      if (!stored.ok())
        return failed(render(stored.why()));
      std::cout << "  line " << at->next << ": total " << at->total << '\n';
      if (at->next == 2) {
        shutdown.request_stop(); // as another thread would on SIGTERM
        job.wait_for(1h);        // waits for more input, or for a stop
      }
    }
    return completed(""); // clears the checkpoint: the next run starts anew
  };

  auto first = leases.run("ledger", add_up, {.stop = shutdown.get_token()});
  if (!first.matches(leasehold::ec::cancelled))
    first.value(); // throws if something else went wrong
  std::cout << "first run: " << to_string(first.why().code) << '\n';
  auto second = leases.run("ledger", add_up).value();
  std::cout << "second run: " << to_string(second.exit) << '\n';

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
