// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/descriptor.hpp"

#include <optional>
#include <string_view>
#include <vector>

namespace leasehold::process {

using leasehold::internal::descriptor;

/// Moves a descriptor out of the range 0 to 2, where a program that was
/// started with closed standard streams gets its first descriptors. The result
/// is close-on-exec; empty with errno set when there is no number left.
descriptor above_stdio(descriptor fd) noexcept;

/// What whoever started us has left open for us, above the standard streams: it
/// may be meant for a command, as bash's <(...) is. Call it before anything is
/// opened. From then on it is close-on-exec.
std::vector<descriptor> take_inherited();

struct pipe_ends {
  descriptor read;
  descriptor write;
};

/// A close-on-exec pipe above the standard streams; nothing with errno set on
/// failure.
std::optional<pipe_ends> make_pipe() noexcept;

struct line_ends {
  descriptor ours;
  descriptor theirs;
};

/// A close-on-exec pair of connected sockets above the standard streams;
/// nothing with errno set on failure.
std::optional<line_ends> make_line() noexcept;

/// Writes all of `bytes`, blocking if necessary. Returns an errno value, or 0.
int write_all(const descriptor& fd, std::string_view bytes) noexcept;

/// Sets O_NONBLOCK on the open file, which all of its descriptors share.
bool set_nonblocking(const descriptor& fd) noexcept;

} // namespace leasehold::process
