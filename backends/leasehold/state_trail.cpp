// SPDX-License-Identifier: Apache-2.0
#include "leasehold/state_trail.hpp"

#include <algorithm>
#include <functional>
#include <mutex>

namespace leasehold::internal {

namespace {

constexpr std::size_t remembered_offers = 100'000;

/// Guards the offers of all trails. Each offer costs a statement, so nobody
/// waits here, and a mutex for each would enlarge every token.
std::mutex offers_mtx;

/// Never 0. An absent state is the same as an empty one.
std::size_t trail_digest(std::string_view state) noexcept {
  return std::hash<std::string_view>{}(state) | 1u;
}

std::size_t trail_digest(const std::optional<std::string>& state) noexcept {
  return trail_digest(state ? *state : std::string_view{});
}

} // namespace

void state_trail::note_checkpoint(
  const std::optional<std::string>& state) noexcept {
  checkpoint_ = trail_digest(state);
  ends_with_offer_ = false;
  if (state && !state->empty())
    has_state_ = true;
}

void state_trail::note_offer(std::string_view state) {
  auto digest = trail_digest(state);
  const std::lock_guard guard{offers_mtx};
  if (!offers_)
    offers_ = std::make_unique<std::deque<std::size_t>>();
  if (offers_->size() == remembered_offers)
    offers_->pop_front();
  offers_->push_back(digest);
  ends_with_offer_ = true;
  if (!state.empty())
    has_state_ = true;
}

bool state_trail::lacks_last_offer(
  const std::optional<std::string>& found,
  const std::optional<std::string>& stored) const {
  auto digest = trail_digest(stored);
  auto before_offers
    = checkpoint_ != 0 ? checkpoint_.load() : trail_digest(found);
  const std::lock_guard guard{offers_mtx};
  if (digest == offers_->back())
    return false;
  // A state that is not in the trail comes from the user's own SQL, which may
  // have run after the last offer.
  return digest == before_offers || std::ranges::contains(*offers_, digest);
}

} // namespace leasehold::internal
