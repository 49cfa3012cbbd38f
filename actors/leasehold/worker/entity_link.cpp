// SPDX-License-Identifier: Apache-2.0
#include "leasehold/worker/entity_link.hpp"

#include "leasehold/caf_extensions/relay.hpp"
#include "leasehold/worker.hpp"

#include <utility>

namespace leasehold::detail {

lease_actor checkpoint_receiver(const assignment& job,
                                const std::optional<std::string>& state) {
  if (!job.control || !job.control->link)
    return job.lease;
  auto& link = *job.control->link;
  link.last_write = state && !state->empty() ? entity_link::write::stored
                                             : entity_link::write::cleared;
  link.has_written.store(true, std::memory_order_relaxed);
  return link.has_asked_alarm ? entity_link::receiver_for(job) : job.lease;
}

entity_link::alarm_state& entity_link::alarm_part() {
  auto* known = alarm_.load();
  if (known != nullptr)
    return *known;
  auto fresh = std::make_unique<alarm_state>();
  return alarm_.compare_exchange_strong(known, fresh.get()) ? *fresh.release()
                                                            : *known;
}

bool entity_link::ask_alarm(std::int64_t at_us) {
  auto& x = alarm_part();
  std::lock_guard guard{x.mtx};
  x.asked = x.shown_us = at_us;
  has_asked_alarm = true;
  return (at_us < x.first_us || at_us > x.last_us)
         && !std::exchange(x.is_holding, true);
}

std::int64_t entity_link::next_alarm() const {
  auto* x = alarm_.load();
  return x != nullptr ? x->shown_us.load() : no_alarm;
}

void entity_link::show_alarm(std::int64_t at_us) {
  auto& x = alarm_part();
  std::lock_guard guard{x.mtx};
  if (!x.asked)
    x.shown_us = at_us;
}

lease_actor entity_link::receiver_for(const assignment& job) {
  auto& link = job.control->link;
  if (std::lock_guard guard{link->alarm_part().mtx};
      !link->alarm_part().is_holding)
    return job.lease;
  return internal::make_deferrer<lease_actor>(
    job.lease->home_system(), [link, lease = job.lease](auto pass) {
      waiting_call call
        = [lease, send = std::move(pass)](const caf::error& why) mutable {
            send(why ? failing_lease(lease->home_system(), why) : lease);
          };
      auto& x = link->alarm_part();
      std::unique_lock guard{x.mtx};
      if (x.is_holding && !x.refusal)
        return x.waiting.push_back(std::move(call));
      auto refusal = x.refusal;
      guard.unlock();
      call(refusal);
    });
}

std::optional<std::int64_t> entity_link::take_alarm() {
  auto& x = alarm_part();
  std::lock_guard guard{x.mtx};
  x.last_us = -1;
  return std::exchange(x.asked, std::nullopt);
}

bool entity_link::resume(std::int64_t first_us, std::int64_t last_us) {
  auto& x = alarm_part();
  std::unique_lock guard{x.mtx};
  // `is_holding` stays set meanwhile, so new checkpoints queue up behind the
  // waiting ones and their order is kept.
  while (!x.asked && !x.waiting.empty()) {
    auto calls = std::exchange(x.waiting, {});
    guard.unlock();
    for (auto& call : calls)
      call({});
    guard.lock();
  }
  if (x.asked)
    return false;
  x.is_holding = false;
  x.first_us = first_us;
  x.last_us = last_us;
  return true;
}

void entity_link::refuse(const caf::error& why) {
  auto& x = alarm_part();
  std::unique_lock guard{x.mtx};
  x.refusal = why;
  x.last_us = -1;
  auto calls = std::exchange(x.waiting, {});
  guard.unlock();
  for (auto& call : calls)
    call(why);
}

} // namespace leasehold::detail
