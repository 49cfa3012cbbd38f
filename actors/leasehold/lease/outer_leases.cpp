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

/// Whether `outer` is the lease `name`, or one of its places.
bool is_under_name(const command_lease& outer, std::string_view name) {
  auto place = fleet::place_in(outer.work_id);
  return outer.work_id == name
         || (place.number != 0 && place.semaphore == name);
}

bool shows_held(const backend::listing& got, const command_lease& outer) {
  return std::ranges::any_of(got.rows, [&](const backend::row& x) {
    return fleet::is_held(x, got.now_us)
           && (outer.token.empty()
               || outer.is(x.work_id, x.holder_id, x.number));
  });
}

} // namespace

void outer_leases::check(grant_call x) {
  const auto& wanted = x.request;
  auto meets_line = wanted.wait || wanted.style != wait_style::plain
                    || wanted.places != 0 || x.is_reader;
  auto has_name = [&](auto& y) { return is_under_name(y, wanted.work_id); };
  if (meets_line && !wanted.is_nested
      && std::ranges::any_of(leases_of_ancestors(), has_name))
    calls_.start(ask_store(std::move(x)));
  else
    go_on_(std::move(x));
}

task<> outer_leases::ask_store(grant_call x) {
  auto name = x.request.work_id;
  auto id = ++last_id_;
  checking_.emplace(id, std::move(x));
  auto is_nested = false;
  for (const auto& outer : leases_of_ancestors()) {
    if (is_nested || !is_under_name(outer, name))
      continue;
    const backend::list_query query{.work_id = outer.work_id};
    auto got = co_await calls_.list(query);
    if (!checking_.contains(id))
      co_return;
    // Without an answer, a refusal is better than a wait that never ends.
    is_nested = got.code != ec::none || shows_held(got, outer);
  }
  auto node = checking_.extract(id);
  node.mapped().request.is_nested = is_nested;
  go_on_(std::move(node.mapped()));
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
