// SPDX-License-Identifier: Apache-2.0
//
// What `export`, `import`, `unseal` and `after-restore` share (ADR 81).
#pragma once

#include "leasehold/session/table_transfer.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/quantity.hpp"

namespace leasehold::app {

/// A seal is a word in the store that stops all grants. An import's seal is one
/// of these prefixes and a random number. `filling_seal` means that the store
/// was empty before the import.
inline constexpr std::string_view filling_seal = "filling_";
inline constexpr std::string_view merging_seal = "merging_";

/// Opens the store for an export or import, calls `use`, and prints any store
/// error. Returns the exit code.
int with_transfer(const backend::store_source& source,
                  const std::function<void(internal::table_transfer&)>& use);

/// Throws an error that `with_transfer` reports as a problem of the store.
[[noreturn]] void refuse_store(const std::string& why);

/// The store's time, and its first record if it has one. Fails without a table.
backend::listing first_record(const backend::store_source& source);

struct record_survey {
  /// Returns a text such as `3 records, of which "a" was changed last, at
  /// TIME`.
  std::string text() const;

  std::int64_t count = 0;
  std::int64_t highest_token = 0;
  std::string latest_work_id;
  std::int64_t latest_us = 0;
};

/// Reads all records, and returns a summary of them.
record_survey survey_records(const backend::store_source& source);

/// Explains why a store with this seal (see `filling_seal`) grants no leases,
/// and what the user can do.
std::string explain_seal(std::string_view seal);

/// Returns a warning if an export or import has sealed the store, so that it
/// grants no leases. The result is empty otherwise, and after an error.
std::string seal_warning(const backend::store_source& source);

/// Prints `line` if INT or TERM ends the process. `line` must be a string
/// literal.
void explain_interrupts(const char* line);

/// Names the leases that are held; empty if there are none.
std::string find_held_leases(const backend::store_source& source);

/// Shows the number of records so far in the last line of a terminal, and
/// erases that line at the end.
class transfer_progress {
public:
  /// `verb` is "exported" or "imported".
  transfer_progress(const globals& flags, std::string_view verb);

  transfer_progress(const transfer_progress&) = delete;
  transfer_progress& operator=(const transfer_progress&) = delete;

  ~transfer_progress();

  void show(std::int64_t records);

private:
  const std::string_view verb_;
  const bool is_wanted_;
  internal::limit_clock::time_point next_;
};

} // namespace leasehold::app
