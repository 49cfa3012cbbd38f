// SPDX-License-Identifier: Apache-2.0
//
// Descriptors, pipes and the event loop, as all of `process` uses them.
#pragma once

#include "leasehold/support/event_loop.hpp"
#include "leasehold/support/socket.hpp"

#include <optional>
#include <string_view>
#include <vector>

namespace leasehold::process {

using internal::above_stdio;
using internal::descriptor;
using internal::event_loop;
using internal::mailbox;

/// The entries of a folder of /proc that are numbers; none if it is unreadable.
std::vector<int> numbered_entries(const char* folder);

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

/// A close-on-exec pair of connected sockets above the standard streams;
/// nothing with errno set on failure.
std::optional<pipe_ends> make_line() noexcept;

enum class read_result : std::uint8_t { complete, over_limit, failed };

/// Appends what `fd` delivers to `into`: until the end of the input, until a
/// block has the `delimiter`, or until `into` has more than `limit` bytes. Sets
/// errno unless the result is `complete`.
/// @param end Applies only if `fd` is non-blocking.
read_result read_all(int fd, std::size_t limit, std::string& into,
                     internal::socket_deadline end
                     = internal::socket_deadline::max(),
                     std::optional<char> delimiter = {});

/// Writes all of `bytes`, blocking if necessary. Returns an errno value, or 0.
int write_all(int fd, std::string_view bytes) noexcept;

/// Sets O_NONBLOCK on the open file, which all of its descriptors share.
bool set_nonblocking(const descriptor& fd) noexcept;

} // namespace leasehold::process
