// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/pool/context.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace leasehold::app {

class activity;

/// Pools whose units of work are listed by commands. Belongs to one thread.
class listed_work {
public:
  struct list {
    /// As it was given, without work.
    config::pool settings;
    std::vector<std::string> work_ids;
  };

  listed_work(const pool_context& context, activity& count)
    : context_(context), count_(count) {
    // nop
  }

  listed_work(const listed_work&) = delete;
  listed_work& operator=(const listed_work&) = delete;

  /// Lists the work of a pool now, and then as often as its source says.
  void follow(caf::actor_system& sys, const config::pool& x);

  /// Forgets all others; their commands are ended.
  void keep(const std::function<bool(const std::string& pool)>& stays);

  /// The last list of each pool that has a new one.
  std::vector<list> take();

private:
  struct member {
    config::pool settings;
    caf::actor lister;
    /// Counted as running: a list may bring more work.
    bool awaited = false;
  };

  member* find(const std::string& pool);

  void await(member& x);

  void settle(member& x);

  const pool_context& context_;
  activity& count_;
  std::vector<member> members_;
  std::mutex mtx_;
  std::map<std::string, std::vector<std::string>> fresh_;
};

} // namespace leasehold::app
