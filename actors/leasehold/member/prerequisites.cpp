// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/prerequisites.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/unit/lateness.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

namespace {

/// A unit that is new for a due time counts as listed this long before it,
/// since the store's clock is only estimated.
constexpr duration listing_lead = std::chrono::seconds{10};

/// For so many polls after its start, a follower waits for the members of a
/// pool whose work was over.
constexpr int deploy_polls = 3;

} // namespace

prerequisites::prerequisites(port& io, planner& plans,
                             const member_settings& how)
  : io_(io), planner_(plans), how_(how) {
  // nop
}

void prerequisites::start() {
  started_ = io_.now();
  listed_.reset();
  const auto& pool = how_.pool;
  rereads_list_
    = pool.read_list
      && !(pool.current_timetable && pool.current_timetable().has_fixed_list);
  planner_.awaits_view
    = (rereads_list_ && pool.schedule) || !pool.after.empty();
}

// -- the followed pool --------------------------------------------------------

bool prerequisites::is_still_over(const view& all,
                                  const std::string& name) const {
  std::vector<const member*> members;
  for (const auto& x : all.members)
    if (x.pool == name)
      members.push_back(&x);
  return io_.now() - started_ >= deploy_polls * how_.pool.poll
         && (members.empty() || completion_of(members).is_over);
}

void prerequisites::read_followed_pool(const snapshot& got,
                                       const std::string& name) {
  auto record
    = name.empty() ? std::nullopt : find_pool_record(got.records, name);
  if (record && record->done.is_over)
    record->done.is_over = is_still_over(got.all, name);
  if (record == record_)
    return;
  record_ = record;
  planner_.followed = record.transform([](const pool_record& x) {
    return followed_pool{schedule::from_text(x.schedule), x.done};
  });
  planner_.reconsider_held_units();
}

void prerequisites::on_poll(const snapshot& got, timetable& times) {
  read_followed_pool(got, times.after);
  const auto& followed = planner_.followed;
  borrows_schedule_ = !times.schedule && followed && followed->times;
  if (borrows_schedule_ && followed)
    times.schedule = followed->times;
  if (how_.borrows_schedule)
    *how_.borrows_schedule = borrows_schedule_;
  rereads_list_ = how_.pool.read_list && !times.has_fixed_list;
}

bool prerequisites::is_allowed(store_time due) const {
  const auto& followed = planner_.followed;
  return how_.pool.after.empty() || (followed && followed->allows(due));
}

// -- the list -----------------------------------------------------------------

std::optional<internal::store_time> prerequisites::latest_time() const {
  return how_.pool.schedule.transform([this](const schedule& times) {
    return internal::latest_due(times, planner_.store_now());
  });
}

void prerequisites::on_first_poll(const snapshot& got) {
  auto latest = rereads_list_ ? latest_time() : std::nullopt;
  auto own = find_pool_record(got.records, how_.pool.name);
  if (!own || !own->done.until || own->done.until >= latest)
    return;
  planner_.first_list_for = latest;
  planner_.first_list_at = io_.now();
}

std::optional<internal::store_time>
prerequisites::ask_for_last_list(store_time now) {
  if (!rereads_list_ || how_.pool.after.empty())
    last_list_for_.reset();
  else if (!is_allowed(now))
    last_list_for_ = last_list_for_.value_or(now);
  else if (last_list_for_)
    how_.pool.read_list(internal::to_us(last_list_for_));
  return last_list_for_;
}

void prerequisites::ask_for_due_list(store_time latest) {
  if (latest <= listed_)
    return;
  auto wanted = is_allowed(latest) ? std::optional{latest} : std::nullopt;
  if (!wanted)
    for (const auto& [id, x] : planner_.held_units())
      if (x.awaits == internal::prerequisite::list)
        wanted = std::max(wanted, x.due);
  if (wanted > listed_)
    how_.pool.read_list(internal::to_us(wanted));
}

void prerequisites::ask_for_list() {
  auto now = planner_.store_now();
  auto latest = rereads_list_ ? latest_time() : std::nullopt;
  // The followed pool may yet change the list, for any time that is open.
  if (!listed_)
    listed_ = latest && !is_allowed(*latest) ? now - std::chrono::years{10}
                                             : now - (io_.now() - started_);
  // A time ahead is from before the store's clock went back. Without a
  // schedule, no due time passes that a later one would have to read for.
  if (listed_ > now + clock_tolerance || !latest)
    listed_ = now;
  auto until = latest ? listed_ : ask_for_last_list(now);
  if (std::exchange(planner_.listed_until, until) != until)
    planner_.reconsider_held_units();
  if (!latest)
    return;
  last_list_for_.reset();
  ask_for_due_list(*latest);
}

void prerequisites::on_list(store_time due) {
  if (!listed_)
    return;
  if (last_list_for_ == due)
    last_list_for_.reset();
  listed_ = std::max(*listed_, due);
  ask_for_list();
}

