// SPDX-License-Identifier: Apache-2.0
//
// An operator's command acquires a free lease for a moment, to add an entry to
// its history. Its holder ID marks it as an operator's, and includes the exit
// mode that the record had. Where the store has not kept that the grant is no
// run, as before format 4, only that ID has the exit mode after a kill (ADR
// 92).
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/support/text.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

inline constexpr std::string_view operator_tag = " (operator: ";

/// The holder ID of an operator's command, such as "ann@host (operator:
/// retired)".
inline std::string operator_holder(std::string_view name, exit_mode found) {
  auto rest = std::string{operator_tag} + to_string(found) + ')';
  return std::string{utf8_prefix(name, max_identifier_bytes - rest.size())}
         + rest;
}

struct operator_grant {
  std::string_view name;
  exit_mode found = exit_mode::none;
};

/// Parses a holder ID that `operator_holder` made. Returns nothing for any
/// other.
inline std::optional<operator_grant> operator_in(std::string_view holder_id) {
  auto pos = holder_id.ends_with(')') ? holder_id.rfind(operator_tag)
                                      : std::string_view::npos;
  if (pos == std::string_view::npos)
    return std::nullopt;
  operator_grant result{holder_id.substr(0, pos)};
  holder_id.remove_prefix(pos + operator_tag.size());
  holder_id.remove_suffix(1);
  return from_string(holder_id, result.found) ? std::optional{result}
                                              : std::nullopt;
}

/// If `lapsed_holder` is an operator's command that acquired a released lease,
/// sets `exit` to the exit mode of that release and returns true.
inline bool restore_exit(std::string_view lapsed_holder, exit_mode& exit) {
  auto grant = operator_in(lapsed_holder);
  if (!grant || !is_declarable(grant->found))
    return false;
  exit = grant->found;
  return true;
}

/// Makes an operator's lease that has lapsed read as if it had been released.
inline void undo_operator_lapse(prior& x) {
  if (x.exit == exit_mode::expired && restore_exit(x.holder_id, x.exit))
    x.reason = release_reason::stop;
}

/// Does that for a row, and for any lapsed grant that is no run.
inline void undo_operator_lapse(backend::row& x, std::int64_t now_us) {
  if (x.previous_exit == exit_mode::expired)
    restore_exit(x.previous_holder_id, x.previous_exit);
  if (x.exit != exit_mode::none || x.expires_us >= now_us)
    return;
  if (x.details.reason != release_reason::unused) {
    if (restore_exit(x.holder_id, x.exit))
      x.details.reason = release_reason::stop;
  } else if (is_declarable(x.previous_exit)) {
    x.exit = x.previous_exit;
  }
}

inline void undo_operator_lapses(backend::listing& page) {
  for (auto& x : page.rows)
    undo_operator_lapse(x, page.now_us);
}

} // namespace leasehold::internal
