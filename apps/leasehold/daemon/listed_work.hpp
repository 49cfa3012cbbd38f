// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/daemon/context.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace leasehold::app {

/// Pools whose units of work are listed by commands. Belongs to one thread.
class listed_work {
public:
  struct list {
    /// As configured, without work IDs.
    config::pool settings;
    std::vector<std::string> work_ids;
  };

  explicit listed_work(const pool_context& context) : context_(context) {
    // nop
  }

  listed_work(const listed_work&) = delete;
  listed_work& operator=(const listed_work&) = delete;

  /// Runs the pool's list command at once, and then at its interval.
  void follow(caf::actor_system& sys, const config::pool& x);

  /// Removes the pools for which `stays` is false, and ends their commands.
  void keep(const std::function<bool(const std::string& pool)>& stays);

  /// The last list of each pool that has a new one.
  std::vector<list> take();

  /// Whether a list may still bring work.
  bool is_awaited() const;

private:
  struct member {
    config::pool settings;
    caf::actor lister;
    bool is_awaited = true;
  };

  member* find(const std::string& pool);

  const pool_context& context_;
  std::vector<member> members_;
  std::mutex mtx_;
  std::map<std::string, std::vector<std::string>> fresh_;
};

} // namespace leasehold::app
