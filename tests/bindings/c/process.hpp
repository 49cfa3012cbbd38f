// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

namespace leasehold::test {

/// The wait status of a forked child: 0 if `body` has returned true there.
template <class F>
int status_of_child(F body) noexcept {
  std::fflush(nullptr);
  auto child = ::fork();
  if (child == 0) {
    ::alarm(120);
    ::_exit(body() ? 0 : 1);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  return status;
}

/// A field of a thread's status in /proc; empty if the thread has ended.
inline std::string thread_fact(const std::string& name,
                               const std::filesystem::path& thread
                               = "/proc/thread-self") {
  std::ifstream status{thread / "status"};
  std::string result;
  for (std::string line; std::getline(status, line);) {
    if (line == "Threads:\t0")
      return "";
    if (line.starts_with(name + ":\t"))
      result = line.substr(name.size() + 2);
  }
  return result;
}

/// The values that the field has in all threads but this one.
inline std::set<std::string> facts_of_other_threads(const std::string& name) {
  std::set<std::string> result;
  for (auto& x : std::filesystem::directory_iterator{"/proc/self/task"})
    if (x.path().filename() != std::to_string(::gettid()))
      result.insert(thread_fact(name, x));
  result.erase("");
  return result;
}

} // namespace leasehold::test
