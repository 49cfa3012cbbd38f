// SPDX-License-Identifier: Apache-2.0
#include "leasehold/url/sqlite_path.hpp"

#include "leasehold/input/text_file.hpp"
#include "leasehold/sql/sqlite_mount.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>

namespace leasehold::internal {

namespace {

constexpr std::array<std::string_view, 8> quote_marks{"\"", "'", "`", "“",
                                                      "”",  "„", "‘", "’"};

bool has_stray_start(std::string_view text) {
  return trimmed(text).data() != text.data()
         || std::ranges::any_of(
           quote_marks, [&](auto quote) { return text.starts_with(quote); });
}

bool has_stray_end(std::string_view name) {
  auto ends_with = [&](std::string_view end) { return name.ends_with(end); };
  auto is_unopened = [&](std::string_view pair) {
    return name.ends_with(pair[1]) && name.find(pair[0]) == name.npos;
  };
  return trimmed(name) != name || std::ranges::any_of(quote_marks, ends_with)
         || std::ranges::any_of(
           std::array{";", ",", ".", ":", ">", "%0A", "%0a", "%0D", "%0d"},
           ends_with)
         || std::ranges::any_of(std::array{"()", "[]", "{}"}, is_unopened);
}

} // namespace

fallible<> check_sqlite_start(std::string_view path) {
  if ((has_stray_start(path) && path.contains('/'))
      || path.starts_with("file:/") || path.starts_with("sqlite:/"))
    return fail_with(
      ec::config_invalid,
      "has a blank, a quote or a second scheme before its path; remove it");
  if (path.starts_with("~/") && with_home_folder(path) == path)
    return fail_with(
      ec::config_invalid,
      "starts with ~, but HOME is not set to a directory; write the whole "
      "path, as in sqlite:///home/ann/leases.db");
  if (!path.starts_with("//") || path.starts_with("///") || path.size() == 2)
    return {};
  std::string shown{path.substr(2)};
  // Anything but a plain path may be the URL of a server, with a password.
  if (percent_encode(shown, "/") != shown)
    shown = "leases.db";
  if (shown.starts_with("~/"))
    return fail_with(ec::config_invalid,
                     "has two slashes before ~; write sqlite:" + shown);
  return fail_with(
    ec::config_invalid,
    "has two slashes before its path; an absolute path needs three "
    "slashes, as in sqlite:///"
      + shown + ", and a relative one none, as in sqlite:" + shown);
}

std::string with_home_folder(std::string_view path) {
  auto home = environment_value("HOME");
  if ((!path.starts_with("~/") && !path.starts_with("///~/"))
      || !home.starts_with('/'))
    return std::string{path};
  return "//"
         + percent_encode(home, "/").append(path.substr(path.find('~') + 1));
}

fallible<> check_sqlite_name(std::string_view path) {
  auto name = path.substr(path.rfind('/') + 1);
  auto has = [&](std::string_view x) { return name.contains(x); };
  if (name.starts_with('$') || has(":$") || has("${"))
    return fail_with(
      ec::config_invalid,
      "has an unexpanded variable as its file name; write the path itself "
      "(or %24 for a literal $)");
  for (auto before : {'&', ';', ',', ' '})
    for (const auto* key : {"table", "layout", single_mount_key})
      if (has(before + std::string{key} + '='))
        return fail_with(ec::config_invalid,
                         "has a parameter in its file name; put a ? before it");
  if (has_stray_start(name) || has_stray_end(name) || has("\\") || has(" --")
      || name.starts_with("file:") || name.starts_with("sqlite:"))
    return fail_with(
      ec::config_invalid,
      "has a likely typo in its file name; remove quotes, blanks and "
      "stray "
      "punctuation, or percent-encode those that are part of the name");
  return {};
}

bool take_single_mount(url_reader& in, const std::string& path) {
  if (in.take_switch(single_mount_key, "off", "on"))
    return true;
  if (!path.empty())
    if (auto checked = check_mount(path); !checked)
      in.refuse("names a file that " + checked.error().detail);
  return false;
}

} // namespace leasehold::internal
