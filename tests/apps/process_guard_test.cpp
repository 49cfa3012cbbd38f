// SPDX-License-Identifier: Apache-2.0
#include "process_support.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>

using namespace leasehold;
using namespace leasehold::process;
using namespace leasehold::process::test;

namespace {

/// A process that owns a supervisor, with a child that has scattered others
/// over groups and sessions, all of them stubborn.
struct owner {
  explicit owner(std::vector<std::string> arguments = {}) {
    arguments.insert(arguments.begin(), {test_paths::process_helper, "owner"});
    std::vector<char*> words;
    for (auto& word : arguments)
      words.push_back(word.data());
    words.push_back(nullptr);
    auto ends = make_pipe();
    pid = ::fork();
    if (pid == 0) {
      ::dup2(ends->write.get(), STDOUT_FILENO);
      ::execv(test_paths::process_helper, words.data());
      ::_exit(127);
    }
    ends->write.reset();
    output = std::make_unique<line_reader>(std::move(ends->read));
    all = numbers_in(output->wait_for("ready"));
    guard = parent_of(all.front());
  }

  ~owner() {
    if (pid > 0)
      end(SIGKILL);
  }

  void end(int number) {
    ::kill(pid, number);
    ::waitpid(pid, nullptr, 0);
    pid = -1;
  }

  pid_t pid = -1;
  pid_t guard = -1;
  std::vector<pid_t> all;
  std::unique_ptr<line_reader> output;
};

std::string name_of(pid_t pid) {
  std::ifstream in{"/proc/" + std::to_string(pid) + "/comm"};
  std::string result;
  std::getline(in, result);
  return result;
}

/// Both kinds of guard: the small program, and a fork of ours.
struct guards {
  explicit guards(const char* program) {
    set_guard_program(program);
  }

