// SPDX-License-Identifier: Apache-2.0
//
// The deadline, retries and failures of one call on any store.
#pragma once

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/chunks.hpp"
#include "leasehold/backend/open.hpp"
#include "leasehold/backend/store.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace leasehold::internal {

using backend::list_query;
using backend::listing;
using backend::op_kind;
using backend::operation;
using backend::outcome;
using backend::sweep_query;
using backend::sweep_result;

/// The clock for timeouts. It cannot be replaced: a store must not hang,
/// whatever tests do to time.
using limit_clock = std::chrono::steady_clock;

/// How often one call tries a statement or an acquire.
inline constexpr int max_attempts = 5;

/// Larger states are fetched one at a time, which bounds the size of a reply.
inline constexpr std::int64_t max_inline_state = std::int64_t{64} * 1024;

/// The largest state to include in the answers to `chunk`. If it has many
/// operations whose callers can fetch their states later, only small states are
/// included.
inline std::int64_t inline_state_limit(std::span<const backend::operation> ops,
                                       const indexes& chunk) {
  constexpr std::ptrdiff_t few = 4;
  auto count = std::ranges::count_if(
    chunk, [ops](auto i) { return ops[i].may_defer_state; });
  return count > std::max(few, std::ssize(chunk) / 2)
           ? backend::small_state_bytes
           : max_inline_state;
}

/// The largest state that a page of a listing includes; -1 for none.
inline std::int64_t listed_state_limit(const list_query& query) noexcept {
  return !query.with_state         ? -1
         : query.only_small_states ? backend::small_state_bytes
                                   : max_inline_state;
}

/// Whether a listing may read `history_page_rows` rows per page, which is more
/// than usual. It may if it asks for histories, and for no large states.
inline bool has_large_pages(const list_query& query) noexcept {
  return query.with_history && (!query.with_state || query.only_small_states);
}

/// Merges `read`, the separate read that fetched a large state, into the
/// `result` of the acquire or read that had left the state out.
inline void add_state(op_kind kind, outcome& result, outcome read) {
  if (kind == op_kind::read)
    result = std::move(read);
  else if (read.ok())
    result.previous = std::move(read.previous);
  else
    result
      = result_of({ec::unknown_outcome, ec::none,
                   "the lease was granted, but its state could not be read: "
                     + read.detail});
}

/// The longest prefix of `bound` that every server accepts as text. Starting a
/// scan too early is harmless, because its rows are compared again.
inline std::string_view valid_prefix(std::string_view bound) {
  auto result
    = bound.substr(0, std::min(bound.find('\0'), max_identifier_bytes));
  while (!result.empty() && !identifier_problem(result).empty())
    result.remove_suffix(1);
  return result;
}

/// An upper bound for the work IDs that `query` selects; empty if there is
/// none. Only an ASCII character is incremented, because others have no
/// successor in some encodings.
inline std::string end_of(const list_query& query) {
  std::string result{valid_prefix(start_of(query))};
  while (!result.empty() && static_cast<unsigned char>(result.back()) >= 0x7F)
    result.pop_back();
  if (!result.empty())
    ++result.back();
  return result;
}

/// Why a SQL statement failed, and how to recover.
struct statement_fault {
  backend::failure why;

  /// The server asks for the same statement again.
  bool retry = false;

  /// Whether to reconnect, because a new connection may succeed.
  bool reconnect = false;

  /// The values of one row are at fault.
  bool bad_row = false;

  /// The wait for a row lock timed out.
  bool locked_row = false;

  /// The server lacks a feature, unless a new connection succeeds.
  bool is_unsupported = false;
  /// MySQL's message may contain more than the names of tables and users.
  bool shows_values = false;

  /// Whether this looks like a missing privilege, which is the usual reason for
  /// a permanent failure without a known cause.
  bool is_denial() const noexcept {
    return why.code == ec::store_failed && why.also == ec::none && !bad_row;
  }
};

/// The time limit that all requests of one call share.
class call_deadline {
public:
  call_deadline() = default;

  explicit call_deadline(limit_clock::time_point end) : end_(end) {
    // nop
  }

  limit_clock::time_point end() const noexcept {
    return end_;
  }

  bool has_more_than(duration needed) const noexcept {
    return limit_clock::now() + needed < end_;
  }

  /// Returns the reply of `send()`. Sends again after a refusal if
  /// `recover(reply)` returns true. Once a connection is lost nothing more is
  /// sent, so that the call waits for a dead server only once.
  template <class Send, class Recover>
  auto run(Send send, Recover recover) {
    decltype(send()) reply;
    using status = decltype(reply.state);
    if (is_lost_ || !has_more_than({})) {
      reply.message = "no time left for this operation";
      return reply;
    }
    for (int i = 0; i < max_attempts; ++i) {
      reply = send();
      if (reply.state != status::refused || !recover(reply)
          || !has_more_than({}))
        break;
    }
    is_lost_ = reply.state == status::lost;
    return reply;
  }

  template <class Send>
  auto run(Send send) {
    return run(send, [](const auto&) { return false; });
  }

private:
  limit_clock::time_point end_;
  bool is_lost_ = false;
};

} // namespace leasehold::internal
