// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/view.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <stop_token>

namespace leasehold::internal {

/// Calls the user's function that lists the units of a pool, again and again,
/// and reports when that function fails or hangs.
class list_follower {
public:
  struct settings {
    std::string pool;
    std::function<std::vector<std::string>()> list;
    /// The pause between two calls.
    duration every;
    /// A call that takes longer is a problem.
    duration patience = std::chrono::minutes{1};
  };

  /// Gets the arguments of a replace_work_ids.
  using receiver
    = std::function<void(std::vector<std::string>, std::int64_t due_us)>;

  explicit list_follower(settings how);

  /// Returns after `stop`, once no call runs any more. `on_list` gets each new
  /// list. `on_problem` is called, also on another thread, for each new problem
  /// before the first list. The two never run at once.
  void follow(const std::stop_token& stop, const receiver& on_list,
              const std::function<void()>& on_problem);

  /// For fleet::options::read_list. A call that begins after this one answers,
  /// even if the list is the same.
  void read_for(std::int64_t due_us);

  /// For fleet::options::current_problems.
  std::vector<fleet::member_problem> problems() const;

  /// Whether the caller is the function of some list.
  static bool is_own_thread();

private:
  /// Notices the calls that take too long, or hold up the stop.
  void watch(const std::stop_token& stop,
             const std::function<void()>& on_problem);

  /// Logs `detail`, which may have secrets, and publishes only `problem`.
  /// Returns whether that is news. Two empty texts say that all is well.
  bool note(std::string problem, const std::string& detail);

  settings how_;
  std::string subject_;
  /// Guards the members up to `logged_`, and the calls of the callbacks.
  std::mutex mtx_;
  std::condition_variable_any changed_;
  /// Odd while a call runs.
  std::uint64_t edges_ = 0;
  bool has_list_ = false;
  std::int64_t wanted_us_ = 0;
  std::string logged_;
  mutable std::mutex problem_mtx_;
  std::string problem_;
};

} // namespace leasehold::internal