  ~guards() {
    set_guard_program(test_paths::guard);
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(process_guard_suite)

BOOST_AUTO_TEST_CASE(a_killed_owner_takes_everything_along) {
  owner x;
  BOOST_TEST(x.all.size() == 5u);
  x.end(SIGKILL);
  BOOST_TEST(eventually([&] { return none_alive(x.all); }));
  BOOST_TEST(eventually([&] { return !is_alive(x.guard); }));
}

BOOST_AUTO_TEST_CASE(the_guard_is_out_of_reach_of_the_terminal) {
  owner x;
  BOOST_TEST(name_of(x.guard) == "lease-guard");
  BOOST_TEST(::getpgid(x.guard) == x.guard);
  for (auto number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT})
    ::kill(x.guard, number);
  x.end(SIGTERM);
  BOOST_TEST(eventually([&] { return none_alive(x.all); }));
}

BOOST_AUTO_TEST_CASE(a_frozen_owner_does_not_prolong_the_window) {
  owner x{{"6000"}};
  ::kill(x.pid, SIGSTOP);
  BOOST_TEST(!none_alive(x.all));
  BOOST_TEST(eventually([&] { return none_alive(x.all); }));
}

BOOST_AUTO_TEST_CASE(a_killed_owner_leaves_work_elsewhere_to_the_stop_command) {
  runtime_folder folder;
  auto file = folder.file("stopped");
  owner x{{"3600000", "touch", file}};
  x.end(SIGKILL);
  BOOST_TEST(eventually([&] { return ::access(file.c_str(), F_OK) == 0; }));
  BOOST_TEST(none_alive(x.all));
  BOOST_TEST(eventually([&] { return !is_alive(x.guard); }));
}

// As if we were stopped right after the start.
BOOST_AUTO_TEST_CASE(a_child_that_nobody_looks_after_has_its_limit) {
  for (auto* program : {test_paths::guard, ""}) {
    guards kind{program};
    launch_plan plan;
    plan.arguments = {test_paths::process_helper, "stubborn", "0"};
    plan.programs = {test_paths::process_helper};
    auto ends = make_pipe();
    plan.input = STDIN_FILENO;
    plan.output = plan.error = ends->write.get();
    auto child = launch(plan, internal::system_window_clock().now() + 300ms);
    BOOST_TEST_REQUIRE(child.error == 0);
    int status = 0;
    BOOST_TEST(::waitpid(child.guard, &status, 0) == child.guard);
    BOOST_TEST(status == 0);
  }
}

BOOST_AUTO_TEST_CASE(a_fork_does_all_that_the_small_program_does) {
  guards kind{""};
  world x;
  auto child = x.start(world::spec({"scatter"}));
  auto all = numbers_in(x.output->wait_for("ready"));
  BOOST_TEST(name_of(parent_of(all.front())) == "lease-guard");
  x.aut->kill(child->id);
  BOOST_TEST(child->result().killed);
  BOOST_TEST(none_alive(all));
}

BOOST_AUTO_TEST_CASE(a_killed_guard_costs_its_own_child_only) {
  std::promise<std::string> lost;
  supervisor_options options;
  options.on_guard_lost
    = [&](const std::string& label) { lost.set_value(label); };
  world x{true, options};
  auto what = world::spec({"scatter"});
  what.label = "unlucky";
  auto unlucky = x.start(what);
  auto all = numbers_in(x.output->wait_for("ready"));
  auto other = x.start(world::spec({"polite"}));
  x.output->wait_for("ready");
  ::kill(parent_of(all.front()), SIGKILL);
  BOOST_TEST(unlucky->result().is_uncertain);
  BOOST_TEST(none_alive(all));
  BOOST_TEST(lost.get_future().get() == "unlucky");
  x.aut->stop(other->id);
  BOOST_TEST(other->result().code == 7);
}

BOOST_AUTO_TEST_CASE(a_guard_that_was_stopped_goes_on_when_it_is_needed) {
  world x;
  auto child = x.start(world::spec({"scatter"}));
  auto all = numbers_in(x.output->wait_for("ready"));
  ::kill(parent_of(all.front()), SIGSTOP);
  x.aut->kill(child->id);
  BOOST_TEST(child->result().killed);
  BOOST_TEST(none_alive(all));
}

// To a command its parent is leasehold.
BOOST_AUTO_TEST_CASE(a_signal_for_the_parent_reaches_the_owner) {
  sigset_t one;
  ::sigemptyset(&one);
  ::sigaddset(&one, SIGUSR1);
  ::pthread_sigmask(SIG_BLOCK, &one, nullptr);
  world x;
  auto child = x.start(world::spec({"signal-parent", std::to_string(SIGUSR1)}));
  timespec limit{30, 0};
  BOOST_TEST(::sigtimedwait(&one, nullptr, &limit) == SIGUSR1);
  x.aut->kill(child->id);
  child->result();
  ::pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
}

BOOST_AUTO_TEST_CASE(what_was_left_behind_and_killed_is_named) {
  std::promise<std::vector<std::string>> told;
  supervisor_options options;
  options.on_left_over
    = [&](const std::string&, const std::vector<std::string>& names) {
        told.set_value(names);
      };
  world x{true, options};
  auto what = world::spec({"scatter", "0"});
  what.grace = 10ms;
  auto child = x.start(what);
  auto all = numbers_in(x.output->wait_for("ready"));
  BOOST_TEST(child->result().code == 0);
  auto names = told.get_future().get();
  BOOST_TEST(names.size() == 4u);
  for (auto& name : names)
    BOOST_TEST(name.starts_with("leasehold_proce ("));
}

BOOST_AUTO_TEST_CASE(what_was_detached_stays) {
  world x;
  auto what = world::spec({"detach"});
  what.grace = 10ms;
  auto child = x.start(what);
  auto service = numbers_in(x.output->wait_for("ready"));
  BOOST_TEST(child->result().code == 0);
  x.end();
  BOOST_TEST(service.size() == 2u);
  for (auto pid : service) {
    BOOST_TEST(is_alive(pid));
    ::kill(pid, SIGKILL);
  }
  // Their parent is our child now.
  while (::waitpid(-1, nullptr, 0) > 0) {
    // nop
  }
}

BOOST_AUTO_TEST_CASE(the_stop_command_runs_unless_the_child_ended_by_itself) {
  // With the last one ssh says that it has lost its job.
  for (auto code : {0, 3, 255}) {
    world x;
    auto file = x.folder.file("stopped");
    auto what = world::spec({"exit", std::to_string(code)});
    what.stop_command = {"touch", file};
    BOOST_TEST(!x.run(what).is_uncertain);
    BOOST_TEST((::access(file.c_str(), F_OK) == 0) == (code == 255));
  }
}

BOOST_AUTO_TEST_CASE(a_stopped_child_gets_its_stop_command_whatever_it_says) {
  std::string told;
  supervisor_options options;
  options.on_stop_failed
    = [&](const std::string&, const std::string& how) { told = how; };
  world x{true, options};
  auto what = world::spec({"polite"});
  what.stop_command = {"sh", "-c", "exit 9"};
  auto child = x.start(what);
  x.output->wait_for("ready");
  x.aut->stop(child->id);
  auto result = child->result();
  BOOST_TEST(result.code == 7);
  // Nobody knows what is left.
  BOOST_TEST(result.is_uncertain);
  BOOST_TEST(told == "exited with 9");
}

BOOST_AUTO_TEST_SUITE_END()
