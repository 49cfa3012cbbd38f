// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/first_contact.hpp"

#include "leasehold/random.hpp"
#include "leasehold/support/full_store.hpp"
#include "leasehold/text/output.hpp"

#include <algorithm>
#include <optional>
#include <thread>

namespace leasehold::app {

using namespace std::chrono_literals;

std::string explain_outage(const std::string& detail) {
  return "the store is unavailable, retrying: " + detail;
}

duration restart_time(duration ttl) {
  // Wait for two thirds of the ttl, but at most a minute. This allows for more
  // than the restart itself, because a restarted server is at first busy with
  // all the clients that log in.
  return std::min<duration>(ttl * 2 / 3, 1min);
}

duration restart_allowance(const backend::store_source& source, duration ttl) {
  // SQLite has no server to wait for.
  return source.kind() == "sqlite" ? 0s : restart_time(ttl);
}

backend::failure
prepare_within(duration limit, duration allowance, bool is_quiet,
               const std::function<backend::failure()>& prepare) {
  using clock = std::chrono::steady_clock;
  auto since = [](clock::time_point x) {
    return std::chrono::duration_cast<duration>(clock::now() - x);
  };
  auto begin = clock::now();
  // A pooler also queues the clients of a database that refuses it. So a queue
  // does not show that the URL is right, and only puts the allowance off.
  std::optional<clock::time_point> failing_since;
  duration longest_pause = 1s;
  for (auto is_told = is_quiet;; is_told = true) {
    auto asked = clock::now();
    auto ready = prepare();
    duration pause = 1s;
    auto left = limit - since(begin);
    if (internal::says_server_is_full(ready.detail)) {
      allowance = limit;
      // Each refusal costs the server a login, and a crowd must not return at
      // the same moment.
      longest_pause = std::min<duration>(2 * longest_pause, 8s);
      pause = std::chrono::ceil<duration>(
        longest_pause * internal::system_random()->fraction());
    } else if (internal::says_server_queues(ready.detail)) {
      ready.detail += "; a connection pooler may have no session free";
    } else {
      failing_since = failing_since.value_or(asked);
      left = std::min(left, allowance - since(*failing_since));
    }
    if (!is_outage(ready.code) || left <= 0s)
      return ready;
    if (!is_told)
      print_diagnostic("waiting: " + explain_outage(ready.detail));
    std::this_thread::sleep_for(std::min(left, pause));
  }
}

} // namespace leasehold::app
