// SPDX-License-Identifier: Apache-2.0
#include "leasehold/service/list_follower.hpp"

#include "leasehold/pool/fixed_pool.hpp"
#include "leasehold/support/log_line.hpp"

#include <algorithm>
#include <thread>
#include <utility>

namespace leasehold::internal {

namespace {

// A stop that waits this long for a call says so.
constexpr duration silent_list_wait = std::chrono::seconds{1};

// The longest pause after a failure while due units wait for the list.
constexpr duration due_list_retry = std::chrono::seconds{10};

thread_local bool is_list_thread = false;

/// Calls `list`. Returns an error if the list cannot be used.
caf::expected<std::vector<std::string>>
read_units(const std::function<std::vector<std::string>()>& list) {
  try {
    auto work_ids = list();
    if (auto why = check_each_work_id(work_ids))
      return why;
    return work_ids;
  } catch (const std::exception& x) {
    return fail(ec::work_threw, x.what());
  } catch (...) {
    return fail(ec::work_threw, "its function has thrown");
  }
}

} // namespace

list_follower::list_follower(settings how)
  : how_(std::move(how)),
    subject_(how_.pool.empty() ? "a pool" : "pool " + printable(how_.pool)) {
  // nop
}

void list_follower::follow(const std::stop_token& stop, const receiver& on_list,
                           const std::function<void()>& on_problem) {
  is_list_thread = true;
  std::jthread watcher{[&] { watch(stop, on_problem); }};
  std::vector<std::string> sent;
  std::int64_t answered_us = 0;
  std::unique_lock guard{mtx_};
  while (!stop.stop_requested()) {
    ++edges_;
    changed_.notify_all();
    auto due_us = wanted_us_;
    guard.unlock();
    auto got = read_units(how_.list);
    guard.lock();
    ++edges_;
    changed_.notify_all();
    if (got) {
      note({}, {});
      auto is_asked = std::exchange(answered_us, due_us) != due_us;
      if (!std::exchange(has_list_, true) || is_asked || sent != *got)
        on_list(sent = std::move(*got), is_asked ? due_us : 0);
    } else if (note("the function that lists its units has failed; its log "
                    "says why",
                    " has no new list, and asks again: "
                      + detail_of(got.error()))
               && !has_list_) {
      on_problem();
    }
    auto pause = answered_us == due_us ? how_.every
                                       : std::min(how_.every, due_list_retry);
    changed_.wait_for(guard, stop, pause, [&] { return wanted_us_ != due_us; });
  }
}

void list_follower::read_for(std::int64_t due_us) {
  std::lock_guard guard{mtx_};
  wanted_us_ = due_us;
  changed_.notify_all();
}

void list_follower::watch(const std::stop_token& stop,
                          const std::function<void()>& on_problem) {
  std::unique_lock guard{mtx_};
  while (changed_.wait(guard, stop, [this] { return edges_ % 2 == 1; })) {
    auto has_returned = [this, call = edges_] { return edges_ != call; };
    if (!changed_.wait_for(guard, stop, how_.patience, has_returned)
        && !stop.stop_requested()) {
      auto text = "the function that lists its units has not returned within "
                  + format_duration(how_.patience)
                  + "; give its calls a timeout";
      if (note(text, " has no new list: " + text) && !has_list_)
        on_problem();
    }
    if (changed_.wait(guard, stop, has_returned))
      continue;
    if (!changed_.wait_for(guard, silent_list_wait, has_returned))
      log_line("the stop waits for the function that lists the units of "
               + subject_ + "; give its calls a timeout");
    return;
  }
}

bool list_follower::note(std::string problem, const std::string& detail) {
  {
    std::lock_guard guard{problem_mtx_};
    problem_ = std::move(problem);
  }
  auto is_news = logged_ != detail && !detail.empty();
  logged_ = detail;
  if (is_news)
    log_line(subject_ + detail);
  return is_news;
}

std::vector<fleet::member_problem> list_follower::problems() const {
  std::lock_guard guard{problem_mtx_};
  if (problem_.empty())
    return {};
  return {{problem_, how_.pool}};
}

bool list_follower::is_own_thread() {
  return is_list_thread;
}

} // namespace leasehold::internal
