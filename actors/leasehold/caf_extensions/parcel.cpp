// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/parcel.hpp"

namespace leasehold::internal {

std::string pack(wire_context context, const parcel& x) {
  if (context == nullptr || x.is_damaged)
    return {};
#if LEASEHOLD_CAF_017
  std::string bytes;
  caf::serializer_impl<std::string> sink{context, bytes};
  return x.content.save(sink) ? std::string{} : bytes;
#else
  caf::byte_buffer bytes;
  caf::binary_serializer sink{*context, bytes};
  if (!x.content.save(sink))
    return {};
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
#endif
}

parcel unpack(wire_context context, const std::string& bytes) {
  if (context == nullptr || bytes.empty())
    return {{}, true};
  parcel result;
#if LEASEHOLD_CAF_017
  caf::binary_deserializer source{context, bytes.data(), bytes.size()};
  auto is_read = !result.content.load(source);
#else
  caf::binary_deserializer source{*context, bytes.data(), bytes.size()};
  auto is_read = result.content.load(source);
#endif
  // Bytes are left over if the sender's type has more fields.
  return is_read && source.remaining() == 0 ? result : parcel{{}, true};
}

} // namespace leasehold::internal
