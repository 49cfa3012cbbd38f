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

/// Throws the error after which a transaction is repeated, because another has
/// changed what it has read.
[[noreturn]] void throw_soci_conflict();

/// The message of an error as one line, without the values that it may quote.
std::string soci_message(const std::exception& error);

/// Classifies a failed statement by the database's error code, with the message
/// as `detail`. Returns nothing if the error has no code that we know.
std::optional<statement_fault> classify_soci_error(const std::exception& error);

enum class login_fault : std::uint8_t {
  outage,
  full,
  /// The server refuses the user.
  refused,
  /// The connection string is wrong, whatever the server does.
  misconfigured,
  /// One of the `lasting_refusals`.
  lasting,
};

/// Why a session could not be opened.
login_fault classify_soci_login(const std::exception& error,
                                bool has_several_hosts);

} // namespace leasehold::internal