moment prerequisites::listing_time() const {
  auto latest = rereads_list_ && listed_ ? latest_time() : std::nullopt;
  if (!latest || latest <= listed_)
    return io_.now();
  return io_.now() - (planner_.store_now() - *latest) - listing_lead;
}

// -- the member record --------------------------------------------------------

std::string prerequisites::wait_text(const held_unit& x) const {
  if (x.awaits == internal::prerequisite::list)
    return "waits for its list of units for "
           + (x.due ? internal::due_text(*x.due)
                    : "the work after " + internal::printable(how_.pool.after));
  const auto& followed = planner_.followed;
  auto needed = followed ? followed->needed_for(x.due) : std::nullopt;
  return "waits for pool " + internal::printable(how_.pool.after)
         + (needed ? " to complete " + internal::due_text(*needed)
                   : " to complete its work");
}

duration prerequisites::patience_with(const held_unit& x, const member& self,
                                      bool is_served) const {
  auto own = internal::if_set(how_.pool.late_after);
  if (!x.due)
    return own.value_or(is_served ? internal::most_lateness
                                  : internal::least_lateness);
  return internal::slack_of(
    {.late_after = is_served ? internal::if_set(self.late_after) : own},
    duration{self.next_us - self.due_us});
}

std::string prerequisites::advice(const view& all, const member& self) const {
  const auto& followed = planner_.followed;
  if (record_ && !record_->schedule.empty() && followed && !followed->times)
    return "; install the time zone of its schedule "
           + internal::printable(record_->schedule) + " on this machine";
  auto other = std::ranges::find_if(all.members, [&](const member& x) {
    return x.pool == self.after && x.version != self.version;
  });
  std::string text = "; look at the units of that pool";
  if (!std::ranges::contains(all.members, self.after, &member::pool))
    text = "; start that pool";
  else if (other != all.members.end() && other->completion.empty())
    text = "; upgrade its member " + internal::printable(other->holder_id)
           + ", which has version " + internal::printable(other->version);
  else if (!followed || !followed->times)
    text
      = "; that pool has recorded no due times, so all its units must retire";
  return text + ", or go on without it by leasehold trigger";
}

std::optional<member_problem> prerequisites::describe(const view& all,
                                                      member& self) {
  const auto& after = how_.pool.after;
  self.after = after;
  self.listed_us
    = how_.pool.schedule ? internal::to_us(planner_.listed_until) : 0;
  self.waiting.clear();
  // Nobody has said how long the other pool takes, so allow a whole period
  // until the units have had their usual time to begin.
  if (borrows_schedule_ && !is_allowed(internal::to_time(self.due_us)))
    incomplete_at_ = io_.now();
  if (const duration period{self.next_us - self.due_us};
      borrows_schedule_ && self.late_after == duration::zero()
      && io_.now() - incomplete_at_ <= internal::slack_of({}, period))
    self.late_after = period;
  const std::pair<const std::string, held_unit>* first = nullptr;
  for (const auto& x : planner_.held_units())
    if ((first == nullptr || x.second.since < first->second.since)
        && pause_of(all, x.first) == nullptr)
      first = &x;
  if (first != nullptr)
    self.waiting = wait_text(first->second);
  // Without due times, nothing but the problem below says when a unit is late.
  if (first != nullptr && !how_.pool.schedule)
    self.only_triggered = true;
  for (const auto& x : all.members)
    if (x.pool == self.pool && !after.empty() && x.after != after
        && x.id != self.id && !x.stopping)
      return member_problem{"it runs after pool " + internal::printable(after)
                              + ", but " + internal::printable(x.holder_id)
                              + " does not; give all members the same `after`",
                            self.pool};
  auto is_running = std::ranges::contains(all.members, after, &member::pool);
  unknown_since_ = after.empty() || record_ || is_running
                     ? not_planned
                     : std::min(unknown_since_, io_.now());
  if (io_.now() - internal::least_lateness >= unknown_since_)
    return member_problem{
      "it waits for pool " + internal::printable(after)
        + ", which this store does not know; start that pool, or correct "
          "`after`",
      self.pool};
  if (first == nullptr || unknown_since_ != not_planned)
    return std::nullopt;
  const auto& [id, x] = *first;
  auto is_list = x.awaits == internal::prerequisite::list;
  // The problem must be in the store by the time that the unit is late.
  if (planner_.store_now() + 2 * how_.pool.poll - x.since
      < patience_with(x, self, is_list || is_running))
    return std::nullopt;
  // An operator may now cancel these units, or run them by hand.
  for (const auto& each : planner_.held_units())
    planner_.watch(each.first);
  return member_problem{
    "it " + self.waiting + (is_list ? "; its log says why" : advice(all, self)),
    self.pool, id};
}

} // namespace leasehold::fleet
