// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/fleet_screen.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace leasehold::network {

namespace {

/// A member's record must be small, because every pool of the store reads it
/// once a second, also those behind other nodes.
constexpr std::size_t max_member_bytes = std::size_t{32} * 1024;
constexpr std::size_t max_wish_bytes = mebibyte;

bool needs_only_wishes(const backend::list_query& x) {
  return internal::start_of(x).starts_with(internal::wish_prefix);
}

backend::row row_written_by(const backend::operation& op) {
  return {.work_id = op.work_id, .number = op.number, .state = op.state};
}

} // namespace

fleet_screen::fleet_screen(const access_rules& rules) : rules_(rules) {
  std::string all;
  for (auto& prefix : rules.work_parts())
    all.append(prefix).append(1, '\0');
  group_ = internal::hex_digits(internal::digest_of(all));
}

internal::fallible<> fleet_screen::admit(backend::operation& op) const {
  if (fleet::is_pool_record(op.work_id)) {
    if (op.work_id.size() != fleet::pool_work_id({}).size()
        || (op.state && op.state->size() > max_member_bytes))
      return internal::fail_with(
        ec::store_failed,
        internal::printable(op.work_id)
          + " is no record of a pool; leave these records to pools",
        not_allowed);
    op.work_id += '@' + group_;
    return {};
  }
  if (op.kind != backend::op_kind::checkpoint || !op.state
      || !fleet::is_fleet_record(op.work_id))
    return {};
  if (!fleet::is_member_record(op.work_id))
    return op.state->empty() ? internal::fallible<>{} : check_wish(op);
  if (op.state->size() > max_member_bytes)
    return internal::fail_with(
      ec::store_failed,
      "a member's record of " + std::to_string(op.state->size())
        + " bytes is too large for this node; shorten the pool's name",
      not_allowed);
  auto x = fleet::decode_member(row_written_by(op));
  if (!x)
    return internal::fail_with(
      ec::store_failed,
      "the state for " + internal::printable(op.work_id)
        + " describes no member; leave these records to pools",
      not_allowed);
  if (!names_only_own_work(*x))
    return internal::fail_with(
      ec::store_failed,
      "pool " + internal::printable(x->pool)
        + " has work that this node does not serve; remove that work from "
          "the pool, or use another node",
      not_allowed);
  *op.state += fleet::group_lines(*x, group_,
                                  families_.contains({"", x->pool, x->digest}));
  return {};
}

internal::fallible<>
fleet_screen::check_wish(const backend::operation& op) const {
  if (op.state->size() > max_wish_bytes)
    return internal::fail_with(
      ec::store_failed,
      "a wish of " + std::to_string(op.state->size())
        + " bytes is too large for this node; name fewer units",
      not_allowed);
  auto x = fleet::decode_wish(row_written_by(op));
  if (!x || x->units.empty() || x->until_us == 0)
    return internal::fail_with(
      ec::store_failed,
      "the state for " + internal::printable(op.work_id)
        + " describes no trigger; leave these records to leasehold",
      not_allowed);
  for (auto& [work_id, what] : x->units) {
    if (!rules_.may_see(work_id))
      return internal::fail_with(ec::store_failed,
                                 "this node does not serve work "
                                   + internal::printable(work_id)
                                   + "; name only the work of its group",
                                 not_allowed);
    // The only handover allowed here is a cancel, which hands the unit over to
    // the operator who has asked for it.
    if (x->kind != fleet::wish_kind::trigger && !internal::operator_in(what.to))
      return internal::fail_with(
        ec::store_failed,
        "this node's clients cannot hand over work; use the database, or "
        "a node without prefixes",
        not_allowed);
  }
  return {};
}

void fleet_screen::conceal(backend::outcome& got) {
  got.previous = {};
  got.holder_id.clear();
  if (!got.ok())
    got.number = 0;
}

void fleet_screen::conceal(std::string& work_id) {
  work_id = fleet::is_member_record(work_id) ? internal::member_prefix
                                             : internal::wish_prefix;
}

std::optional<backend::list_query>
fleet_screen::source_for(const backend::list_query& wanted) {
  auto& start = internal::start_of(wanted);
  auto is_within = start.starts_with(internal::reserved_prefix);
  auto is_around
    = wanted.work_id.empty() && internal::reserved_prefix.starts_with(start);
  if (!(is_within || is_around) || wanted.work_id == probe_query().work_id
      || wanted.after.substr(0, internal::reserved_prefix.size())
           > internal::reserved_prefix)
    return std::nullopt;
  auto result = fleet::view_query();
  if (needs_only_wishes(wanted))
    result.prefix = internal::wish_prefix;
  result.with_details = wanted.with_details;
  result.with_history = wanted.with_history;
  return result;
}

