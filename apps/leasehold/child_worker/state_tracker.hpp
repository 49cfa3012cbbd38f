// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace leasehold::app {

/// Distinguishes the states that a run has stored as checkpoints from those
/// that its command has stored in SQL transactions. Only a read of the state
/// reveals the latter.
class state_tracker {
public:
  using state = std::optional<std::string>;

  /// An absent state and an empty one have the same digest.
  static std::size_t digest_of(const state& x) {
    return std::hash<std::string_view>{}(x ? *x : std::string_view{});
  }

  /// How many puts (checkpoints sent through the worker) had ended, and how
  /// many had been requested, when a read of the state began.
  struct read_ticket {
    std::uint64_t ended_puts;
    std::uint64_t requests;
  };

  explicit state_tracker(const state& found) : possible_{digest_of(found)} {
    // nop
  }

  /// The command has asked for a put, which may be delayed.
  void on_request() {
    ++requests_;
    request_ = request_status::fresh;
  }

  void begin_put() {
    ++puts_;
  }

  /// Call it when a put has ended. An unconfirmed put may have stored its state
  /// too, so the old and the new state both remain possible.
  void end_put(std::size_t digest, bool is_confirmed) {
    ++ended_puts_;
    if (is_confirmed) {
      possible_.clear();
      by_transaction_ = false;
    }
    possible_.insert(digest);
  }

  read_ticket begin_read() const {
    return {ended_puts_, requests_};
  }

  /// Takes the result of a read. One that overlapped a put proves nothing.
  void end_read(read_ticket begun, const state& found) {
    if (begun.ended_puts != puts_)
      return;
    auto digest = digest_of(found);
    auto changed = !possible_.contains(digest);
    possible_ = {digest};
    if (changed)
      by_transaction_ = true;
    if (begun.requests == requests_ && request_ == request_status::fresh)
      request_ = request_status::compared;
    else if (begun.requests == requests_ && changed)
      request_ = request_status::superseded;
  }

  /// Whether the latest known state came from a transaction.
  bool by_transaction() const {
    return by_transaction_;
  }

  /// Whether a transaction has changed the state after the latest request.
  bool is_request_superseded() const {
    return request_ == request_status::superseded;
  }

private:
  /// What is known about the latest request for a put: no read has followed it
  /// (`fresh`), a read has set the baseline (`compared`), or a later read has
  /// found a change by a transaction (`superseded`).
  enum class request_status : std::uint8_t { fresh, compared, superseded };

  /// The digests that the state may have, unless a transaction has changed it.
  std::set<std::size_t> possible_;
  std::uint64_t requests_ = 0;
  std::uint64_t puts_ = 0;
  std::uint64_t ended_puts_ = 0;
  request_status request_ = request_status::fresh;
  bool by_transaction_ = false;
};

} // namespace leasehold::app
