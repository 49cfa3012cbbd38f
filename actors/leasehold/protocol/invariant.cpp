// SPDX-License-Identifier: Apache-2.0
#include "leasehold/protocol/invariant.hpp"

#include "leasehold/identifier.hpp"

#include <cstdlib>

namespace leasehold::internal {

std::function<void(const std::string&)> on_broken_invariant;

std::string broken(std::string_view invariant, std::string_view work_id) {
  auto text = "the work on " + printable(work_id)
              + " is ended because an invariant is broken: "
              + std::string{invariant} + "; please report this as a bug";
  if (on_broken_invariant) {
    on_broken_invariant(text);
    return text;
  }
  log_line(text);
  auto* policy = std::getenv("LEASEHOLD_INVARIANTS");
  if (policy != nullptr && std::string_view{policy} == "abort")
    std::abort();
  return text;
}

} // namespace leasehold::internal
