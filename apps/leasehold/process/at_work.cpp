// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/at_work.hpp"

#include "leasehold/process/descriptor.hpp"

#include <fstream>
#include <iterator>

using namespace std::string_literals;

namespace leasehold::process {

namespace {

/// Returns the environment that the process was started with, with a NUL on
/// both sides of each variable.
std::string environment_of(pid_t pid) {
  std::ifstream in{"/proc/" + std::to_string(pid) + "/environ",
                   std::ios::binary};
  return "\0"s + std::string{std::istreambuf_iterator<char>{in}, {}};
}

std::string variable(const char* name, const std::string& value) {
  return "\0"s + name + '=' + value + "\0"s;
}

} // namespace

std::vector<pid_t> find_at_work(const std::string& work_id,
                                const std::string& holder_id,
                                std::int64_t number) {
  auto work = variable("LEASEHOLD_WORK_ID", work_id);
  // The holder must match too, because another store may have issued the same
  // token for the same work ID.
  auto holder = variable("LEASEHOLD_HOLDER_ID", holder_id);
  auto token = variable("LEASEHOLD_TOKEN", std::to_string(number));
  std::vector<pid_t> result;
  for (auto pid : numbered_entries("/proc")) {
    auto all = environment_of(pid);
    // The --on-lost hook has the same three variables, but does not work under
    // the lease. It lacks LEASEHOLD_PRIOR_EXIT, so require that variable too.
    if (all.find(work) != std::string::npos
        && all.find(holder) != std::string::npos
        && all.find(token) != std::string::npos
        && all.find("\0LEASEHOLD_PRIOR_EXIT="s) != std::string::npos)
      result.push_back(pid);
  }
  return result;
}

} // namespace leasehold::process
