// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/session_error.hpp"

#include <optional>

namespace leasehold::internal {

/// A `statement_fault` as an exception.
struct soci_failure : session_error {
  explicit soci_failure(statement_fault given)
    : session_error(given.why), fault(std::move(given)) {
    // nop
  }

  statement_fault fault;
};

/// One line, without values.
std::string soci_message(const std::exception& error);

/// What the database's code in the error of a statement means. The `detail` is
/// the message. Nothing if the error has no code that we know.
std::optional<statement_fault> classify_soci_error(const std::exception& error);

enum class login_fault : std::uint8_t { outage, refused, misconfigured };

/// Why a session could not be opened.
login_fault classify_soci_login(const std::exception& error);

} // namespace leasehold::internal
