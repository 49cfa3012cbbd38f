// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/light_start.hpp"

#include "leasehold/process/descriptor.hpp"

#include <fcntl.h>
#include <linux/close_range.h>
#include <sched.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>

// The C library's `clone` under a name that sanitizers do not intercept. They
// treat each `clone` as a fork, and would keep track of a stack frame that an
// exec has abandoned.
extern "C" int unwatched_clone(int (*)(void*), void*, int, void*,
                               ...) asm("__clone");

#ifdef __clang__
#  define LEASEHOLD_UNWATCHED clang::disable_sanitizer_instrumentation
#else
#  define LEASEHOLD_UNWATCHED gnu::no_sanitize_thread
#endif

namespace leasehold::process {

namespace {

// A table of up to this many descriptors is simply copied. That is fast, and it
// works under Valgrind, which cannot share a table.
constexpr int large_table = 128;

/// Reserved low descriptor numbers, to which the descriptors of one start are
/// copied.
struct {
  std::mutex mutex;
  /// The descriptor that occupies these numbers between starts.
  int filler = -1;
  std::array<int, 6> numbers{};
  std::size_t count = 0;
  bool are_in_use = false;
} low_slots;

struct exec_call {
  const char* path;
  const char* argv[2];
  char* const* environment;
  const std::vector<int>& passed;
  /// The first descriptor that the new process does not copy; 0 if `clone` has
  /// already copied the whole table.
  int table_end = 0;
  bool has_failed = false;
};

/// Runs in the new process, while the thread that has made it waits.
[[LEASEHOLD_UNWATCHED, gnu::no_sanitize_address]] int
make_exec_call(void* argument) {
  auto& x = *static_cast<exec_call*>(argument);
  if (x.table_end == 0
      || ::syscall(SYS_close_range, x.table_end, ~0U, CLOSE_RANGE_UNSHARE)
           == 0) {
    for (auto fd : x.passed)
      ::syscall(SYS_fcntl, fd, F_SETFD, 0);
    ::syscall(SYS_execve, x.path, x.argv, x.environment);
  }
  x.has_failed = true;
  return 127;
}

} // namespace

void light_start::prepare_for(std::size_t descriptors) noexcept {
  if (descriptors <= large_table || low_slots.filler >= 0
      || ::syscall(SYS_close_range, ~0U, ~0U, 0) != 0)
    return;
  low_slots.filler
    = above_stdio(descriptor{::open("/", O_PATH | O_CLOEXEC)}).release();
  for (auto& number : low_slots.numbers) {
    number = ::fcntl(low_slots.filler, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (number < 0)
      return;
    ++low_slots.count;
  }
}

light_start::light_start() : turn_(low_slots.mutex) {
  // nop
}

light_start::~light_start() {
  for (std::size_t i = 0; i < used_slots_; ++i)
    ::dup3(low_slots.filler, low_slots.numbers[i], O_CLOEXEC);
}

int light_start::pass(int fd) {
  if (fd >= large_table && used_slots_ < low_slots.count
      && ::dup3(fd, low_slots.numbers[used_slots_], O_CLOEXEC) >= 0) {
    fd = low_slots.numbers[used_slots_++];
    // From now on, each start copies only the low end of the descriptor table.
    // The flag is never reset, because a later `fd` may have a low number
    // although the table is still large.
    low_slots.are_in_use = true;
  }
  pass_in_place(fd);
  return fd;
}

void light_start::pass_in_place(int fd) {
  if (fd > STDERR_FILENO)
    passed_.push_back(fd);
}

pid_t light_start::run(const char* path, const char* name,
                       char* const* environment) const {
  exec_call call{path, {name, nullptr}, environment, passed_};
  auto flags = CLONE_VM | CLONE_VFORK | SIGCHLD;
  if (low_slots.are_in_use && !passed_.empty()) {
    flags |= CLONE_FILES;
    call.table_end = *std::max_element(passed_.begin(), passed_.end()) + 1;
  }
  // The stack of the new process. It needs room for the dynamic linker, which
  // saves all registers there when it resolves a function.
  alignas(16) std::array<char, 32768> stack;
  auto pid = unwatched_clone(make_exec_call, stack.data() + stack.size(), flags,
                             &call);
  if (!call.has_failed)
    return pid;
  ::waitpid(pid, nullptr, 0);
  return -1;
}

} // namespace leasehold::process
