// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/writer_turns.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/shared_holder.hpp"

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

// How long a waiter races before it joins the line, and how long a loop goes on
// between two looks at the line.
constexpr duration race_time = 100ms;

// The least time between the looks of a process that loops over many names.
constexpr duration look_spacing = 4ms;

// The least time between the checks of a process whose standbys are overtaken.
constexpr duration check_spacing = 50ms;

// Units leave their pools unannounced, so their refusals are forgotten in bulk.
constexpr std::size_t most_refusals = 100'000;

/// Whether it is the attempt with which a command begins its wait.
bool is_probe_of_waiter(const acquire_request& x) {
  return !x.wait && x.style != wait_style::standby;
}

} // namespace

bool writer_turns::takes_part(const acquire_request& request) const {
  return (request.wait || request.style != wait_style::plain)
         && !request.is_nested
         && request.work_id.size() + fleet::waiter_suffix_bytes
              <= max_identifier_bytes
         && (unusable_until_ == time_point{}
             || self_->clock().now() >= unusable_until_);
}

writer_turns::use* writer_turns::last_use(const std::string& name) {
  for (auto& period : uses_)
    if (auto pos = period.find(name); pos != period.end())
      return &pos->second;
  return nullptr;
}

void writer_turns::on_release(const std::string& name, time_point granted_at) {
  auto now = self_->clock().now();
  if (now >= period_end_) {
    uses_[1] = std::exchange(uses_[0], {});
    period_end_ = now + race_time;
  }
  auto* last = last_use(name);
  auto look_at = last != nullptr && last->released + race_time >= granted_at
                   ? last->look_at
                   : granted_at + race_time;
  uses_[0].insert_or_assign(name, use{now, look_at});
}

writer_turns::wait& writer_turns::wait_for(const acquire_request& request) {
  const auto& name = request.work_id;
  auto [pos, is_new] = waits_.try_emplace(name);
  auto& x = pos->second;
  if (is_new) {
    x.at = lines_.open({name});
    x.at->on_list = [this, name](auto& got) { on_list(name, got); };
    x.at->on_write = [this, name](auto& why) {
      if (why)
        on_failure(name, code_of(why));
    };
  }
  // A pool tries its unit again after its `poll`, if it still wants it.
  auto now = self_->clock().now();
  auto until = request.style == wait_style::standby
                 ? now + 2 * request.poll + fleet::waiter_ttl
               : request.wait ? time_point::max()
                              : now + race_time;
  if (is_new || until >= x.until) {
    x.until = until;
    x.wanted = request;
  }
  return x;
}

bool writer_turns::lets_try(const acquire_request& request) {
  if (!takes_part(request))
    return true;
  const auto& name = request.work_id;
  if (auto pos = waits_.find(name); pos == waits_.end()) {
    // Each command is a new process, so a loop of them must look each time.
    if (!is_probe_of_waiter(request)) {
      auto now = self_->clock().now();
      auto* last = last_use(name);
      if (last == nullptr || now >= last->released + race_time
          || now < last->look_at || now < next_look_)
        return true;
      next_look_ = now + look_spacing;
    }
  } else if (pos->second.is_first) {
    return true;
  }
  auto& x = wait_for(request);
  x.is_first = false;
  if (!request.wait || x.at->records.empty())
    lines_.look(x.at);
  return false;
}

bool writer_turns::has_changed_hands(const std::string& name,
                                     std::int64_t number) {
  if (refused_by_.size() >= most_refusals)
    refused_by_.clear();
  // A store cannot name a rival whose acquire is not committed yet.
  return number != 0
         && std::exchange(refused_by_.try_emplace(name, number).first->second,
                          number)
              != number;
}

task<> writer_turns::join_behind_locks(acquire_request request) {
  next_check_ = self_->clock().now() + check_spacing;
  checked_ = request.work_id;
  const backend::list_query query{.work_id = request.work_id,
                                  .with_details = true};
  auto got = co_await calls_.list(query);
  auto is_run
    = [](auto& x) { return x.details.reason != release_reason::unused; };
  if (got.code != ec::none || std::ranges::any_of(got.rows, is_run)
      || !refused_by_.contains(request.work_id))
    co_return;
  auto& x = wait_for(request);
  x.holds_others_up = true;
  x.join_at = self_->clock().now();
  lines_.look(x.at);
}

