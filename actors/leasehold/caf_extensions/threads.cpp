// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/threads.hpp"

#include "leasehold/compat/version.hpp"

namespace leasehold::internal {

void forget_system() {
#if LEASEHOLD_CAF_017
  caf::logger::set_current_actor_system(nullptr);
#else
  caf::logger::current_logger(nullptr);
#endif
}

} // namespace leasehold::internal
