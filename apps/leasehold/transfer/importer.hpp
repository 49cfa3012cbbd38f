// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/transfer/export_reader.hpp"
#include "leasehold/transfer/moving_store.hpp"

#include <deque>

namespace leasehold::app {

/// A number of records, and the names of the first few.
struct record_sample {
  void add(const internal::named_record& x);

  /// 2 records: "a", "b"
  std::string text() const;

  std::int64_t count = 0;
  std::vector<std::string> names;
};

/// What an import has done besides writing its records.
struct import_report {
  /// The store had them, and the export does not.
  record_sample left_over;

  /// The store had changed them later than the export's.
  record_sample newer;

  /// What `mode::replace` has deleted.
  record_survey deleted;

  /// When the export's records were last changed.
  std::int64_t latest_us = 0;

  /// By how much the tokens have jumped.
  std::int64_t jumped_by = 0;
};

/// Fills a store under a seal (ADR 81). Errors are `session_error`, or those of
/// the reader.
class importer {
public:
  /// What becomes of the records that the store has.
  enum class mode : std::uint8_t { refuse, overwrite, replace };

  importer(const backend::store_source& source, internal::table_transfer& to)
    : source_(source), to_(to) {
    // nop
  }

  /// Creates and seals the store. It takes an unfinished import over.
  void prepare(const globals& flags, mode how);

  /// Reads the next records while the store writes the last ones.
  void fill(export_reader& from, transfer_progress progress);

  /// The exported store may have gone on to issue tokens after `last_token`.
  void jump_tokens(std::int64_t last_token);

  /// After a move. Tokens that are a little ahead of the clock, as those of
  /// Redis are, go far ahead, so that a restore still knows them as such.
  void keep_lead(std::int64_t last_token);

  /// Deletes all records.
  void clear();

  void unseal();

  /// Empty unless it has left a seal.
  const std::string& seal() const noexcept {
    return seal_;
  }

  const import_report& report() const noexcept {
    return report_;
  }

private:
  /// Returns whether the store has records.
  bool require_room(mode how, bool may_have_holders);

  void put_seal(std::string_view kind);

  void require_own_seal();

  void write(const std::vector<internal::named_record>& batch,
             std::int64_t last_token, std::int64_t first_line);

  /// Reports on the store's own records up to `next`, or all the rest for null.
  void compare_up_to(const internal::named_record* next);

  const backend::store_source& source_;
  internal::table_transfer& to_;
  std::string seal_;
  /// The time of the store when the import began.
  std::int64_t now_us_ = 0;
  bool has_records_ = false;
  std::int64_t last_token_ = 0;
  import_report report_;

  /// The store's own records that come next, and where the following begin.
  std::deque<internal::named_record> own_;
  std::optional<std::string> own_after_ = "";
};

} // namespace leasehold::app
