// SPDX-License-Identifier: Apache-2.0
#include "leasehold/messages.hpp"

#include "leasehold/internal/enum_names.hpp"

namespace leasehold {

namespace {

constexpr internal::enum_names<3> stop_modes{"stop_mode",
                                             {"drain", "stop", "now"}};

} // namespace

std::string to_string(stop_mode x) {
  return stop_modes.to_string(x);
}

bool from_string(std::string_view name, stop_mode& x) {
  return stop_modes.from_string(name, x);
}

bool from_integer(std::uint8_t raw, stop_mode& x) {
  return stop_modes.from_integer(raw, x);
}

} // namespace leasehold

namespace leasehold::fleet {

namespace {

template <auto last, class Enum>
bool up_to(std::uint8_t raw, Enum& x) {
  if (raw > static_cast<std::uint8_t>(last))
    return false;
  x = static_cast<Enum>(raw);
  return true;
}

template <class Enum>
bool by_name(std::string_view name, Enum& x) {
  Enum candidate{};
  for (std::uint8_t raw = 0; from_integer(raw, candidate); ++raw)
    if (to_string(candidate) == name)
      return from_integer(raw, x);
  return false;
}

} // namespace

bool from_integer(std::uint8_t raw, wish_kind& x) {
  return up_to<wish_kind::drain>(raw, x);
}

bool from_string(std::string_view name, wish_kind& x) {
  return by_name(name, x);
}

bool from_integer(std::uint8_t raw, handover_result& x) {
  return up_to<handover_result::lapsed>(raw, x);
}

bool from_string(std::string_view name, handover_result& x) {
  return by_name(name, x);
}

} // namespace leasehold::fleet

namespace leasehold::internal {

namespace {

constexpr enum_names<8> phases{"slot_phase",
                               {"idle", "acquiring", "running", "stopping",
                                "backoff", "retired", "dead", "stopped"}};

} // namespace

std::string to_string(slot_phase x) {
  return phases.to_string(x);
}

bool from_string(std::string_view name, slot_phase& x) {
  return phases.from_string(name, x);
}

bool from_integer(std::uint8_t raw, slot_phase& x) {
  return phases.from_integer(raw, x);
}

} // namespace leasehold::internal
