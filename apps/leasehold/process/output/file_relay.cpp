// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/output/file_relay.hpp"

#include "leasehold/process/file_id.hpp"
#include "leasehold/process/output/user_file.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/threads.hpp"

#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

namespace leasehold::process {

bool is_rotatable(const descriptor& file) {
  return S_ISREG(status_of(file.get()).st_mode);
}

file_relay::file_relay(std::function<void(const std::string&)> on_error)
  : on_error_(std::move(on_error)) {
  thread_ = internal::start_thread([this] { loop_.run(); });
}

file_relay::~file_relay() {
  loop_.inbox()->post([this] { loop_.stop(); });
  thread_.join();
  for (auto& x : streams_)
    x->watch.reset();
}

void file_relay::add(stream_ptr x) {
  loop_.inbox()->post([this, x = std::move(x)] {
    streams_.insert(x);
    set_nonblocking(x->pipe);
    x->watch
      = loop_.add(x->pipe.get(), EPOLLIN, [this, x](auto) { copy_block(x); });
    if (!x->watch) {
      report(*x, errno, "the command cannot write to it");
      close(x);
    }
  });
}

void file_relay::flush(stream_ptr x, std::function<void()> done) {
  loop_.inbox()->post([this, x = std::move(x), done = std::move(done)] {
    // Copy at most 1 MiB, the usual limit for the size of a pipe, because a
    // detached process may never stop writing.
    auto blocks = 16;
    while (blocks > 0 && x->pipe && copy_block(x))
      --blocks;
    done();
  });
}

void file_relay::reopen() {
  loop_.inbox()->post([this] {
    for (auto& x : streams_) {
      if (x->path.empty())
        continue;
      auto file = open_to_append(x->path, x->user);
      if (file && is_rotatable(file))
        x->file = std::move(file);
      else
        report(*x, file ? EINVAL : errno, "still writing to the old file");
    }
  });
}

bool file_relay::copy_block(const stream_ptr& x) {
  // One read empties a pipe of default size, so lines stay whole even when
  // several commands share a file.
  std::array<char, 65536> block;
  auto n = ::read(x->pipe.get(), block.data(), block.size());
  if (n == 0)
    close(x);
  if (n <= 0)
    return false;
  if (x->tail)
    x->tail->add({block.data(), static_cast<std::size_t>(n)});
  auto code
    = write_all(x->file.get(), {block.data(), static_cast<std::size_t>(n)});
  if (std::exchange(x->error, code) != code && code != 0)
    report(*x, code, "dropping output until it can be written again");
  return true;
}

void file_relay::close(const stream_ptr& x) {
  x->watch.reset();
  x->pipe.reset();
  x->file.reset();
  streams_.erase(x);
}

void file_relay::report(const stream& x, int code,
                        const char* consequence) const {
  if (on_error_)
    on_error_(formatted("output file '{}': {}; {}", x.path, std::strerror(code),
                        consequence));
}

} // namespace leasehold::process
