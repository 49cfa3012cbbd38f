// SPDX-License-Identifier: Apache-2.0
//
// Lets `exit` wait for the releases of hosts that were never destroyed.
#pragma once

#include <memory>

namespace leasehold::blocking {

class host;

/// Does not keep `whom` alive.
void await_at_exit(const std::shared_ptr<host>& whom);

/// For a release that begins in the destructor of a static, after that wait.
void await_if_exiting();

/// Whether `whom` has releases that this thread should and can wait for.
bool is_worth_awaiting(host& whom);

/// While one exists, an `exit` by its thread does not wait: a callback that
/// ends the process at a loss must end the work at once.
class prompt_exit {
public:
  prompt_exit();
  prompt_exit(const prompt_exit&) = delete;
  prompt_exit& operator=(const prompt_exit&) = delete;
  ~prompt_exit();
};

} // namespace leasehold::blocking
