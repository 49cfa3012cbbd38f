// SPDX-License-Identifier: Apache-2.0
// Tests what it costs to start a command, and that leasehold and the guard
// process of a command work together when their versions differ.
#include "leasehold/process/at_work.hpp"
#include "leasehold/process/guard/start_order.hpp"
#include "leasehold/process/start_pace.hpp"

#include "process_support.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <filesystem>

using namespace leasehold;
using namespace leasehold::process;
using namespace leasehold::process::test;

namespace {

struct launch_world : world {
  ~launch_world() {
    set_guard_program(test_paths::guard);
  }

  void install_guard(const std::string& text) {
    auto path = folder.file("guard");
    ::unlink(path.c_str());
    BOOST_REQUIRE(write_private_file(path, text) == 0);
    ::chmod(path.c_str(), 0700);
    set_guard_program(path);
  }

  static std::string mark() {
    return std::string{protocol_signature{}.text} + '\0';
  }

  static child_spec script(const std::string& text) {
    auto result = spec({});
    result.argv = {"/bin/sh", "-c", text, "sh"};
    return result;
  }
};

long own_page_faults() {
  rusage use{};
  ::getrusage(RUSAGE_THREAD, &use);
  return use.ru_minflt;
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(process_launch_suite, launch_world)

// Starting a command must not fork this process. A fork would show here, since
// the first write to each page after a fork causes a page fault.
BOOST_AUTO_TEST_CASE(a_start_leaves_our_memory_alone) {
  constexpr long pages = 256;
  std::vector<char> memory(pages * 4096);
  auto write_pages = [&] {
    for (std::size_t i = 0; i < memory.size(); i += 4096)
      *static_cast<volatile char*>(&memory[i]) = 1;
  };
  write_pages();
  BOOST_TEST(run_helper({"exit", "3"}).code == 3);
  auto before = own_page_faults();
  write_pages();
  BOOST_TEST(own_page_faults() - before < pages / 2);
}

BOOST_AUTO_TEST_CASE(a_start_copies_few_of_many_descriptors) {
  allow_many_descriptors();
  std::vector<descriptor> many(600);
  for (auto& each : many)
    each.reset(::dup(out.get()));
  auto what = script("echo $(ls /proc/self/fd) are open >&2; "
                     "grep FDSize /proc/$PPID/status; exit 255");
  what.stop_command = {"echo", "stopped"};
  what.capture_limit = 100;
  for (auto round = 0; round < 2; ++round) {
    auto text = *run(what).output;
    BOOST_TEST(output->wait_for("open") == "x | 0 1 2 3 are open");
    BOOST_TEST(text.ends_with("\nstopped\n"));
    if (::syscall(SYS_close_range, ~0U, ~0U, 0) == 0)
      BOOST_TEST(numbers_in(text).at(0) <= 256);
    // Closing the first descriptors leaves a gap at the low end of the table.
    many.erase(many.begin(), many.begin() + 30);
  }
}

BOOST_AUTO_TEST_CASE(starts_pause_only_if_many_are_slow_for_their_window) {
  BOOST_TEST((pause_after_start(12ms, 2s, 100) == 80ms));
  BOOST_TEST((pause_after_start(12ms, 30s, 100) == 0ms));
  BOOST_TEST((pause_after_start(12ms, 2s, 3) == 0ms));
  BOOST_TEST((pause_after_start(1ms, 100ms, 100) == 0ms));
  BOOST_TEST((pause_after_start(1h, 2s, 100) == 250ms));
  BOOST_TEST((pause_after_start(1h, window_time::max(), 100) == 0ms));
}

// An empty command fails during its start, so a slow exit handler makes that
// start slow.
BOOST_AUTO_TEST_CASE(a_slow_start_puts_off_the_next) {
  child_spec empty;
  empty.window = window(10s);
  std::promise<void> queued;
  child_events first;
  first.on_exit = [&](auto&) { queued.get_future().wait(); };
  aut->start(empty, first);
  window_time ended{0};
  child_events slow;
  slow.on_exit = [&](auto&) {
    std::this_thread::sleep_for(50ms);
    ended = internal::system_window_clock().now();
  };
  aut->start(empty, slow);
  std::vector<std::unique_ptr<observed>> rest(10);
  for (auto& each : rest)
    each = start(empty);
  queued.set_value();
  for (auto& each : rest)
    each->result();
  BOOST_TEST((internal::system_window_clock().now() - ended >= 250ms));
}

BOOST_AUTO_TEST_CASE(any_word_reaches_the_command_as_it_is) {
  auto what = script(R"(printf '[%s]' "$@" "$A"; echo)");
  what.argv.insert(what.argv.end(), {"", "-", "1=2", "a:b \xff", ""});
  what.environment = {{"1", "9"}, {"A", "=="}};
  BOOST_TEST(run(what).code == 0);
  BOOST_TEST(output->wait_for("[") == "x | [][-][1=2][a:b \xff][][==]");
}

BOOST_AUTO_TEST_CASE(only_the_kernel_limits_the_length_of_a_word) {
  auto what = script("exit 3");
  what.argv.emplace_back(32 * ::getpagesize() - 1, 'x');
  BOOST_TEST(run(what).code == 3);
  what.argv.back() += 'x';
  BOOST_TEST(run(what).detail
             == "cannot execute '/bin/sh': Argument list too long");
}

BOOST_AUTO_TEST_CASE(a_guard_that_is_old_broken_or_gone_stops_no_start) {
  for (auto& text : {std::string{"#!/bin/sh\nexit 64\n"}, mark()}) {
    install_guard(text);
    BOOST_TEST(run_helper({"exit", "3"}).code == 3);
  }
  std::filesystem::remove(folder.file("guard"));
  BOOST_TEST(run_helper({"exit", "3"}).code == 3);
}

BOOST_AUTO_TEST_CASE(a_guard_that_ends_before_the_start_is_named) {
  install_guard("#!/bin/false\n" + mark());
  auto result = run_helper({"exit", "0"});
  BOOST_TEST(shell_exit_code(result) == 126);
  BOOST_TEST(result.detail.starts_with("not started: its guard has ended"));
}

BOOST_AUTO_TEST_CASE(a_guard_is_at_work_only_if_it_has_a_stop_command) {
  auto what = spec({"polite"});
  what.environment = {{"LEASEHOLD_WORK_ID", folder.path()},
                      {"LEASEHOLD_HOLDER_ID", "h"},
                      {"LEASEHOLD_TOKEN", "1"},
                      {"LEASEHOLD_PRIOR_EXIT", "none"}};
  for (auto processes : {1U, 2U}) {
    auto child = start(what);
    output->wait_for("ready");
    BOOST_TEST(find_at_work(folder.path(), "h", 1).size() == processes);
    aut->kill(child->id);
    child->result();
    what.stop_command = {"true"};
  }
}

BOOST_AUTO_TEST_SUITE_END()
