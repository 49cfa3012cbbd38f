// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/at_work.hpp"

#include "leasehold/process/descriptor.hpp"
#include "leasehold/support/process_facts.hpp"

namespace leasehold::process {

std::vector<pid_t> find_at_work(const std::string& work_id,
                                const std::string& holder_id,
                                std::int64_t number) {
  std::vector<pid_t> result;
  for (auto pid : numbered_entries("/proc"))
    if (auto found = internal::lease_of_process(pid);
        found && found->is(work_id, holder_id, number))
      result.push_back(pid);
  return result;
}

} // namespace leasehold::process
