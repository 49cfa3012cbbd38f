// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/wishes.hpp"

#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/identifier.hpp"

#include <algorithm>

namespace leasehold::fleet {

namespace {

bool has_drained_pool(const view& all, std::string_view holder_id) {
  return std::ranges::any_of(all.members, [&](const member& who) {
    return who.holder_id == holder_id && is_drained(all, who);
  });
}

/// Whether `x` is a drain (a request to keep new work away from a holder) that
/// has ended, because all pools of that holder have started since it was made.
/// A drain with `stop` does not end in this way.
bool is_spent(const view& all, const wish& x) {
  if (x.kind != wish_kind::drain || x.stop)
    return false;
  auto has_restarted = false;
  for (auto& who : all.members) {
    if (who.holder_id == x.subject && who.started_us <= x.since_us)
      return false;
    has_restarted = has_restarted || who.holder_id == x.subject;
  }
  return has_restarted;
}

} // namespace

bool are_peers(const member& x, const member& y) {
  return x.pool == y.pool && (!x.pool.empty() || x.digest == y.digest);
}

bool is_drained(const view& all, const member& who) {
  return who.stopping || std::ranges::any_of(all.wishes, [&](const wish& x) {
           return x.kind == wish_kind::drain && x.subject == who.holder_id
                  && who.started_us <= x.since_us;
         });
}

void drop_spent_drains(view& all) {
  std::erase_if(all.wishes, [&all](auto& x) { return is_spent(all, x); });
}

const wish* obstacle(const view& all, std::string_view work_id,
                     std::string_view holder_id) {
  if (auto* paused = pause_of(all, work_id))
    return paused;
  for (auto& x : all.wishes)
    if (x.kind == wish_kind::drain && x.stop && x.subject == holder_id)
      return &x;
  auto* found = handover_of(all, work_id);
  if (found == nullptr)
    return nullptr;
  auto& x = found->units.find(work_id)->second;
  auto is_allowed = x.to.empty() ? x.from != holder_id : x.to == holder_id;
  return is_allowed ? nullptr : found;
}

const wish* interruption(const view& all, std::string_view work_id,
                         std::int64_t number, std::int64_t known_us) {
  if (auto* paused = pause_of(all, work_id); paused != nullptr && paused->stop)
    return paused;
  auto* found = handover_of(all, work_id);
  if (found == nullptr || found->since_us > known_us)
    return nullptr;
  return found->units.find(work_id)->second.number == number ? found : nullptr;
}

bool is_evacuated(const view& all, std::string_view work_id) {
  auto* found = handover_of(all, work_id);
  return found != nullptr
         && has_drained_pool(all, found->units.find(work_id)->second.from);
}

bool is_invited(const view& all, std::string_view work_id,
                std::string_view holder_id) {
  auto* found = handover_of(all, work_id);
  if (found == nullptr || obstacle(all, work_id, holder_id) != nullptr)
    return false;
  auto& x = found->units.find(work_id)->second;
  // A holder need not exceed its share to take a unit from a drained holder,
  // because the drained holder's share is already divided among the others.
  return !x.to.empty()
         || !(has_drained_pool(all, x.from)
              || has_drained_pool(all, holder_id));
}

internal::failure veto_of(const wish& cause, std::string_view work_id) {
  auto subject = cause.kind == wish_kind::drain
                   ? std::string_view{cause.subject}
                   : work_id;
  return {.code = cause.kind == wish_kind::pause ? ec::paused : ec::handover,
          .detail = internal::printable(subject) + " is " + describe(cause)};
}

} // namespace leasehold::fleet
