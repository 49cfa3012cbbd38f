// SPDX-License-Identifier: Apache-2.0
//
// A process is stopped while it holds a lock, and goes on when the lock has
// long been somebody else's: it knows at the first look, is told once, and
// disturbs nobody. Both processes are this program.
//
// contract 277, 278, 279, 283
#include "leasehold/lock.hpp"

#include "support/temporary_folder.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace leasehold;
using namespace std::chrono_literals;
using std::chrono::steady_clock;

namespace {

constexpr duration expiration = 4s;

// Only reached when something is broken.
constexpr auto patience = 20s;

struct report {
  bool locked_at_first_look = true;
  int losses = 0;
  /// From the first look to the callback.
  std::int64_t microseconds = -1;
};

void require(bool good, const char* what) {
  if (good)
    return;
  std::fprintf(stderr, "not so: %s\n", what);
  std::exit(1);
}

lock_options brief() {
  lock_options result;
  result.expiration = expiration;
  return result;
}

report hold(const std::string& url, int ready) {
  report result;
  std::atomic<int> losses{0};
  std::atomic<steady_clock::time_point> told{};
  auto options = brief();
  options.on_lost = [&](const blocking::failure&) {
    told = steady_clock::now();
    ++losses;
  };
  lock_manager locks{url, options};
  {
    named_lock l{locks, "l"};
    l.lock();
    // Looks all the time, so that the first look is the first thing that
    // happens after the pause.
    auto last = steady_clock::now();
    // From here on the pause may come.
    require(write(ready, "", 1) == 1, "the other one listens");
    auto now = last;
    for (; now - last < expiration; now = steady_clock::now())
      last = now;
    result.locked_at_first_look = l.locked();
    while (losses == 0 && steady_clock::now() - now < patience)
      std::this_thread::yield();
    result.microseconds
      = std::chrono::duration_cast<duration>(told.load() - now).count();
    require(l.release().matches(ec::lost), "a release tells of the loss");
  }
  (void)locks.close();
  result.losses = losses;
  return result;
}

backend::row row_of(backend::store& st) {
  auto found = st.list({});
  require(found.rows.size() == 1, "there is one record");
  return found.rows.front();
}

} // namespace

int main() {
  test::temporary_folder folder;
  auto url = "sqlite://" + folder.path() + "/locks.db";
  auto source
    = std::get<backend::store_source>(backend::store_source::parse(url));
  require(source.apply_schema().ok(), "the table is made");
  std::array<int, 2> pipe{};
  require(::pipe(pipe.data()) == 0, "there is a pipe");
  // Before there is any thread.
  auto child = fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    auto result = hold(url, pipe[1]);
    auto size = static_cast<ssize_t>(sizeof result);
    _exit(write(pipe[1], &result, sizeof result) == size ? 0 : 1);
  }
  close(pipe[1]);
  char ready = 0;
  require(read(pipe[0], &ready, 1) == 1, "the first one holds the lock");
  kill(child, SIGSTOP);
  auto stopped = steady_clock::now();
  lock_manager locks{url};
  named_lock next{locks, "l"};
  next.lock();
  auto st = source.open();
  while (steady_clock::now() - stopped < 3 * expiration)
    std::this_thread::sleep_for(10ms);
  auto before = row_of(*st);
  kill(child, SIGCONT);
  report result;
  require(read(pipe[0], &result, sizeof result) == sizeof result,
          "the first one comes to an end");
  int status = 0;
  waitpid(child, &status, 0);
  std::printf("told %.1f ms after the first look\n",
              static_cast<double>(result.microseconds) / 1000);
  require(!result.locked_at_first_look, "it is not locked at the first look");
  require(result.losses == 1, "the loss is told once");
  require(next.locked(), "the successor still has the lock");
  require(row_of(*st).number == before.number, "its record is its own");
  require(next.release().ok(), "it can release it");
}
