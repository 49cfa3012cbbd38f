// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/daemon/context.hpp"
#include "leasehold/daemon/work_lister.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace leasehold::app {

/// Pools whose lists of units are read again without a reload. Belongs to one
/// thread.
class listed_work {
public:
  /// Gets a pool as it is configured, and its new list.
  using receiver = std::function<void(const config::pool&, unit_listing)>;

  listed_work(const pool_context& context, receiver on_list)
    : context_(context), on_list_(std::move(on_list)) {
    // nop
  }

  /// Reads the pool's list at once, and then at its interval.
  void follow(caf::actor_system& sys, const config::pool& x);

  /// For fleet::options::read_list.
  void read_for(const std::string& pool, std::int64_t due_us);

  /// Removes the pools for which `stays` is false, and ends their commands.
  void keep(const std::function<bool(const std::string& pool)>& stays);

  /// Whether a list may still bring work.
  bool is_awaited() const;

private:
  struct member {
    config::pool settings;
    caf::actor lister;
    std::shared_ptr<std::atomic<std::int64_t>> wanted_us;
    bool is_awaited = true;
  };

  void take(const std::string& pool, unit_listing list);

  const pool_context& context_;
  receiver on_list_;
  std::map<std::string, member> members_;
};

} // namespace leasehold::app
