// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/completion_keeper.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/member/membership.hpp"
#include "leasehold/schedule/same_period.hpp"
#include "leasehold/support/request_id.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

/// For so many polls, the other members leave the record to the oldest.
constexpr int polls_of_oldest = 2;
constexpr duration pause_after_refusal = std::chrono::minutes{1};
constexpr duration longest_absence = std::chrono::minutes{5};
/// How many due times one search for gaps goes back.
constexpr int most_searched_times = 1000;

using attainments = std::vector<const internal::attainment*>;

/// The time of a schedule that stands for a time of the schedule `former`: the
/// one in its period, or else the nearest.
internal::store_time time_in_place_of(internal::store_time time,
                                      const std::string& former,
                                      const internal::calendar& times) {
  auto known = internal::calendar::from_text(former).value_or(times);
  if (auto own = internal::same_period{known, time, times}.time_in_it())
    return *own;
  auto before = times.latest(time);
  auto after = times.next(time);
  return time - before <= after - time ? before : after;
}

/// What a record says, with its gaps carried over to a changed schedule.
completion completion_in(const std::optional<pool_record>& stored,
                         const std::optional<schedule>& times) {
  if (!stored)
    return {};
  auto result = stored->done;
  if (times && times->text() != stored->schedule)
    for (auto gap : std::exchange(result.gaps, {}))
      result.gaps.insert(
        time_in_place_of(gap, stored->schedule, internal::calendar{*times}));
  result.trim();
  return result;
}

/// Adds the gaps to `found`, for a pool with `missed: all`.
void find_gaps(completion& found, const completion& stored,
               const schedule& times, const attainments& units) {
  // A success in a forgotten zone may belong to the next period, so it closes
  // no gap that is known.
  auto look_at = [&](internal::store_time due) {
    auto is_known = stored.gaps.contains(due);
    if (std::ranges::any_of(units, [&](auto* x) {
          return x->lacks(due) && !x->has_stand_in(times, due, is_known);
        }))
      found.gaps.insert(due);
  };
  std::ranges::for_each(stored.gaps, look_at);
  auto start = internal::store_time::max();
  for (const auto* x : units)
    if (!x->done.all.empty())
      start = std::min(start, x->start);
  start = std::max(start, stored.until.value_or(start));
  auto due = found.until.value_or(start);
  for (int i = 0; due > start && i < most_searched_times; ++i) {
    look_at(due);
    due = internal::latest_due(times, due - duration{1});
  }
  if (due > start)
    found.horizon = due;
  found.trim();
}

} // namespace

completion_keeper::completion_keeper(port& io, const dispatcher& permits,
                                     planner& plans, const member_settings& how)
  : io_(io), permits_(permits), planner_(plans), how_(how) {
  // nop
}

bool completion_keeper::is_over() const {
  // The list for the next due time may have new units.
  return how_.skips_retired && !is_list_in_doubt_ && !planner_.listed_until
         && !permits_.index_of.empty()
         && std::ranges::all_of(permits_.units, [](const unit& x) {
              return x.id == nullptr || x.state.phase == unit_phase::retired;
            });
}

completion completion_keeper::own_completion(const completion& stored,
                                             store_time now, bool is_followed) {
  const auto& times = how_.pool.schedule;
  // Work stays over when its retired units leave the list.
  completion found{
    .is_over
    = is_over() || (!times && stored.is_over && permits_.index_of.empty())};
  if (!times || is_list_in_doubt_)
    return found;
  std::optional until{now};
  attainments units;
  auto has_succeeded = false;
  for (const auto& x : permits_.units) {
    if (x.id == nullptr || (x.state.stop && x.has_slot))
      continue;
    if (x.state.phase == unit_phase::retired) {
      has_succeeded = true;
      continue;
    }
    const auto* attained = planner_.attainment_of(x);
    if (attained == nullptr)
      return found;
    units.push_back(attained);
    until = std::min(until, attained->reached);
    has_succeeded = has_succeeded || attained->has_succeeded;
    // A run by hand may make up for that time, and no member would notice.
    auto lacks = [attained](store_time due) { return attained->lacks(due); };
    if (is_followed
        && (attained->has_missed || std::ranges::any_of(stored.gaps, lacks)))
      planner_.watch(*x.id);
  }
  // A new pool owes no earlier time, but it has not done one either.
  if (!until || (!has_succeeded && !units.empty()))
    return found;
  found.until = internal::latest_due(*times, *until);
  if (how_.pool.missed == missed_mode::all)
    find_gaps(found, stored, *times, units);
  return found;
}

