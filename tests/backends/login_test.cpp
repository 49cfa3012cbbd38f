// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/login.hpp"
#include "leasehold/session/password.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <future>
#include <latch>
#include <stdexcept>

using namespace std::literals;

namespace {

using leasehold::internal::credentials;
using leasehold::internal::password_in;

struct login_fixture : leasehold::window_clock {
  leasehold::window_time now() const noexcept override {
    return time;
  }

  credentials read() {
    ++reads;
    on_read();
    return {.password = password_in("the file", file)};
  }

  /// Logs in, and returns the server's error message; empty on success.
  std::string log_in() {
    return login.log_in(
      [&](const credentials& who) {
        return who == server ? "" : "refused " + who.password;
      },
      [](std::string& got) { return got.empty() ? nullptr : &got; });
  }

  leasehold::window_time time{0};
  std::string file = "pw-1";
  credentials server{"me", "pw-1"};
  std::atomic<int> reads{0};
  std::function<void()> on_read = [] {};
  leasehold::internal::login_source login{
    {"me", ""}, [this] { return read(); }, *this};
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(login_suite, login_fixture)

BOOST_AUTO_TEST_CASE(many_refused_sessions_cause_one_read) {
  BOOST_TEST(log_in() == "");
  file = server.password = "pw-2";
  std::vector<std::future<std::string>> sessions(8);
  for (auto& each : sessions)
    each = std::async(std::launch::async, [&] { return log_in(); });
  for (auto& each : sessions)
    BOOST_TEST(each.get() == "");
  BOOST_TEST(reads == 2);
}

BOOST_AUTO_TEST_CASE(ever_new_tokens_that_are_refused_are_read_at_intervals) {
  on_read = [&] { file += "x"; };
  for (; time < 60s; time += 10ms)
    log_in();
  BOOST_TEST(reads > 30);
  BOOST_TEST(reads < 40);
}

BOOST_AUTO_TEST_CASE(a_refusal_after_a_login_is_an_outage_for_a_while) {
  log_in();
  server.password = "pw-2";
  BOOST_CHECK_THROW(log_in(), std::runtime_error);
  time += leasehold::internal::longest_rotation;
  BOOST_TEST(log_in() == "refused ***");
  file = "pw-2";
  login.forget();
  BOOST_TEST(log_in() == "");
  server.password = "pw-3";
  BOOST_CHECK_THROW(log_in(), std::runtime_error);
}

BOOST_AUTO_TEST_CASE(a_failed_read_keeps_the_old_password_and_is_reported) {
  login.current();
  file.clear();
  login.forget();
  BOOST_TEST((login.current() == server));
  server.password = "pw-2";
  BOOST_TEST(log_in().starts_with("refused ***; the file is empty"));
}

BOOST_AUTO_TEST_CASE(a_read_that_hangs_holds_up_no_other_session) {
  log_in();
  std::latch begun{1};
  std::latch may_end{1};
  on_read = [&] {
    begun.count_down();
    may_end.wait();
  };
  login.forget();
  auto slow = std::async(std::launch::async, [&] { return log_in(); });
  begun.wait();
  login.forget();
  BOOST_TEST(log_in() == "");
  may_end.count_down();
  slow.wait();
}

BOOST_AUTO_TEST_CASE(a_password_loses_its_line_ends_and_nothing_else) {
  for (const auto& text : {"pw"s, "pw\n"s, "\npw\r\n \r\n"s, "\ufeffpw\r"s})
    BOOST_TEST(password_in("it", text) == "pw");
  BOOST_TEST(password_in("it", "# 'a%20' \n") == "# 'a%20' ");
  for (const auto& text :
       {" \n"s, "a\nb"s, "abc\0d"s, "\xff\xfep\0w\0"s, "p\xe4"s})
    BOOST_CHECK_THROW(password_in("it", text), std::runtime_error);
  file = "pw-1 \r\n";
  BOOST_TEST(log_in().ends_with("count as a part of it"));
}

BOOST_AUTO_TEST_SUITE_END()
