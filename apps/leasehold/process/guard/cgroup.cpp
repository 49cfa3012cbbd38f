// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/guard/cgroup.hpp"

#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <string_view>

namespace leasehold::process {

namespace {

constexpr std::string_view cgroup_prefix = "/lease-";

/// Where the unified hierarchy is mounted; empty if it is not.
std::string mount_point() {
  std::ifstream in{"/proc/self/mountinfo"};
  for (std::string line; std::getline(in, line);)
    // An example: 35 24 0:30 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw
    if (line.find(" - cgroup2 ") != std::string::npos) {
      std::istringstream words{line};
      std::string path;
      for (auto i = 0; i < 5; ++i)
        words >> path;
      return path;
    }
  return {};
}

bool may_write(const std::string& path) {
  return ::access(path.c_str(), W_OK) == 0;
}

/// The folder of our own cgroup; empty if there is none.
std::string own_cgroup() {
  auto root = mount_point();
  std::ifstream in{"/proc/self/cgroup"};
  for (std::string line; !root.empty() && std::getline(in, line);)
    if (line.starts_with("0::"))
      return root + line.substr(3);
  return {};
}

/// Returns our own cgroup if we may create and kill cgroups in it. The result
/// is empty otherwise, and for root.
std::string find_delegated() {
  if (::geteuid() == 0)
    return {};
  auto path = own_cgroup();
  // Kernels before 5.14 have no cgroup.kill.
  return !path.empty() && may_write(path) && may_write(path + "/cgroup.procs")
             && ::access((path + "/cgroup.kill").c_str(), F_OK) == 0
           ? path
           : std::string{};
}

} // namespace

std::string next_cgroup() {
  static const auto own = find_delegated();
  static std::atomic<std::uint64_t> last{0};
  if (own.empty())
    return {};
  return own + std::string{cgroup_prefix} + std::to_string(::getpid()) + '-'
         + std::to_string(++last);
}

void leave_own_cgroup() {
  auto path = own_cgroup();
  auto at = path.rfind('/');
  if (at != std::string::npos
      && std::string_view{path}.substr(at).starts_with(cgroup_prefix))
    std::ofstream{path.substr(0, at) + "/cgroup.procs"} << ::getpid();
}

} // namespace leasehold::process
