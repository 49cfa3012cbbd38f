// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/session/session_error.hpp"

#include <cstdint>
#include <string>

namespace leasehold::internal::etcd {

/// What may let the same request succeed.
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
    : session_error(what, more, text), cure(how) {
    // nop
  }

  remedy cure;
};

/// What a refusal by the server means. The one place that knows etcd's errors.
/// `prefix` is that of the store's keys.
call_failed classify(const std::string& message, const std::string& prefix,
                     const std::string& user, bool is_write);

/// Also for other exceptions than `call_failed`.
failure failure_of(const std::exception& error);

} // namespace leasehold::internal::etcd
