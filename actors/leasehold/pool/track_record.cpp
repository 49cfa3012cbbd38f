// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/track_record.hpp"

#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/wishes.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

// Fewer may be bad luck.
constexpr std::uint32_t least_own_failures = 3;
// Longer than a day, so that it lasts from one nightly run to the next.
constexpr duration blame_memory = std::chrono::hours{26};
constexpr duration least_sound_run = std::chrono::minutes{1};
constexpr std::size_t most_units_of_peer = 100'000;

} // namespace

void track_record::on_failure(const std::string& work_id, std::int64_t number,
                              bool is_unstarted, moment began, moment now) {
  if (streak_.tokens.insert_or_assign(work_id, number).second && is_unstarted)
    ++streak_.unstarted;
  streak_.longest = std::max(streak_.longest, now - began);
  streak_.failed_at = now;
}

void track_record::on_running(moment began, moment now) {
  if (streak_.failed_at != long_ago && began > streak_.failed_at
      && now - began > std::max(least_sound_run, 2 * streak_.longest))
    on_success();
}

void track_record::on_mended(const std::string& work_id, std::int64_t number) {
  auto pos = streak_.tokens.find(work_id);
  if (pos == streak_.tokens.end() || number < pos->second)
    return;
  // With a greater token, it has failed elsewhere too.
  streak_.mended += number == pos->second ? 1u : 0u;
  streak_.tokens.erase(pos);
}

void track_record::review(const view& all, const member& self, moment now) {
  auto known = std::exchange(rosters_, {});
  auto has_peers = has_twin_ = has_sound_peer_ = false;
  for (auto& x : all.members) {
    if (x.holder_id == self.holder_id || !are_peers(x, self))
      continue;
    has_peers = true;
    if (x.drained || x.own_failures != 0)
      continue;
    has_sound_peer_ = true;
    if (x.digest == self.digest
        || (!x.roster.empty() && !is_whole_roster(x.roster))) {
      has_twin_ = true;
    } else if (auto node = known.extract(x.digest)) {
      rosters_.insert(std::move(node));
    } else if (!x.roster.empty() && !streak_.tokens.empty()) {
      auto ids = decode_roster(x.roster, most_units_of_peer).work_ids;
      rosters_[x.digest] = {ids.begin(), ids.end()};
    }
  }
  auto count = std::max(streak_.mended, has_peers ? streak_.unstarted : 0);
  own_failures_
    = count >= least_own_failures && now - streak_.failed_at < blame_memory
        ? count
        : 0;
}

bool track_record::has_other_member(const std::string& work_id) const {
  return has_twin_ || std::ranges::any_of(rosters_, [&](auto& x) {
           return x.second.contains(work_id);
         });
}

} // namespace leasehold::fleet
