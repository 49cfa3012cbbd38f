// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/checkpoint_client.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/guard/descendants.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/full_store.hpp"
#include "leasehold/support/overflow_user.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <thread>

using namespace std::chrono_literals;

namespace leasehold::process {

namespace {

using steady = std::chrono::steady_clock;

// This is far larger than any state that a store accepts, so no valid reply
// exceeds it.
constexpr std::size_t max_reply_bytes = std::size_t{1024} * 1024 * 1024;

// The runner (the leasehold process that runs the command) recreates a socket
// that was removed from /tmp, usually within 1 s.
constexpr auto socket_return_timeout = 3s;

// A runner with a thousand busy commands may take seconds to answer a `window`
// request, which asks how long the lease is still safe to use.
constexpr auto window_timeout = 10s;

checkpoint_result failed_result(ec code, int exit_code, std::string message) {
  return {exit_code, to_string(code), std::move(message), {}};
}

checkpoint_result failed_result(ec code, std::string message) {
  return failed_result(code, checkpoint_exit_code(code), std::move(message));
}

/// Whether the directory above the socket's "leasehold-..." folder, such as
/// $TMPDIR, is gone. A runner never removes that directory, so a missing socket
/// then does not mean that the run is over.
bool is_base_removed(const std::string& socket) {
  auto folder = socket.substr(0, socket.rfind('/'));
  auto base = folder.substr(0, folder.rfind('/'));
  return folder.substr(base.size()).starts_with("/leasehold-")
         && ::access(base.c_str(), F_OK) != 0 && errno == ENOENT;
}

// Explains why connecting failed.
checkpoint_result no_connection(const std::string& path, int error) {
  auto reason = std::strerror(error);
  if (error == ENOENT && is_base_removed(path))
    return failed_result(
      ec::unavailable,
      formatted("LEASEHOLD_SOCKET '{}' was removed along with its directory; "
                "set TMPDIR to a directory that outlives the command",
                path));
  switch (error) {
    // The socket exists for as long as its run lasts. If nothing listens on it,
    // the run is over, or its runner was killed.
    case ENOENT:
    case ENOTDIR:
    case ECONNREFUSED:
      return failed_result(
        ec::lease_expired,
        formatted("this run is over: nothing is listening on "
                  "LEASEHOLD_SOCKET '{}' ({}); stop working",
                  path, reason));
    case ENAMETOOLONG:
      return failed_result(
        ec::invalid_argument, app::exit_code::usage,
        formatted("LEASEHOLD_SOCKET '{}' is not a leasehold socket: {}", path,
                  reason));
    case EACCES:
    case EPERM:
      return failed_result(ec::store_failed,
                           formatted("LEASEHOLD_SOCKET '{}': {}; only the user "
                                     "that runs the command may use it",
                                     path, reason));
    default:
      return failed_result(
        ec::unavailable,
        formatted("cannot connect to LEASEHOLD_SOCKET '{}': {}", path, reason));
  }
}

/// Whether the socket belongs to a process of another user, and not to our
/// runner. A process passes as the runner if it has our user ID, is root, is an
/// ancestor of this process, or is outside of our PID namespace.
bool is_foreign_socket(int fd) {
  ucred peer{};
  socklen_t size = sizeof(peer);
  if (::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0
      || peer.pid == 0)
    return false;
  if ((peer.uid == 0 || peer.uid == ::geteuid())
      && !internal::is_overflow_user(peer.uid))
    return false;
  for (auto pid = ::getpid(); pid > 0; pid = read_parent(pid))
    if (pid == peer.pid)
      return false;
  return true;
}

descriptor connect_to(const std::string& path, steady::time_point until) {
  auto address = internal::socket_address::of_file(path);
  if (!address)
    return {};
  auto fd = address->open();
  auto gone_until = std::min(until, steady::now() + socket_return_timeout);
  while (fd && ::connect(fd.get(), address->get(), address->size) != 0) {
    if (errno == ENOENT && steady::now() < gone_until) {
      ::poll(nullptr, 0, 50);
      continue;
    }
    // EAGAIN: the backlog is full, and no event reports when it has room.
    if (errno != EAGAIN && errno != EINTR)
      return {};
    if (steady::now() >= until) {
      errno = ETIMEDOUT;
      return {};
    }
    ::poll(nullptr, 0, 5);
  }
  return fd;
}

// Reads one line. Returns false on failure, with errno set; errno is 0 if the
// connection ended in the middle of the line.
bool receive_line(int fd, std::string& line, steady::time_point until) {
  if (read_all(fd, max_reply_bytes, line, until, '\n') != read_result::complete)
    return false;
  errno = 0;
  auto end = line.find('\n');
  line.resize(std::min(end, line.size()));
  return end != line.npos;
}

/// Whether a retry may succeed. A store that is out of space is reported as
/// unavailable too, but waiting does not help there. Only the database's own
/// message tells the two apart.
bool is_transient(const checkpoint_result& got) {
  return got.exit_code == checkpoint_exit_code(ec::unavailable)
         && !internal::says_store_is_full(got.message);
}

} // namespace

checkpoint_client::checkpoint_client(std::string socket_path,
                                     std::optional<duration> timeout)
  : socket_path_(std::move(socket_path)), timeout_(timeout.value_or(30s)),
    follows_window_(!timeout) {
  // nop
}

checkpoint_client
checkpoint_client::from_environment(std::optional<duration> timeout) {
  return checkpoint_client{internal::environment_value("LEASEHOLD_SOCKET"),
                           timeout};
}

checkpoint_result
checkpoint_client::put(std::string state,
                       std::optional<run_progress> progress) const {
  return ask({checkpoint_op::put, std::move(state), progress});
}

checkpoint_result
checkpoint_client::put_with_retry(const std::string& state,
                                  std::optional<run_progress> progress) const {
  auto until = steady::now() + timeout_;
  auto left
    = [until] { return std::chrono::ceil<duration>(until - steady::now()); };
  auto got = put(state, progress);
  for (duration pause = 100ms; is_transient(got) && left() > pause;
       pause = std::min<duration>(2 * pause, 1s)) {
    if (checkpoint_client{socket_path_, left()}.window().window_left <= pause)
      break;
    std::this_thread::sleep_for(pause);
    auto next = checkpoint_client{socket_path_, left()}.put(state, progress);
    // If the last attempt has run out of time, keep the error message of the
    // attempt before it, which tells more about the store than a timeout does.
    if (is_transient(next) && left() <= 0s)
      next.message = got.message;
    got = std::move(next);
  }
  return got;
}

checkpoint_result checkpoint_client::get() const {
  return ask({checkpoint_op::get, std::nullopt});
}

checkpoint_result checkpoint_client::window() const {
  return ask({checkpoint_op::window, std::nullopt});
}

checkpoint_result checkpoint_client::store() const {
  return ask({checkpoint_op::store, std::nullopt});
}

checkpoint_result checkpoint_client::ask(const child_request& request) const {
  if (socket_path_.empty())
    return failed_result(
      ec::invalid_argument, app::exit_code::usage,
      "LEASEHOLD_SOCKET is not set; run this inside a command "
      "started by leasehold, or name a unit of work");
  auto until = steady::now() + timeout_;
  auto fd = connect_to(socket_path_, until);
  if (!fd)
    return no_connection(socket_path_, errno);
  if (is_foreign_socket(fd.get()))
    return failed_result(
      ec::store_failed,
      formatted("LEASEHOLD_SOCKET '{}' now belongs to another "
                "user; nothing was sent to it",
                socket_path_));
  std::string line;
  auto code = 0;
  // After a timeout, keep waiting while the lease lasts, because a busy runner
  // may be serving other commands first.
  auto waits_on = [&] {
    if (code != ETIMEDOUT || !follows_window_
        || request.op == checkpoint_op::window
        || checkpoint_client{socket_path_, window_timeout}.window().window_left
             <= 0s)
      return false;
    until = steady::now() + timeout_;
    return true;
  };
  auto text = format_request(request);
  std::string_view rest = text;
  while (!internal::send_rest(fd.get(), rest, until))
    if (code = errno; !waits_on())
      break;
  auto sent = rest.empty();
  auto is_answered = [&] {
    while (!receive_line(fd.get(), line, until))
      if (code = sent ? errno : code; !waits_on())
        return false;
    return true;
  };
  // A runner may refuse a request, and reply, before it has read all of it.
  if ((sent || code == EPIPE || code == ECONNRESET) && is_answered()) {
    if (auto result = parse_reply(line))
      return std::move(*result);
    return failed_result(ec::unknown_outcome, "invalid reply from the runner");
  }
  auto outcome
    = request.op == checkpoint_op::put ? ec::unknown_outcome : ec::unavailable;
  if (code == ETIMEDOUT)
    return failed_result(
      outcome,
      formatted("the runner has not answered within {}, perhaps because the "
                "store is away; use --timeout to wait longer",
                internal::format_duration(timeout_)));
  return failed_result(outcome, code == 0
                                  ? "the runner closed the connection"
                                  : formatted("no answer from the runner: {}",
                                              std::strerror(code)));
}

} // namespace leasehold::process
