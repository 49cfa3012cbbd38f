// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/session_error.hpp"

#include <cstdint>
#include <string>

namespace leasehold::internal::etcd {

/// What must change before a failed request can succeed.
enum class remedy : std::uint8_t {
  none,
  other_member,
  no_login,
  new_login,
  new_credentials,
  new_user,
  new_timer,
  smaller_request,
};

struct call_failed : session_error {
  call_failed(ec what, const std::string& text, remedy how = remedy::none,
              ec more = ec::none)
    : session_error(what, text, more), cure(how) {
    // nop
  }

  remedy cure;
};

/// Turns an error message of the server into an exception. This is the only
/// function that knows etcd's errors. `prefix` is the prefix of the store's
/// keys.
call_failed classify(const std::string& message, const std::string& prefix,
                     const std::string& user, bool is_write);

/// Converts any exception into a `failure`. For other types than `call_failed`,
/// the outcome is unknown.
backend::failure failure_of(const std::exception& error);

} // namespace leasehold::internal::etcd
