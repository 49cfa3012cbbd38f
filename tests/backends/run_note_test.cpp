// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run_history.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/support/text.hpp"

#include <boost/locale/encoding_utf.hpp>
#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <random>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

std::string shown(const std::optional<run_progress>& x) {
  return x ? std::to_string(x->done) + '/' + std::to_string(x->total) : "none";
}

} // namespace

BOOST_AUTO_TEST_SUITE(run_note_suite)

BOOST_AUTO_TEST_CASE(every_field_survives_its_stored_form) {
  run_note all{run_ending::lost,
               0,
               9,
               run_progress{1, 2},
               "a&b=c%\tü",
               "by",
               "reason",
               "p",
               90s,
               1'800'000'000'000'000,
               1'800'000'060'000'000,
               20h};
  BOOST_TEST((internal::decode_note(internal::encode_note(all)) == all));
  BOOST_TEST(internal::encode_note({}) == "");
  BOOST_TEST(internal::encode_note({.exit_code = 0, .pool = "p", .rerun = 1h})
             == "exit=0&rerun=1h&pool=p");
}

BOOST_AUTO_TEST_CASE(any_text_is_cut_to_fit_between_characters) {
  std::minstd_rand random{18};
  for (int i = 0; i < 500; ++i) {
    std::string text;
    for (auto size = random() % 600; size > 0; --size)
      text += boost::locale::conv::utf_to_utf<char>(
        std::u32string{static_cast<char32_t>(random() % 0x900)});
    auto stored = internal::encode_note({.exit_code = 1, .detail = text});
    BOOST_TEST_REQUIRE(stored.size() <= internal::max_note_bytes);
    BOOST_TEST_REQUIRE(
      std::ranges::all_of(stored, [](char c) { return c >= ' ' && c <= '~'; }));
    auto back = internal::decode_note(stored).detail;
    BOOST_TEST_REQUIRE(text.starts_with(back));
    BOOST_TEST_REQUIRE(internal::is_utf8(back));
    BOOST_TEST_REQUIRE(
      (back == text || stored.size() > internal::max_note_bytes - 10));
  }
}

BOOST_AUTO_TEST_CASE(what_cannot_be_read_is_skipped) {
  BOOST_TEST(
    (internal::decode_note("&&new=1&exit=x&end=later&due=-5&signal&detail=5%&=")
     == run_note{.detail = "5%"}));
  BOOST_TEST(internal::decode_note("pool=first&pool=second").pool == "first");
  backend::row record;
  record.history = "junk\n1\t\n\n7\tfinished\t\t\tInfinity\t5\t\t\tann\n-";
  auto runs = runs_of(record, 0);
  BOOST_TEST_REQUIRE(runs.size() == 1u);
  BOOST_TEST(runs[0].began_us == 0);
}

BOOST_AUTO_TEST_CASE(progress_is_read_as_people_type_it) {
  BOOST_TEST(shown(internal::parse_progress("40/5000")) == "40/5000");
  BOOST_TEST(shown(internal::parse_progress("  40 /   5000\r\n")) == "40/5000");
  BOOST_TEST(shown(internal::parse_progress("40")) == "40/0");
  for (auto* bad :
       {"", "/", "4/", "-1/5", "1.5/3", "40%", "1/2/3", "99999999999999999999"})
    BOOST_TEST(shown(internal::parse_progress(bad)) == "none", bad);
}

BOOST_AUTO_TEST_CASE(progress_is_found_at_the_top_level_of_json_only) {
  BOOST_TEST(shown(internal::progress_in(R"({"done": 40, "total": 5000})"))
             == "40/5000");
  BOOST_TEST(
    shown(internal::progress_in("\xEF\xBB\xBF {\r\n \"total\" : 5e3,\r\n "
                                "\"done\":40.0}\n"))
    == "40/5000");
  BOOST_TEST(shown(internal::progress_in(
               R"({"a":{"done":1},"b":["done"],"c":"\"done\":2","d":"done",
                   "done":3})"))
             == "3/0");
  for (auto* other :
       {"", "40", R"([{"done":1}])", R"({"done":true})", R"({"done":-1})",
        R"({"total":5})", R"({"done)", R"({"a":"\)", R"({} "done":1)"})
    BOOST_TEST(shown(internal::progress_in(other)) == "none", other);
}

BOOST_AUTO_TEST_CASE(a_standing_is_kept_whole_and_output_loses_its_beginning) {
  constexpr std::int64_t time_us = 1'800'000'000'000'000;
  run_note note{.detail = "why", .attempt = 2, .is_unstarted = true};
  note.standing = unit_standing{};
  BOOST_TEST((internal::decode_note(internal::encode_note(note)) == note));
  note.standing = {1,
                   2,
                   true,
                   true,
                   true,
                   true,
                   duration{3000},
                   0xffffffff,
                   std::int64_t{1} << 52,
                   duration{4000},
                   time_us,
                   time_us,
                   time_us,
                   {unit_standing::max_stretches, {time_us, time_us}}};
  for (int i = 0; i < 500; ++i)
    note.output += "\xc3\xa4&" + std::to_string(i) + '\n';
  auto text = internal::encode_note(note);
  auto got = internal::decode_note(text);
  BOOST_TEST(text.size() <= internal::max_note_bytes);
  BOOST_TEST((got.standing == note.standing));
  BOOST_TEST(got.output.size() > 200u);
  BOOST_TEST(note.output.ends_with(got.output));
}

BOOST_AUTO_TEST_SUITE_END()
