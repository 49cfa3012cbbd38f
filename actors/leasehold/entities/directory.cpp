// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/directory.hpp"

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/peers.hpp"

#include <map>
#include <mutex>
#include <tuple>
#include <utility>

namespace leasehold::internal::directory {

namespace {

using key
  = std::tuple<caf::actor_system*, std::string, std::string, std::int64_t>;

struct table {
  std::mutex mtx;
  std::map<key, caf::actor_addr> hosts;

  /// Never destroyed: a static actor system may outlive other statics.
  static table& get() {
    static auto* const shared = new table;
    return *shared;
  }
};

key key_of(caf::actor_system& sys, const token& tok) {
  return {&sys, tok.work_id(), tok.holder_id(), tok.number()};
}

} // namespace

void add(caf::actor_system& sys, const token& tok, caf::actor_addr host) {
  auto& all = table::get();
  std::lock_guard guard{all.mtx};
  all.hosts.insert_or_assign(key_of(sys, tok), std::move(host));
}

void remove(caf::actor_system& sys, const token& tok) {
  auto& all = table::get();
  std::lock_guard guard{all.mtx};
  all.hosts.erase(key_of(sys, tok));
}

caf::strong_actor_ptr find(caf::actor_system& sys, const find_host& grant) {
  auto& all = table::get();
  std::lock_guard guard{all.mtx};
  auto pos
    = all.hosts.find({&sys, grant.work_id, grant.holder_id, grant.number});
  if (pos == all.hosts.end())
    return nullptr;
  return caf::actor_cast<caf::strong_actor_ptr>(pos->second);
}

} // namespace leasehold::internal::directory

caf::actor leasehold::peers::make_directory(caf::actor_system& sys) {
  using namespace internal;
  return caf::actor_cast<caf::actor>(
    inbox::make(sys, [&sys](inbox& self, envelope& what, executor* from) {
      if (!what.content.match_elements<find_host>() || !what.sender)
        return;
      auto& grant = what.content.get_as<find_host>(0);
      if (auto host = directory::find(sys, grant))
        deliver(host, std::move(what), from);
      else
        deliver(what.sender, self.handle(),
                host_found{grant.work_id, grant.number}, from);
    }));
}
