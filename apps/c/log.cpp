// SPDX-License-Identifier: Apache-2.0
#include "log.hpp"

#include "leasehold/log_events.hpp"
#include "leasehold/protocol/invariant.hpp"
#include "leasehold/support/descriptor.hpp"

#include "handles.hpp"

#include <sys/socket.h>

#include <system_error>

using namespace leasehold;
using namespace leasehold::c;

namespace {

constexpr std::size_t longest_line = 4096;

std::mutex log_mutex;
int log_writer = -1;
/// The process that has opened the socket. A forked child must neither write to
/// its parent's socket nor close it.
pid_t log_process = 0;

/// Sends a line to the log socket, and returns whether that has worked. It
/// never blocks, since the thread that renews the leases calls it.
bool send_line(const std::string& line) {
  internal::no_fork scope;
  std::lock_guard guard{log_mutex};
  return log_process == ::getpid()
         && ::send(log_writer, line.data(), std::min(line.size(), longest_line),
                   MSG_DONTWAIT | MSG_NOSIGNAL)
              > 0;
}

void replace_writer(int writer) {
  internal::no_fork scope;
  std::lock_guard guard{log_mutex};
  if (log_process == ::getpid()) {
    // Closing is not enough to end the stream, because forked children keep the
    // socket open.
    ::shutdown(log_writer, SHUT_WR);
    ::close(log_writer);
  }
  log_writer = writer;
  log_process = writer < 0 ? 0 : ::getpid();
}

} // namespace

event_stream_ptr c::make_log() {
  auto lines = log_events({.write = [](bool is_problem, auto& line) {
    if (is_problem)
      send_line(line);
  }});
  // Log only outages, pauses, and problems with keeping a lease. The caller
  // learns of every other problem from the result of its call.
  event_reader filter = [lines](const event_view& x) {
    if (is_outage(x.result.code) || x.result.code == ec::paused
        || x.kind == event_kind::renew || x.kind == event_kind::window_low
        || x.kind == event_kind::lost)
      lines->on_event(x);
  };
  return std::make_shared<event_stream>(std::vector{filter}, true);
}

blocking::open_run::wait_observer c::log_waits(event_stream_ptr log) {
  using clock = std::chrono::steady_clock;
  return [log = std::move(log), was_paused = false,
          quiet_until = clock::time_point{}](auto& work_id, ec cause,
                                             auto& detail) mutable {
    auto is_paused = cause == ec::paused;
    if (is_paused ? std::exchange(was_paused, true)
                  : !is_outage(cause) || clock::now() < quiet_until)
      return;
    if (!is_paused)
      quiet_until = clock::now() + std::chrono::minutes{1};
    auto text = detail + "; the wait goes on";
    log->on_event({.kind = event_kind::acquire,
                   .work_id = work_id,
                   .result = {.code = cause, .detail = text}});
  };
}

int leasehold_watch_log(int* descriptor) {
  return guarded([&] {
    output("descriptor", descriptor) = -1;
    int ends[2] = {-1, -1};
    ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends);
    auto reader = internal::above_stdio(internal::descriptor{ends[0]});
    auto writer = internal::above_stdio(internal::descriptor{ends[1]});
    if (!reader || !writer)
      throw std::system_error{errno, std::generic_category(),
                              "cannot watch the log (see ulimit -n)"};
    replace_writer(writer.release());
    internal::log_taker = send_line;
    *descriptor = reader.release();
  });
}

int leasehold_unwatch_log() {
  return guarded([] { replace_writer(-1); });
}
