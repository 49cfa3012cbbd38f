// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/marker_scan.hpp"

#include "leasehold/fleet/row_finder.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// A marker is the record by which a due alarm is found. Markers are read this
// long before their alarms are due.
constexpr duration marker_lookahead = 2s;

// The first page is small, since most reads only find that nothing is due.
constexpr std::uint32_t first_marker_rows = 8;

// No further page is read while this many markers are in memory.
constexpr std::size_t max_read_markers = 4096;

// With this many markers in memory, even those that this process stores are
// left for a later pass to find.
constexpr std::size_t max_kept_markers = 65'536;

// The pause after a failed read or deletion, and before a marker that its
// entity has not dealt with is delivered again.
constexpr duration marker_pause = 1s;

// A handler that has not answered after this time is assumed to be waiting for
// something, and need not count against the limit on the alarms in progress.
constexpr duration handler_patience = 100ms;

// More alarms in progress than this are a backlog.
constexpr std::size_t backlog_size = 64;

// The deletion of markers that are not needed any more waits at most this long
// for a backlog to end.
constexpr duration max_deletion_delay = 30s;
constexpr std::size_t max_deleting = 512;

constexpr duration shortest_pass_pause = 250ms;
constexpr duration longest_pass_pause = 1min;
constexpr duration pass_pause_per_row = 50ms;

} // namespace

marker_scan::marker_scan(store_calls& store, settings how)
  : store_(store), how_(std::move(how)),
    returned_(std::make_shared<std::vector<due_marker>>()) {
  // nop
}

void marker_scan::rewind() {
  must_rewind_ = true;
  sort_triggered();
  store_.io.wake_at(gained_at_ = store_.io.now());
}

void marker_scan::trigger(std::vector<token> markers) {
  triggered_ = std::move(markers);
  own_triggered_.clear();
  sort_triggered();
  store_.io.wake_at(store_.io.now());
}

void marker_scan::sort_triggered() {
  for (auto& x : std::exchange(triggered_, {}))
    if (auto name = fleet::marker_in(x.work_id()); name.list == how_.list)
      (how_.is_own(name.id) ? own_triggered_ : triggered_).push_back(x);
}

void marker_scan::add(const token& marker) {
  auto name = fleet::marker_in(marker.work_id());
  if (name.list != how_.list)
    return;
  // Keep the marker in memory if the scan has already read past its place in
  // the sorted list, or if it is due so soon that a read in flight may do so.
  if (marker.work_id() <= cursor_
      || name.at_us <= store_.now_us() + 2 * marker_lookahead.count()) {
    keep(marker);
    return store_.io.wake_at(moment_of(name.at_us));
  }
  next_us_ = std::min(next_us_, name.at_us);
  store_.io.wake_at(moment_of(name.at_us) - marker_lookahead / 2);
}

void marker_scan::remove(const token& marker) {
  if (fleet::marker_in(marker.work_id()).list != how_.list)
    return;
  upcoming_.erase(marker.work_id());
  auto now = store_.io.now();
  if (spent_.empty())
    delete_by_ = now + max_deletion_delay;
  spent_.insert_or_assign(marker.work_id(), marker);
  delete_spent();
}

void marker_scan::close() {
  is_closed_ = true;
  delete_spent();
}

void marker_scan::delete_spent() {
  if (deleting_ > 0 || spent_.empty())
    return;
  auto has_backlog
    = !upcoming_.empty()
      && fleet::marker_in(upcoming_.begin()->first).at_us <= store_.now_us();
  if (has_backlog && !is_closed_ && store_.io.now() < delete_by_)
    return store_.io.wake_at(delete_by_);
  for (auto pos = spent_.begin();
       pos != spent_.end() && deleting_ < max_deleting; ++pos, ++deleting_)
    store_.submit(backend::operation::forget(pos->second),
                  [this, pos](const backend::outcome& got) {
                    auto go_on = [this] {
                      --deleting_;
                      delete_spent();
                    };
                    if (is_outage(got.code))
                      return store_.after(marker_pause, go_on);
                    spent_.erase(pos);
                    go_on();
                  });
}

void marker_scan::keep(const token& marker) {
  if (upcoming_.size() >= max_kept_markers)
    must_rewind_ = true;
  else if (!taken_.contains(marker.work_id())
           && !spent_.contains(marker.work_id()))
    upcoming_.insert_or_assign(marker.work_id(), marker);
}

fleet::moment marker_scan::moment_of(std::int64_t store_us) const {
  auto left = duration{store_us - store_.now_us()};
  return store_.io.now() + std::clamp<duration>(left, 0s, 1h);
}

void marker_scan::tick() {
  take_returns();
  hand_over();
  delete_spent();
  if (!is_closed_ && gained_at_ != fleet::not_planned && !is_reading_
      && upcoming_.size() + taken_.size() - set_aside_ < max_read_markers)
    read_if_due();
}

