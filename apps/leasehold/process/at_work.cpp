// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/at_work.hpp"

#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/support/default_holder.hpp"

#include <fstream>
#include <sstream>

using namespace std::string_literals;

namespace leasehold::process {

namespace {

/// Returns the environment that the process was started with, with a NUL on
/// both sides of each variable.
std::string environment_of(pid_t pid) {
  std::ifstream in{"/proc/" + std::to_string(pid) + "/environ",
                   std::ios::binary};
  // Unlike an iterator, this does not throw if the read fails.
  std::ostringstream all;
  all << '\0' << in.rdbuf();
  return all.str();
}

std::string variable(const char* name, const std::string& value) {
  return "\0"s + name + '=' + value + "\0"s;
}

/// Returns the environment of a process if it works on `work_id`, and else
/// nothing. The --on-lost hook has the work ID too, but does not work under the
/// lease. It lacks LEASEHOLD_PRIOR_EXIT.
std::string environment_at(pid_t pid, const std::string& work_id) {
  auto all = environment_of(pid);
  return all.find(variable("LEASEHOLD_WORK_ID", work_id)) != all.npos
             && all.find("\0LEASEHOLD_PRIOR_EXIT="s) != all.npos
           ? all
           : "";
}

/// The holder must match too, because another store may have issued the same
/// token for the same work ID.
bool names_grant(const std::string& all, const std::string& holder_id,
                 std::int64_t number) {
  return all.find(variable("LEASEHOLD_HOLDER_ID", holder_id)) != all.npos
         && all.find(variable("LEASEHOLD_TOKEN", std::to_string(number)))
              != all.npos;
}

} // namespace

std::vector<pid_t> find_at_work(const std::string& work_id,
                                const std::string& holder_id,
                                std::int64_t number) {
  std::vector<pid_t> result;
  for (auto pid : numbered_entries("/proc"))
    if (names_grant(environment_at(pid, work_id), holder_id, number))
      result.push_back(pid);
  return result;
}

bool is_held_by_ancestor(const std::string& work_id,
                         const std::string& holder_id, std::int64_t number) {
  auto host = internal::host_name();
  for (auto pid = ::getpid(); pid > 0; pid = read_parent(pid)) {
    auto all = environment_at(pid, work_id);
    // A table of locks has neither tokens nor holder IDs.
    auto has_name_only
      = !all.empty() && all.find("\0LEASEHOLD_TOKEN="s) == all.npos;
    if (has_name_only || names_grant(all, holder_id, number)
        || (pid != ::getpid()
            && holder_id.starts_with(host + ':' + std::to_string(pid) + ':')))
      return true;
  }
  return false;
}

} // namespace leasehold::process
