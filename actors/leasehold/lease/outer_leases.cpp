// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/outer_leases.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/process_facts.hpp"
#include "leasehold/waiting/refusals.hpp"

#include <unistd.h>

namespace leasehold::internal {

namespace {

/// Never destroyed, since a LEASE may outlive the static objects.
const std::vector<command_lease>& leases_of_ancestors() {
  static const auto* const all = [] {
    auto* result = new std::vector<command_lease>;
    for (auto pid = ::getpid(); pid > 0; pid = parent_of(pid))
      if (auto x = lease_of_process(pid)) {
        if (!x->place.empty() && x->place != x->work_id)
          result->push_back({x->place, x->holder_id, x->place_token});
        result->push_back(std::move(*x));
      }
    return result;
  }();
  return *all;
}

} // namespace

void outer_leases::check(grant_call x) {
  const auto& wanted = x.request;
  auto meets_line = wanted.wait || wanted.style != wait_style::plain
                    || wanted.places != 0 || x.is_reader;
  if (meets_line && !wanted.is_nested)
    check_from(0, std::move(x));
  else
    go_on_(std::move(x));
}

void outer_leases::check_from(std::size_t index, grant_call x) {
  const auto& all = leases_of_ancestors();
  auto has_name = [&name = x.request.work_id](const std::string& id) {
    auto place = fleet::place_in(id);
    return id == name || (place.number != 0 && place.semaphore == name);
  };
  while (index < all.size() && !has_name(all[index].work_id))
    ++index;
  if (index == all.size())
    return go_on_(std::move(x));
  checking_.emplace(++last_id_, std::move(x));
  auto then = [this, index, &outer = all[index], id = last_id_](auto& got) {
    auto node = checking_.extract(id);
    if (!node)
      return;
    auto& call = node.mapped();
    auto is_outer = [&](const backend::row& y) {
      return fleet::is_held(y, got.now_us)
             && (outer.token.empty()
                 || outer.is(y.work_id, y.holder_id, y.number));
    };
    // Without an answer, a refusal is better than a wait that never ends.
    call.request.is_nested
      = got.code != ec::none || std::ranges::any_of(got.rows, is_outer);
    if (call.request.is_nested)
      go_on_(std::move(call));
    else
      check_from(index + 1, std::move(call));
  };
  calls_.list({.work_id = all[index].work_id}, record_calls::never, then);
}

void outer_leases::cancel(std::uint64_t ticket) {
  std::erase_if(checking_, [ticket](auto& x) {
    auto& call = x.second;
    auto is_meant = ticket != 0 && call.request.ticket == ticket;
    if (is_meant)
      call.promise.deliver(cancelled_acquire(call.request.work_id));
    return is_meant;
  });
}

void outer_leases::close() {
  for (auto& [id, x] : std::exchange(checking_, {}))
    x.promise.deliver(ended_error());
}

} // namespace leasehold::internal