pool_record
completion_keeper::next_record(const std::optional<pool_record>& stored,
                               const view& all, const member& self) const {
  std::vector members{&self};
  for (const auto& x : all.members)
    if (x.pool == self.pool && x.id != self.id)
      members.push_back(&x);
  for (const auto& [digest, x] : other_lists_)
    members.push_back(&x.first);
  // A process that has failed to get its first list is no member yet.
  auto lacks_list = [&](const member& who) {
    auto is_of_list = [&self](const member_problem& x) {
      return x.pool == self.pool && x.work_id.empty();
    };
    return std::ranges::any_of(who.problems, is_of_list)
           && std::ranges::none_of(members, [&who](const member* x) {
                return x->holder_id == who.holder_id;
              });
  };
  auto found = std::ranges::any_of(all.members, lacks_list)
                 ? completion{}
                 : completion_of(members);
  const auto& times = how_.pool.schedule;
  if (times && found.until)
    found.until = internal::latest_due(*times, *found.until);
  return {self.pool, times ? times->text() : std::string{},
          advanced(completion_in(stored, times), found)};
}

void completion_keeper::note_other_lists(const view& all, const member& self) {
  if (!how_.pool.schedule)
    return other_lists_.clear();
  // A holder that is back, or has changed its list, speaks for itself.
  std::erase_if(other_lists_, [&](const auto& each) {
    const auto& [former, seen_at] = each.second;
    return io_.now() - seen_at > longest_absence
           || std::ranges::any_of(all.members, [&](const member& x) {
                return x.pool == self.pool && x.holder_id == former.holder_id;
              });
  });
  for (const auto& x : all.members)
    if (x.pool == self.pool && x.digest != self.digest && x.id != self.id
        && x.holder_id != self.holder_id)
      other_lists_[x.digest] = {{.holder_id = x.holder_id,
                                 .digest = x.digest,
                                 .completion = x.completion},
                                io_.now()};
}

void completion_keeper::on_poll(const snapshot& got, member& self,
                                bool is_list_in_doubt) {
  if (self.pool.empty())
    return;
  const auto& all = got.all;
  auto stored = find_pool_record(got.records, self.pool);
  note_other_lists(all, self);
  auto is_followed = std::ranges::any_of(all.members, [&self](const member& x) {
    return x.after == self.pool && !x.waiting.empty();
  });
  std::tuple inputs{planner_.decisions(), self.digest, self.due_us,
                    self.listed_us, is_followed};
  auto has_changed = std::exchange(stored_, stored) != stored;
  has_changed
    |= std::exchange(is_list_in_doubt_, is_list_in_doubt) != is_list_in_doubt;
  if (std::exchange(inputs_, inputs) != inputs || has_changed
      || !how_.pool.schedule)
    self.completion
      = encode(own_completion(completion_in(stored, how_.pool.schedule),
                              internal::to_time(all.now_us), is_followed));
  if (self.id.empty() || (!stored && !how_.pool.schedule && !is_over()))
    return;
  auto next = next_record(stored, all, self);
  if (next == stored.value_or(pool_record{self.pool})
      || !schedule_conflict(all, self).empty()) {
    outdated_polls_ = 0;
    return;
  }
  auto oldest = std::ranges::find(all.members, self.pool, &member::pool);
  auto is_oldest = oldest == all.members.end() || oldest->id == self.id;
  if ((++outdated_polls_ > polls_of_oldest || is_oldest) && !is_calling_
      && io_.now() >= write_at_)
    write(std::move(next));
}

void completion_keeper::write(pool_record record) {
  using backend::operation;
  auto id = pool_work_id(record.pool);
  auto end = [this](const backend::outcome& got) {
    is_calling_ = false;
    outdated_polls_ = 0;
    if (is_refusal(got.code))
      write_at_ = io_.now() + pause_after_refusal;
  };
  is_calling_ = true;
  // After any failure, the next poll finds the record out of date again.
  io_.execute(
    {operation::acquire(id, how_.holder_id, writer_ttl,
                        internal::new_request_id(*how_.random))},
    [this, id, end, record = std::move(record)](auto& grants) {
      if (!grants.front().ok())
        return end(grants.front());
      auto tok = internal::token_access::make(id, how_.holder_id,
                                              grants.front().number, 0);
      io_.execute({operation::checkpoint(tok, writer_ttl, encode(record)),
                   operation::release(tok, exit_mode::finished)},
                  [end](auto& outcomes) { end(outcomes.front()); });
    });
}

void completion_keeper::prepare_end() {
  other_lists_.clear();
  owes_end_ = !how_.pool.name.empty() && is_over()
              && !(stored_ && stored_->done.is_over);
}

void completion_keeper::finish(const std::string& own_id) {
  if (is_calling_ || !std::exchange(owes_end_, false))
    return;
  is_calling_ = true;
  io_.list(view_query(), [this, own_id](const backend::listing& got) {
    is_calling_ = false;
    if (got.code != ec::none)
      return;
    const member self{.id = own_id,
                      .pool = how_.pool.name,
                      .completion = encode(completion{.is_over = true})};
    auto stored = find_pool_record(got, self.pool);
    auto next = next_record(stored, to_view_by_group(got), self);
    if (next.done.is_over && !(stored && stored->done.is_over))
      write(std::move(next));
  });
}

} // namespace leasehold::fleet