writer_turns::line_status
writer_turns::on_refusal(const acquire_request& request,
                         const backend::outcome& got) {
  if (!takes_part(request) || is_probe_of_waiter(request))
    return {};
  const auto& name = request.work_id;
  auto is_joint = is_joint_holder(got.holder_id);
  auto is_standby = request.style == wait_style::standby;
  auto races = !is_joint && !is_standby && request.style != wait_style::plain;
  auto is_overtaken
    = !is_joint && !races && has_changed_hands(name, got.number);
  auto is_new = !waits_.contains(name);
  if (is_overtaken && is_standby && is_new
      && self_->clock().now() >= next_check_)
    calls_.start(join_behind_locks(request));
  if (is_joint || races || (is_overtaken && !is_standby)) {
    auto& x = wait_for(request);
    auto now = self_->clock().now();
    x.holds_others_up = x.holds_others_up || is_joint;
    x.join_at = std::min(x.join_at, races ? now + race_time : now);
    // A newcomer must not race with those who are in line already.
    auto* last = last_use(name);
    auto is_due = is_new && (last == nullptr || now >= last->look_at);
    if (x.at->records.empty())
      lines_.look(x.at, is_due ? now : x.join_at);
  } else if (is_new) {
    return {};
  }
  auto& x = waits_.at(name);
  return {!x.at->records.empty(), x.holds_others_up};
}

bool writer_turns::expects_turn(const std::string& name) const {
  if (name == checked_ && self_->clock().now() < next_check_)
    return true;
  auto pos = waits_.find(name);
  return pos != waits_.end()
         && (pos->second.at->records.empty()
             || self_->clock().now()
                  < pos->second.at->moved_at + fleet::waiter_ttl);
}

void writer_turns::on_list(const std::string& name,
                           const backend::listing& got) {
  if (got.code != ec::none)
    return on_failure(name, got.code);
  auto& x = waits_.at(name);
  auto at = x.at;
  auto now = self_->clock().now();
  auto seen = lines_.judge(
    *at, {at->records.empty() ? token{} : at->records.front()}, {}, got);
  x.is_first = seen.turns.front().has_value();
  x.waiters = seen.waiters;
  x.holds_others_up = x.holds_others_up || seen.waiters > at->records.size();
  if (auto* last = last_use(name))
    last->look_at = now + race_time;
  if (!x.is_first && x.wanted.wait)
    wait_for(acquire_request{x.wanted});
  if (now >= x.until) {
    end_wait(name);
  } else if (is_probe_of_waiter(x.wanted)
             || (x.is_first && now < x.join_at && at->records.empty())) {
    lines_.look(at, std::min(x.join_at, x.until));
  } else {
    lines_.keep(at, 1);
    if (!x.is_first)
      lines_.plan(at, seen, x.wanted);
  }
  tell_(name, seen.first_holder);
}

void writer_turns::on_failure(const std::string& name, ec code) {
  auto now = self_->clock().now();
  if (auto& x = waits_.at(name); is_outage(code) && now < x.until) {
    x.is_first = true;
    lines_.retry(x.at);
  } else {
    if (!is_outage(code))
      unusable_until_ = now + 1min;
    end_wait(name);
  }
  tell_(name, {});
}

void writer_turns::end_wait(const std::string& name) {
  if (!refused_by_.empty())
    refused_by_.erase(name);
  if (waits_.empty())
    return;
  auto node = waits_.extract(name);
  if (!node)
    return;
  // The longer the line, the sooner a loop must make way for it.
  auto now = self_->clock().now();
  auto urgency = static_cast<int>(1 + node.mapped().waiters / 4);
  if (!node.mapped().at->records.empty())
    uses_[0].insert_or_assign(name, use{now, now + race_time / urgency});
  lines_.close(node.mapped().at);
}

void writer_turns::end_unattended_waits() {
  refused_by_.clear();
  std::vector<std::string> names;
  for (const auto& [name, x] : waits_)
    if (!x.wanted.wait && x.wanted.style == wait_style::standby)
      names.push_back(name);
  for (const auto& name : names) {
    end_wait(name);
    tell_(name, {});
  }
}

void writer_turns::close() {
  refused_by_.clear();
  while (!waits_.empty())
    end_wait(std::string{waits_.begin()->first});
}

} // namespace leasehold::internal
