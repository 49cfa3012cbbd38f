// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/guard/descendants.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <charconv>
#include <cstring>

namespace leasehold::process {

namespace {

/// A path that is put together without the heap.
class short_path {
public:
  short_path& add(const char* text) noexcept {
    while (*text != '\0' && size_ + 1 < sizeof(text_))
      text_[size_++] = *text++;
    text_[size_] = '\0';
    return *this;
  }

  short_path& add(pid_t number) noexcept {
    char digits[12] = {};
    std::to_chars(digits, digits + sizeof(digits) - 1, number);
    return add(digits);
  }

  const char* get() const noexcept {
    return text_;
  }

private:
  char text_[64] = "";
  std::size_t size_ = 0;
};

bool is_digit(char c) noexcept {
  return c >= '0' && c <= '9';
}

/// Parses a number, and advances `at` past it.
int take_number(const char*& at) noexcept {
  auto result = 0;
  while (is_digit(*at))
    result = 10 * result + (*at++ - '0');
  return result;
}

int open_to_read(const char* path, int flags = 0) noexcept {
  return ::open(path, O_RDONLY | O_CLOEXEC | flags);
}

/// Calls `visit` for each entry of the folder whose name is a number, with that
/// number and the descriptor of the open folder.
template <class Visit>
void for_each_number(const char* folder, Visit visit) noexcept {
  auto fd = open_to_read(folder, O_DIRECTORY);
  if (fd < 0)
    return;
  alignas(dirent64) char buffer[2048];
  for (long n; (n = ::syscall(SYS_getdents64, fd, buffer, sizeof(buffer))) > 0;)
    for (long at = 0; at < n;) {
      auto* entry = reinterpret_cast<dirent64*>(buffer + at);
      at += entry->d_reclen;
      const char* name = entry->d_name;
      if (is_digit(*name))
        visit(take_number(name), fd);
    }
  ::close(fd);
}

} // namespace

bool read_proc(pid_t pid, const char* name, char* into,
               std::size_t room) noexcept {
  short_path path;
  auto fd = open_to_read(path.add("/proc/").add(pid).add("/").add(name).get());
  auto n = fd < 0 ? 0 : ::read(fd, into, room - 1);
  ::close(fd);
  auto size = n < 0 ? 0 : static_cast<std::size_t>(n);
  into[size] = '\0';
  return size + 1 < room;
}

// The parent is the fourth field of /proc/PID/stat. The second is the name,
// which may contain spaces and parentheses.
pid_t read_parent(pid_t pid) noexcept {
  char text[256];
  read_proc(pid, "stat", text, sizeof(text));
  // The text after the name has the form `) STATE PARENT`.
  const char* at = std::strrchr(text, ')');
  if (at == nullptr || std::strlen(at) < 4)
    return 0;
  at += 4;
  return take_number(at);
}

bool has_proc() noexcept {
  char text[16] = {};
  const char* at = text;
  return ::readlink("/proc/self", text, sizeof(text) - 1) > 0
         && take_number(at) == ::getpid();
}

pid_list::~pid_list() {
  unmap();
}

void pid_list::unmap() noexcept {
  if (data_ != first_)
    ::munmap(data_, room_ * sizeof(pid_t));
}

void pid_list::add(pid_t pid) noexcept {
  if (size_ == room_) {
    auto* more
      = ::mmap(nullptr, 4 * room_ * sizeof(pid_t), PROT_READ | PROT_WRITE,
               MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (more == MAP_FAILED) {
      is_complete_ = false;
      return;
    }
    std::memcpy(more, data_, size_ * sizeof(pid_t));
    unmap();
    data_ = static_cast<pid_t*>(more);
    room_ *= 4;
  }
  data_[size_++] = pid;
}

bool pid_list::add_listed(const char* path) noexcept {
  return add_listed(open_to_read(path));
}

bool pid_list::add_listed(int fd) noexcept {
  if (fd < 0)
    return false;
  char text[1024];
  auto pid = 0;
  for (long n; (n = ::read(fd, text, sizeof(text))) > 0;)
    for (long i = 0; i < n; ++i)
      if (is_digit(text[i]))
        pid = 10 * pid + (text[i] - '0');
      else if (pid != 0) {
        add(pid);
        pid = 0;
      }
  ::close(fd);
  return true;
}

void pid_list::add_children(pid_t parent) noexcept {
  // If /proc belongs to another PID namespace, its IDs would name the wrong
  // processes.
  if (!has_proc())
    return;
  short_path tasks;
  auto is_listed = false;
  for_each_number(tasks.add("/proc/").add(parent).add("/task").get(),
                  [&](pid_t thread, int) {
                    auto path = tasks;
                    path.add("/").add(thread).add("/children");
                    is_listed = add_listed(path.get()) || is_listed;
                  });
  // Kernels without CONFIG_PROC_CHILDREN do not list children, so check the
  // parent of every process.
  if (!is_listed && ::access("/proc/thread-self/children", F_OK) != 0)
    for_each_number("/proc", [&](pid_t pid, int) {
      if (read_parent(pid) == parent)
        add(pid);
    });
}

void pid_list::add_all() noexcept {
  if (has_proc())
    for_each_number("/proc", [this](pid_t pid, int) { add(pid); });
}

void read_name(pid_t pid, char (&into)[16]) noexcept {
  read_proc(pid, "comm", into, sizeof(into));
  // Remove the final newline. It is missing if the name fills the buffer.
  if (auto n = std::strlen(into); n > 0 && into[n - 1] == '\n')
    into[n - 1] = '\0';
}

void close_from(int first) noexcept {
  if (::syscall(SYS_close_range, first, ~0U, 0) == 0)
    return;
  // Fall back to /proc on kernels before 5.9, and in containers that forbid
  // close_range.
  for_each_number("/proc/self/fd", [first](int fd, int own) {
    if (fd >= first && fd != own)
      ::close(fd);
  });
}

bool close_on_exec_from(int first) noexcept {
  if (::syscall(SYS_close_range, first, ~0U, CLOSE_RANGE_CLOEXEC) == 0)
    return true;
  // Fall back to /proc on kernels before 5.11, and in containers that forbid
  // close_range.
  auto is_listed = false;
  for_each_number("/proc/self/fd", [first, &is_listed](int fd, int) {
    is_listed = true;
    if (fd >= first)
      ::fcntl(fd, F_SETFD, FD_CLOEXEC);
  });
  return is_listed;
}

} // namespace leasehold::process
