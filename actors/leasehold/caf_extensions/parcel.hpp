// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/compat/inspection.hpp"

#include <string>

namespace leasehold::internal {

/// A user's message inside one of ours. CAF drops a whole message if one part
/// has a type that it does not know; a parcel only loses its own content.
struct parcel {
  caf::message content;

  /// The sender could not write the content, or the receiver cannot read it.
  bool is_damaged = false;
};

/// What CAF's serializers need for types and actor handles.
#if LEASEHOLD_CAF_017
using wire_context = caf::execution_unit*;
#else
using wire_context = caf::actor_system*;
#endif

/// Serializes the content. Returns an empty string if that fails.
std::string pack(wire_context context, const parcel& x);

parcel unpack(wire_context context, const std::string& bytes);

/// Inspects a parcel as opaque bytes, so printing one shows nothing of its
/// content.
template <class Inspector>
inspect_result<Inspector> inspect(Inspector& f, parcel& x) {
  std::string bytes;
  if constexpr (requires { f.context(); }) {
    if constexpr (is_loading<Inspector>) {
      auto result = fields(f, x, field("bytes", bytes));
      x = unpack(f.context(), bytes);
      return result;
    } else {
      bytes = pack(f.context(), x);
    }
  }
  return fields(f, x, field("bytes", bytes));
}

} // namespace leasehold::internal
