// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/turnstile.hpp"

#include <algorithm>

namespace leasehold::process {

namespace {

// Enough to keep the thread busy that reads what they bring. The first place of
// an owner is always free, as long as there is memory.
constexpr std::size_t places = 4;

} // namespace

turnstile::pass::pass(pass&& other) noexcept
  : gate_(std::exchange(other.gate_, nullptr)), key_(other.key_) {
  // nop
}

turnstile::pass& turnstile::pass::operator=(pass&& other) noexcept {
  if (this != &other) {
    reset();
    gate_ = std::exchange(other.gate_, nullptr);
    key_ = other.key_;
  }
  return *this;
}

turnstile::pass::~pass() {
  reset();
}

bool turnstile::pass::is_inside() const {
  return gate_ != nullptr && gate_->inside_.contains(key_);
}

void turnstile::pass::reset() noexcept {
  if (auto* gate = std::exchange(gate_, nullptr))
    gate->leave(key_);
}

void turnstile::load::set(std::size_t bytes) {
  auto old = std::exchange(bytes_, bytes);
  gate_.bytes_ += bytes - old;
  if (bytes < old)
    gate_.let_in();
}

turnstile::pass turnstile::enter(const void* owner, std::size_t limit,
                                 std::function<void()> on_turn) {
  pass result;
  result.gate_ = this;
  result.key_ = ++last_key_;
  if (may_enter(owner, limit)) {
    inside_.emplace(last_key_, owner);
    last_turns_[owner] = last_key_;
  } else {
    waiting_.emplace(last_key_, visitor{owner, limit, std::move(on_turn)});
  }
  return result;
}

bool turnstile::is_full() const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [this](auto& x) { return !has_inside(x.second.owner); });
}

bool turnstile::has_inside(const void* owner) const {
  return std::any_of(inside_.begin(), inside_.end(),
                     [owner](auto& x) { return x.second == owner; });
}

bool turnstile::may_enter(const void* owner, std::size_t limit) const {
  return bytes_ <= limit && (inside_.size() < places || !has_inside(owner));
}

void turnstile::let_in() {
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
    auto guest = waiting_.extract(next);
    inside_.emplace(guest.key(), guest.mapped().owner);
    last_turns_[guest.mapped().owner] = ++last_key_;
    guest.mapped().on_turn();
  }
  // Who comes again at once is not new while others wait.
  if (waiting_.empty())
    last_turns_.clear();
}

void turnstile::leave(std::uint64_t key) noexcept {
  inside_.erase(key);
  waiting_.erase(key);
  let_in();
}

} // namespace leasehold::process
