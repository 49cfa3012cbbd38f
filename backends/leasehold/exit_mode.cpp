// SPDX-License-Identifier: Apache-2.0
#include "leasehold/exit_mode.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold {

namespace {

constexpr internal::enum_names<5> modes{
  "exit_mode", {"none", "finished", "abandoned", "retired", "expired"}};

constexpr internal::enum_names<5> reasons{
  "release_reason", {"none", "handover", "pause", "stop", "unused"}};

} // namespace

std::string to_string(exit_mode mode) {
  return modes.to_string(mode);
}

bool from_string(std::string_view name, exit_mode& mode) {
  return modes.from_string(name, mode);
}

bool from_integer(std::uint8_t raw, exit_mode& mode) {
  return modes.from_integer(raw, mode);
}

exit_mode internal::exit_mode_from_store(std::string_view name) {
  auto mode = exit_mode::expired;
  from_string(name, mode);
  return mode;
}

bool internal::is_declarable(exit_mode mode) noexcept {
  return mode == exit_mode::finished || mode == exit_mode::abandoned
         || mode == exit_mode::retired;
}

std::string to_string(release_reason reason) {
  return reasons.to_string(reason);
}

bool from_string(std::string_view name, release_reason& reason) {
  return reasons.from_string(name, reason);
}

bool from_integer(std::uint8_t raw, release_reason& reason) {
  return reasons.from_integer(raw, reason);
}

} // namespace leasehold
