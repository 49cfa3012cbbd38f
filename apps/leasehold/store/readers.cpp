// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/readers.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/waiting/beacons.hpp"

#include <algorithm>

namespace leasehold::app {

bool has_readers(const fleet::unit_report& x) {
  return internal::is_joint_holder(x.holder_id);
}

void name_readers(backend::store& from, fleet::unit_report& x) {
  if (!has_readers(x))
    return;
  auto got = from.list(internal::beacon_query(x.work_id));
  auto seen
    = internal::view_of_beacons(got, x.work_id, x.record->number, got.now_us);
  auto& all = x.readers;
  all.resize(seen.readers.size());
  std::ranges::transform(seen.readers, all.begin(), &backend::row::holder_id);
  std::ranges::sort(all);
  if (all.empty())
    return;
  auto first = std::span{all}.first(all.size() == 2 ? 2 : 1);
  auto text = internal::join(first, " and ");
  if (all.size() > first.size())
    text += formatted(" and {} more", all.size() - first.size());
  x.holder_id = text.append(internal::is_shared_holder(x.holder_id)
                              ? internal::shared_suffix
                              : internal::places_suffix);
}

} // namespace leasehold::app
