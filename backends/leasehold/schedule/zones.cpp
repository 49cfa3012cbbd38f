// SPDX-License-Identifier: Apache-2.0
#include "leasehold/schedule/zones.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/support/nearest.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <vector>

namespace leasehold::internal {

namespace {

std::string zone_folder() {
  std::string folder = environment_value("TZDIR");
  return folder.starts_with('/') ? folder : "/usr/share/zoneinfo";
}

/// The path of the file for a zone; empty if `name` is not a zone.
std::string zone_file(std::string_view name) {
  constexpr auto* letters = "abcdefghijklmnopqrstuvwxyz0123456789_+-/";
  auto tail = '/' + std::string{name};
  if (to_lower(name).find_first_not_of(letters) != tail.npos
      || tail.contains("//") || name.starts_with("posix")
      || name.starts_with("right"))
    return {};
  auto path = zone_folder() + tail;
  std::string magic(4, ' ');
  std::ifstream{path}.read(magic.data(), 4);
  return magic == "TZif" ? path : "";
}

/// Checks that cctz has understood the rule for all later years at the end of a
/// zone file, such as "CET-1CEST,M3.5.0,...". cctz 2.3 takes that rule's
/// offsets from the last two transitions, which in a slim file may belong to an
/// older rule.
bool follows_closing_rule(const cctz::time_zone& zone,
                          const std::string& path) {
  std::ifstream in{path};
  std::string rule;
  for (std::string line; std::getline(in, line);)
    rule = line;
  if (!rule.contains(','))
    return true;
  auto in_month = [&](int month) {
    return zone.lookup(cctz::convert(cctz::civil_second{2200, month}, zone));
  };
  auto standard = in_month(1);
  auto summer = in_month(7);
  if (standard.is_dst)
    std::swap(standard, summer);
  return !standard.is_dst && summer.is_dst && standard.offset != summer.offset
         && rule.find(standard.abbr) <= 1
         && rule.find(summer.abbr, 2) != rule.npos;
}

std::vector<std::string> zone_names() {
  std::vector<std::string> result;
  auto folder = zone_folder() + '/';
  std::error_code failed;
  for (std::filesystem::recursive_directory_iterator pos{folder, failed}, end;
       !failed && pos != end; pos.increment(failed))
    if (auto name = pos->path().string().substr(folder.size());
        !zone_file(name).empty())
      result.push_back(name);
  std::ranges::sort(result);
  return result;
}

} // namespace

std::optional<cctz::time_zone> find_zone(std::string_view name) {
  if (name == "UTC")
    return cctz::utc_time_zone();
  // Each zone is checked once, and then cached. cctz never reads a file twice,
  // so after an update of the file, `follows_closing_rule` would compare old
  // data with new, and could reject a zone that has worked.
  static std::mutex mtx;
  static auto* found = new std::map<std::string, cctz::time_zone, std::less<>>;
  std::lock_guard guard{mtx};
  if (auto pos = found->find(name); pos != found->end())
    return pos->second;
  auto path = zone_file(name);
  cctz::time_zone zone;
  if (path.empty() || !cctz::load_time_zone(path, &zone)
      || !follows_closing_rule(zone, path))
    return std::nullopt;
  found->emplace(name, zone);
  return zone;
}

std::string zone_problem(std::string_view name) {
  auto subject = "time zone " + printable(name);
  if (auto path = zone_file(name); !path.empty())
    return subject + " cannot be read correctly from " + printable(path)
           + "; use another zone with the same rules, or set TZDIR to files "
             "from zic -b fat";
  auto known = zone_names();
  if (known.empty())
    return subject + " cannot be read; install tzdata";
  // Only a name with a slash gets a similarly spelled zone as a suggestion.
  // Abbreviations and offsets that look alike can be hours apart.
  auto meant = !name.contains('/') ? "" : nearest(known, name);
  for (auto& x : known)
    if (to_lower('/' + x).ends_with('/' + to_lower(name)))
      meant = x;
  return subject + " is unknown; "
         + (meant.empty() ? "use UTC or the name of a place, such as "
                            "Europe/Berlin or America/Los_Angeles"
                          : "did you mean " + meant + "?");
}

} // namespace leasehold::internal
