// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace leasehold::app {

/// Tells the checkpoints of one run from changes that its command has made in
/// SQL transactions, which only a read of the state reveals.
class state_tracker {
public:
  using state = std::optional<std::string>;

  /// Absent and empty are the same.
  static std::size_t digest_of(const state& x) {
    return std::hash<std::string_view>{}(x ? *x : std::string_view{});
  }

  explicit state_tracker(const state& found) : possible_{digest_of(found)} {
    // nop
  }

  void begin_put() {
    ++puts_;
  }

  /// A put that has failed may have stored its state too.
  void end_put(std::size_t digest, bool is_confirmed) {
    ++ended_puts_;
    if (is_confirmed) {
      possible_.clear();
      by_transaction_ = false;
    }
    possible_.insert(digest);
  }

  /// The argument for `end_read`.
  std::uint64_t begin_read() const {
    return ended_puts_;
  }

  /// Whether a transaction has changed the state. Absent if the read overlapped
  /// a put, and so proves nothing.
  std::optional<bool> end_read(std::uint64_t begun, const state& found) {
    if (begun != puts_)
      return std::nullopt;
    auto digest = digest_of(found);
    auto changed = !possible_.contains(digest);
    possible_ = {digest};
    by_transaction_ = by_transaction_ || changed;
    return changed;
  }

  /// Whether the latest state that is known came from a transaction.
  bool by_transaction() const {
    return by_transaction_;
  }

private:
  /// What the state may be, unless a transaction has changed it.
  std::set<std::size_t> possible_;
  std::uint64_t puts_ = 0;
  std::uint64_t ended_puts_ = 0;
  bool by_transaction_ = false;
};

} // namespace leasehold::app
