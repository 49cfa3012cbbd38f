// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/process_facts.hpp"

#include "leasehold/support/descriptor.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace leasehold::internal {

namespace {

std::string read_process_file(pid_t pid, const char* name) {
  auto path = "/proc/" + std::to_string(pid) + '/' + name;
  descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  std::string text;
  std::array<char, 4096> part{};
  for (ssize_t size = 0;
       file && (size = ::read(file.get(), part.data(), part.size())) > 0;)
    text.append(part.data(), static_cast<std::size_t>(size));
  return text;
}

/// Each variable in `all` has a NUL on both sides.
std::optional<std::string> variable_in(const std::string& all,
                                       const std::string& name) {
  auto at = all.find('\0' + name + '=');
  if (at == std::string::npos)
    return std::nullopt;
  at += name.size() + 2;
  return all.substr(at, all.find('\0', at) - at);
}

} // namespace

std::optional<command_lease> lease_of_process(pid_t pid) {
  auto all = '\0' + read_process_file(pid, "environ");
  auto work_id = variable_in(all, "LEASEHOLD_WORK_ID");
  // The --on-lost hook has the work ID too, but does not work under the lease.
  if (!work_id || !variable_in(all, "LEASEHOLD_PRIOR_EXIT"))
    return std::nullopt;
  return command_lease{*work_id,
                       variable_in(all, "LEASEHOLD_HOLDER_ID").value_or(""),
                       variable_in(all, "LEASEHOLD_TOKEN").value_or(""),
                       variable_in(all, "LEASEHOLD_PLACE").value_or(""),
                       variable_in(all, "LEASEHOLD_PLACE_TOKEN").value_or("")};
}

pid_t parent_of(pid_t pid) {
  // The text after the name has the form `) STATE PARENT`.
  auto text = read_process_file(pid, "stat");
  auto at = text.rfind(')');
  if (at == std::string::npos || at + 4 > text.size())
    return 0;
  return static_cast<pid_t>(std::strtol(&text[at + 4], nullptr, 10));
}

} // namespace leasehold::internal
