// SPDX-License-Identifier: Apache-2.0
#include "fixture.hpp"
#include "support/paths.hpp"

#include <boost/algorithm/string/case_conv.hpp>

#include <climits>
#include <cmath>
#include <fstream>
#include <thread>

using namespace leasehold::test;

namespace {

int try_open(leasehold_options options, const char* url = "memory:") {
  leasehold_client* client;
  auto code = leasehold_open(url, &options, &client);
  BOOST_TEST((client != nullptr) == (code == LEASEHOLD_OK));
  return client != nullptr ? leasehold_close(client) : code;
}

std::vector<std::string> bad_names() {
  return {"\xff\xfe", "cut \xc3", std::string(5000, 'x'),
          std::string(1 << 20, 'x')};
}

bool is_refusal(int code) {
  return code == LEASEHOLD_INVALID_ARGUMENT || code == LEASEHOLD_CONFIG_INVALID;
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(arguments_suite, c_fixture)

BOOST_AUTO_TEST_CASE(the_codes_in_the_header_match_their_names) {
  std::ifstream header{std::string{leasehold::test_paths::sources}
                       + "/apps/c/leasehold.h"};
  int count = 0;
  for (std::string line; std::getline(header, line) && line != "};";) {
    char name[64];
    int code = 0;
    if (std::sscanf(line.c_str(), " LEASEHOLD_%63s = %d", name, &code) == 2
        && code != LEASEHOLD_OK) {
      BOOST_TEST(leasehold_code_name(code)
                 == boost::to_lower_copy(std::string{name}));
      ++count;
    }
  }
  BOOST_TEST(count >= 16);
  for (int code : {INT_MIN, -1, 255, 257, INT_MAX})
    BOOST_TEST(leasehold_code_name(code) == "unknown");
}

BOOST_AUTO_TEST_CASE(a_call_in_steps_needs_a_handle_of_its_own) {
  BOOST_TEST(invalid(leasehold_begin_close(client, nullptr), "call is NULL"));
  BOOST_TEST(invalid(
    leasehold_begin_release(job, LEASEHOLD_FINISHED, nullptr, nullptr)));
  BOOST_TEST(invalid(leasehold_continue(nullptr)));
  auto* call = reinterpret_cast<leasehold_call*>(job);
  BOOST_TEST(invalid(leasehold_give_up(call), "no such handle"));
  BOOST_TEST(invalid(leasehold_leave(call)));
  BOOST_TEST(invalid(leasehold_continue(&call)));
  BOOST_TEST(call == nullptr);
  BOOST_TEST(ok(window()));
}

BOOST_AUTO_TEST_CASE(each_thread_has_its_own_message) {
  auto code = leasehold_stop(nullptr);
  std::thread{leasehold_checkpoint, nullptr, "", 0U}.join();
  BOOST_TEST(invalid(code, "the client"));
}

BOOST_AUTO_TEST_CASE(a_null_output_is_named) {
  BOOST_TEST(invalid(leasehold_open("memory:", nullptr, nullptr), "client"));
  BOOST_TEST(invalid(leasehold_find_holder(client, "a", nullptr), "holder"));
  BOOST_TEST(invalid(leasehold_await(job, nullptr), "grant"));
  BOOST_TEST(invalid(leasehold_watch(job, 0, nullptr), "descriptor"));
  BOOST_TEST(invalid(leasehold_window(job, nullptr, &reason), "left"));
  BOOST_TEST(invalid(leasehold_window(job, &left, nullptr), "stop_reason"));
  BOOST_TEST(invalid(leasehold_read(job, nullptr, &size), "state"));
  BOOST_TEST(invalid(leasehold_read(job, &state, nullptr), "size"));
  BOOST_TEST(invalid(leasehold_request(client, "a", nullptr, nullptr), "job"));
  BOOST_TEST(
    invalid(leasehold_acquire(client, "a", nullptr, nullptr, &grant), "job"));
  BOOST_TEST(
    invalid(leasehold_acquire(client, "a", nullptr, &job, nullptr), "grant"));
  BOOST_TEST(invalid(leasehold_lead(client, "a", nullptr, &grant), "job"));
  BOOST_TEST(invalid(leasehold_lead(client, "a", &job, nullptr), "grant"));
}

BOOST_AUTO_TEST_CASE(a_struct_of_another_size_is_refused) {
  for (size_t wrong : {0UL, 8UL, 4096UL, SIZE_MAX}) {
    BOOST_TEST(
      invalid(try_open(with(&leasehold_options::size, wrong)), "options.size"));
    BOOST_TEST(
      invalid(acquire("a", with(&leasehold_terms::size, wrong)), "terms.size"));
  }
}

BOOST_AUTO_TEST_CASE(times_out_of_range_are_refused) {
  for (double time : {std::nan(""), HUGE_VAL, -HUGE_VAL, -1e-9, 1e10, 1e300}) {
    for (auto field :
         {&leasehold_options::ttl, &leasehold_options::store_timeout})
      BOOST_TEST(invalid(try_open(with(field, time)), "out of range"));
    for (auto field : {&leasehold_terms::timeout, &leasehold_terms::poll,
                       &leasehold_terms::at_most_every})
      BOOST_TEST(invalid(acquire("a", with(field, time)), "out of range"));
  }
}

BOOST_AUTO_TEST_CASE(the_longest_times_do_not_overflow) {
  constexpr double years = 99 * 365 * 86400.0;
  auto options = with(&leasehold_options::ttl, years);
  options.store_timeout = years;
  BOOST_TEST(ok(leasehold_close(client)));
  BOOST_REQUIRE(ok(leasehold_open("memory:", &options, &client)));
  auto terms = with(&leasehold_terms::wait, 1);
  terms.timeout = terms.poll = terms.at_most_every = terms.time_limit = years;
  terms.grace = terms.late_after = terms.stop_delay = years;
  BOOST_TEST(ok(acquire("a", terms)));
  BOOST_TEST(ok(leasehold_stop(client)));
  BOOST_TEST(ok(release()));
}

BOOST_AUTO_TEST_CASE(too_many_places_are_refused) {
  BOOST_TEST(invalid(acquire("a", with(&leasehold_terms::places, UINT32_MAX))));
}

BOOST_AUTO_TEST_CASE(unknown_events_and_exits_leave_the_job_alone) {
  for (int number : {INT_MIN, -1, 5, INT_MAX}) {
    int descriptor = 0;
    BOOST_TEST(invalid(leasehold_watch(job, number, &descriptor), "event"));
    BOOST_TEST(descriptor == -1);
    BOOST_TEST(gives(release(number), LEASEHOLD_INVALID_EXIT_MODE));
  }
  BOOST_TEST(ok(release()));
}

BOOST_AUTO_TEST_CASE(missing_oversized_and_malformed_work_ids_are_refused) {
  auto check = [this](const char* name) {
    BOOST_TEST(invalid(acquire(name)));
    BOOST_TEST(invalid(acquire(name, with(&leasehold_terms::places, 2))));
    BOOST_TEST(invalid(leasehold_lead(client, name, &job, &grant)));
    BOOST_TEST(invalid(leasehold_find_holder(client, name, &holder)));
    BOOST_TEST(invalid(leasehold_break(client, name)));
  };
  check(nullptr);
  check("");
  for (auto& name : bad_names())
    check(name.c_str());
}

BOOST_AUTO_TEST_CASE(oversized_and_malformed_options_are_refused) {
  for (auto& name : bad_names()) {
    BOOST_TEST(
      is_refusal(try_open(with(&leasehold_options::ttl, 0), name.c_str())));
    for (auto field : {&leasehold_options::holder, &leasehold_options::contact,
                       &leasehold_options::schema})
      BOOST_TEST(is_refusal(try_open(with(field, name.c_str()))));
  }
}

BOOST_AUTO_TEST_CASE(an_oversized_state_is_refused_unread) {
  for (size_t wrong : {1025UL, SIZE_MAX})
    BOOST_TEST(
      gives(leasehold_checkpoint(job, "x", wrong), LEASEHOLD_STATE_TOO_LARGE));
  BOOST_TEST(invalid(leasehold_checkpoint(job, nullptr, 1), "state"));
  BOOST_TEST(
    ok(leasehold_checkpoint(job, std::string(1024, 'x').data(), 1024)));
  BOOST_TEST(ok(release()));
}

BOOST_AUTO_TEST_CASE(a_failure_may_be_any_bytes_up_to_a_limit) {
  BOOST_TEST(
    invalid(release(LEASEHOLD_ABANDONED, std::string(65537, 'x').c_str())));
  BOOST_TEST(
    ok(release(LEASEHOLD_ABANDONED, std::string(65536, '\xff').c_str())));
}

BOOST_AUTO_TEST_SUITE_END()
