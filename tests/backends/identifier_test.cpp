// SPDX-License-Identifier: Apache-2.0
#include "leasehold/identifier.hpp"

#include <boost/test/unit_test.hpp>

using namespace leasehold;
using namespace std::string_literals;

BOOST_AUTO_TEST_SUITE(identifier_suite)

BOOST_AUTO_TEST_CASE(accepts_any_utf8_up_to_the_limit) {
  for (auto id :
       {"x"s, "x'; DROP TABLE--"s, "urn:job:1"s, "100%"s, "a?b"s, "\\"s, "\n"s,
        "\t"s, "-x"s, "   "s, "\u00e4\u4e16\U0001F600"s, std::string(512, 'x')})
    BOOST_TEST(internal::identifier_problem(id) == "");
}

BOOST_AUTO_TEST_CASE(refuses_what_no_store_could_keep_apart) {
  BOOST_TEST(internal::identifier_problem("") == "is empty");
  BOOST_TEST(internal::identifier_problem(std::string(513, 'x'))
             == "is longer than 512 bytes");
  BOOST_TEST(internal::identifier_problem("a\0b"s) == "contains a NUL byte");
  for (auto bad : {"\xff", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80",
                   "a\xe4", "\x80", "\xe2\x82"})
    BOOST_TEST(internal::identifier_problem(bad) == "is not valid UTF-8");
}

BOOST_AUTO_TEST_CASE(looks_at_every_byte_of_a_long_id) {
  for (std::size_t at = 0; at < 24; ++at) {
    auto with = [at](const std::string& text) {
      return std::string(24, '\1').insert(at, text);
    };
    BOOST_TEST(internal::identifier_problem(with("\0"s))
               == "contains a NUL byte");
    BOOST_TEST(internal::identifier_problem(with("\x80"))
               == "is not valid UTF-8");
    BOOST_TEST(internal::identifier_problem(with("\xC3\xA9\x7F")) == "");
  }
}

BOOST_AUTO_TEST_CASE(prints_ids_safely_and_briefly) {
  BOOST_TEST(internal::printable("shard-7") == "\"shard-7\"");
  BOOST_TEST(internal::printable("a\"b\\c\n\xff")
             == "\"a\\\"b\\\\c\\x0a\\xff\"");
  BOOST_TEST(internal::printable(std::string(65, 'x'))
             == "\"" + std::string(64, 'x') + "...\"");
  // A terminal would obey these.
  // Marks that turn the direction of what follows.
  BOOST_TEST(internal::printable("\xd8\x9c\xe2\x80\x8f")
             == R"("\u061c\u200f")");
  BOOST_TEST(internal::printable("a\xc2\x9b"
                                 "b\xe2\x80\xae"
                                 "c\xc3\xbc")
             == "\"a\\u009bb\\u202ec\xc3\xbc\"");
}

BOOST_AUTO_TEST_SUITE_END()
