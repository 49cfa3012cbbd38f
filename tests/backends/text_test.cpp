// SPDX-License-Identifier: Apache-2.0
#include "leasehold/support/text.hpp"

#include <boost/locale/encoding_utf.hpp>
#include <boost/test/unit_test.hpp>

using namespace leasehold::internal;
using namespace std::string_view_literals;

BOOST_AUTO_TEST_SUITE(text_suite)

BOOST_AUTO_TEST_CASE(hex_has_two_digits_for_every_byte) {
  BOOST_TEST(to_hex("") == "");
  BOOST_TEST(to_hex("\0\x0f\x80\xff"sv) == "000f80ff");
  std::string text = "x'";
  append_hex(text, "A");
  BOOST_TEST(text == "x'41");
  BOOST_TEST(hex_digits(0x1a) == "000000000000001a");
  BOOST_TEST(hex_digits(0xfedcba9876543210) == "fedcba9876543210");
}

BOOST_AUTO_TEST_CASE(escapes_are_those_of_urls_and_json) {
  BOOST_TEST(percent_escape('/') == "%2F");
  BOOST_TEST(percent_escape('\xab') == "%AB");
  BOOST_TEST(unicode_escape(0x1b) == "\\u001b");
  BOOST_TEST(unicode_escape(0xfeff) == "\\ufeff");
}

BOOST_AUTO_TEST_CASE(a_replacement_is_not_searched_again) {
  BOOST_TEST(replace_all("'a''", "'", "''") == "''a''''");
  BOOST_TEST(replace_all("aaa", "aa", "a") == "aa");
  BOOST_TEST(replace_all("aabb", "ab", "") == "ab");
  BOOST_TEST(replace_all("", "a", "b") == "");
}

BOOST_AUTO_TEST_CASE(utf8_round_trips_at_the_edges_of_each_length) {
  const utf8_character edges[]{
    {0, 1},      {0x7f, 1},   {0x80, 2},   {0x7ff, 2},   {0x800, 3},
    {0xd7ff, 3}, {0xe000, 3}, {0xffff, 3}, {0x10000, 4}, {0x10ffff, 4}};
  for (auto& edge : edges) {
    auto text
      = boost::locale::conv::utf_to_utf<char>(std::u32string{edge.value});
    BOOST_TEST(text.size() == edge.size);
    BOOST_TEST(is_utf8(text));
    auto found = decode_utf8(text + "x");
    BOOST_TEST((found.value == edge.value && found.size == edge.size));
  }
  BOOST_TEST((decode_utf8("\xe2\x82\xac").value == 0x20ac));
}

BOOST_AUTO_TEST_CASE(malformed_utf8_is_rejected) {
  for (std::string text :
       {"\x80", "\xc3", "\xc3x", "\xe2\x82", "\xc1\xbf", "\xe0\x9f\xbf",
        "\xf0\x8f\xbf\xbf", "\xed\xa0\x80", "\xed\xbf\xbf", "\xf4\x90\x80\x80",
        "\xf8\x90\x80\x80"}) {
    BOOST_TEST(decode_utf8(text).size == 0u, to_hex(text));
    BOOST_TEST(!is_utf8("a" + text), to_hex(text));
  }
  BOOST_TEST(decode_utf8("").size == 0u);
  BOOST_TEST(is_utf8(""));
}

BOOST_AUTO_TEST_CASE(a_prefix_splits_no_character) {
  std::size_t limit = 0;
  for (auto size : {0u, 1u, 1u, 1u, 4u, 5u, 5u})
    BOOST_TEST(utf8_prefix("a\u20acb", limit++).size() == size);
}

BOOST_AUTO_TEST_SUITE_END()
