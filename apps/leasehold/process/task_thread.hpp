// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/checkpoint/admission_queue.hpp"
#include "leasehold/support/threads.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

namespace leasehold::process {

/// One thread that runs tasks, for what would hold up the loop. Those of one
/// owner are run in order; several owners take turns, so that nobody waits for
/// all that another one has.
class task_thread {
public:
  using task = std::function<void()>;

  /// Drops what has not begun and waits for what has.
  ~task_thread() {
    stop();
  }

  /// Any thread. Drops the task once stopped.
  void post(task what, const void* owner = nullptr) {
    std::lock_guard lock{mutex_};
    if (stopped_)
      return;
    auto& queue = tasks_[owner];
    if (queue.empty())
      turns_.push_back(owner);
    queue.push_back(std::move(what));
    ready_.notify_one();
  }

  /// Limits the large tasks in progress. Belongs to the loop's thread.
  admission_queue& admission() noexcept {
    return admission_;
  }

  void stop() {
    {
      std::lock_guard lock{mutex_};
      stopped_ = true;
    }
    ready_.notify_one();
    if (thread_.joinable())
      thread_.join();
    tasks_.clear();
  }

private:
  void run() {
    for (;;) {
      std::unique_lock lock{mutex_};
      ready_.wait(lock, [this] { return stopped_ || !turns_.empty(); });
      if (stopped_)
        return;
      auto owner = turns_.front();
      turns_.pop_front();
      auto queue = tasks_.find(owner);
      auto next = std::move(queue->second.front());
      queue->second.pop_front();
      if (queue->second.empty())
        tasks_.erase(queue);
      else
        turns_.push_back(owner);
      lock.unlock();
      next();
    }
  }

  std::mutex mutex_;
  std::condition_variable ready_;
  std::map<const void*, std::deque<task>> tasks_;
  /// Each owner that has tasks, once.
  std::deque<const void*> turns_;
  admission_queue admission_;
  bool stopped_ = false;
  std::thread thread_ = internal::start_thread([this] { run(); });
};

} // namespace leasehold::process
