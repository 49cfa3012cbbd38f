// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_group.hpp"

#include "leasehold/support/socket.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// Adds `x` to the set `all`, or removes it. Only the latest 32 endpoints are
/// kept.
void set_member(std::vector<redis_endpoint>& all, const redis_endpoint& x,
                bool is_member) {
  constexpr std::size_t most = 32;
  std::erase(all, x);
  if (is_member)
    all.push_back(x);
  if (all.size() > most)
    all.erase(all.begin());
}

} // namespace

std::string redis_endpoint::text() const {
  return port == 0 ? host : url_host(host) + ':' + std::to_string(port);
}

std::optional<redis_endpoint>
redis_endpoint::neighbour(std::string_view its_host,
                          std::int64_t its_port) const {
  if (its_port == 0 || !std::in_range<std::uint16_t>(its_port))
    return std::nullopt;
  return redis_endpoint{its_host.empty() ? host : std::string{its_host},
                        static_cast<std::uint16_t>(its_port)};
}

std::optional<redis_endpoint>
redis_endpoint::redirection(std::string_view error) const {
  auto target = split_address(error.substr(error.rfind(' ') + 1));
  return neighbour(target.bare_host(), target.port_number().value_or(0));
}

redis_group::redis_group(redis_settings given) : settings(std::move(given)) {
  // nop
}

std::optional<bool> redis_group::is_cluster() const {
  std::lock_guard guard{mtx_};
  return is_cluster_;
}

bool redis_group::has_discovery_nodes() const {
  return !settings.sentinel.empty() || is_cluster() == true;
}

bool redis_group::note_session(bool is_cluster) {
  std::lock_guard guard{mtx_};
  if (!is_cluster_)
    is_cluster_ = is_cluster;
  return is_cluster_ == is_cluster;
}

redis_group::belief redis_group::believed() const {
  std::lock_guard guard{mtx_};
  return belief_;
}

redis_endpoint redis_group::note_primary(const redis_endpoint& primary,
                                         std::int64_t epoch) {
  // Sentinels raise their epoch at each failover, so a report with a lower
  // epoch is ignored, but only for this long after the higher one was last
  // heard: Sentinels that are set up anew count from 0 again.
  constexpr std::chrono::seconds epoch_life{10};
  std::lock_guard guard{mtx_};
  if (is_one_of(primary, foreign_))
    return primary;
  auto now = limit_clock::now();
  if (belief_.primary && epoch < epoch_ && now < epoch_heard_ + epoch_life)
    return *belief_.primary;
  epoch_ = epoch;
  epoch_heard_ = now;
  if (belief_.primary != primary)
    belief_ = {primary, belief_.changes + 1};
  return primary;
}

void redis_group::note_foreign(const redis_endpoint& primary, bool is_foreign) {
  std::lock_guard guard{mtx_};
  set_member(foreign_, primary, is_foreign);
  if (is_foreign && belief_.primary == primary)
    belief_.primary.reset();
}

std::string redis_group::identity() const {
  std::lock_guard guard{mtx_};
  return identity_;
}

void redis_group::note_identity(std::string found) {
  std::lock_guard guard{mtx_};
  identity_ = std::move(found);
}

std::vector<redis_endpoint> redis_group::discovery_nodes() const {
  std::lock_guard guard{mtx_};
  auto result = settings.seeds;
  for (auto& endpoint : learned_)
    if (!is_one_of(endpoint, result))
      result.push_back(endpoint);
  std::ranges::stable_partition(
    result, [&](auto& endpoint) { return !is_one_of(endpoint, silent_); });
  return result;
}

void redis_group::note_discovery_nodes(std::vector<redis_endpoint> learned) {
  std::lock_guard guard{mtx_};
  if (!learned.empty())
    learned_ = std::move(learned);
}

void redis_group::note_silence(const redis_endpoint& of, bool is_silent) {
  std::lock_guard guard{mtx_};
  set_member(silent_, of, is_silent);
}

bool redis_group::is_silent(const redis_endpoint& x) const {
  std::lock_guard guard{mtx_};
  return is_one_of(x, silent_);
}

bool redis_group::is_misnamed(const redis_endpoint& x) const {
  std::lock_guard guard{mtx_};
  return is_one_of(x, misnamed_);
}

void redis_group::note_misnamed(const redis_endpoint& x, bool is_misnamed) {
  std::lock_guard guard{mtx_};
  set_member(misnamed_, x, is_misnamed);
}

std::shared_ptr<void>
redis_group::share_watch(const std::function<std::shared_ptr<void>()>& start) {
  std::lock_guard guard{mtx_};
  auto result = watch_.lock();
  if (!result)
    watch_ = result = start();
  return result;
}

} // namespace leasehold::internal
