// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/removals.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/roster.hpp"
#include "leasehold/fleet/row_finder.hpp"
#include "leasehold/support/default_holder.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/request_id.hpp"
#include "leasehold/unit/removal.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// How long this member waits for the other members to drop a unit too, before
// it records the removal or gives that up: after a reload of its list of units,
// and after a restart with a changed list.
constexpr duration longest_reload = 1min;
constexpr duration longest_deploy = 1h;

// After this many polls, the members' rosters (their published work IDs) show
// whether another member has gained a unit just when this one dropped it.
constexpr int roster_polls = 2;

constexpr duration audit_page_pause = 20ms;
constexpr duration recheck_pause_per_unit = 10ms;
constexpr std::size_t most_digests = 64;

} // namespace

removals::removals(port& io, const dispatcher& permits, planner& writer,
                   const member_settings& how, const member& self)
  : io_(io), permits_(permits), planner_(writer), how_(how), self_(self) {
  // nop
}

std::uint32_t removals::list() {
  if (list_ == 0 && !permits_.index_of.empty()) {
    std::uint64_t sum = 0;
    for (const auto& x : permits_.index_of)
      sum += internal::digest_of(x.first);
    list_ = static_cast<std::uint32_t>(sum ^ (sum >> 32)) | 1;
  }
  return list_;
}

bool removals::is_listed(const std::string& work_id) const {
  return permits_.index_of.contains(work_id);
}

void removals::recheck(const std::string& work_id) {
  if (!is_listed(work_id))
    return;
  dropped_.erase(work_id);
  later_.insert(work_id);
}

void removals::on_removed(const std::string& work_id) {
  later_.erase(work_id);
  dropped_[work_id] = {io_.now()};
  if (has_finished_ && !is_list_in_doubt) {
    queue_.insert(work_id);
    go_on();
  }
}

void removals::on_poll(const snapshot& got) {
  has_finished_ = false;
  if (digests_.empty() || digests_.back() != self_.digest)
    digests_.push_back(self_.digest);
  if (digests_.size() > most_digests)
    digests_.pop_front();
  auto news = others_.update(got, self_);
  note_losses(news.gone);
  plan_audit(got.all);
  if (audit_)
    gone_.insert(gone_.end(), news.gone.begin(), news.gone.end());
  for (const auto& x : got.all.members)
    if (x.pool == self_.pool && x.digest == self_.digest)
      news.has_changed |= note_machine_of(x.holder_id);
  queue_unclaimed(news.has_changed);
  // Another member may have recorded the removal of a unit without knowing that
  // this member lists it. So check all listed units again.
  needs_recheck_ |= news.has_removals && !self_.roster.empty();
  if (needs_recheck_ && io_.now() >= recheck_at_) {
    needs_recheck_ = false;
    recheck_at_
      = io_.now() + 5 * how_.pool.poll + recheck_pause_per_unit * self_.units;
    queue_.insert_range(std::views::keys(permits_.index_of));
  }
  queue_.merge(std::exchange(later_, {}));
  go_on();
}

void removals::finish() {
  has_finished_ = true;
  audit_.reset();
  audit_at_ = not_planned;
  gone_.clear();
  queue_.clear();
  // Forget the units whose removal must not be recorded; all others are
  // recorded now. A unit that this member has dropped itself (`x.list == 0`) is
  // recorded even if members with an older version of the list still have it,
  // since they may be ending too. A unit that the audit has found is recorded
  // only if no member can have it.
  std::erase_if(dropped_, [this](auto& entry) {
    auto& x = entry.second;
    return is_list_in_doubt || x.listed == still_listed::foreign
           || (x.list != 0 && x.listed != still_listed::none);
  });
  queue_.insert_range(std::views::keys(dropped_));
  go_on();
}

// -- the other members --------------------------------------------------------

bool removals::is_former_list(const other_list& other, const dropped& x) const {
  if (other.pool != self_.pool)
    return false;
  if (x.list == 0)
    return other.lists.contains(list_)
           || std::ranges::count(digests_, other.digest) > 0;
  return other.started_us < self_.started_us
         && std::ranges::any_of(other.lists, [this](auto list) {
              return predecessors_.contains(list);
            });
}

removals::still_listed removals::listing_by(const other_list& other,
                                            const std::string& work_id,
                                            const dropped& x) const {
  auto is_former = is_former_list(other, x);
  if (is_in_roster(other.roster, work_id))
    return is_former ? still_listed::lagging : still_listed::foreign;
  auto has_had_it = x.list != 0 && other.lists.contains(x.list);
  return !other.is_whole && (is_former || has_had_it) ? still_listed::possible
                                                      : still_listed::none;
}

