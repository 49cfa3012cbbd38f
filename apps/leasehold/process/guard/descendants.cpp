// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/guard/descendants.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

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
    char digits[12];
    auto at = sizeof(digits) - 1;
    digits[at] = '\0';
    do
      digits[--at] = static_cast<char>('0' + number % 10);
    while ((number /= 10) > 0);
    return add(digits + at);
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

/// Reads a number and moves behind it.
int take_number(const char*& at) noexcept {
  auto result = 0;
  while (is_digit(*at))
    result = 10 * result + (*at++ - '0');
  return result;
}

int open_to_read(const char* path, int flags = 0) noexcept {
  return ::open(path, O_RDONLY | O_CLOEXEC | flags);
}

/// Calls `visit` with each name in the folder that is a number, until it
/// returns false. Returns whether the folder could be read.
template <class Visit>
bool for_each_number(const char* folder, Visit visit) noexcept {
  auto fd = open_to_read(folder, O_DIRECTORY);
  if (fd < 0)
    return false;
  alignas(dirent64) char buffer[2048];
  auto goes_on = true;
  while (goes_on) {
    auto n = ::syscall(SYS_getdents64, fd, buffer, sizeof(buffer));
    if (n <= 0)
      break;
    for (long at = 0; goes_on && at < n;) {
      auto* entry = reinterpret_cast<dirent64*>(buffer + at);
      at += entry->d_reclen;
      const char* name = entry->d_name;
      if (is_digit(*name))
        goes_on = visit(take_number(name), fd);
    }
  }
  ::close(fd);
  return true;
}

struct pid_list {
  pid_t* into;
  std::size_t room;
  std::size_t size = 0;

  bool add(pid_t pid) noexcept {
    if (size < room)
      into[size++] = pid;
    return size < room;
  }
};

/// Children of one thread; false where the kernel does not tell.
bool add_children(pid_t parent, pid_t thread, pid_list& all) noexcept {
  short_path path;
  path.add("/proc/").add(parent).add("/task/").add(thread).add("/children");
  auto fd = open_to_read(path.get());
  if (fd < 0)
    return false;
  char text[1024];
  auto pid = 0;
  for (long n; (n = ::read(fd, text, sizeof(text))) > 0;)
    for (long i = 0; i < n; ++i)
      if (is_digit(text[i]))
        pid = 10 * pid + (text[i] - '0');
      else if (pid != 0) {
        all.add(pid);
        pid = 0;
      }
  ::close(fd);
  return true;
}

/// The fourth field of /proc/PID/stat; the second may contain anything.
pid_t read_parent(pid_t pid) noexcept {
  short_path path;
  auto fd = open_to_read(path.add("/proc/").add(pid).add("/stat").get());
  char text[256];
  auto n = fd < 0 ? 0 : ::read(fd, text, sizeof(text) - 1);
  ::close(fd);
  if (n <= 0)
    return 0;
  text[n] = '\0';
  const char* at = text + n;
  while (at > text && *at != ')')
    --at;
  // `) S PARENT`
  if (text + n - at < 4)
    return 0;
  at += 4;
  return take_number(at);
}

} // namespace

bool has_proc() noexcept {
  char text[16];
  auto n = ::readlink("/proc/self", text, sizeof(text) - 1);
  text[n < 0 ? 0 : n] = '\0';
  const char* at = text;
  return take_number(at) == ::getpid();
}

std::size_t list_children(pid_t parent, pid_t* into,
                          std::size_t room) noexcept {
  // Of another PID namespace the numbers would mean others.
  if (!has_proc())
    return 0;
  pid_list all{into, room};
  short_path tasks;
  auto told = false;
  for_each_number(tasks.add("/proc/").add(parent).add("/task").get(),
                  [&](pid_t thread, int) {
                    told = add_children(parent, thread, all);
                    return told;
                  });
  // Kernels without CONFIG_PROC_CHILDREN.
  if (!told && ::access("/proc/thread-self/children", F_OK) != 0)
    for_each_number("/proc", [&](pid_t pid, int) {
      return read_parent(pid) != parent || all.add(pid);
    });
  return all.size;
}

void read_name(pid_t pid, char (&into)[16]) noexcept {
  short_path path;
  auto fd = open_to_read(path.add("/proc/").add(pid).add("/comm").get());
  auto n = fd < 0 ? 0 : ::read(fd, into, sizeof(into) - 1);
  ::close(fd);
  n = n < 0 ? 0 : n;
  // The longest names leave no room for the line end.
  into[n > 0 && into[n - 1] == '\n' ? n - 1 : n] = '\0';
}

void close_from(int first) noexcept {
  if (::syscall(SYS_close_range, first, ~0U, 0) == 0)
    return;
  // Kernels before 5.9, and containers that forbid it.
  for_each_number("/proc/self/fd", [first](int fd, int own) {
    if (fd >= first && fd != own)
      ::close(fd);
    return true;
  });
}

} // namespace leasehold::process
