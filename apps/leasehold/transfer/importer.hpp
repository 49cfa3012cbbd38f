// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/transfer/export_reader.hpp"
#include "leasehold/transfer/moving_store.hpp"

#include <deque>

namespace leasehold::app {

/// A number of records, and the names of the first few.
struct record_sample {
  void add(const internal::named_record& x);

  /// Returns a text such as `2 records: "a", "b"`.
  std::string text() const;

  std::int64_t count = 0;
  std::vector<std::string> names;
};

/// What an import has done besides writing its records.
struct import_report {
  /// The records that the store had and the export lacks.
  record_sample left_over;

  /// The records that were newer in the store than in the export.
  record_sample newer;

  /// What `mode::replace` has deleted.
  record_survey deleted;

  /// When the export's records were last changed.
  std::int64_t latest_us = 0;

  /// How far `jump_tokens` has set the token counter beyond the export's last
  /// token.
  std::int64_t jumped_by = 0;
};

/// Writes an export into a store, which is sealed meanwhile so that it grants
/// no leases (ADR 81). Throws `session_error`, or the errors of
/// `export_reader`.
class importer {
public:
  /// What becomes of the records that the store has.
  enum class mode : std::uint8_t { refuse, overwrite, replace };

  importer(const backend::store_source& source, internal::table_transfer& to)
    : source_(source), to_(to) {
    // nop
  }

  /// Creates the store's table and seals the store, which blocks all grants. If
  /// an earlier import was not finished, this one takes its place.
  void prepare(const globals& flags, mode how);

  /// Imports all records. It reads the next batch while the store writes the
  /// previous one.
  void fill(export_reader& from, transfer_progress progress);

  /// Advances the token counter, because the exported store may have issued
  /// further tokens after `last_token`.
  void jump_tokens(std::int64_t last_token);

  /// Call it after importing an `export --move`. If `last_token` is only
  /// slightly above the store's time in microseconds, as tokens from Redis are,
  /// this advances the counter far beyond that time. Otherwise the clock would
  /// catch up, and a later restore could not tell that tokens had been ahead of
  /// it.
  void keep_tokens_ahead(std::int64_t last_token);

  /// Deletes all records.
  void clear();

  void unseal();

  /// The seal, a word that blocks all grants, that this import has written to
  /// the store; empty if it has left none there.
  const std::string& seal() const noexcept {
    return seal_;
  }

  const import_report& report() const noexcept {
    return report_;
  }

private:
  /// Fails if the store has records that `how` does not allow, or held leases.
  /// Returns whether it has any records.
  bool check_existing_records(mode how, bool may_have_holders);

  void put_seal(std::string_view kind);

  void require_own_seal();

  void write(const std::vector<internal::named_record>& batch,
             std::int64_t last_token, std::int64_t first_line);

  /// Compares the store's existing records up to `next` with the export, and
  /// notes the differences in the report. Null means all remaining records.
  void compare_up_to(const internal::named_record* next);

  const backend::store_source& source_;
  internal::table_transfer& to_;
  std::string seal_;
  /// The time of the store when the import began.
  std::int64_t now_us_ = 0;
  bool has_records_ = false;
  std::int64_t last_token_ = 0;
  import_report report_;

  /// The next page of the store's existing records, and the work ID after which
  /// the following page begins.
  std::deque<internal::named_record> own_;
  std::optional<std::string> own_after_ = "";
};

} // namespace leasehold::app
