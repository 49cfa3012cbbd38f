// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/postgres_statements.hpp"

#include <cstdint>
#include <set>

namespace leasehold::internal {

/// Keeps the sequence of tokens ahead of the rows. A restore, a migration or a
/// person may have set it back (ADR 29).
class postgres_sequence {
public:
  /// The arguments must outlive this.
  postgres_sequence(postgres_statements& sql, const postgres_options& options)
    : sql_(sql), options_(options) {
    // nop
  }

  /// Call it before claims. It finds and checks the sequence once per session:
  /// a new session may be with another server, which has an old sequence.
  failure prepare();

  /// Makes the sequence jump if it is behind `number` or a row. Fails if it
  /// stays behind.
  failure catch_up(std::int64_t number);

  /// Notes a token that was just drawn. `is_ahead` if the sequence may not have
  /// reached it.
  void note_grant(std::int64_t number, bool is_ahead);

  /// Replaces the token of a grant if that has shown the sequence to be behind.
  /// Nobody may get such a token.
  failure redraw_if_low(const std::string& work_id, std::int64_t& number);

private:
  postgres_statements& sql_;
  const postgres_options& options_;
  int prepared_session_ = -1;
  bool is_known_ = false;

  /// The highest token that this process had before the claims in progress.
  std::int64_t issued_before_ = 0;

  /// If not 0, the sequence must get past this before the next claim.
  std::int64_t owed_ = 0;

  /// Tokens to replace. They stay through a failure, for a repeated acquire.
  std::set<std::int64_t> low_tokens_;
};

} // namespace leasehold::internal
