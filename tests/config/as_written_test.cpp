// SPDX-License-Identifier: Apache-2.0
//
// Text is read as it was written, or refused.
#include "leasehold/config/load.hpp"
#include "leasehold/support/text.hpp"

#include "support/temporary_folder.hpp"

#include <boost/test/unit_test.hpp>

#include <fstream>
#include <string>
#include <vector>

namespace config = leasehold::config;
using leasehold::internal::replace_all;
using namespace std::string_literals;

namespace {

std::optional<std::string> no_variable(const std::string&) {
  return std::nullopt;
}

std::string file_with(const std::string& work = "[eu]",
                      const std::string& run = "[/bin/true]") {
  return "# Pools\nversion: 1\nstore: {url: \"sqlite:///x.db\"}\npools:\n"
         "  - name: p\n    work: "
         + work + "\n    run: " + run + "\n";
}

std::string problems_in(const config::load_result& got) {
  std::string result;
  for (const auto& x : got.problems)
    result += to_string(x, "f") + '\n';
  return result;
}

/// Encodes ASCII as UTF-16 or UTF-32, with a byte order mark.
std::string widened(const std::string& text, std::size_t width, bool is_big) {
  auto unit = [&](const std::string& low_first) {
    auto bytes = low_first + std::string(width - low_first.size(), '\0');
    return is_big ? std::string{bytes.rbegin(), bytes.rend()} : bytes;
  };
  auto result = unit("\xff\xfe");
  for (auto c : text)
    result += unit({c});
  return result;
}

struct written_files {
  leasehold::test::temporary_folder folder;

  config::load_result load(const std::string& text) const {
    return config::load_text(text, folder.path(), no_variable);
  }

  config::file good(const std::string& text) const {
    auto got = load(text);
    BOOST_TEST_REQUIRE(problems_in(got) == "");
    return got.value;
  }

  void check_refused(const std::string& text, std::string_view words) const {
    auto got = load(text);
    auto shown = problems_in(got);
    BOOST_TEST(!got.ok(), text);
    BOOST_TEST(shown.find(words) != shown.npos, shown << "lacks " << words);
    BOOST_TEST(shown.find("hunter2") == shown.npos, shown);
  }

