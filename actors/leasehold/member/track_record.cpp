// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/track_record.hpp"

#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/wishes.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

// Fewer failures than these two limits may be bad luck, so this member is not
// blamed for them.
constexpr std::uint32_t least_own_failures = 3;
constexpr std::size_t least_failed_units = 5;
constexpr duration success_memory = std::chrono::hours{1};
// A member that has left still counts as a peer for this long, since it may
// only be restarting.
constexpr duration longest_restart = std::chrono::minutes{5};
constexpr duration longest_poll = std::chrono::seconds{10};
// How long a member's own failures count against it. It is longer than a day,
// so that it lasts from one nightly run to the next.
constexpr duration blame_memory = std::chrono::hours{26};
constexpr duration least_sound_run = std::chrono::minutes{1};
constexpr std::size_t most_units_of_peer = 100'000;

} // namespace

void track_record::on_failure(const std::string& work_id, std::int64_t number,
                              bool is_unstarted, moment began, moment now) {
  streak_.tokens[work_id] = number;
  if (is_unstarted)
    streak_.unstarted.insert(work_id);
  streak_.longest = std::max(streak_.longest, now - began);
  streak_.failed_at = now;
}

void track_record::on_running(moment began, moment now) {
  if (streak_.failed_at != long_ago && began > streak_.failed_at
      && now - began > std::max(least_sound_run, 2 * streak_.longest))
    on_success(now);
}

void track_record::on_read(const std::string& work_id,
                           const internal::unit_past& past,
                           const std::string& holder_id) {
  auto pos = streak_.tokens.find(work_id);
  if (pos == streak_.tokens.end() || !past.last
      || past.last->number <= pos->second)
    return;
  auto has_failed_elsewhere = past.failed && past.last->holder_id != holder_id;
  if (past.succeeded_elsewhere == pos->second)
    ++streak_.succeeded_elsewhere;
  if (has_failed_elsewhere && past.last->note.is_unstarted)
    streak_.unstarted.erase(work_id);
  if (has_failed_elsewhere)
    streak_.also_failed_on[work_id] = past.last->holder_id;
  if (past.succeeded_elsewhere >= pos->second || is_success(past.last->ending))
    forget(work_id);
}

bool track_record::is_succeeding() const {
  return streak_.failed_at - succeeded_at_ < success_memory;
}

void track_record::review_peers(const view& all, const member& self,
                                duration elapsed) {
  auto known = std::exchange(rosters_, {});
  for (auto& [holder, x] : equal_peers_)
    x.away_for += elapsed;
  std::erase_if(equal_peers_,
                [](auto& x) { return x.second.away_for >= longest_restart; });
  for (auto& x : all.members) {
    if (x.holder_id == self.holder_id || !are_peers(x, self) || x.drained)
      continue;
    if (x.own_failures != 0) {
      equal_peers_.erase(x.holder_id);
    } else if (x.digest == self.digest
               || (!x.roster.empty() && !is_whole_roster(x.roster))) {
      // A record that was last written before this member started may belong to
      // this member's previous process. Such a peer gets the full `away_for`,
      // so that the next call removes it from `equal_peers_`.
      equal_peers_[x.holder_id]
        = {x.updated_us >= self.started_us ? duration{0} : longest_restart,
           x.is_succeeding};
    } else if (auto node = known.extract(x.digest)) {
      rosters_.insert(std::move(node));
    } else if (!x.roster.empty() && streak_.failed_at != long_ago) {
      auto ids = decode_roster(x.roster, most_units_of_peer).work_ids;
      rosters_[x.digest] = {ids.begin(), ids.end()};
    }
  }
}

std::size_t track_record::failed_only_here() const {
  std::set<std::string_view> sound;
  for (auto& [holder, x] : equal_peers_)
    if (x.is_succeeding)
      sound.insert(holder);
  if (sound.empty())
    return 0;
  auto count = streak_.tokens.size();
  for (auto& [work_id, holder] : streak_.also_failed_on)
    count -= sound.count(holder);
  return count;
}

void track_record::review(const view& all, const member& self, moment now) {
  // An outage of the store does not count as time for which the other members
  // were away.
  auto elapsed = std::min(now - std::exchange(reviewed_at_, now), longest_poll);
  auto is_seen = std::ranges::count(all.members, self.id, &member::id) > 0;
  review_peers(all, self, is_seen ? elapsed : duration{0});
  auto has_peers
    = !equal_peers_.empty() || std::ranges::any_of(all.members, [&](auto& x) {
        return x.holder_id != self.holder_id && are_peers(x, self);
      });
  // Units that have failed here and on no healthy member also count against
  // this member, if there are enough of them. The other members may be too busy
  // to prove in time that those units can succeed.
  auto failed = is_succeeding() ? 0 : failed_only_here();
  auto count = static_cast<std::uint32_t>(
    streak_.succeeded_elsewhere
    + std::max(
      streak_.succeeded_elsewhere + failed >= least_failed_units ? failed : 0,
      has_peers ? streak_.unstarted.size() : 0));
  own_failures_
    = count >= least_own_failures && now - streak_.failed_at < blame_memory
        ? count
        : 0;
}

bool track_record::has_other_member(const std::string& work_id) const {
  return !equal_peers_.empty() || std::ranges::any_of(rosters_, [&](auto& x) {
    return x.second.contains(work_id);
  });
}

} // namespace leasehold::fleet
