// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/quantity.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

namespace leasehold::app {

std::string short_size(std::uint64_t bytes) {
  if (bytes < 1000)
    return formatted("{} B", bytes);
  if (bytes < 1'000'000)
    return formatted("{} k", bytes / 1000);
  return formatted("{} M", bytes / 1'000'000);
}

std::string short_time(duration x) {
  using namespace std::chrono_literals;
  if (x > -10ms && x < 10ms)
    return formatted("{:.1f}ms", static_cast<double>(x.count()) / 1000);
  return x < duration::zero() ? '-' + internal::approximate(-x)
                              : internal::approximate(x);
}

duration duration_flag(std::string_view flag, const std::string& value,
                       duration low, duration high) {
  auto result = internal::parse_duration(value);
  if (result && *result >= low && *result <= high)
    return *result;
  fail(exit_code::usage,
       formatted("{} {}: expected {}, from {} to {}", flag, value,
                 internal::duration_hint, internal::format_duration(low),
                 internal::format_duration(high)));
}

} // namespace leasehold::app
