// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/check.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/config/effective.hpp"
#include "leasehold/identifier.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <type_traits>
#include <utility>

namespace leasehold::config::internal {

namespace {

/// Copies the options that are set into the members of a `file` or a `pool`.
template <class Struct>
void assign_from(const scope& options, Struct& x) {
  for (auto& decl : all_options()) {
    auto* field = std::get_if<member_of<Struct>>(&decl.field);
    auto* found = field != nullptr ? options.find(key_of(decl.path)) : nullptr;
    // The options under `defaults` are found through the keys of a pool.
    if (found == nullptr || decl.path.starts_with("defaults."))
      continue;
    auto assign = [&]<class T>(T* to) {
      if constexpr (std::is_same_v<
                      T, bool> || std::is_same_v<T, std::optional<bool>>) {
        *to = std::get<std::string>(found->what) == "true";
      } else if constexpr (std::is_enum_v<T>) {
        auto words = split(decl.bounds, ' ');
        auto word
          = std::ranges::find(words, std::get<std::string>(found->what));
        *to = static_cast<T>(word - words.begin());
      } else if constexpr (std::is_integral_v<T>) {
        *to = static_cast<T>(std::get<std::uint64_t>(found->what));
      } else {
        *to = std::get<T>(found->what);
      }
    };
    std::visit(assign, (*field)(x));
  }
}

/// `kind` is "pool" or "election"; they differ in how they get their work.
pool check_section(scope options, std::string_view kind,
                   const store_options& store,
                   void (*find_work)(const scope&, pool&)) {
  pool x;
  x.name = "?";
  assign_from(options, x);
  x.has_rerun = options.has("rerun");
  x.stop.has_finish = options.has("stop.finish");
  options.title = concat(kind, " ", printable(x.name));
  if (options.is_missing("name"))
    options.error("name", "this ", kind, " needs a name");
  find_work(options, x);
  check_timing(options, store, x);
  check_fleet(options, x);
  if (kind != "pool")
    x.max_backoff = {};
  check_run(options, x);
  return x;
}

void check_sweep(const scope& root, const sweep_options& x) {
  constexpr std::string_view key = "sweep.all-under";
  if (!x.all_under.empty() && root.is_missing("sweep.older"))
    root.error(
      key, key,
      " needs sweep.older, which is missing; set it to an age such as 30d");
  for (auto& prefix : x.all_under)
    if (auto checked = fleet::check_sweep_prefix(prefix); !checked)
      root.error(key, "the prefix ", printable(prefix), " in ", key, " ",
                 checked.error().detail);
    else if (prefix.ends_with('*'))
      root.warning(key, "the * in ", printable(prefix), " of ", key,
                   " is no wildcard; remove it");
}

} // namespace

std::string check_context::resolve(const std::string& path) const {
  if (path.starts_with('/'))
    return path;
  // Messages show the result, so keep it tidy.
  std::string_view rest{path};
  while (rest.starts_with("./"))
    rest.remove_prefix(skip(rest, "/", 1));
  auto result = concat(directory, directory.ends_with('/') ? "" : "/", rest);
  // A directory that is really named "~" takes precedence.
  auto home = path.starts_with("~/") ? env("HOME") : std::nullopt;
  return home && access(result.c_str(), F_OK) != 0 ? *home + path.substr(1)
                                                   : result;
}

const entry* scope::find_any(std::string_view key) const {
  if (auto found = own.values.find(key); found != own.values.end())
    return &found->second;
  auto& root = context.doc.root.values;
  auto found = root.find(path_of("defaults", key));
  return found == root.end() ? nullptr : &found->second;
}

const entry* scope::find(std::string_view key) const {
  auto* found = find_any(key);
  return found != nullptr && found->is_valid() ? found : nullptr;
}

bool scope::is_invalid(std::string_view key) const {
  auto* found = find_any(key);
  auto dot = key.rfind('.');
  return (found != nullptr && !found->is_valid())
         || (dot != npos && is_invalid(key.substr(0, dot)));
}

position scope::where(std::string_view key) const {
  auto* found = find(key);
  return found == nullptr ? own.where : found->where;
}

file check(check_context context) {
  auto& doc = context.doc;
  scope root{context, doc.root};
  file result;
  result.store.timeout = default_store_timeout(context);
  assign_from(root, result);
  if (auto reason = leasehold::internal::identifier_problem(result.node_holder);
      root.has("node.holder") && !reason.empty())
    root.error("node.holder", "node.holder ", reason);
  check_store(root, result.store);
  check_sweep(root, result.sweep);
  check_http(root, result.http);
  check_network(root, result.network);
  if (doc.pools.empty() && doc.elections.empty()
      && root.is_missing("network.listen") && !root.is_invalid("pools")
      && !root.is_invalid("elections") && context.wanted.includes("pools"))
    root.error("pools", nothing_to_do, "; there is nothing to do");
  std::set<std::string> names;
  for (auto& each : doc.pools) {
    scope options{context, each};
    auto x = check_section(options, "pool", result.store, check_work);
    if (options.has("name") && !names.insert(x.name).second)
      options.error("name", "two pools are named ", printable(x.name));
    if (x.name.size() > leasehold::internal::max_identifier_bytes)
      options.warning("name", "the name ", printable(x.name),
                      " is longer than 512 bytes, and is cut in metrics and "
                      "histories; shorten it");
    result.pools.push_back(std::move(x));
  }
  check_order(context, result.pools);
  for (auto& each : doc.elections)
    result.elections.push_back(check_section(
      {context, each}, "election", result.store, check_election_work));
  return result;
}

} // namespace leasehold::config::internal