void removals::note_losses(const std::vector<other_list>& gone) {
  for (const auto& other : gone)
    std::erase_if(dropped_, [&](auto& entry) {
      auto& x = entry.second;
      // If the members that are gone may have had the unit, record no removal:
      // the unit has only lost its members. It is still recorded if this
      // member's list of units has replaced theirs. That is so in two cases.
      // Either they had a former version of this list and, for a unit that the
      // list_audit has found, left before their records lapsed. Or they last
      // wrote their records before this member started.
      auto is_replaced
        = (is_former_list(other, x) && (x.list == 0 || other.has_left_in_order))
          || other.updated_us < self_.started_us;
      return !is_replaced
             && listing_by(other, entry.first, x) != still_listed::none;
    });
}

void removals::queue_unclaimed(bool have_lists_changed) {
  auto now = io_.now();
  std::optional<other_lists::lists> lists;
  for (auto pos = dropped_.begin(); pos != dropped_.end();) {
    auto& [work_id, x] = *pos;
    if (!x.listed || have_lists_changed) {
      x.listed = far_lists_.contains(x.list) ? still_listed::possible
                                             : still_listed::none;
      if (!lists)
        lists = others_.collect();
      for (const auto& other : *lists)
        x.listed = std::max(*x.listed, listing_by(other.second, work_id, x));
    }
    auto age = now - x.since;
    if (x.list != 0 && x.listed != still_listed::none && age > longest_deploy) {
      pos = dropped_.erase(pos);
      continue;
    }
    // If this member has dropped the unit itself, it waits only for
    // `longest_reload` for members that merely may list the unit. A member that
    // does list the unit takes the recorded removal back.
    auto has_waited = x.list == 0 && x.listed == still_listed::possible
                      && age > longest_reload;
    if ((x.listed == still_listed::none || has_waited) && now >= x.read_at
        && age >= roster_polls * how_.pool.poll && !is_list_in_doubt)
      queue_.insert(work_id);
    ++pos;
  }
}

// -- finding units that were removed during a restart (list_audit) ------------

void removals::plan_audit(const view& all) {
  if (list() == 0 || std::exchange(has_planned_audit_, true))
    return;
  auto is_needed = !self_.pool.empty();
  for (const auto& x : all.members) {
    first_lists_.insert(x.list);
    if (x.pool != self_.pool || x.digest != self_.digest || x.list == 0
        || x.started_us >= self_.started_us)
      continue;
    // Adopt the list ID of an older member with the same units. If that member
    // has reloaded its list, its ID differs from the one computed here. This
    // member then needs no audit of its own, unless the older member is
    // stopping or has the same holder ID.
    list_ = x.list;
    is_needed = is_needed && (x.stopping || x.holder_id == self_.holder_id);
  }
  if (!is_needed)
    return;
  audit_.emplace(member{.pool = self_.pool,
                        .holder_id = self_.holder_id,
                        .started_us = self_.started_us,
                        .list = list_});
  // Start the audit one poll later: more units may be added, and their runs go
  // first.
  io_.wake_at(audit_at_ = io_.now() + how_.pool.poll);
}

void removals::tick() {
  if (io_.now() >= audit_at_)
    read_for_audit();
  io_.wake_at(audit_at_);
}

void removals::read_for_audit() {
  audit_at_ = not_planned;
  if (!audit_)
    return;
  io_.list(audit_->query(), [this](const backend::listing& page) {
    if (!audit_)
      return;
    if (is_outage(page.code))
      return io_.wake_at(audit_at_ = io_.now() + how_.pool.poll);
    queue_.insert_range(
      audit_->take(page, std::bind_front(&removals::is_listed, this)));
    if (audit_->done())
      end_audit();
    else
      io_.wake_at(audit_at_ = io_.now() + audit_page_pause);
    go_on();
  });
}

bool removals::note_machine_of(std::string_view holder_id) {
  return std::erase_if(far_lists_,
                       [holder_id](const auto& x) {
                         return x.second.contains(
                           std::string{internal::machine_of(holder_id)});
                       })
         != 0;
}

