// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/keys.hpp"

#include "leasehold/config/internal/lines.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/strings.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/support/nearest.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace leasehold::config::internal {

namespace {

/// Our keys, and what other programs call them.
constexpr std::pair<std::string_view, std::string_view> key_synonyms[]
  = {{"command", "args cmd entrypoint exec program"},
     {"environment", "env variables"},
     {"directory", "cwd workdir workingdir workingdirectory"},
     {"work", "units items shards"},
     {"list", "units items ids"},
     {"every", "interval"},
     {"store", "database db"},
     {"url", "dsn uri"},
     {"listen", "address bind"},
     {"ttl", "lease"},
     {"renew", "heartbeat"},
     {"schedule", "cron"},
     {"after", "dependson needs requires follows"},
     {"attempts", "retries maxattempts backofflimit"},
     {"timeout", "timelimit deadline"},
     {"semaphore", "places concurrency"},
     {"finish", "wait drain"},
     {"timezone", "tz zone"}};

using key_tree = std::map<std::string, std::vector<std::string>>;

const key_tree& all_groups() {
  static const auto tree = [] {
    key_tree result;
    for (auto& decl : all_options()) {
      std::string group;
      for (auto& part : split(decl.path, '.')) {
        auto& keys = result[group];
        if (auto key = part.substr(0, part.find('[')); !is_one_of(key, keys))
          keys.insert(std::ranges::lower_bound(keys, key), key);
        group = path_of(group, part);
      }
    }
    return result;
  }();
  return tree;
}

/// The one group in which a misplaced key would be valid, preferably under the
/// same top-level key; nothing if there are none or several.
std::optional<std::string> proper_group(const std::string& group,
                                        const std::string& typed) {
  auto top = group.substr(0, group.find('.'));
  if (!top.empty() && folded(top.substr(0, top.find('['))) == folded(typed))
    return "";
  std::vector<std::string> nearby;
  std::vector<std::string> elsewhere;
  for (auto& [candidate, keys] : all_groups()) {
    if (declared_key(candidate, typed).empty())
      continue;
    if (!top.empty() && candidate.starts_with(top))
      nearby.push_back(candidate);
    // A group inside a pool is not suggested from outside, since we could not
    // say which pool.
    else if (!candidate.contains("[]"))
      elsewhere.push_back(candidate);
  }
  if (auto run = top + ".run"; is_one_of(run, nearby))
    return run;
  auto& found = nearby.empty() ? elsewhere : nearby;
  return found.size() == 1 ? std::optional{found.front()} : std::nullopt;
}

} // namespace

std::string path_of(std::string_view group, std::string_view key) {
  return concat(group, group.empty() ? "" : ".", key);
}

std::string_view last_key(std::string_view path) {
  return path.substr(path.rfind('.') + 1);
}

std::string folded(std::string_view key) {
  auto result = leasehold::internal::to_lower(trimmed(key));
  std::erase_if(result,
                [](char c) { return std::string_view{"-_ "}.contains(c); });
  return result;
}

bool is_key(std::string_view word) {
  return std::ranges::any_of(all_groups(), [word](auto& group) {
    return !declared_key(group.first, word).empty();
  });
}

const std::vector<std::string>& keys_in(const std::string& group) {
  return all_groups().at(group);
}

std::string declared_key(const std::string& group, std::string_view typed) {
  auto& keys = keys_in(group);
  auto found = std::ranges::find(keys, folded(typed), folded);
  return found == keys.end() ? "" : *found;
}

std::string similar_key(const std::string& group, std::string_view typed) {
  auto& keys = keys_in(group);
  for (auto& [key, synonyms] : key_synonyms)
    if (is_one_of(key, keys) && is_one_of(folded(typed), split(synonyms, ' ')))
      return std::string{key};
  return leasehold::internal::nearest(keys, typed);
}

key_advice advise_on_key(const std::string& group, const std::string& typed) {
  // YAML reads "ttl 20s" and "ttl:20s" on the last line as a key.
  auto end = typed.find_first_of(": =");
  if (auto key = declared_key(group, typed.substr(0, end)); !key.empty())
    return {suggest_line(key + ": " + typed.substr(skip(typed, ": =", end))),
            path_of(group, key)};
  if (typed == "<<")
    return {"put settings that pools share in defaults", ""};
  if (folded(typed) == "args")
    return {"put the arguments in command, after the program", ""};
  if (auto key = similar_key(group, typed); !key.empty())
    return {"did you mean \"" + key + "\"?", path_of(group, key)};
  if (auto proper = proper_group(group, typed))
    return {proper->empty() ? "it belongs at the top level, not indented"
                            : "it belongs in " + *proper,
            path_of(*proper, declared_key(*proper, typed))};
  if (group.empty() && !declared_key("pools[]", typed).empty())
    return {"it belongs in a pool: indent it to line up with name", ""};
  return {"valid keys: " + join(keys_in(group)), ""};
}

bool key_filter::includes(std::string_view path) const {
  auto is_in = [](std::string_view inner, std::string_view outer) {
    return inner.starts_with(outer)
           && (inner.size() == outer.size() || inner[outer.size()] == '.');
  };
  return paths.empty() || std::ranges::any_of(paths, [&](auto wanted) {
           return !path.empty() && (is_in(path, wanted) || is_in(wanted, path));
         });
}

} // namespace leasehold::config::internal
