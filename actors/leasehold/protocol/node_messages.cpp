// SPDX-License-Identifier: Apache-2.0
#include "leasehold/protocol/node_messages.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold::internal {

LEASEHOLD_ENUM_NAMES(store_question, "schema", "settings", "seal", "space",
                     "identity")

} // namespace leasehold::internal
