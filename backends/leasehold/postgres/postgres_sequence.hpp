// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/postgres_statements.hpp"

#include <cstdint>
#include <set>

namespace leasehold::internal {

/// Keeps the sequence that issues tokens ahead of the tokens in the table's
/// rows. A restore, a migration or a person may have set the sequence back (ADR
/// 29).
class postgres_sequence {
public:
  /// The arguments must outlive this object.
  postgres_sequence(postgres_statements& sql, const postgres_options& options)
    : sql_(sql), options_(options) {
    // nop
  }

  /// Call this before acquires. It finds and checks the sequence once per
  /// session, because a new session may reach another server whose sequence is
  /// behind.
  backend::failure prepare();

  /// Advances the sequence if it is behind `number` or the token of any row.
  /// Fails if it stays behind.
  backend::failure catch_up(std::int64_t number);

  /// Records the token of a grant. If the token shows that the sequence was set
  /// back, it is kept for `redraw_if_low`. That is so if it is not above the
  /// tokens that this process had seen, or if `is_ahead` says that it may be
  /// above the sequence.
  void note_grant(std::int64_t number, bool is_ahead);

  /// Replaces a grant's token, `number`, with a new one if `note_grant` saw
  /// from it that the sequence was set back. No holder may get such a token,
  /// because it may have been issued before.
  backend::failure redraw_if_low(const std::string& work_id,
                                 std::int64_t& number);

private:
  postgres_statements& sql_;
  const postgres_options& options_;
  int prepared_session_ = -1;
  bool is_known_ = false;

  /// The highest token that this process had seen before the acquires in
  /// progress.
  std::int64_t issued_before_ = 0;

  /// If not 0, the sequence must be advanced past this number before the next
  /// acquire.
  std::int64_t owed_ = 0;

  /// The tokens that `redraw_if_low` must replace. They are kept after a
  /// failure, because a repeated acquire returns the same token.
  std::set<std::int64_t> low_tokens_;
};

} // namespace leasehold::internal