void marker_scan::take_returns() {
  for (auto& x : std::exchange(*returned_, {})) {
    if (in_window_.erase(x.tok.work_id()) == 0)
      --set_aside_;
    if (x.is_spent)
      taken_.erase(x.tok.work_id());
    else
      store_.after(marker_pause, [this, marker = x.tok] {
        taken_.erase(marker.work_id());
        add(marker);
      });
  }
}

std::size_t marker_scan::claim_against(std::int64_t at_us) const {
  auto has_older = !upcoming_.empty()
                   && fleet::marker_in(upcoming_.begin()->first).at_us < at_us;
  return std::max<std::size_t>(in_window_.size(), has_older ? 1 : 0);
}

bool marker_scan::has_room_for(std::int64_t at_us) {
  return in_window_.size() + how_.taken_by_others(at_us) < how_.window
         || set_waiting_aside();
}

void marker_scan::hand_over() {
  auto now_us = store_.now_us();
  while (!own_triggered_.empty() && has_room_for(now_us)) {
    auto marker = std::move(own_triggered_.back());
    own_triggered_.pop_back();
    if (!taken_.contains(marker.work_id())
        && !spent_.contains(marker.work_id()))
      hand_on(marker, true);
  }
  while (!upcoming_.empty()) {
    auto marker = upcoming_.begin()->second;
    auto at_us = fleet::marker_in(marker.work_id()).at_us;
    if (at_us > now_us)
      return store_.io.wake_at(moment_of(at_us));
    if (!has_room_for(at_us))
      return;
    hand_on(marker, false);
  }
}

void marker_scan::hand_on(const token& marker, bool is_triggered) {
  auto id = fleet::marker_in(marker.work_id()).id;
  upcoming_.erase(marker.work_id());
  if (!how_.is_own(id))
    return;
  in_window_.insert(marker.work_id());
  taken_.insert(marker.work_id());
  how_.on_due(id,
              {new due_marker{marker, false, in_window_.size() > backlog_size,
                              is_triggered},
               [to = returned_](due_marker* x) {
                 to->push_back(std::move(*x));
                 delete x;
               }});
}

bool marker_scan::set_waiting_aside() {
  if (set_aside_ >= how_.waiting_room)
    return false;
  auto before = set_aside_;
  if (auto now = store_.io.now(); now >= check_waiting_at_) {
    check_waiting_at_ = now + handler_patience;
    for (auto pos = in_window_.begin();
         pos != in_window_.end() && set_aside_ < how_.waiting_room;)
      if (auto own = pos++;
          how_.is_waiting(fleet::marker_in(*own).id, handler_patience)) {
        in_window_.erase(own);
        ++set_aside_;
      }
  }
  store_.io.wake_at(check_waiting_at_);
  return set_aside_ > before;
}

fleet::moment marker_scan::next_pass() const {
  // A further pass over the list is needed only for markers that another
  // process has stored since. Those come from an entity that still runs on the
  // shard's previous holder, so the pause grows with the time since this
  // process last gained a shard. It also grows with the number of overdue
  // markers, as in a paused shard, since they make each pass expensive.
  auto pause = std::max<duration>((pass_began_ - gained_at_) / 2,
                                  overdue_rows_ * pass_pause_per_row);
  return pass_began_
         + std::clamp(must_rewind_ ? 0s : pause, shortest_pass_pause,
                      longest_pass_pause);
}

void marker_scan::read_if_due() {
  auto due = std::max(
    read_after_, has_more_ ? fleet::long_ago
                           : std::min(next_pass(), moment_of(next_us_)
                                                     - marker_lookahead / 2));
  auto now = store_.io.now();
  if (now < due)
    return store_.io.wake_at(due);
  if (now >= next_pass() && (must_rewind_ || !has_more_)) {
    cursor_.clear();
    overdue_rows_ = 0;
    pass_began_ = now;
    must_rewind_ = false;
  }
  is_reading_ = true;
  next_us_ = fleet::latest_alarm_us;
  auto limit = has_more_ ? fleet::page_rows : first_marker_rows;
  store_.list({.prefix = fleet::marker_prefix(store_.how.type, how_.list),
               .after = cursor_,
               .limit = limit},
              [this, limit](const backend::listing& page) {
                is_reading_ = false;
                on_page(page, limit);
                tick();
              });
}

void marker_scan::on_page(const backend::listing& page, std::uint32_t limit) {
  if (page.code != ec::none) {
    next_us_ = 0;
    read_after_ = store_.io.now() + marker_pause;
    return;
  }
  has_more_ = page.rows.size() >= limit;
  for (auto& row : page.rows) {
    auto name = fleet::marker_in(row.work_id);
    if (name.at_us > page.now_us + marker_lookahead.count()) {
      next_us_ = std::min(next_us_, name.at_us);
      has_more_ = false;
      return;
    }
    cursor_ = row.work_id;
    overdue_rows_ += name.at_us <= page.now_us ? 1 : 0;
    if (name.at_us != 0 && how_.is_own(name.id))
      keep(fleet::token_of_row(row));
  }
}

} // namespace leasehold::internal
