// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/free_unit_scan.hpp"

#include "leasehold/fleet/records.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

using namespace std::chrono_literals;

namespace {

// While the pool has room, the pause between scans doubles whenever a scan
// finds no free unit. It grows to at most `per_row` times the waiting units
// times the members, which limits the rate at which all members together read
// rows. The pause is also at most half the takeover delay, but it is never
// shorter than `settings::idle`.
constexpr duration per_row = 50us;

// The numbers of held units that the members publish may be out of date or
// wrong. So scan at this interval even if they say that all units are held.
constexpr duration routine_interval = 60s;

} // namespace

free_unit_scan::free_unit_scan(port& io, dispatcher& permits, settings how)
  : io_(io), permits_(permits), how_(std::move(how)), pause_(how_.idle) {
  // nop
}

void free_unit_scan::plan(std::uint32_t waiting, std::uint64_t held_by_others,
                          std::uint32_t members, bool has_room) {
  auto now = io_.now();
  auto slow = how_.takeover_delay / 2;
  has_room_ = has_room || !offering.empty();
  min_interval_ = 20ms + per_row * waiting;
  if (waiting <= held_by_others)
    covered_at_ = now;
  if (waiting == 0 || !permits_.limit)
    return;
  pause_ = std::max(how_.idle,
                    std::min({pause_, slow, per_row * waiting * members}));
  auto interval = now - covered_at_ >= slow ? slow : routine_interval;
  auto when = began_ + (has_room_ ? pause_ : std::max(interval, how_.idle));
  next_at_ = std::min(next_at_, when);
}

void free_unit_scan::hurry() {
  pause_ = how_.idle;
  next_at_ = long_ago;
}

void free_unit_scan::tick() {
  if (finder_ || !permits_.limit)
    return;
  if (auto when = std::max(next_at_, began_ + min_interval_);
      io_.now() < when) {
    io_.wake_at(when);
    return;
  }
  began_ = io_.now();
  next_at_ = not_planned;
  std::vector<std::string> ids;
  for (auto& x : permits_.units)
    if (x.state.is_wanted())
      ids.push_back(*x.id);
  finder_.emplace(std::move(ids));
  read_page();
}

void free_unit_scan::read_page() {
  if (finder_->done()) {
    finish();
    return;
  }
  io_.list(finder_->query(), [this](const backend::listing& page) {
    if (is_outage(page.code) || !permits_.limit) {
      finish();
      return;
    }
    // If the store refuses the list, all units seem free and are tried in turn.
    finder_->take(page, [&](const std::string& id, const backend::row* record) {
      auto* x = permits_.find(id);
      if (x != nullptr && x->state.is_wanted() && x->freed_at < began_)
        classify(*x, record, page.now_us);
    });
    read_page();
  });
}

void free_unit_scan::classify(unit& x, const backend::row* record,
                              std::int64_t now_us) {
  auto now = io_.now();
  auto free_since = std::max(x.wanted_since, takeovers_from_);
  if (record != nullptr) {
    auto expiry = now
                  + std::clamp(duration{record->expires_us - now_us},
                               -internal::max_duration, internal::max_duration);
    if (is_held(*record, now_us)) {
      permits_.step(x, unit_events::park{});
      x.seen = availability::elsewhere;
      if (has_room_)
        next_at_ = std::min(next_at_, expiry + 1ms);
      return;
    }
    free_since = std::max(free_since, expiry);
  }
  if (comes_last)
    free_since += how_.takeover_delay;
  if ((record != nullptr && cannot_wait(x, *record))
      || now - free_since >= how_.takeover_delay) {
    permits_.step(x, unit_events::queue{.urgent = true});
    return;
  }
  next_at_ = std::min(next_at_, free_since + how_.takeover_delay);
  if (x.state.phase == unit_phase::parked)
    found_.push_back(x.index);
}

bool free_unit_scan::cannot_wait(const unit& x,
                                 const backend::row& record) const {
  using enum exit_mode;
  if (record.exit == retired)
    return true;
  auto is_unfinished_twice
    = record.exit != finished
      && (record.previous_exit == abandoned || record.previous_exit == expired);
  if (!is_unfinished_twice || record.holder_id == how_.holder_id)
    return false;
  // A third member may have tried the lease since the failure.
  if (offering.contains(record.holder_id)
      || offering.contains(record.previous_holder_id))
    return true;
  // A member without a history offers nothing. Its retries must not keep the
  // unit from all others, so count the takeover delay from when this member
  // began to wait.
  return record.exit == abandoned && record.previous_exit == abandoned
         && record.previous_holder_id == record.holder_id
         && io_.now() - std::max(x.wanted_since, takeovers_from_)
              >= how_.takeover_delay;
}

void free_unit_scan::finish() {
  finder_.reset();
  pause_
    = found_.empty() ? std::min(pause_ * 2, internal::max_duration) : how_.idle;
  // Queue the free units in random order, or all members would race for the
  // same ones.
  for (; !found_.empty(); found_.pop_back()) {
    std::swap(found_.back(), found_[how_.random->next() % found_.size()]);
    if (auto& x = permits_.units[found_.back()];
        x.state.phase == unit_phase::parked)
      permits_.step(x, unit_events::queue{});
  }
  io_.wake_at(next_at_);
}

} // namespace leasehold::fleet
