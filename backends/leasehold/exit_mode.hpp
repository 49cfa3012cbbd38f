// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace leasehold {

/// How a holder's time with a lease ended. A holder declares its own exit when
/// it releases; the next holder reads it. A reader that meets a value it does
/// not know treats it as `expired`.
enum class exit_mode : std::uint8_t {
  /// There was no predecessor, or its record was removed: start from scratch.
  none,
  /// The run is complete; the work ID may run again. The state is final.
  finished,
  /// Stopped on purpose before completion. The state is partial.
  abandoned,
  /// Done for good: do not redo. The state is final.
  retired,
  /// Nobody declared anything: a crash, a partition, or a lost window. The
  /// state is partial and effects outside the store may have come after it.
  expired,
};

std::string to_string(exit_mode mode);

bool from_string(std::string_view name, exit_mode& mode);

bool from_integer(std::uint8_t raw, exit_mode& mode);

/// Why a holder released its lease before the work had ended by itself. Such a
/// run is neither a success nor a failure, whatever its exit mode.
enum class release_reason : std::uint8_t {
  none,
  /// To let another holder continue.
  handover,
  /// An operator paused the work.
  pause,
  /// The holder was told to stop.
  stop,
  /// The work never started. The next holder finds what this one found.
  unused,
};

std::string to_string(release_reason reason);

bool from_string(std::string_view name, release_reason& reason);

bool from_integer(std::uint8_t raw, release_reason& reason);

namespace internal {

/// Reads text from a store: a word that we do not know means `expired`.
exit_mode exit_mode_from_store(std::string_view name);

/// Whether a holder may declare `mode` in a release.
bool is_declarable(exit_mode mode) noexcept;

} // namespace internal

} // namespace leasehold
