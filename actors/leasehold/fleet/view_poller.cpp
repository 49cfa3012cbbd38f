// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/view_poller.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/identifier.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::fleet {

view_poller::view_poller(port& io, std::string_view prefix, duration poll,
                         std::function<void(const news&)> on_read)
  : io_(io), prefix_(prefix), poll_(poll), on_read_(std::move(on_read)) {
  // nop
}

std::int64_t view_poller::store_now() const {
  return io_.now().count() + clock_offset_us_;
}

void view_poller::start() {
  poll_at_ = std::min(poll_at_, io_.next_poll(poll_));
  tick();
}

void view_poller::stop() {
  poll_at_ = not_planned;
}

void view_poller::refresh() {
  outdated_ = io_.now();
  poll_at_ = long_ago;
  tick();
}

void view_poller::check(std::function<void()> then) {
  outdated_ = io_.now();
  checks_.push_back(std::move(then));
  tick();
}

internal::fallible<> view_poller::verdict(std::string_view work_id,
                                          std::string_view holder_id) const {
  if (!failure_.ok())
    return internal::fail_with(ec::unavailable, failure_.detail);
  if (const auto* cause = obstacle(seen(), work_id, holder_id))
    return std::unexpected{veto_of(*cause, work_id)};
  return {};
}

void view_poller::tick() {
  if (reading_)
    return;
  auto is_poll = io_.now() >= poll_at_;
  if (!is_poll && checks_.empty()) {
    io_.wake_at(poll_at_);
    return;
  }
  auto terms = terms_for(is_poll);
  if (is_poll)
    poll_at_ = io_.next_poll(poll_);
  reading_ = true;
  io_.get_snapshot(
    terms, [this, is_poll, checks = std::exchange(checks_, {})](auto& got) {
      take(got, is_poll);
      for (auto& then : checks)
        then();
      reading_ = false;
      tick();
    });
}

internal::look_request view_poller::terms_for(bool is_poll) const {
  auto fresh = outdated_ + moment{1};
  if (!is_poll)
    return {false, last_serial_, fresh};
  // An actor that was delayed must not act on an old snapshot, so accept none
  // that is more than half a poll old.
  return {prefix_ != internal::wish_prefix, last_serial_,
          std::max({fresh, poll_at_, io_.now() - poll_ / 2})};
}

void view_poller::take(const internal::look_reply& reply, bool is_poll) {
  auto& got = *reply.got;
  last_serial_ = std::max(last_serial_, got.serial);
  failure_ = internal::result_of<backend::failure>(got.records);
  if (!failure_.ok()) {
    if (!is_outage(failure_.code))
      failure_.detail.insert(0, std::string{unread_pauses} + ": ");
    // Count the next poll from the end of this failed one. Otherwise lists that
    // time out would keep the store's session busy without a break.
    if (poll_at_ != not_planned && is_poll)
      poll_at_ = got.ended + poll_;
    on_read_({got, is_poll, nullptr});
    return;
  }
  clock_offset_us_ = got.all.now_us - got.ended.count();
  auto former = seen_;
  auto has_changed = former->wishes != got.all.wishes;
  if (is_poll)
    seen_ = {reply.got, &got.all};
  else if (has_changed)
    seen_ = std::make_shared<view>(
      view{got.all.now_us, former->members, got.all.wishes});
  on_read_(
    {got, is_poll, has_changed ? &former->wishes : nullptr, reply.tidies});
}

} // namespace leasehold::fleet
