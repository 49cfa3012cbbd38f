// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/identity.hpp"
#include "leasehold/process/output/output_tail.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>

namespace leasehold::process {

/// Copies the output of commands from pipes to their log files. A command that
/// held the file itself could not be switched to a new one after log rotation.
///
/// Runs in its own thread, so that a slow disk cannot delay the supervisor.
/// Each command costs two descriptors and no buffer: when the disk falls
/// behind, the pipe fills up and the command waits. Thread-safe.
class file_relay {
public:
  /// The output of one command. After `add`, only the relay touches it.
  struct stream {
    /// The path by which the file is reopened; empty if it never is.
    std::string path;
    /// The user with whose permissions the file is opened; absent for our own.
    std::optional<identity> user;
    descriptor file;
    descriptor pipe;
    event_loop::watch watch;
    /// The errno of the last write, or 0, so that a full disk is reported only
    /// once.
    int error = 0;
    /// Keeps the end of the output, for the history of a failed run. May be
    /// null.
    output_tail_ptr tail;
  };

  using stream_ptr = std::shared_ptr<stream>;

  /// @param on_error Called with a message in the relay's thread; may be null.
  /// @throws std::system_error when there is no thread or descriptor left.
  explicit file_relay(std::function<void(const std::string&)> on_error);

  ~file_relay();

  /// Copies until the last writer closes the pipe. That may be a detached
  /// process, long after the command has ended.
  void add(stream_ptr x);

  /// Calls `done` in the relay's thread once the output so far is in the file.
  void flush(stream_ptr x, std::function<void()> done);

  /// Reopens all files by name; keeps the old file where that fails.
  void reopen();

private:
  /// Copies one block from the pipe to the file. Returns whether there may be
  /// more to read.
  bool copy_block(const stream_ptr& x);
  void close(const stream_ptr& x);
  void report(const stream& x, int code, const char* consequence) const;

  std::function<void(const std::string&)> on_error_;
  event_loop loop_;
  std::set<stream_ptr> streams_;
  std::thread thread_;
};

/// Whether `file` is a regular file. Nobody rotates a FIFO or a device, and
/// writing to one could block the relay indefinitely.
bool is_rotatable(const descriptor& file);

} // namespace leasehold::process
