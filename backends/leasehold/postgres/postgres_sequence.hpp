// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/postgres/postgres_statements.hpp"

#include <cstdint>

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

  /// Finds and checks the sequence, once per session: a new session may be with
  /// another server, which has the rows but an old sequence.
  failure prepare();

  /// Advances the sequence to `number` and to the tokens of all rows. Returns
  /// whether it got that far.
  bool catch_up(std::int64_t number);

  /// `is_ahead` if the sequence has not reached the token.
  void note_grant(std::int64_t number, bool is_ahead);

  /// Catches up if a grant has shown that the sequence is behind.
  void repair();

  /// The error of a deletion after `catch_up` has failed.
  failure too_far_behind() const;

private:
  postgres_statements& sql_;
  const postgres_options& options_;
  int prepared_session_ = -1;
  bool is_known_ = false;

  /// The highest token that this store has issued.
  std::int64_t highest_ = 0;
  bool is_behind_ = false;

  /// Whether this session has compared the sequence with all rows.
  bool has_caught_up_ = false;
};

} // namespace leasehold::internal
