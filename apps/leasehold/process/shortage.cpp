// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/shortage.hpp"

#include "leasehold/process/descriptor.hpp"
#include "leasehold/support/format.hpp"

#include <sys/resource.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <latch>
#include <system_error>
#include <thread>
#include <vector>

namespace leasehold::process {

namespace {

using namespace std::chrono_literals;

std::string limit_of(__rlimit_resource which) {
  rlimit limit{};
  return ::getrlimit(which, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY
           ? "unlimited"
           : std::to_string(limit.rlim_cur);
}

} // namespace

std::string explain_shortage(int code) {
  std::string text = std::strerror(code);
  // A memory limit can cause EAGAIN too, because each thread needs a stack.
  if ((code == EAGAIN || code == ENOMEM) && limit_of(RLIMIT_AS) != "unlimited")
    text += "; ulimit -v allows " + limit_of(RLIMIT_AS) + " bytes";
  if (code == EAGAIN)
    return formatted("{}; this user or container has reached its limit on "
                     "processes and threads: ulimit -u is {}",
                     text, limit_of(RLIMIT_NPROC));
  if (code == EMFILE)
    return formatted("{}; ulimit -n is {}", text, limit_of(RLIMIT_NOFILE));
  return text;
}

void need_threads(std::size_t count) {
  // A database client library may already have started threads.
  auto before = numbered_entries("/proc/self/task").size();
  {
    std::latch enough{1};
    std::vector<std::jthread> started;
    try {
      while (started.size() < count)
        started.emplace_back([&enough] { enough.wait(); });
    } catch (const std::system_error& x) {
      enough.count_down();
      throw std::system_error(x.code(),
                              formatted("cannot start {} threads", count));
    }
    enough.count_down();
  }
  // A joined thread counts toward the limit until the kernel has released it.
  for (auto i = 0;
       i < 1000 && numbered_entries("/proc/self/task").size() > before; ++i)
    std::this_thread::sleep_for(1ms);
}

} // namespace leasehold::process
