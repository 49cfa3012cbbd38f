// SPDX-License-Identifier: Apache-2.0
//
// Instantiates the registration and the serializers of all messages, and the
// containers of the common ones. Must be a translation unit of its own, because
// the macro has to precede all includes.
#define LEASEHOLD_INSPECT_LINKAGE

#include "leasehold/compat/error_text.hpp"
#include "leasehold/messages.hpp"

template <>
void leasehold::detail::register_messages<caf::id_block::leasehold>(
  caf::actor_system_config* cfg) {
  register_types<caf::id_block::leasehold>(cfg);
  internal::add_renderer<ec>(cfg, render);
}
