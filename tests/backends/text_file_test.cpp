// SPDX-License-Identifier: Apache-2.0
#include "leasehold/input/text_file.hpp"

#include <boost/test/unit_test.hpp>
#include <unistd.h>

#include <array>
#include <string>
#include <vector>

using leasehold::internal::bad_text;
using leasehold::internal::line_reader;
using leasehold::internal::lines_in;
using namespace std::string_literals;

namespace {

std::string refusal_of(const std::string& bytes) {
  try {
    lines_in("it", bytes);
  } catch (const std::runtime_error& x) {
    return x.what();
  }
  return "none";
}

} // namespace

BOOST_AUTO_TEST_SUITE(text_file_suite)

BOOST_AUTO_TEST_CASE(a_mark_and_line_ends_are_no_part_of_a_line) {
  const std::vector<std::string> want{"é", "", " b ", ""};
  for (const auto* bytes :
       {"é\n\n b \n", "\ufeffé\r\n\r\n b \r\n", "é\r\r b \r", "é\n\r b \r\n"})
    BOOST_TEST(lines_in("it", bytes) == want, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(other_bytes_than_utf8_are_refused_with_their_line) {
  for (const auto& bytes : {".\0./eu\0"s, "\xff\xfex\0"s, "\0x"s})
    BOOST_TEST(refusal_of(bytes).starts_with("it: line 1 has a NUL byte"));
  for (const auto* bytes : {"a\r\n\xe4", "a\r\xc0\x80", "a\n\xed\xa0\x80\n"})
    BOOST_TEST(refusal_of(bytes).starts_with("it: line 2 is not UTF-8"));
  BOOST_CHECK_THROW(line_reader{"long"s}.next(3), bad_text);
}

BOOST_AUTO_TEST_CASE(a_line_end_or_a_letter_may_span_two_reads) {
  std::array<int, 2> ends{};
  BOOST_TEST_REQUIRE(::pipe(ends.data()) == 0);
  auto send = [&](std::string_view bytes) {
    BOOST_TEST_REQUIRE(::write(ends[1], bytes.data(), bytes.size()) > 0);
  };
  line_reader in{ends[0]};
  send("a\r");
  BOOST_TEST(in.next().value_or("") == "a");
  send("\n\xc3");
  in.peek();
  send("\xa9");
  ::close(ends[1]);
  BOOST_TEST(in.next().value_or("") == "é");
  BOOST_TEST(in.number() == 2);
  BOOST_TEST(!in.next());
  ::close(ends[0]);
}

BOOST_AUTO_TEST_SUITE_END()
