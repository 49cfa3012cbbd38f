// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/rules.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <stdexcept>
#include <unordered_map>
#include <utility>

namespace leasehold::network {

namespace {

bool is_under(const std::vector<std::string>& prefixes, std::string_view id) {
  return std::ranges::any_of(prefixes,
                             [&](auto& x) { return id.starts_with(x); });
}

std::vector<std::string> disjoint_prefixes(std::vector<std::string> all) {
  std::ranges::sort(all);
  std::vector<std::string> result;
  for (auto& prefix : all)
    if (!is_under(result, prefix))
      result.push_back(std::move(prefix));
  return result;
}

} // namespace

std::size_t batch_length(std::span<const backend::operation> ops,
                         std::size_t max_bytes) {
  constexpr std::size_t fixed_bytes = 128;
  std::unordered_map<std::string_view, int> copies;
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (auto& op : ops) {
    bytes += fixed_bytes + op.work_id.size() + op.holder_id.size()
             + op.contact.size() + op.note.size() + op.standing.size()
             + (op.state ? op.state->size() : 0);
    if (count == max_batch || (count > 0 && bytes > max_bytes)
        || (may_return_state(op) && ++copies[op.work_id] > max_state_copies))
      break;
    ++count;
  }
  return count;
}

access_rules::access_rules(node_rights rights) : rights_(std::move(rights)) {
  auto all = rights_.work_prefixes;
  for (auto& prefix : all)
    if (auto checked = internal::check_identifier("the work prefix", prefix);
        !checked)
      throw std::runtime_error{checked.error().detail};
  if (all.empty())
    all.emplace_back();
  work_ = disjoint_prefixes(all);
  for (auto& prefix : all)
    if (prefix.starts_with(internal::entity_prefix))
      entities_.push_back(prefix);
    else if (internal::entity_prefix.size() + prefix.size()
             <= internal::max_identifier_bytes)
      entities_.push_back(std::string{internal::entity_prefix} + prefix);
  entities_ = disjoint_prefixes(std::move(entities_));
  all.insert(all.end(), entities_.begin(), entities_.end());
  visible_ = disjoint_prefixes(std::move(all));
}

bool access_rules::is_restricted() const noexcept {
  return !rights_.holder_prefix.empty() || hides_work();
}

bool access_rules::hides_work() const noexcept {
  return !rights_.work_prefixes.empty();
}

bool access_rules::owns_holder(std::string_view holder_id) const {
  return !rights_.holder_prefix.empty()
         && holder_id.starts_with(rights_.holder_prefix);
}

internal::fallible<> access_rules::check(const backend::operation& op) const {
  // A node that hides work keeps these records apart: see fleet_screen.
  auto is_of_pool
    = fleet::is_member_record(op.work_id) || fleet::is_pool_record(op.work_id);
  if (is_restricted() && fleet::is_fleet_record(op.work_id) && !is_of_pool) {
    // Allow an operator's trigger or handover for work that the client may see.
    // Its holder ID names that work: see fleet::writer_of. The fleet_screen
    // checks the content of the record.
    if (hides_work() && may_see(op.holder_id)
        && fleet::is_wish_about(op.work_id, op.holder_id))
      return {};
    return internal::fail_with(
      ec::store_failed,
      "this node's clients cannot pause or hand over work, and can "
      "trigger or cancel it only under the node's work prefixes; use the "
      "database, or a node without prefixes",
      not_allowed);
  }
  if (!may_see(op.work_id) && !is_of_pool) {
    std::string known;
    for (auto& prefix : rights_.work_prefixes)
      known.append(known.empty() ? "" : " or ")
        .append(internal::printable(prefix));
    return internal::fail_with(ec::store_failed,
                               "this node does not serve work "
                                 + internal::printable(op.work_id)
                                 + "; use a work ID that starts with " + known,
                               not_allowed);
  }
  auto is_operator
    = hides_work() && !is_of_pool && internal::operator_in(op.holder_id);
  if (!op.holder_id.starts_with(rights_.holder_prefix) && !is_operator)
    return internal::fail_with(ec::store_failed,
                               "this node does not serve holder "
                                 + internal::printable(op.holder_id)
                                 + "; use a holder ID that starts with "
                                 + internal::printable(rights_.holder_prefix),
                               not_allowed);
  return {};
}

bool access_rules::may_see(std::string_view work_id) const {
  // Entities have their own list of prefixes, because a work prefix such as "l"
  // would match the records of all entities, which start with "leasehold.".
  return is_under(fleet::is_entity_record(work_id) ? entities_ : work_,
                  work_id);
}

std::string access_rules::cursor_after(const std::string& work_id) const {
  if (!fleet::is_entity_record(work_id) || may_see(work_id))
    return work_id;
  auto next = std::ranges::upper_bound(entities_, work_id);
  if (next == entities_.end())
    return std::max(work_id, fleet::cursor_after_entities());
  return std::max(work_id,
                  std::string{internal::utf8_prefix(*next, next->size() - 1)});
}

std::vector<std::string>
access_rules::visible_parts(const std::string& prefix) const {
  if (is_under(visible_, prefix))
    return {prefix};
  auto result = visible_;
  std::erase_if(result, [&](auto& x) { return !x.starts_with(prefix); });
  return result;
}

} // namespace leasehold::network
