// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_search.hpp"
#include "leasehold/session/session_opener.hpp"

#include <array>
#include <atomic>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr std::chrono::seconds guide_patience{1};

/// One guide may be frozen or cut off together with the primary.
constexpr std::size_t watched_guides = 3;

/// Each `turn` leads to another guide, and then to another of its addresses.
std::unique_ptr<redis_peer> open_guide(const redis_group_ptr& group,
                                       std::size_t turn,
                                       const std::stop_token& stop) {
  auto guides = group->guides();
  auto all = addresses_of(guides[turn % guides.size()]);
  auto result = std::make_unique<redis_peer>(
    group, all[turn / guides.size() % all.size()], guide_patience, stop);
  if (group->settings.sentinel.empty())
    result->greet_server();
  else
    result->greet_sentinel();
  return result;
}

class primary_watch {
public:
  explicit primary_watch(const redis_group_ptr& group)
    : group_(group),
      opener_(
        [group, turn = std::make_shared<std::atomic<std::size_t>>()](
          const opening& how) {
          return open_guide(group, (*turn)++, how.stop);
        },
        guide_patience) {
    // nop
  }

  /// Asks the guide whose turn it is.
  void look(listener_stop stop) {
    // A short command is over before the second look.
    if (!std::exchange(has_begun_, true))
      return;
    auto& guide = guides_[turn_++ % guides_.size()];
    auto end = limit_clock::now() + redis_glance;
    if (guide && !is_one_of(guide->address.named, group_->guides()))
      guide.reset();
    auto is_new = !guide;
    if (is_new && !opener_.connect(guide, end, ok_reply<server_reply>).ok())
      return;
    // One that fails is not put back.
    auto asked = std::move(guide);
    asked->wire.is_unwanted = [stop] { return stop.is_requested(); };
    auto believed = group_->believed().primary;
    try {
      // One that names another primary may be of another store.
      if (asked->ask_for_primary().primary == believed && believed && is_new)
        group_->note_guides(asked->ask_for_guides());
    } catch (const redis_obstacle& e) {
      // All nodes say so during an election, which new connections would slow.
      if (!e.is_cluster_down)
        throw;
    }
    guide = std::move(asked);
  }

private:
  const redis_group_ptr group_;
  session_opener<redis_peer> opener_;
  std::array<std::unique_ptr<redis_peer>, watched_guides> guides_;
  std::size_t turn_ = 0;
  bool has_begun_ = false;
};

} // namespace

std::shared_ptr<void> watch_primary(const redis_group_ptr& group) try {
  return group->share_watch([&] {
    auto watch = std::make_shared<primary_watch>(group);
    return start_listener([watch](listener_stop stop) {
      try {
        watch->look(stop);
      } catch (const std::exception&) {
        // Sessions report what is wrong.
      }
      return false;
    });
  });

} catch (const std::system_error&) {

  // Without a thread, calls leave a frozen primary at their time limit.
  return nullptr;
}

} // namespace leasehold::internal
