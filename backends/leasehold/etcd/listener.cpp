// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/store.hpp"

namespace leasehold::internal::etcd {

namespace {

/// Watches `key` and reports releases, until the watch ends. Returns whether
/// the next watch may start at once. Each watch starts at the newest revision,
/// so a compaction cannot block it.
bool follow(connection& session, const std::string& key,
            const backend::on_freed& tell, listener_stop stop) try {
  using namespace std::chrono_literals;
  auto& stream = session.watch(key);
  auto end = session.end();
  while (limit_clock::now() < end && !stop.is_requested()
         && !session.has_moved()) {
    auto message = stream.next(limit_clock::now() + 1s, stop.fd);
    if (!message)
      continue;
    auto got = read_watch(*message);
    if (got.is_cancelled)
      return false;
    // A message without events confirms that the watch has begun. Earlier
    // releases were missed, so any lease may be free.
    if (got.written.empty())
      tell({});
    for (auto& x : got.written)
      if (!x.value.empty())
        tell(split_list(x.value, '\0'));
    end = limit_clock::now() + max_listener_silence;
  }
  return true;

} catch (const std::exception&) {

  return false;
}

} // namespace

std::unique_ptr<backend::listener>
make_listener(const std::shared_ptr<cluster>& on, backend::on_freed tell) {
  return start_listener([session = std::make_shared<connection>(on),
                         key = on->keys.freed(),
                         tell = std::move(tell)](listener_stop stop) {
    return follow(*session, key, tell, stop);
  });
}

} // namespace leasehold::internal::etcd
