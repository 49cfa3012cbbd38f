// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/own_parent.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/default_holder.hpp"
#include "leasehold/support/log_line.hpp"

#include <algorithm>

namespace leasehold::internal {

void warn_of_name(const lease_options& options, const std::string& text) {
  if (options.on_name_clash)
    options.on_name_clash(text);
  else
    log_line(text);
}

parent_watch::ancestry parent_watch::read_ancestry() {
  ancestry result;
  for (auto pid = ::getpid(); pid > 0; pid = parent_of(pid)) {
    if (auto found = lease_of_process(pid))
      result.leases.push_back(std::move(*found));
    if (pid != ::getpid())
      result.holders.push_back(host_name() + ':' + std::to_string(pid) + ':');
  }
  return result;
}

void parent_watch::on_wait(const std::string& work_id,
                           const std::string& holder_id, std::int64_t number) {
  if (!ancestors_)
    ancestors_ = read_ancestry();
  auto is_outer_lease = [&](const command_lease& x) {
    return x.token.empty() ? x.work_id == work_id
                           : x.is(work_id, holder_id, number);
  };
  auto is_holder = [&](auto& start) { return holder_id.starts_with(start); };
  if (std::ranges::none_of(ancestors_->leases, is_outer_lease)
      && std::ranges::none_of(ancestors_->holders, is_holder))
    return;
  if (warned_of_.insert(work_id).second)
    warn_of_name(options_,
                 "this process may wait for ever, because its own parent holds "
                   + printable(work_id)
                   + "; leave out the inner lease or give it another name (a "
                     "Python script under run or a pool has current_job())");
}

} // namespace leasehold::internal
