// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Remembers the checkpoints under one token by their digests, to tell at the
/// end of the work whether its last transaction was committed. Any thread may
/// call it.
class state_trail {
public:
  /// Notes a checkpoint that the LEASE sends to the store.
  void note_checkpoint(const std::optional<std::string>& state) noexcept;

  /// Notes an offer: a checkpoint in a transaction of the user.
  void note_offer(std::string_view state);

  /// Whether the last checkpoint was an offer, so that only the store knows
  /// what has become of it.
  bool ends_with_offer() const noexcept {
    return ends_with_offer_;
  }

  /// Whether any checkpoint or offer has had a state.
  bool has_state() const noexcept {
    return has_state_;
  }

  /// Whether the store shows that the last offer was not committed. `found` is
  /// the state that the grant has found, and `stored` the one that the store
  /// has now.
  /// @pre ends_with_offer()
  bool lacks_last_offer(const std::optional<std::string>& found,
                        const std::optional<std::string>& stored) const;

private:
  /// The digest of the LEASE's last checkpoint; 0 if there was none.
  std::atomic<std::size_t> checkpoint_{0};
  std::atomic<bool> ends_with_offer_{false};
  std::atomic<bool> has_state_{false};
  /// The digests of the latest offers. Null until the first, since most leases
  /// have none.
  std::unique_ptr<std::deque<std::size_t>> offers_;
};

/// Why work has failed although it has reported a success.
inline constexpr std::string_view uncommitted_text
  = "its last checkpoint_in was never committed; commit the transaction "
    "before the work ends";

} // namespace leasehold::internal
