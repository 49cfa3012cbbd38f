// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/test/unit_test.hpp>
#include <leasehold.h>
#include <poll.h>
#include <unistd.h>

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::test {

/// Returns a struct such as leasehold_options or leasehold_terms, with only
/// `size` and `field` set.
template <class Struct, class Field, class Value>
Struct with(Field Struct::*field, Value value) {
  Struct result{};
  result.size = sizeof result;
  result.*field = static_cast<Field>(value);
  return result;
}

/// Whether a call has returned `expected`, with `words` in its message.
inline boost::test_tools::assertion_result gives(int code, int expected,
                                                 std::string_view words = "") {
  std::string message = leasehold_message();
  boost::test_tools::assertion_result result{
    code == expected && message.find(words) != std::string::npos};
  result.message() << leasehold_code_name(code) << ": " << message;
  return result;
}

inline auto ok(int code) {
  return gives(code, LEASEHOLD_OK);
}

inline auto invalid(int code, std::string_view words = "") {
  return gives(code, LEASEHOLD_INVALID_ARGUMENT, words);
}

inline bool is_readable(int descriptor, int milliseconds = 0) {
  pollfd entry{descriptor, POLLIN, 0};
  return ::poll(&entry, 1, milliseconds) == 1 && (entry.revents & POLLIN) != 0;
}

inline bool turns_readable(int descriptor) {
  return is_readable(descriptor, 60'000);
}

/// A client on a store in memory, whose `job` holds "work" for an hour.
struct c_fixture {
  c_fixture() {
    auto options = with(&leasehold_options::ttl, 3600);
    options.holder = "me";
    options.contact = "here:80";
    options.store_timeout = 120;
    options.max_state_bytes = 1024;
    BOOST_REQUIRE(ok(leasehold_open("memory:", &options, &client)));
    BOOST_REQUIRE(ok(acquire("work")));
  }

  ~c_fixture() {
    for (auto* x : jobs)
      leasehold_release(x, LEASEHOLD_ABANDONED, nullptr);
    leasehold_close(client);
    for (auto x : descriptors)
      ::close(x);
  }

  /// Acquires a lease, and stores the results in `job` and `grant`.
  int acquire(const char* work_id,
              leasehold_terms terms = with(&leasehold_terms::wait, 0)) {
    auto code = leasehold_acquire(client, work_id, &terms, &job, &grant);
    jobs.push_back(job);
    return code;
  }

  int release(int exit_mode = LEASEHOLD_FINISHED,
              const char* failure = nullptr) {
    return leasehold_release(job, exit_mode, failure);
  }

  int window() {
    return leasehold_window(job, &left, &reason);
  }

  /// Another job, which waits for "work".
  leasehold_job* waiter() {
    auto terms = with(&leasehold_terms::wait, 1);
    terms.poll = 0.01;
    BOOST_REQUIRE(
      ok(leasehold_request(client, "work", &terms, &jobs.emplace_back())));
    return jobs.back();
  }

  int watch(leasehold_job* which, int event) {
    BOOST_REQUIRE(
      ok(leasehold_watch(which, event, &descriptors.emplace_back())));
    return descriptors.back();
  }

  leasehold_client* client = nullptr;
  leasehold_job* job = nullptr;
  std::vector<leasehold_job*> jobs;
  std::vector<int> descriptors;

  // Variables for the output arguments of calls.
  const leasehold_grant* grant = nullptr;
  leasehold_holder holder{};
  double left = 0;
  const char* reason = nullptr;
  const char* state = nullptr;
  size_t size = 0;
};

} // namespace leasehold::test
