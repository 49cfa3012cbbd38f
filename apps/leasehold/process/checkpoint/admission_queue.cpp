// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/admission_queue.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::process {

namespace {

// This many admitted requests are enough to keep the thread that parses them
// busy. A checkpoint server (an `owner`) that has no admitted request may
// exceed the limit, if there is enough memory.
constexpr std::size_t max_admitted = 4;

} // namespace

void admission_queue::releaser::operator()(
  admission_queue* queue) const noexcept {
  queue->admitted_.erase(key);
  queue->waiting_.erase(key);
  queue->admit_waiting();
}

void admission_queue::load::set(std::size_t bytes) {
  auto old = std::exchange(bytes_, bytes);
  queue_.bytes_ += bytes - old;
  if (bytes < old)
    queue_.admit_waiting();
}

admission_queue::ticket
admission_queue::enter(const void* owner, std::size_t limit,
                       std::function<void()> on_admitted) {
  ticket result{this, {++last_key_}};
  if (may_enter(owner, limit)) {
    admitted_.emplace(last_key_, owner);
    last_turns_[owner] = last_key_;
  } else {
    waiting_.emplace(last_key_, request{owner, limit, std::move(on_admitted)});
  }
  return result;
}

bool admission_queue::is_full() const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [this](auto& x) { return !has_admitted(x.second.owner); });
}

bool admission_queue::has_admitted(const void* owner) const {
  return std::any_of(admitted_.begin(), admitted_.end(),
                     [owner](auto& x) { return x.second == owner; });
}

bool admission_queue::may_enter(const void* owner, std::size_t limit) const {
  return bytes_ <= limit
         && (admitted_.size() < max_admitted || !has_admitted(owner));
}

void admission_queue::admit_waiting() {
  for (;;) {
    auto next = waiting_.end();
    for (auto at = waiting_.begin(); at != waiting_.end(); ++at)
      if (may_enter(at->second.owner, at->second.limit)
          && (next == waiting_.end()
              || last_turns_[at->second.owner]
                   < last_turns_[next->second.owner]))
        next = at;
    if (next == waiting_.end())
      break;
    auto chosen = waiting_.extract(next);
    admitted_.emplace(chosen.key(), chosen.mapped().owner);
    last_turns_[chosen.mapped().owner] = ++last_key_;
    chosen.mapped().on_admitted();
  }
  // The order of turns is kept as long as requests wait, so that an owner
  // cannot jump the queue by sending a new request.
  if (waiting_.empty())
    last_turns_.clear();
}

} // namespace leasehold::process
