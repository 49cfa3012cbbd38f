// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/checkpoint_server.hpp"

#include "leasehold/support/format.hpp"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdio>

using namespace std::chrono_literals;

namespace leasehold::process {

namespace {

// The buffer limit for all connections of one child, in lines of maximum
// length. Its 64 connections could otherwise hold 64 full states at once.
constexpr std::size_t budget_lines = 2;
constexpr std::size_t smallest_budget = 32u << 20;

// Large requests wait while the buffers of all children exceed this.
constexpr std::size_t process_budget_lines = 3;
constexpr std::size_t smallest_process_budget = 64u << 20;

// Parsing this much takes less time than waking a thread for it.
constexpr std::size_t short_line = 1024;

// Longer requests go through the admission queue.
constexpr std::size_t long_line = 131072;

// The bytes that an admitted request must send between two checks, while others
// wait for memory.
constexpr std::size_t min_progress_bytes = 65536;

constexpr auto accept_retry = 100ms;

// How often a server checks whether its socket was removed. A client waits
// longer before it concludes that the run is over.
constexpr window_time check_interval = 1s;

std::size_t budget(std::size_t longest_line) {
  return std::max(smallest_budget, budget_lines * longest_line);
}

std::string too_long(std::size_t max_state_bytes) {
  return format_error(to_string(ec::state_too_large), 65,
                      formatted("the state is larger than {} bytes, which is "
                                "the limit; store less, or a reference to it",
                                max_state_bytes));
}

std::string too_much_pending() {
  return format_error("unavailable", 69,
                      "this command has too much data pending; try again");
}

std::string too_slow() {
  return format_error("unavailable", 69,
                      "the state was sent too slowly while other commands were "
                      "waiting; try again");
}

} // namespace

// -- socket_file --------------------------------------------------------------

socket_file& socket_file::operator=(socket_file&& other) noexcept {
  std::swap(fd_, other.fd_);
  path_.swap(other.path_);
  std::swap(id_, other.id_);
  renew_.swap(other.renew_);
  return *this;
}

socket_file::~socket_file() {
  if (fd_ && is_there())
    ::unlink(path_.c_str());
}

bool socket_file::is_there() const noexcept {
  return id_ && file_id::of(path_) == id_;
}

socket_file
socket_file::listen(std::string path,
                    const std::function<bool(const std::string&)>& prepare) {
  // A client that finds a socket which does not listen yet concludes that its
  // run is over. The provisional path is no longer, since a path has a limit.
  auto provisional = path;
  provisional.back() = '~';
  socket_file result;
  auto address = internal::socket_address::of_file(provisional);
  if (!address)
    return result;
  auto fd = above_stdio(address->open());
  // The file gets the mode of the socket.
  if (!fd || ::fchmod(fd.get(), 0600) != 0
      || ::bind(fd.get(), address->get(), address->size) != 0)
    return result;
  result.id_ = file_id::of(provisional);
  result.path_ = provisional;
  result.fd_ = std::move(fd);
  if (::chmod(provisional.c_str(), 0600) != 0
      || ::listen(result.fd_.get(), static_cast<int>(max_connections)) != 0
      || !prepare(provisional)
      || ::rename(provisional.c_str(), path.c_str()) != 0)
    return {};
  result.path_ = std::move(path);
  return result;
}

socket_file socket_file::renewed() const {
  if (!renew_)
    return {};
  auto result = renew_(is_there());
  if (result)
    result.renew_ = renew_;
  return result;
}

// -- connections --------------------------------------------------------------

struct checkpoint_server::connection {
  explicit connection(admission_queue& queue) noexcept : load(queue) {
    // nop
  }

  ~connection() {
    hang_up.request_stop();
  }

  std::stop_source hang_up;
  admission_queue::load load;
  admission_queue::ticket ticket;
  std::size_t received = 0; // since the last check
  std::uint64_t id = 0;
  descriptor fd;
  event_loop::watch watch;
  std::string in;
  std::size_t searched = 0; // no newline before this offset of `in`
  std::string out;
  std::size_t written = 0;
  std::size_t in_work = 0; // size of the line that waits for its answer
  std::string refusal;     // answer to the line that is being skipped
  bool waiting = false;
  bool ended = false;

  std::size_t held() const noexcept {
    return in.size() + out.size() + in_work;
  }

  void count() {
    load.set(held());
  }
};

class checkpoint_server::reply_slot {
public:
  reply_slot(std::weak_ptr<checkpoint_server> server,
             std::shared_ptr<mailbox> inbox, std::uint64_t id, checkpoint_op op)
    : server_(std::move(server)), inbox_(std::move(inbox)), id_(id), op_(op) {
    // nop
  }

  ~reply_slot() {
    answer({.code = ec::unknown_outcome, .detail = {}, .state = {}});
  }

