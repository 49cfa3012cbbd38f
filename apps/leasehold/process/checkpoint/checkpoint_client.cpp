// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/checkpoint_client.hpp"

#include "leasehold/process/descriptor.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>
#include <thread>

using namespace std::chrono_literals;

namespace leasehold::process {

namespace {

using steady = std::chrono::steady_clock;

// Far above any state that a store takes; only a stranger on the socket sends
// more.
constexpr std::size_t max_reply_bytes = 1024u * 1024 * 1024;

constexpr int exit_wrong_call = 64;

// A runner makes its socket again if a cleaner of /tmp has removed it, within a
// second if it is not very busy.
constexpr auto connect_patience = 3s;

checkpoint_result failure(ec code, int exit_code, std::string message) {
  checkpoint_result result;
  result.exit_code = exit_code;
  result.error = to_string(code);
  result.message = std::move(message);
  return result;
}

checkpoint_result failure(ec code, std::string message) {
  return failure(code, checkpoint_exit_code(code), std::move(message));
}

/// Whether more is gone than a runner takes away at the end of a run: its own
/// folder.
bool is_uprooted(const std::string& socket) {
  auto folder = socket.substr(0, socket.rfind('/'));
  auto base = folder.substr(0, folder.rfind('/'));
  return folder.substr(base.size()).starts_with("/leasehold-")
         && ::access(base.c_str(), F_OK) != 0 && errno == ENOENT;
}

// Why nobody could be asked.
checkpoint_result no_connection(const std::string& path, int error) {
  auto reason = std::strerror(error);
  if (error == ENOENT && is_uprooted(path))
    return failure(
      ec::unavailable,
      fmt::format("LEASEHOLD_SOCKET '{}' was removed along with its directory; "
                  "set TMPDIR to a directory that outlives the command",
                  path));
  switch (error) {
    // The socket lives as long as its run, or its owner was killed.
    case ENOENT:
    case ENOTDIR:
    case ECONNREFUSED:
      return failure(ec::lease_expired,
                     fmt::format("this run is over: nothing is listening on "
                                 "LEASEHOLD_SOCKET '{}' ({}); stop working",
                                 path, reason));
    case ENAMETOOLONG:
      return failure(
        ec::invalid_argument, exit_wrong_call,
        fmt::format("LEASEHOLD_SOCKET '{}' is not a leasehold socket: {}", path,
                    reason));
    case EACCES:
    case EPERM:
      return failure(ec::store_failed,
                     fmt::format("LEASEHOLD_SOCKET '{}': {}; only the user "
                                 "that runs the pool may use it",
                                 path, reason));
    default:
      return failure(ec::unavailable,
                     fmt::format("cannot connect to LEASEHOLD_SOCKET '{}': {}",
                                 path, reason));
  }
}

// False with errno set; ETIMEDOUT when the time is up.
bool wait_for(int fd, short events, steady::time_point until) {
  for (;;) {
    auto left
      = std::chrono::ceil<std::chrono::milliseconds>(until - steady::now());
    pollfd ready{fd, events, 0};
    auto n
      = left > 0ms ? ::poll(
          &ready, 1, static_cast<int>(std::min<long>(left.count(), 1'000'000)))
                   : 0;
    if (n > 0)
      return true;
    if (n < 0 && errno != EINTR)
      return false;
    if (left <= 0ms) {
      errno = ETIMEDOUT;
      return false;
    }
  }
}

pid_t parent_of(pid_t pid) {
  std::ifstream in{fmt::format("/proc/{}/stat", pid)};
  std::string text;
  std::getline(in, text);
  // The name of the program, in brackets, may hold anything.
  std::istringstream rest{text.substr(std::min(text.rfind(')'), text.size()))};
  std::string skipped;
  pid_t result = 0;
  rest >> skipped >> skipped >> result;
  return result;
}

/// Whether somebody else has put a socket where that of our runner was: what
/// he says is no state of ours. The runner is our own user, or root; for root
/// it may be anybody who has started us, or is out of sight, as from within a
/// container.
bool is_stranger(int fd) {
  ucred peer{};
  socklen_t size = sizeof(peer);
  if (::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0
      || peer.uid == 0 || peer.uid == ::geteuid() || peer.pid == 0)
    return false;
  for (auto pid = ::getpid(); pid > 0; pid = parent_of(pid))
    if (pid == peer.pid)
      return false;
  return true;
}

descriptor connect_to(const std::string& path, steady::time_point until) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof(address.sun_path)) {
    errno = ENAMETOOLONG;
    return {};
  }
  std::memcpy(address.sun_path, path.c_str(), path.size() + 1);
  descriptor fd{
    ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  auto gone_until = std::min(until, steady::now() + connect_patience);
  while (fd
         && ::connect(fd.get(), reinterpret_cast<sockaddr*>(&address),
                      sizeof(address))
              != 0) {
    if (errno == ENOENT && steady::now() < gone_until) {
      ::poll(nullptr, 0, 50);
      continue;
    }
    // EAGAIN: the queue is full. Nothing tells when that changes.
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

bool send_all(int fd, std::string_view bytes, steady::time_point until) {
  while (!bytes.empty()) {
    auto n = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n >= 0)
      bytes.remove_prefix(static_cast<std::size_t>(n));
    else if (errno == EAGAIN ? !wait_for(fd, POLLOUT, until) : errno != EINTR)
      return false;
  }
  return true;
}

// False with errno set; 0 when the connection ended before the line did.
bool receive_line(int fd, std::string& line, steady::time_point until) {
  std::array<char, 64 * 1024> block;
  while (line.size() <= max_reply_bytes) {
    auto n = ::recv(fd, block.data(), block.size(), 0);
    if (n > 0) {
      std::string_view bytes{block.data(), static_cast<std::size_t>(n)};
      auto end = bytes.find('\n');
      line.append(bytes.substr(0, end));
      if (end != std::string_view::npos)
        return true;
    } else if (n == 0) {
      errno = 0;
      return false;
    } else if (errno == EAGAIN ? !wait_for(fd, POLLIN, until)
                               : errno != EINTR) {
      return false;
    }
  }
  errno = EMSGSIZE;
  return false;
}

/// A store that is out of space counts as unavailable too, but waiting does not
/// help there. Only the database's own message tells the two apart.
bool is_transient(const checkpoint_result& got) {
  for (auto* text : {" is full", "No space left", "OOM "})
    if (got.message.find(text) != std::string::npos)
      return false;
  return got.exit_code == checkpoint_exit_code(ec::unavailable);
}

} // namespace

read_result read_state(int fd, std::size_t limit, std::string& into) {
  std::array<char, 64 * 1024> block;
  while (into.size() <= limit) {
    auto n = ::read(fd, block.data(), block.size());
    if (n == 0)
      return read_result::complete;
    if (n > 0) {
      into.append(block.data(), static_cast<std::size_t>(n));
    } else if (errno == EAGAIN) {
      pollfd ready{fd, POLLIN, 0};
      ::poll(&ready, 1, -1);
    } else if (errno != EINTR) {
      return read_result::failed;
    }
  }
  return read_result::over_limit;
}

checkpoint_client::checkpoint_client(std::string socket_path, duration timeout)
  : socket_path_(std::move(socket_path)), timeout_(timeout) {
  // nop
}

checkpoint_client checkpoint_client::from_environment(duration timeout) {
  auto* path = std::getenv("LEASEHOLD_SOCKET");
  return checkpoint_client{path ? path : "", timeout};
}

checkpoint_result
checkpoint_client::put(std::string state,
                       std::optional<run_progress> progress) const {
  child_request request{checkpoint_op::put, std::move(state), progress};
  auto got = ask(request);
  // A runner that was started before an upgrade knows no progress.
  if (!progress || !got.message.starts_with("unknown member"))
    return got;
  request.progress.reset();
  return ask(request);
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
    // The store's last error says more than our own timeout.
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

checkpoint_result checkpoint_client::ask(const child_request& request) const {
  if (socket_path_.empty())
    return failure(ec::invalid_argument, exit_wrong_call,
                   "LEASEHOLD_SOCKET is not set; run this inside a command "
                   "started by leasehold, or name a unit of work");
  auto until = steady::now() + timeout_;
  auto fd = connect_to(socket_path_, until);
  if (!fd)
    return no_connection(socket_path_, errno);
  if (is_stranger(fd.get()))
    return failure(ec::store_failed,
                   fmt::format("LEASEHOLD_SOCKET '{}' now belongs to another "
                               "user; nothing was sent to it",
                               socket_path_));
  std::string line;
  // Refused early, a request may break off while its answer is there already.
  auto sent = send_all(fd.get(), format_request(request), until);
  auto code = errno;
  if ((sent || code == EPIPE || code == ECONNRESET)
      && receive_line(fd.get(), line, until)) {
    if (auto result = parse_reply(line))
      return std::move(*result);
    return failure(ec::unknown_outcome, "invalid reply from the runner");
  }
  if (sent)
    code = errno;
  auto outcome
    = request.op == checkpoint_op::put ? ec::unknown_outcome : ec::unavailable;
  if (code == ETIMEDOUT)
    return failure(
      outcome,
      fmt::format(
        "the runner has not answered within {}; use --timeout to wait longer",
        format_duration(timeout_)));
  return failure(outcome, code == 0
                            ? "the runner closed the connection"
                            : fmt::format("no answer from the runner: {}",
                                          std::strerror(code)));
}

} // namespace leasehold::process