void removals::end_audit() {
  predecessors_ = audit_->predecessors();
  for (const auto& x : audit_->machines())
    if (x.first != 0 && !first_lists_.contains(x.first))
      far_lists_.insert(x);
  note_machine_of(self_.holder_id);
  for (auto& x : audit_->take_dropped_units())
    if (!is_listed(x.work_id))
      dropped_.try_emplace(std::move(x.work_id),
                           dropped{.since = io_.now(), .list = x.list});
  audit_.reset();
  note_losses(std::exchange(gone_, {}));
  queue_unclaimed(false);
}

// -- the history entries ------------------------------------------------------

void removals::go_on() {
  if (is_working_ || queue_.empty())
    return;
  is_working_ = true;
  std::vector<std::string> work_ids;
  for (auto most = records_at_once(queue_.size());
       !queue_.empty() && work_ids.size() < most;)
    work_ids.push_back(std::move(queue_.extract(queue_.begin()).value()));
  auto found = std::make_shared<rows>();
  auto take = [this, found](auto& id, const backend::row* record, auto& page) {
    if (needs_list_update(id, record, page) && record != nullptr)
      found->push_back(*record);
  };
  find_rows(io_, row_finder{std::move(work_ids)},
            {.with_details = true, .with_history = true}, take,
            [this, found] { acquire(std::move(*found)); });
}

bool removals::needs_list_update(const std::string& work_id,
                                 const backend::row* record,
                                 const backend::listing& page) {
  auto is_removed = dropped_.contains(work_id);
  if (page.code != ec::none) {
    postpone(work_id, page.code);
    return false;
  }
  auto is_needed = record != nullptr && (is_removed || is_listed(work_id))
                   && internal::list_status_needs_update(
                     *record, internal::to_time(page.now_us), is_removed);
  if (is_needed && is_removed) {
    // Record no removal if another pool has taken the unit over.
    auto found
      = internal::list_status_of(*record, internal::to_time(page.now_us));
    is_needed = !found.is_of_pool || found.pool == self_.pool;
  }
  if (!is_needed) {
    dropped_.erase(work_id);
  } else if (is_held(*record, page.now_us)) {
    // Try again later, unless this member is running the unit: that run takes a
    // recorded removal back by itself.
    if (is_removed || record->holder_id != self_.holder_id)
      postpone(work_id, ec::lease_held);
    return false;
  }
  return is_needed;
}

void removals::postpone(const std::string& work_id, ec why) {
  auto will_pass = !has_finished_ && (is_outage(why) || why == ec::lease_held);
  auto pos = dropped_.find(work_id);
  if (pos == dropped_.end()) {
    if (will_pass && is_outage(why))
      recheck(work_id);
    return;
  }
  auto age = io_.now() - pos->second.since;
  if (will_pass && (is_outage(why) || age < longest_deploy))
    pos->second.read_at = io_.now() + std::min(age / 4, how_.ttl);
  else
    dropped_.erase(pos);
}

void removals::acquire(rows found) {
  if (found.empty())
    return write({}, {});
  is_writing_ = true;
  std::vector<backend::operation> ops;
  for (auto& x : found) {
    ops.push_back(internal::acquire_listed(x, self_.holder_id, how_.ttl));
    ops.back().request = internal::new_request_id(*how_.random);
  }
  planner_.execute_with_retries(
    std::move(ops), planner_.patience_in_doubt(),
    [this, found = std::move(found)](auto& grants) { write(found, grants); });
}

void removals::write(const rows& found,
                     const std::vector<backend::outcome>& grants) {
  std::vector<backend::operation> ops;
  for (std::size_t i = 0; i < found.size(); ++i) {
    const auto& id = found[i].work_id;
    std::optional<run_note> mark;
    if (grants[i].ok() && internal::is_unchanged(found[i], grants[i])) {
      mark = {.pool = self_.pool, .list = list(), .is_removed = !is_listed(id)};
      if (!mark->is_removed)
        mark->detail = "it is on a list again";
      count_ += mark->is_removed ? 1u : 0u;
      dropped_.erase(id);
    } else {
      postpone(id, grants[i].ok() ? ec::lease_held : grants[i].code);
    }
    if (grants[i].ok())
      ops.push_back(
        internal::end_grant(found[i], self_.holder_id, grants[i], mark));
  }
  auto end = [this] {
    is_working_ = is_writing_ = false;
    go_on();
  };
  if (ops.empty())
    return end();
  planner_.execute_with_retries(std::move(ops), {.limit = how_.ttl},
                                [end](auto&) { end(); });
}

} // namespace leasehold::fleet
