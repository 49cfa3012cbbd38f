// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/view_poller.hpp"

#include "leasehold/fleet/records.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

view_poller::view_poller(port& io, std::string_view prefix, duration poll,
                         std::function<void(const news&)> on_read)
  : io_(io), prefix_(prefix), poll_(poll), on_read_(std::move(on_read)) {
  // nop
}

std::int64_t view_poller::store_now() const {
  return seen_.now_us + (io_.now() - seen_at_).count();
}

void view_poller::start() {
  poll_at_ = std::min(poll_at_, io_.now() + poll_);
  tick();
}

void view_poller::stop() {
  poll_at_ = not_planned;
}

void view_poller::refresh() {
  poll_at_ = long_ago;
  tick();
}

void view_poller::check(std::function<void()> then) {
  checks_.push_back(std::move(then));
  tick();
}

veto view_poller::verdict(std::string_view work_id,
                          std::string_view holder_id) const {
  if (is_outage(last_code_))
    return {ec::unavailable, last_detail_};
  return veto_of(obstacle(seen_, work_id, holder_id), work_id);
}

void view_poller::tick() {
  if (reading_)
    return;
  auto is_poll = io_.now() >= poll_at_;
  if (!is_poll && checks_.empty()) {
    io_.wake_at(poll_at_);
    return;
  }
  if (is_poll)
    poll_at_ = io_.now() + poll_;
  reading_ = true;
  auto query = view_query();
  query.prefix = is_poll ? prefix_ : wish_prefix;
  io_.list(std::move(query),
           [this, is_poll,
            checks = std::exchange(checks_, {})](const backend::listing& got) {
             take(got, is_poll);
             for (auto& then : checks)
               then();
             reading_ = false;
             tick();
           });
}

void view_poller::take(const backend::listing& got, bool is_poll) {
  last_code_ = got.code;
  last_detail_ = got.detail;
  if (got.code != ec::none) {
    // Lists that time out must not keep the session busy without a break.
    if (poll_at_ != not_planned && is_poll)
      poll_at_ = io_.now() + poll_;
    on_read_({got, is_poll, nullptr});
    return;
  }
  auto before = std::exchange(seen_, to_view_by_group(got));
  seen_at_ = io_.now();
  if (!is_poll)
    seen_.members = std::move(before.members);
  on_read_(
    {got, is_poll, before.wishes == seen_.wishes ? nullptr : &before.wishes});
}

} // namespace leasehold::fleet
