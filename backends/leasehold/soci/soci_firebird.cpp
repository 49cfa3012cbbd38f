// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_firebird.hpp"

#include "leasehold/support/loaded_function.hpp"

#include <soci/version.h>

#include <array>
#include <typeinfo>

namespace leasehold::internal {

firebird_no_wait::firebird_no_wait(soci::session& sql) {
  constexpr int first_unknown_version = 400200;
  if (SOCI_VERSION >= first_unknown_version
      || sql.get_backend_name() != "firebird")
    return;
  auto* own = sql.get_backend();
  handles_ = reinterpret_cast<handles*>(
    reinterpret_cast<char*>(own) + sizeof(soci::details::session_backend));
  // Verifies that `handles` matches the layout of SOCI's backend object: the
  // transaction handle must be set during a transaction, and cleared after it.
  sql.begin();
  auto is_there = handles_->transaction != handle{};
  sql.rollback();
  if (!is_there || handles_->transaction != handle{})
    return;
  // SOCI may have loaded Firebird's client library privately, so the function
  // is also looked up through the backend's library.
  const auto* name = "isc_start_transaction";
  if (!find_loaded(start_, name))
    start_ = reinterpret_cast<decltype(start_)>(
      symbol_beside(&typeid(*own), private_prefix() + name));
}

void firebird_no_wait::begin() const {
  // Firebird's transaction parameters: version 3, write, snapshot, no wait.
  static constexpr std::array<char, 4> parameters{3, 9, 2, 7};
  std::array<std::intptr_t, 20> status{};
  // An error is ignored here, because SOCI's own `begin` then fails and reports
  // the reason.
  if (works() && handles_->transaction == handle{})
    start_(status.data(), &handles_->transaction, 1, &handles_->database,
           static_cast<int>(parameters.size()), parameters.data());
}

} // namespace leasehold::internal
