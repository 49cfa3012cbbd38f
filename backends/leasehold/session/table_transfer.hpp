// SPDX-License-Identifier: Apache-2.0
//
// What `leasehold export`, `import` and `after-restore` need of a store. A
// *seal* is a word in the store that makes it refuse all grants (ADR 81).
#pragma once

#include "leasehold/backend/rules.hpp"
#include "leasehold/session/session_error.hpp"
#include "leasehold/support/text.hpp"

#include <span>
#include <string>
#include <vector>

namespace leasehold::internal {

/// The seal (the word that stops all grants) of a store whose records have been
/// moved elsewhere. Any other seal belongs to an import.
inline constexpr std::string_view moved_seal = "moved";

/// The error for an acquire on a store that an export or import has sealed
/// against grants.
inline constexpr const char* sealed_text
  = "the store is sealed for a move, so it grants no leases; `leasehold schema "
    "check` names the next step";

/// A page with several records may leave out states above this size.
inline constexpr std::int64_t transfer_state_bytes = 8192;

struct named_record {
  std::string work_id;
  backend::record rec = {};
};

struct record_page {
  /// The store's time.
  std::int64_t now_us = 0;
  std::vector<named_record> records = {};
};

/// One session that reads and writes whole records. Errors are `session_error`.
///
/// A *seal* is a word in the store that makes it refuse all grants. A change
/// takes effect only while the store has the seal that this session has last
/// read or put. So the seal also fences an import that was stalled.
class table_transfer {
public:
  virtual ~table_transfer() = default;

  /// Reads the seal that stops the store's grants: a word of up to 32
  /// lower-case letters, digits and underscores. Empty if the store has none.
  std::string seal() {
    return known_seal_ = read_seal();
  }

  /// Stores `word` as the seal, so that the store refuses grants to all
  /// versions of leasehold. If an import has already sealed the store, its word
  /// is replaced atomically. If `word` is `moved_seal`, leases that are held
  /// keep working.
  void put_seal(const std::string& word) {
    write_seal(word);
    known_seal_ = word;
  }

  /// Keeps checkpoints from reviving lapsed leases. Call it after
  /// `put_seal(moved_seal)` has stopped the grants, once no lease is held.
  virtual void freeze() = 0;

  /// Undoes `put_seal` and `freeze`, so that the store grants leases again. The
  /// store must have a seal.
  virtual void remove_seal() = 0;

  /// The value of the token counter. No deleted record had a higher token.
  virtual std::int64_t last_token() = 0;

  /// Reads the records after `after` in byte order; none at the end. Unless
  /// `limit` is 1, a large state may be left out, and its size is then in
  /// `external_state_bytes`.
  virtual record_page read(const std::string& after, std::size_t limit) = 0;

  /// Makes all later tokens higher than `token`. Do not call it on a store that
  /// is marked as moved elsewhere (`moved_seal`).
  virtual void raise_tokens(std::int64_t token) = 0;

  /// Whether tokens can, in normal use, be higher than the store's clock in
  /// microseconds since the Unix epoch, as on Redis. After a restore, the
  /// counter must then be set further ahead than that clock; see
  /// `jump_after_restore`.
  virtual bool runs_ahead() const {
    return false;
  }

  // -- only while an import has sealed the store ------------------------------

  /// Writes records. Unless `replaces` is set, they must not exist yet.
  virtual void write(std::span<const named_record> all, bool replaces) = 0;

  /// Deletes all records.
  virtual void clear() = 0;

protected:
  virtual std::string read_seal() = 0;

  virtual void write_seal(const std::string& word) = 0;

  static void require_seal(bool is_unchanged) {
    if (!is_unchanged)
      throw session_error{ec::store_failed,
                          "another command has changed the seal meanwhile"};
  }

  std::string known_seal_;
};

/// The largest state that `table_transfer::read` returns for a page of `limit`
/// records.
inline std::int64_t state_limit_for(std::size_t limit) noexcept {
  return limit == 1 ? INT32_MAX : transfer_state_bytes;
}

/// A token counter together with the store's seal (the word that stops all
/// grants), for stores that keep both as one text: "N", or "sealed WORD N".
/// Earlier versions cannot parse the second form, so they grant nothing.
struct sealable_counter {
  std::string seal;
  std::int64_t number = 0;

  /// Returns nothing if `text` has neither form.
  static std::optional<sealable_counter> parse(std::string_view text) {
    auto words = split(text, ' ');
    auto value = parse_number<std::int64_t>(words.back());
    if (value && words.size() == 1)
      return {{"", *value}};
    if (value && words.size() == 3 && words[0] == "sealed")
      return {{words[1], *value}};
    return std::nullopt;
  }

  std::string text() const {
    return (seal.empty() ? "" : "sealed " + seal + ' ')
           + std::to_string(number);
  }
};

} // namespace leasehold::internal
