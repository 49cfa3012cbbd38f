// SPDX-License-Identifier: Apache-2.0
#include "leasehold/blocking/exit_wait.hpp"

#include "leasehold/blocking/host.hpp"
#include "leasehold/blocking/open_call.hpp"
#include "leasehold/outbox/pending_releases.hpp"

#include <unistd.h>

#include <cstdlib>
#include <mutex>

namespace leasehold::blocking {

namespace {

using leasehold::internal::await_releases;
using leasehold::internal::gauge_of;

// How long `exit` waits for a sign of life from a LEASE. None may come, since a
// signal handler may call `exit` on the thread that runs the LEASE.
constexpr duration answer_limit = std::chrono::seconds{1};

thread_local int prompt_exits = 0;
thread_local bool is_exiting = false;

struct host_list {
  pid_t process = ::getpid();
  std::mutex mtx;
  std::vector<std::weak_ptr<host>> all;
};

/// The hosts (the actor systems behind blocking clients) of this process. The
/// list is never destroyed. A forked child lacks the threads of its parent's
/// hosts, so it begins a list of its own.
host_list& own_hosts() {
  static std::atomic<host_list*> current{nullptr};
  auto* known = current.load();
  if (known != nullptr && known->process == ::getpid())
    return *known;
  auto fresh = std::make_unique<host_list>();
  return current.compare_exchange_strong(known, fresh.get()) ? *fresh.release()
                                                             : *known;
}

std::vector<std::shared_ptr<host>> living_hosts() {
  auto& list = own_hosts();
  std::lock_guard guard{list.mtx};
  std::vector<std::shared_ptr<host>> result;
  for (auto& x : list.all)
    if (auto alive = x.lock())
      result.push_back(std::move(alive));
  return result;
}

bool answers(host& whom) {
  await_releases none;
  none.covers = [](const std::string&) { return false; };
  return whom.send(std::move(none)).wait_for(answer_limit)
         == std::future_status::ready;
}

void await_all() {
  is_exiting = true;
  auto hosts = living_hosts();
  std::vector<open_call_ptr> calls;
  for (auto& x : hosts)
    if (is_worth_awaiting(*x))
      calls.push_back(open_call::for_releases(*x));
  open_call::wait_for_all(calls);
}

/// Registers `await_all`, which waits for pending lease releases, as an exit
/// handler a second time. Exit handlers run in reverse order, so the wait then
/// comes before the destruction of all static objects that a store or an
/// observer has created by now.
void move_handler_ahead() {
  static std::atomic<bool> is_moved{false};
  if (!is_moved.exchange(true))
    std::atexit(await_all);
}

} // namespace

void await_at_exit(const std::shared_ptr<host>& whom) {
  static std::atomic<bool> has_handler{false};
  if (!has_handler.exchange(true))
    std::atexit(await_all);
  gauge_of(whom->lease()).on_delay = move_handler_ahead;
  auto& list = own_hosts();
  std::lock_guard guard{list.mtx};
  std::erase_if(list.all, [](auto& x) { return x.expired(); });
  list.all.push_back(whom);
}

void await_if_exiting() {
  if (is_exiting)
    await_all();
}

bool is_worth_awaiting(host& whom) {
  return prompt_exits == 0 && host::running() == nullptr
         && (whom.flush_releases(answer_limit)
             || gauge_of(whom.lease()).count > 0)
         && answers(whom);
}

prompt_exit::prompt_exit() {
  ++prompt_exits;
}

prompt_exit::~prompt_exit() {
  --prompt_exits;
}

} // namespace leasehold::blocking
