// SPDX-License-Identifier: Apache-2.0
//
// Typed progress for workers, one line each way.
#pragma once

#include "leasehold/caf.hpp"
#include "leasehold/codec.hpp"
#include "leasehold/errors.hpp"
#include "leasehold/worker.hpp"

#include <type_traits>
#include <utility>

namespace leasehold {

namespace internal {

inline caf::error as_caf_error(const codec_error& x) {
  return fail(x.code, x.detail);
}

inline caf::error as_caf_error(const caf::error& x) {
  return x;
}

} // namespace internal

/// What the predecessor stored, or a default constructed value if there is
/// nothing. Fails with the codec's error.
template <class T, codec_for<T> Codec>
caf::expected<T> restore(const prior& found, const Codec& codec) {
  auto result = decode<T>(found.state, codec);
  if (!result)
    return internal::as_caf_error(result.error());
  return std::move(*result);
}

/// Stores `value` and extends the lease, with the response handle of the
/// `checkpoint` of bytes. If the codec fails, the request does, and nothing was
/// stored.
template <class Self, class T, codec_for<T> Codec>
auto checkpoint(Self* self, const assignment& job, const T& value,
                const Codec& codec) {
  auto bytes = encode(value, codec);
  if (bytes)
    return checkpoint(self, job, std::move(*bytes));
  assignment refused;
  refused.lease = detail::failing_lease(self->system(),
                                        internal::as_caf_error(bytes.error()));
  return checkpoint(self, refused, std::nullopt);
}

} // namespace leasehold