std::vector<backend::row>
fleet_screen::show(backend::listing source, const backend::list_query& wanted) {
  if (!needs_only_wishes(wanted)) {
    screen_members(source);
    screen_pools(source);
  }
  std::vector<backend::row> result;
  for (auto& x : source.rows) {
    if (x.work_id <= wanted.after || !internal::selects(wanted, x.work_id)
        || !(fleet::is_member_record(x.work_id)
             || fleet::is_pool_record(x.work_id) || screen_wish(x)))
      continue;
    // Hide the record's previous holder and history, because records are
    // reused, also by clients with other work prefixes.
    x.previous_holder_id.clear();
    if (x.history)
      x.history->clear();
    x.standing.clear();
    x.state_bytes = x.state ? std::optional{x.state->size()} : std::nullopt;
    if (!wanted.with_state
        || (wanted.only_small_states
            && x.state_bytes > backend::small_state_bytes))
      x.state.reset();
    result.push_back(std::move(x));
  }
  return result;
}

bool fleet_screen::names_only_own_work(const fleet::member& x) const {
  return fleet::all_in_roster(
    x.roster, [this](std::string_view id) { return rules_.may_see(id); });
}

void fleet_screen::screen_members(backend::listing& source) {
  std::map<std::string, family> family_of;
  auto before = std::exchange(families_, {});
  for (auto& record : source.rows) {
    auto group = fleet::cut_group_lines(record);
    auto x = fleet::decode_member(record);
    if (!x)
      continue;
    auto& key = family_of[record.work_id] = {group, x->pool, x->digest};
    // Of the members with the same units (a `family`), only one publishes the
    // roster that lists those units, and none does while that role moves. So a
    // family that was visible in the last list stays visible.
    if (group == group_ || before.contains(key)
        || (!x->roster.empty() && names_only_own_work(*x)
            && (fleet::is_whole_roster(x->roster)
                || rules_.owns_holder(x->holder_id))))
      families_.insert(key);
  }
  holders_.clear();
  for (auto& record : source.rows) {
    if (!fleet::is_member_record(record.work_id))
      continue;
    auto pos = family_of.find(record.work_id);
    if (pos != family_of.end() && families_.contains(pos->second))
      holders_.insert(record.holder_id);
    else if (rules_.owns_holder(record.holder_id))
      record.state.reset(); // A client may reuse or delete the record.
    else
      record = {};
  }
  std::erase_if(source.rows, [](auto& x) { return x.work_id.empty(); });
}

void fleet_screen::screen_pools(backend::listing& source) const {
  std::set<std::string> direct;
  for (const auto& [group, pool, digest] : families_)
    if (group.empty())
      direct.insert(fleet::pool_work_id(pool));
  auto suffix = '@' + group_;
  backend::row* last = nullptr;
  for (auto& x : source.rows) {
    if (!fleet::is_pool_record(x.work_id))
      continue;
    auto is_own = x.work_id.ends_with(suffix);
    if (is_own)
      x.work_id.resize(x.work_id.size() - suffix.size());
    if (!is_own && !direct.contains(x.work_id))
      x = {};
    else if (last == nullptr || last->work_id != x.work_id)
      last = &x;
    else if (auto own = std::exchange(x, {}); own.updated_us > last->updated_us)
      *last = std::move(own);
  }
  std::erase_if(source.rows, [](auto& x) { return x.work_id.empty(); });
}

bool fleet_screen::screen_wish(backend::row& record) const {
  auto x = fleet::decode_wish(record);
  if (!x)
    return false;
  if (std::erase_if(x->units,
                    [this](auto& unit) { return !rules_.may_see(unit.first); })
      > 0)
    record.state = fleet::encode(*x);
  if (x->kind == fleet::wish_kind::pause)
    return x->is_exact ? rules_.may_see(x->subject)
                       : !rules_.visible_parts(x->subject).empty();
  if (x->kind == fleet::wish_kind::drain)
    return rules_.owns_holder(x->subject) || holders_.contains(x->subject);
  return !x->units.empty();
}

} // namespace leasehold::network
