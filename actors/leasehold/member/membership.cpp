// SPDX-License-Identifier: Apache-2.0
#include "leasehold/member/membership.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/records.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace leasehold::fleet {

using backend::operation;

namespace {

// The pause before retrying an operation that the store refused.
constexpr duration after_refusal = std::chrono::minutes{1};

} // namespace

membership::membership(port& io, duration ttl, random_source_ptr random,
                       std::function<void(const backend::outcome&)> tell)
  : io_(io), ttl_(ttl), random_(std::move(random)), tell_(std::move(tell)) {
  // nop
}

void membership::update(const member& self, const snapshot& got, bool tidies) {
  self_ = self;
  leaving_ = false;
  if (is_busy())
    return;
  duration left{expires_us_ - got.records.now_us};
  if (record_.empty()) {
    if (io_.now() < join_at_)
      return;
    auto stale = got.stale;
    std::erase_if(
      stale, [](const token& x) { return !is_member_record(x.work_id()); });
    join(stale.empty() ? "" : stale[random_->next() % stale.size()].work_id());
    return;
  }
  // If the record lasts clearly longer than its ttl, the store's clock has gone
  // back. The record would then stay valid long after a crash, so give it up
  // and join again.
  if (left > ttl_ + clock_tolerance)
    return leave();
  // Writing the record renews it, even if it has lapsed. If this member's own
  // record has lapsed, it does not delete the lapsed records of other members,
  // because they too may only need time to renew theirs.
  if (self_ != reported_ || left <= ttl_ * 2 / 3)
    report();
  if (tidies && left > duration::zero())
    tidy(got);
}

void membership::report_now(const member& self) {
  self_ = self;
  if (!record_.empty())
    report();
}

void membership::count_request() {
  if (in_flight_++ == 0)
    asked_at_ = io_.now();
}

void membership::join(const std::string& leftover) {
  auto is_new = leftover.empty();
  auto id = is_new ? member_work_id(random_->next()) : leftover;
  count_request();
  io_.execute({operation::acquire(id, self_.holder_id, ttl_)},
              [this, id, is_new](auto& outcomes) {
                --in_flight_;
                const backend::outcome& got = outcomes.front();
                if (got.ok())
                  record_ = internal::token_access::make(id, self_.holder_id,
                                                         got.number, 0);
                if (leaving_) {
                  leave();
                } else if (got.ok()) {
                  report();
                } else if (!is_new) {
                  join("");
                  return;
                } else if (!is_outage(got.code) && got.code != ec::lease_held) {
                  join_at_ = io_.now() + after_refusal;
                }
                tell_(got);
              });
}

void membership::report() {
  self_.id = record_.work_id();
  self_.number = record_.number();
  count_request();
  io_.execute(
    {operation::checkpoint(record_, ttl_, encode(self_))},
    [this, sent = self_](auto& outcomes) {
      --in_flight_;
      const backend::outcome& got = outcomes.front();
      if (got.ok()) {
        reported_ = sent;
        expires_us_ = got.expires_us;
      } else if (got.code == ec::fenced || got.code == ec::lease_expired) {
        record_ = {};
      } else if (is_outage(got.code)) {
        outage_at_ = io_.now();
      }
      auto was_refused = is_refused_;
      is_refused_ = is_refusal(got.code) || (was_refused && !got.ok());
      if (leaving_)
        tell_({});
      else if (is_refusal(got.code) || (was_refused && got.ok()))
        tell_(got);
    });
}

void membership::tidy(const snapshot& got) {
  if (got.stale.empty() || io_.now() < tidy_at_)
    return;
  tidy_at_ = io_.now() + after_refusal;
  auto ops = std::views::transform(got.stale, &operation::forget);
  io_.execute({std::from_range, ops}, [this](auto& outcomes) {
    if (!std::ranges::contains(outcomes, ec::store_failed,
                               &backend::outcome::code))
      tidy_at_ = long_ago;
  });
}

void membership::leave() {
  // The release and the deletion go in two requests, so that a refused deletion
  // cannot undo the release.
  auto ops = leave_operations();
  if (ops.empty())
    return;
  count_request();
  io_.execute({ops.front()}, [this, deletion = ops.back()](auto&) {
    io_.execute({deletion}, [this](auto&) {
      --in_flight_;
      tell_({});
    });
  });
}

std::vector<operation> membership::leave_operations() {
  leaving_ = true;
  auto last = std::exchange(record_, {});
  if (last.empty())
    return {};
  return {operation::release(last, exit_mode::retired),
          operation::forget(last)};
}

} // namespace leasehold::fleet
