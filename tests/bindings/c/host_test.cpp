// SPDX-License-Identifier: Apache-2.0
//
// What the library does to the process that loads it. Clients are opened only
// in forked children, so that each case sees the first use of a store in its
// process.
#include "fixture.hpp"
#include "process.hpp"
#include "support/temporary_folder.hpp"

#include <csignal>
#include <iostream>
#include <thread>

using namespace leasehold::test;

namespace {

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr)
    throw std::runtime_error{name
                             + std::string{" is not set; use with_servers"}};
  return value;
}

struct stores {
  temporary_folder folder;
  std::vector<std::string> urls{
    "memory:", "sqlite:" + folder.path() + "/leases.db",
    variable("LEASEHOLD_TEST_ETCD"),
    variable("LEASEHOLD_TEST_MYSQL")
      + "?ssl-ca=" + variable("LEASEHOLD_TEST_MYSQL_CA")};
};

/// A job that holds a lease, and one that waits for it. A failure ends the
/// process.
struct live_jobs {
  explicit live_jobs(const std::string& url) {
    auto options = with(&leasehold_options::schema, "apply");
    auto terms = with(&leasehold_terms::wait, 1);
    auto name = std::to_string(::getpid());
    const leasehold_grant* grant;
    if (leasehold_open(url.c_str(), &options, &client)
        || leasehold_acquire(client, name.c_str(), nullptr, &held, &grant)
        || leasehold_request(client, name.c_str(), &terms, &waiting)
        || leasehold_checkpoint(held, "x", 1)) {
      std::cerr << leasehold_message() << '\n';
      ::_exit(2);
    }
  }

  void end() const {
    leasehold_release(waiting, LEASEHOLD_ABANDONED, nullptr);
    leasehold_release(held, LEASEHOLD_FINISHED, nullptr);
    leasehold_close(client);
  }

  leasehold_client* client = nullptr;
  leasehold_job* held = nullptr;
  leasehold_job* waiting = nullptr;
};

auto signal_settings() {
  std::vector<sighandler_t> handlers;
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action {};

    ::sigaction(number, nullptr, &action);
    handlers.push_back(action.sa_handler);
  }
  return std::pair{handlers, thread_fact("SigBlk")};
}

bool keeps_signal_settings(const std::string& url, sighandler_t on_pipe) {
  std::signal(SIGPIPE, on_pipe);
  auto before = signal_settings();
  live_jobs jobs{url};
  auto meanwhile = signal_settings();
  jobs.end();
  return meanwhile == before && signal_settings() == before;
}

bool threads_block_signals(const std::string& url) {
  // The mask has all signals but KILL, STOP, and the two that the C library
  // reserves.
  constexpr auto all = 0xffff'fffe'7ffb'feffULL;
  live_jobs jobs{url};
  auto masks = facts_of_other_threads("SigBlk");
  return !masks.empty()
         && std::all_of(masks.begin(), masks.end(), [](const std::string& x) {
              return (std::stoull(x, nullptr, 16) & all) == all;
            });
}

[[noreturn]] bool exit_while_busy(const std::string& url) {
  // This handler is registered first and so runs last. It gives the threads
  // time to run into whatever exit has destroyed.
  std::atexit(
    [] { std::this_thread::sleep_for(std::chrono::milliseconds{100}); });
  live_jobs jobs{url};
  std::thread{[job = jobs.held] {
    for (;;)
      leasehold_checkpoint(job, "x", 1);
  }}.detach();
  std::exit(0);
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(host_suite, stores)

BOOST_AUTO_TEST_CASE(no_signal_handler_or_mask_changes) {
  for (auto& url : urls)
    for (sighandler_t on_pipe : {SIG_DFL, +[](int) {}})
      BOOST_TEST(
        status_of_child(std::bind_front(keeps_signal_settings, url, on_pipe))
          == 0,
        url);
}

BOOST_AUTO_TEST_CASE(all_threads_of_the_library_block_signals) {
  for (auto& url : urls)
    BOOST_TEST(
      status_of_child(std::bind_front(threads_block_signals, url)) == 0, url);
}

BOOST_AUTO_TEST_CASE(an_exit_with_live_jobs_is_clean) {
  for (auto& url : urls) {
    BOOST_TEST_INFO(url);
    BOOST_TEST(status_of_child(std::bind_front(exit_while_busy, url)) == 0);
  }
}

BOOST_AUTO_TEST_SUITE_END()