  void answer(const child_reply& what) {
    if (answered_.exchange(true))
      return;
    // The text is made in the caller's thread; the loop only moves it.
    inbox_->post(
      [server = server_, id = id_, line = format_reply(op_, what)]() mutable {
        if (auto self = server.lock())
          self->reply(id, std::move(line));
      });
  }

private:
  std::weak_ptr<checkpoint_server> server_;
  std::shared_ptr<mailbox> inbox_;
  std::uint64_t id_;
  checkpoint_op op_;
  std::atomic<bool> answered_{false};
};

// -- checkpoint_server --------------------------------------------------------

checkpoint_server::checkpoint_server(event_loop& loop, task_thread& codec,
                                     socket_file socket,
                                     std::size_t max_state_bytes,
                                     request_function on_request,
                                     std::function<void()> on_too_large)
  : loop_(loop), codec_(codec), socket_(std::move(socket)),
    max_state_bytes_(max_state_bytes), on_request_(std::move(on_request)),
    on_too_large_(std::move(on_too_large)) {
  listen();
  schedule_check();
}

checkpoint_server::~checkpoint_server() = default;

void checkpoint_server::listen() {
  watch_ = loop_.add(socket_.fd(), EPOLLIN,
                     [this](std::uint32_t) { accept_next(); });
}

void checkpoint_server::schedule_check() {
  // All servers check in the same round, so that the loop wakes only once.
  auto now = loop_.now();
  loop_.arm(check_, now - now % check_interval + check_interval,
            [this] { check(); });
}

void checkpoint_server::check() {
  schedule_check();
  refuse_stalled();
  auto fresh = socket_.renewed();
  if (!fresh)
    return;
  // Serves the clients that have already connected to the old socket.
  while (accept_next())
    ;
  retry_.reset();
  watch_.reset();
  socket_ = std::move(fresh);
  listen();
}

// An admitted request that stalls keeps memory from the others.
void checkpoint_server::refuse_stalled() {
  for (auto& [id, peer] : connections_) {
    auto pace = std::exchange(peer->received, 0);
    if (codec_.admission().is_admitted(peer->ticket) && !peer->waiting
        && pace < min_progress_bytes && codec_.admission().is_full())
      refuse(*peer, too_slow());
  }
}

bool checkpoint_server::accept_next() {
  auto fd = above_stdio(descriptor{
    ::accept4(socket_.fd(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK)});
  if (!fd) {
    if (errno == EMFILE || errno == ENFILE || errno == ENOMEM) {
      // The peer stays in the queue; asking again at once would spin.
      watch_.reset();
      loop_.arm(retry_, loop_.now() + accept_retry, [this] { listen(); });
    }
    return false;
  }
  if (connections_.size() >= max_connections) {
    auto line = format_error("unavailable", 69, "too many connections");
    ::send(fd.get(), line.data(), line.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    return true;
  }
  auto id = ++last_id_;
  auto peer = std::make_unique<connection>(codec_.admission());
  peer->id = id;
  peer->fd = std::move(fd);
  peer->watch
    = loop_.add(peer->fd.get(), EPOLLIN, [this, id](std::uint32_t events) {
        // Keeps this object for the time that its handler runs.
        auto self = shared_from_this();
        on_event(id, events);
      });
  if (peer->watch)
    connections_.emplace(id, std::move(peer));
  return true;
}

void checkpoint_server::on_event(std::uint64_t id, std::uint32_t events) {
  auto at = connections_.find(id);
  if (at == connections_.end())
    return;
  auto& peer = *at->second;
  if (!peer.out.empty())
    write_some(peer);
  else if (!peer.waiting)
    read_some(peer);
  else if ((events & (EPOLLHUP | EPOLLERR)) != 0)
    drop(peer); // The client has gone.
}

void checkpoint_server::read_some(connection& peer) {
  std::array<char, std::size_t{64} * 1024> block;
  auto n = ::recv(peer.fd.get(), block.data(), block.size(), 0);
  if (n < 0) {
    if (errno != EAGAIN && errno != EINTR)
      drop(peer);
    return;
  }
  if (n == 0) {
    peer.ended = true;
  } else {
    std::string_view bytes{block.data(), static_cast<std::size_t>(n)};
    if (!peer.refusal.empty())
      bytes.remove_prefix(std::min(bytes.find('\n'), bytes.size()));
    peer.in.append(bytes);
    peer.received += bytes.size();
    peer.count();
  }
  proceed(peer);
}

// Handles the next complete line, or waits for more input.
void checkpoint_server::proceed(connection& peer) {
  if (auto end = peer.in.find('\n', peer.searched); end != std::string::npos) {
    peer.searched = end;
    take_line(peer);
    return;
  }
  peer.searched = peer.in.size();
  if (peer.ended) {
    // `printf '{"op":"get"}' | socat` sends no newline.
    if (peer.in.empty() && peer.refusal.empty())
      drop(peer);
    else
      take_line(peer);
    return;
  }
  auto limit = max_request_bytes(max_state_bytes_);
  if (peer.in.size() > limit)
    refuse(peer, too_long(max_state_bytes_));
  else if (peer.in.size() > limit / 8 && held_bytes() > budget(limit))
    refuse(peer, too_much_pending());
  else if (peer.in.size() > long_line && !peer.ticket)
    peer.ticket = codec_.admission().enter(
      this, std::max(smallest_process_budget, process_budget_lines * limit),
      [&peer] {
        peer.received = min_progress_bytes;
        peer.watch.change(EPOLLIN);
      });
  auto waits = peer.ticket && !codec_.admission().is_admitted(peer.ticket);
  peer.watch.change(waits ? 0U : EPOLLIN);
}

// The rest of the line is still read, and discarded.
void checkpoint_server::refuse(connection& peer, std::string line) {
  peer.refusal = std::move(line);
  peer.in = {};
  peer.searched = 0;
  peer.count();
  peer.ticket.reset();
}

// `searched` is where the line ends.
void checkpoint_server::take_line(connection& peer) {
  peer.waiting = true;
  peer.watch.change(0);
  std::string line;
  // Avoids a copy in the usual case that the buffer holds only this line.
  if (peer.searched + 1 >= peer.in.size()) {
    line = std::exchange(peer.in, {});
    line.resize(peer.searched);
  } else {
    line = peer.in.substr(0, peer.searched);
    peer.in.erase(0, peer.searched + 1);
  }
  peer.searched = 0;
  if (!peer.refusal.empty())
    return reply_refusal(peer.id, std::exchange(peer.refusal, {}));
  if (line.size() > max_request_bytes(max_state_bytes_))
    return reply_refusal(peer.id, too_long(max_state_bytes_));
  peer.in_work = line.size();
  if (peer.in.empty())
    peer.in.shrink_to_fit();
  auto parse = [weak = weak_from_this(), inbox = loop_.inbox(), id = peer.id,
                limit = max_state_bytes_, line = std::move(line)] {
    inbox->post([weak, id, parsed = parse_request(line, limit)]() mutable {
      if (auto self = weak.lock())
        self->on_parsed(id, std::move(parsed));
    });
  };
  // Parsing a large state on the loop would delay its deadlines.
  if (peer.in_work > short_line)
    codec_.post(std::move(parse), this);
  else
    parse();
}

void checkpoint_server::reply_refusal(std::uint64_t id, std::string line) {
  auto is_too_large = line.find(to_string(ec::state_too_large)) != line.npos;
  reply(id, std::move(line));
  if (is_too_large)
    on_too_large_();
}

void checkpoint_server::on_parsed(std::uint64_t id, parsed_request parsed) {
  auto at = connections_.find(id);
  if (at == connections_.end())
    return;
  at->second->ticket.reset();
  if (!parsed.request) {
    reply_refusal(id, std::move(parsed.refusal));
    return;
  }
  auto slot = std::make_shared<reply_slot>(weak_from_this(), loop_.inbox(), id,
                                           parsed.request->op);
  parsed.request->hang_up = at->second->hang_up.get_token();
  on_request_(std::move(*parsed.request),
              [slot](const child_reply& what) { slot->answer(what); });
}

void checkpoint_server::reply(std::uint64_t id, std::string line) {
  auto at = connections_.find(id);
  if (at == connections_.end())
    return;
  auto& peer = *at->second;
  peer.waiting = false;
  peer.in_work = 0;
  if (held_bytes() + line.size() > budget(max_request_bytes(max_state_bytes_)))
    line = too_much_pending();
  peer.out = std::move(line);
  peer.ticket.reset();
  peer.count();
  write_some(peer);
}

void checkpoint_server::write_some(connection& peer) {
  while (peer.written < peer.out.size()) {
    auto n
      = ::send(peer.fd.get(), peer.out.data() + peer.written,
               peer.out.size() - peer.written, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n >= 0) {
      peer.written += static_cast<std::size_t>(n);
    } else if (errno == EAGAIN) {
      peer.watch.change(EPOLLOUT);
      return;
    } else if (errno != EINTR) {
      drop(peer);
      return;
    }
  }
  peer.out = {};
  peer.written = 0;
  peer.count();
  proceed(peer);
}

void checkpoint_server::drop(connection& peer) {
  connections_.erase(peer.id);
}

std::size_t checkpoint_server::held_bytes() const noexcept {
  std::size_t result = 0;
  for (auto& [id, peer] : connections_)
    result += peer->held();
  return result;
}

} // namespace leasehold::process
