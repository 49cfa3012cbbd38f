// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_store.hpp"
#include "leasehold/session/store_threads.hpp"

#include <utility>

namespace leasehold::internal {

std::unique_ptr<backend::listener>
make_redis_listener(const redis_options& options, backend::on_freed tell) {
  auto connection = std::make_shared<redis_connection>(
    options.group, std::vector<redis_script>{});
  return start_listener(
    [connection, options, tell = std::move(tell)](listener_stop stop) {
      auto end = limit_clock::now() + options.group->settings.timeout;
      if (!connection->connect(end).ok())
        return false;
      const redis_keys keys{options};
      if (!connection->subscribe(keys.names, end).ok())
        return false;
      // Messages before the subscription were missed, so any lease may be free.
      tell({});
      while (!stop.is_requested()) {
        auto got = connection->next_message(
          limit_clock::now() + max_listener_silence, stop.fd);
        if (!got.ok())
          break;
        if (got.view()[0].text() == "message") {
          auto work_id = keys.work_id(got.view()[2].text());
          tell({&work_id, 1});
        }
      }
      connection->drop();
      return true;
    });
}

} // namespace leasehold::internal
