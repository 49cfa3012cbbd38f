// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_search.hpp"
#include "leasehold/session/session_opener.hpp"

#include <array>
#include <atomic>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr std::chrono::seconds discovery_timeout{1};

/// Several nodes are watched, because one may be frozen or cut off together
/// with the primary.
constexpr std::size_t watched_nodes = 3;

/// Connects to a Sentinel or cluster node. `turn` counts through the nodes, and
/// then through the addresses of each.
std::unique_ptr<redis_peer> open_discovery_node(const redis_group_ptr& group,
                                                std::size_t turn,
                                                const std::stop_token& stop) {
  auto discovery_nodes = group->discovery_nodes();
  auto all = addresses_of(discovery_nodes[turn % discovery_nodes.size()]);
  auto result = std::make_unique<redis_peer>(
    group, all[turn / discovery_nodes.size() % all.size()], discovery_timeout,
    stop);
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
          return open_discovery_node(group, (*turn)++, how.stop);
        },
        discovery_timeout) {
    // nop
  }

  /// Asks the next of the watched nodes for the primary.
  void look(listener_stop stop) {
    // The first call does nothing, so that a short-lived command opens no extra
    // connection.
    if (!std::exchange(has_begun_, true))
      return;
    auto& discovery_node = discovery_nodes_[turn_++ % discovery_nodes_.size()];
    auto end = limit_clock::now() + redis_check_interval;
    if (discovery_node
        && !is_one_of(discovery_node->address.named, group_->discovery_nodes()))
      discovery_node.reset();
    auto is_new = !discovery_node;
    if (is_new
        && !opener_.connect(discovery_node, end, ok_reply<server_reply>).ok())
      return;
    // The connection is moved out of `discovery_nodes_`, so that an exception
    // closes it. It is put back at the end of this function.
    auto asked = std::move(discovery_node);
    asked->wire.is_unwanted = [stop] { return stop.is_requested(); };
    auto believed = group_->believed().primary;
    try {
      // Learns further nodes only from one that agrees on the primary. A node
      // that names another primary may belong to another store.
      if (asked->ask_for_primary().primary == believed && believed && is_new)
        group_->note_discovery_nodes(asked->ask_for_discovery_nodes());
    } catch (const redis_connect_error& e) {
      // During an election all nodes report that the cluster is down. The
      // connection is kept, because new ones would slow the election.
      if (!e.is_cluster_down)
        throw;
    }
    discovery_node = std::move(asked);
  }

private:
  const redis_group_ptr group_;
  session_opener<redis_peer> opener_;
  std::array<std::unique_ptr<redis_peer>, watched_nodes> discovery_nodes_;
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
        // The error is ignored here, because the sessions meet and report it
        // too.
      }
      return false;
    });
  });

} catch (const std::system_error&) {

  // No thread could be started. Without the watch, calls give up on a frozen
  // primary only when they time out.
  return nullptr;
}

} // namespace leasehold::internal
