// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/checkpoint/checkpoint_protocol.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/process/task_thread.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace leasehold::process {

/// Connections beyond this are refused with an error line.
inline constexpr std::size_t max_connections = 64;

/// A listening socket, with permissions 0600, that is gone from the file
/// system with the object.
class socket_file {
public:
  /// Recreates a removed socket and the other files of its child. Returns an
  /// empty socket if the old one is still there, or on failure.
  using renewal = std::function<socket_file(bool is_there)>;

  socket_file() noexcept = default;
  socket_file(socket_file&& other) noexcept = default;
  socket_file& operator=(socket_file&& other) noexcept;
  ~socket_file();

  /// The file appears at `path` only when the socket listens, and `prepare` has
  /// succeeded with the file's provisional path. Any thread. Empty with errno
  /// set on failure.
  static socket_file
  listen(std::string path,
         const std::function<bool(const std::string&)>& prepare);

  /// Sets the function that `renewed` calls.
  void renew_by(renewal how) {
    renew_ = std::move(how);
  }

  /// The replacement for this socket; empty if it needs none.
  socket_file renewed() const;

  int fd() const noexcept {
    return fd_.get();
  }

  explicit operator bool() const noexcept {
    return static_cast<bool>(fd_);
  }

private:
  bool is_there() const noexcept;

  descriptor fd_;
  std::string path_;
  file_id id_;
  renewal renew_;
};

/// Serves one child's socket. A connection is not read while it has a request
/// in progress or an unread reply, which bounds the memory for each child.
/// Belongs to the loop's thread. Shared, because replies may outlive it.
class checkpoint_server
  : public std::enable_shared_from_this<checkpoint_server> {
public:
  /// Called at most once, from any thread; later calls are ignored. If all
  /// copies go away uncalled, the child is told `unknown_outcome`.
  using answer_function = std::function<void(child_reply)>;

  /// Called in the loop's thread.
  using request_function = std::function<void(child_request, answer_function)>;

  /// @param on_too_large Called when a state is refused for its size; the child
  ///                     has its answer.
  checkpoint_server(event_loop& loop, task_thread& codec, socket_file socket,
                    std::size_t max_state_bytes, request_function on_request,
                    std::function<void()> on_too_large);

  ~checkpoint_server();

private:
  struct connection;
  class reply_slot;

  void listen();
  void schedule_check();
  void check();
  void refuse_stalled();
  /// Returns whether a connection was waiting.
  bool accept_next();
  void on_event(std::uint64_t id, std::uint32_t events);
  void read_some(connection& peer);
  void refuse(connection& peer, std::string line);
  void take_line(connection& peer);
  void reply_refusal(std::uint64_t id, std::string line);
  void on_parsed(std::uint64_t id, parsed_request parsed);
  void reply(std::uint64_t id, std::string line);
  void write_some(connection& peer);
  void proceed(connection& peer);
  void drop(connection& peer);
  std::size_t held_bytes() const noexcept;

  event_loop& loop_;
  task_thread& codec_;
  socket_file socket_;
  std::size_t max_state_bytes_;
  request_function on_request_;
  std::function<void()> on_too_large_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, std::unique_ptr<connection>> connections_;
  event_loop::watch watch_;
  event_loop::timer retry_;
  event_loop::timer check_;
};

} // namespace leasehold::process