  std::string write(const std::string& name, const std::string& text) const {
    auto path = folder.path() + "/" + name;
    std::ofstream{path} << text;
    return path;
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(as_written_suite, written_files)

BOOST_AUTO_TEST_CASE(a_command_gets_its_text_as_it_was_written) {
  const auto text = "Run:\n```\n\tmake\n\t# all\n“now”\u00a0!\n```\n"s;
  const std::string brackets(200, '[');
  auto run
    = good(file_with("[eu]",
                     "\n      command: [/bin/echo, 'Subject: “Dune”, part 2', "
                     "'“b”', '"
                       + brackets + "']\n      environment:\n        TEXT: |"
                       + replace_all('\n' + text, "\n", "\n          ")))
        .pools.at(0)
        .run;
  const std::vector<std::string> want{"/bin/echo", "Subject: “Dune”, part 2",
                                      "“b”", brackets};
  BOOST_TEST(run.argv == want, boost::test_tools::per_element());
  BOOST_TEST(run.environment.at(0).second == text);
  const auto* start = "{command: [/bin/true], environment: ";
  run = good(file_with("[eu]", start + "['A=b: “c”, d']}"s)).pools.at(0).run;
  BOOST_TEST(run.environment.at(0).second == "b: “c”, d");
  check_refused(file_with("[eu]", start + "{“A”: b}}"s), "curly quotes");
}

BOOST_AUTO_TEST_CASE(a_word_of_a_command_in_curly_quotes_is_refused) {
  for (const auto* run :
       {"[/bin/sh, -c, “echo hi”]", "[/bin/echo, ‘a, b’]", "“/bin/echo hi”",
        "{command: [/bin/true], environment: {A: „b“}}",
        "[/bin/true]\n    stop: {command: [/bin/echo, “x”]}",
        "[/bin/true]\n    on-failure: [/bin/echo, “x”]"})
    check_refused(file_with("[eu]", run), "is in curly quotes");
  auto pool
    = good(file_with("[eu]", "[/bin/echo, “Dune” is out, it’s “new”]\n"
                             "    attempts: 1\n    rerun: 1h\n"
                             "    on-failure: [/bin/echo, 'a: “b”, c']"))
        .pools.at(0);
  BOOST_TEST(pool.run.argv.at(1) == "“Dune” is out");
  BOOST_TEST(pool.run.argv.at(2) == "it’s “new”");
}

BOOST_AUTO_TEST_CASE(marks_line_ends_and_encodings_of_yaml_do_not_matter) {
  auto plain = file_with("[eu]", "\n      - /bin/echo\n      - |\n        a");
  auto crlf = replace_all(plain, "\n", "\r\n");
  for (const auto& text :
       {"\ufeff" + plain, crlf, replace_all(plain, "\n", "\r"),
        replace_all(plain, "1\n", "1 \n\t\n\t# Where\n"),
        replace_all(plain, "Pools\n", "Pools\r"),
        replace_all("\n" + plain, "\n", "\n  "), widened(crlf, 2, false),
        widened(plain, 2, true), widened(plain, 4, false),
        widened(plain, 4, true)})
    BOOST_TEST(good(text).pools.at(0).run.argv.at(1) == "a\n");
  check_refused(widened(replace_all(plain, "\n", "\r"), 2, false), "lone CR");
  check_refused("version: 1\n# \xe4\n", "f:2:1: error: this line is not UTF-8");
  check_refused("version: 1\n\0"s, "f:2:1: error: this line has a NUL byte");
}

BOOST_AUTO_TEST_CASE(a_mistake_in_yaml_is_shown_with_its_line_and_a_hint) {
  check_refused(file_with("[eu]", "[/bin/echo, 'it's']"),
                " in `run: [/bin/echo, 'it's']`; check the quotes and the "
                "indentation here and above\n");
  check_refused("```yaml\n" + file_with() + "```\n", "Markdown fence");
  check_refused("~~~\n" + file_with(), "Markdown fence");
  check_refused("version: 1\nstore:\n\turl: x\n", "replace the tab");
  check_refused(file_with() + "    ttl:\u00a05s\n    idle: 1s\n",
                "no-break space");
  check_refused(file_with() + "defaults:\n  ttl:\u00a05s\n", "no-break space");
}

BOOST_AUTO_TEST_CASE(an_unclosed_quote_does_not_swallow_the_file) {
  for (const auto* run :
       {"'/bin/echo it''s\n    ttl: 5s", "[\"/bin/echo]", "&a \"/bin/echo"}) {
    auto text = file_with("[eu]", run);
    for (const auto& bytes :
         {text, text.substr(0, text.size() - 1), widened(text, 2, false)})
      check_refused(bytes, "a closing quote is missing");
    check_refused(text, "f:7:1");
  }
}

BOOST_AUTO_TEST_CASE(a_mistake_in_yaml_shows_no_secret) {
  for (const auto* rest :
       {"store:\n  url: \"postgresql://u:hunter2@h/d\n",
        "store:\n  url: \"hunter2@h\n", "store:\n  url: *hunter2\n",
        "store:\n  url:postgresql://u:hunter2@h/d\n  table: t\n",
        "store:\n  table: t\n  url:postgresql://u:hunter2@h/d\n",
        "a:\n  DB_AUTH: 'hunter2\n", "a: {\n  - hunter2:x]\n",
        "run: {environment: {A: 'hunter2}}\n", "a: |\n    b\n  hunter2\n"})
    check_refused("version: 1\n"s + rest, "error");
}

BOOST_AUTO_TEST_CASE(what_only_looks_like_yaml_makes_no_second_unit) {
  for (const auto* work :
       {"[“eu”]", "[‘eu’, us]", "“eu”", "eu, „us“", "['a, “b”, c']",
        "{list: [eu], prefix: “a-”}", "{command: [/bin/echo, “eu”]}"})
    check_refused(file_with(work), "curly quotes");
  for (const auto* work : {"[\n      \u00a0eu]", "\n      list:\u00a0eu",
                           "\n      - eu\n       \u00a0# Europe",
                           "\n      - \"eu\n        \u00a0west\""})
    check_refused(file_with(work), "no-break space");
  check_refused(file_with("[eu]", "|\n      true\n      \u00a0backup"),
                "f:9:1: error: this line is indented with a no-break space");
  check_refused(file_with("\n      - eu\n        ```"), "Markdown fence");
  const std::vector<std::string> want{"“eu”", "it’s", "Kunde „Nord“", "a: “b”",
                                      "c\u00a0d"};
  BOOST_TEST(good(file_with("[\"“eu”\", it’s, Kunde „Nord“, \"a: “b”\", "
                            "c\u00a0d]"))
                 .pools.at(0)
                 .work
               == want,
             boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(what_only_looks_like_yaml_makes_no_second_store) {
  for (const auto* line : {"\u00a0\u00a0table: t", "  “table”: t",
                           "  table:\u00a0t", "  table: “t”"}) {
    auto path = write("f", "version: 1\nstore:\n  url: sqlite:x.db\n"s + line);
    BOOST_TEST(!config::load_store(path, no_variable, false).ok(), line);
  }
  for (const auto* url : {"sqlite:'a.db'", "sqlite: /a.db", "sqlite:file:/a.db",
                          "\"sqlite:a.db\"", "url: sqlite:a.db"}) {
    write("url", url);
    check_refused(
      replace_all(file_with(), "url: \"sqlite:///x.db\"", "url-file: url"),
      "store URL");
  }
}

BOOST_AUTO_TEST_CASE(a_url_file_has_one_url_and_comments) {
  auto text
    = replace_all(file_with(), "url: \"sqlite:///x.db\"", "url-file: url");
  write("url", "\ufeff# old\r sqlite:a.db \r\n\n");
  BOOST_TEST(good(text).store.url == "sqlite://" + folder.path() + "/a.db");
  write("url", "```\nredis://:hunter2@h\n```\n");
  check_refused(text, "has several lines");
  write("url", widened("redis://:hunter2@h\n", 2, false));
  check_refused(text, "UTF-16");
}

BOOST_AUTO_TEST_CASE(only_whole_parameters_of_a_url_name_files) {
  auto path = write("pw", "a");
  auto url = [&](const std::string& given) {
    return good(replace_all(file_with(), "sqlite:///x.db", given)).store.url;
  };
  BOOST_TEST(url("postgres://h/d?password%2Dfile=pw")
             == "postgresql://h/d?password-file=" + path);
  BOOST_TEST(url("postgresql://h/d?password=ssl-key=a")
             == "postgresql://h/d?password=ssl-key=a");
}

BOOST_AUTO_TEST_CASE(a_value_is_not_repaired) {
  for (const auto* line :
       {"ttl: 20s,", "max-held: 1;", "retry: {jitter: '0,2'}",
        "checkpoint: {max-size: 1 0 KiB}"})
    check_refused(file_with() + "    " + line + "\n", "expected");
}

BOOST_AUTO_TEST_CASE(lists_of_work_may_have_marks_blanks_and_csv_quotes) {
  auto check
    = [](const std::string& text, const std::vector<std::string>& want) {
        BOOST_TEST(config::parse_units(text).units == want,
                   boost::test_tools::per_element());
      };
  for (const auto* text :
       {"\ufeffeu\r\nus\r\n", "eu \nus\t\n", "eu\u00a0\n  us\n  # no\n",
        "eu\n\u200b\n\ufeffus\n", "eu\rus\r", "eu\rus\n", "\"eu\"\r\n\"us\""})
    check(text, {"eu", "us"});
  check("a b\n\"x\" y\nc#d\n\"e,\"\n\" a \"\n\"say \"\"hi\"\"\"\n",
        {"a b", "\"x\" y", "c#d", "e,", " a ", "say \"hi\""});
}

BOOST_AUTO_TEST_CASE(a_list_of_work_is_refused_with_the_line_and_the_cause) {
  for (const auto& [text, start] :
       {std::pair{".\0./eu\0./us\0"s, "line 1 has a NUL byte"},
        {widened("eu\n", 2, false) + "us1\n", "line 1 has a NUL byte"},
        {"eu\nk\xf6ln\n", "line 2 is not UTF-8"},
        {"eu,\nus\n", "line 1 ends with \",\""},
        {"eu\n\"us\";\n", "line 2 ends with \";\""},
        {"```\neu\n```\n", "line 1 is a Markdown fence"},
        {"eu\neu \n", "line 2: work \"eu\" is listed twice"}}) {
    auto got = config::parse_units(text);
    BOOST_TEST(got.problem.starts_with(start), got.problem);
    BOOST_TEST(got.units.empty());
    write("units", text);
    BOOST_TEST(!load(file_with("{file: units}")).ok());
  }
}

BOOST_AUTO_TEST_SUITE_END()
