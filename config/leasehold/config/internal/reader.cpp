// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/reader.hpp"

#include "leasehold/config/effective.hpp"
#include "leasehold/config/internal/lines.hpp"
#include "leasehold/config/internal/lookalikes.hpp"
#include "leasehold/config/internal/syntax.hpp"
#include "leasehold/config/internal/values.hpp"
#include "leasehold/identifier.hpp"

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::config::internal {

namespace {

/// The option that a group is short for when it has a value instead of keys:
/// `log: debug` means `log: {level: debug}`.
constexpr std::pair<std::string_view, std::string_view> shorthands[]
  = {{"node", "holder"},      {"store", "url"},     {"http", "listen"},
     {"log", "level"},        {"stop", "signal"},   {"progress", "within"},
     {"quarantine", "after"}, {"work", "list"},     {"run", "command"},
     {"network", "listen"},   {"schedule", "cron"}, {"semaphore", "places"}};

/// Keys that other versions of the program may have and this one has not.
constexpr std::array<std::string_view, 10> unavailable_keys{
  "http.show-state", "http.work-labels",   "node.labels",
  "log.events",      "pools[].spread",     "pools[].prefer",
  "pools[].require", "pools[].work.query", "pools[].run.shell",
  "store.partitions"};

/// Null if `node` cannot stand in for the group.
const option* shorthand_option(const std::string& group,
                               const YAML::Node& node) {
  for (auto& [name, key] : shorthands) {
    if (name != last_key(group))
      continue;
    auto is_range = name == "work" && node.Scalar().contains("..")
                    && node.Scalar().contains('{');
    auto* decl = find_option(path_of(group, is_range ? "range" : key));
    if (node.IsScalar()
        || (node.IsSequence()
            && (decl->kind == option_kind::words || name == "schedule")))
      return decl;
  }
  return nullptr;
}

bool looks_like_file(std::string_view text) {
  return text.contains('/') || text.ends_with(".txt") || text.ends_with(".csv");
}

/// What to write instead of a single value for a group.
std::string advise_on_group(const std::string& group, const std::string& text) {
  if (leasehold::internal::parse_duration(text))
    for (auto& decl : all_options())
      if (decl.kind == option_kind::duration
          && decl.path.starts_with(group + "."))
        return concat("write: ", last_key(group), ": {", last_key(decl.path),
                      ": ", text, "}");
  return "valid keys: " + join(keys_in(group));
}

std::string_view group_name(std::string_view group) {
  return group.empty() ? "the file" : group;
}

void mark_invalid(section& into, std::string_view path, position where) {
  into.values.emplace(key_of(path), entry{where, invalid{}, {}});
}

struct tree_reader {
  const environment& env;
  const key_filter& wanted;
  diagnostics& report;
  document& doc;

  void read_map(const YAML::Node& map, const std::string& group,
                section& into) {
    std::map<std::string, position> seen;
    // In {list: eu, us}, YAML reads "us" as a key. This is then "list: [eu".
    std::string open_list;
    for (const auto& pair : map) {
      auto where = position_of(pair.first);
      auto& typed = pair.first.Scalar();
      auto& node = pair.second;
      if (!pair.first.IsScalar()) {
        report.error(where, "a key in ", group_name(group),
                     " must be a string");
        continue;
      }
      // Also outside of `wanted`, since it may be meant as a part of that.
      if (auto why = lookalike_problem(typed, true); !why.empty()) {
        report.error(where, "this key ", why);
        continue;
      }
      // A dotted path, as the reference writes it.
      if (auto* decl = find_option(path_of(group, typed));
          decl != nullptr && typed.contains('.')) {
        read_option(node, *decl, into);
        continue;
      }
      auto key = declared_key(group, typed);
      auto is_known = !key.empty();
      auto path = path_of(group, is_known ? key : similar_key(group, typed));
      if (!wanted.includes(path))
        continue;
      if (auto [first, is_new] = seen.emplace(is_known ? key : typed, where);
          !is_new) {
        report_duplicate(where,
                         concat(printable(typed), " in ", group_name(group)),
                         first->second);
      } else if (!is_known && node.IsNull() && !open_list.empty()) {
        report.error(where, printable(typed), " is not a key of ", group,
                     "; a list needs brackets: ", open_list, ", ", typed, "]");
      } else if (!is_known) {
        report_unknown(where, group, typed, into);
      } else if (auto* decl = find_option(path)) {
        if (decl->kind == option_kind::words && node.IsScalar())
          open_list = concat(key, ": [", node.Scalar());
        read_option(node, *decl, into);
      } else if (path == "pools" || path == "elections") {
        read_sections(node, path, path == "pools" ? doc.pools : doc.elections);
      } else if (path == "network.tls" && node.IsMap() && node.size() == 0) {
        reject(node, path, into, path,
               " is empty; set ca, certificate and key, or remove it");
      } else if (node.IsMap()) {
        read_map(node, path, into);
      } else {
        read_shorthand(node, path, into);
      }
    }
  }

private:
  void report_duplicate(position where, std::string_view key, position first) {
    report.error(where, "duplicate key ", key, ", first set on line ",
                 first.line, "; keep one");
  }

  void report_unknown(position where, const std::string& group,
                      const std::string& typed, section& into) {
    if (is_one_of(path_of(group, typed), unavailable_keys)) {
      report.error(where, "key ", printable(typed),
                   " is not available in this version; remove it");
      return;
    }
    auto advice = advise_on_key(group, typed);
    // A key that lacks the space after its colon includes its value.
    auto end = redacted(typed) == typed ? npos : typed.find_first_of(": =");
    report.error(where, "unknown key ", printable(typed.substr(0, end)), " in ",
                 group_name(group), "; ", advice.text);
    if (!advice.intended.empty())
      mark_invalid(into, advice.intended, where);
  }

  /// Reports an error in the value at `path`.
  void reject(const YAML::Node& node, std::string_view path, section& into,
              const auto&... parts) {
    report.error(position_of(node), parts...);
    mark_invalid(into, path, position_of(node));
  }

  void read_shorthand(const YAML::Node& node, const std::string& group,
                      section& into) {
    auto& text = node.Scalar();
    auto* decl = shorthand_option(group, node);
    if (auto why = lookalike_problem(text, true);
        decl == nullptr && !why.empty())
      reject(node, group, into, group, " ", why);
    else if (decl == nullptr)
      reject(node, group, into, group, " must be a map, not ", describe(node),
             "; ", advise_on_group(group, text));
    else if (decl->path.ends_with("work.list") && looks_like_file(text))
      reject(node, group, into, group, " ", printable(text),
             " could be a work ID or a file; write {list: [", text,
             "]} or {file: ", text, "}");
    else
      read_option(node, *decl, into);
  }

  void read_sections(const YAML::Node& node, const std::string& list,
                     std::vector<section>& into) {
    auto add = [&](const YAML::Node& item) {
      if (item.IsMap())
        read_map(item, list + "[]",
                 into.emplace_back(section{position_of(item), {}}));
      else
        reject(item, list, doc.root, "an element of ", list,
               " must be a map, not ", describe(item));
    };
    if (node.IsSequence())
      for (const auto& item : node)
        add(item);
    else if (node.IsMap() && node["name"]) // One element without its dash.
      add(node);
    else
      reject(
        node, list, doc.root, list, " must be a list, not ", describe(node),
        node.IsMap() ? "; start each element with a dash, as in \"- name: one\""
                     : "");
  }

  void read_option(const YAML::Node& node, const option& decl, section& into) {
    if (!wanted.includes(decl.path))
      return;
    auto& slot = into.values[std::string{key_of(decl.path)}];
    if (slot.is_valid()) // Set both by a dotted path and in its group.
      report_duplicate(position_of(node), decl.path, slot.where);
    else if (node.IsMap()
             && is_one_of(decl.path, {"defaults.backoff", "pools[].backoff"}))
      read_growing_pause(node, decl, into);
    else if (node.IsSequence() && decl.path == "pools[].schedule.cron")
      slot = read_cron_lines(node, decl);
    else
      slot = read_value(node, decl, env, report, doc.store_variables);
  }

  /// Joins them as fleet::schedule reads them.
  entry read_cron_lines(const YAML::Node& node, const option& decl) {
    std::string all;
    for (const auto& item : node) {
      auto line = read_value(item, decl, env, report, doc.store_variables);
      if (!line.is_valid())
        return line;
      all.append(all.empty() ? "" : "; ")
        .append(std::get<std::string>(line.what));
    }
    if (!all.empty())
      return {position_of(node), all, {}};
    report.error(position_of(node), "the list of ", key_of(decl.path),
                 " is empty; add an expression, or remove the schedule");
    return {position_of(node), invalid{}, {}};
  }

  /// Sets both "backoff" and "backoff.max".
  void read_growing_pause(const YAML::Node& node, const option& decl,
                          section& into) {
    std::map<std::string, entry> given;
    for (const auto& pair : node) {
      auto key = folded(pair.first.Scalar());
      if (!is_one_of(key, {"first", "max"}) || given.contains(key))
        return reject(pair.first, decl.path, into, decl.path,
                      " cannot have the key ", printable(pair.first.Scalar()),
                      " here; write: backoff: {first: 10s, max: 10m}");
      given[key]
        = read_value(pair.second, decl, env, report, doc.store_variables);
    }
    if (given.size() != 2)
      return reject(
        node, decl.path, into, decl.path,
        " needs both first and max; write: backoff: {first: 10s, max: 10m}");
    std::string key{key_of(decl.path)};
    into.values[key] = given["first"];
    into.values[key + ".max"] = given["max"];
  }
};

} // namespace

document read_document(std::string_view text, const environment& env,
                       const key_filter& wanted, diagnostics& report) {
  document doc;
  const auto root = parse_yaml(text, report);
  if (!root)
    return doc;
  if (auto why = lookalike_problem(root->Scalar(), true); !why.empty()) {
    report.error(position_of(*root), "the file ", why);
  } else if (!root->IsMap()) {
    report.error(position_of(*root), "the file must be a map, not ",
                 describe(*root));
  } else if ((*root)["apiVersion"]) {
    report.error({}, "this is a Kubernetes manifest; the configuration is the "
                     "text under `data:`");
  } else {
    tree_reader{env, wanted, report, doc}.read_map(*root, "", doc.root);
    if (!doc.root.values.contains("version"))
      report.error({}, "version is missing; write `version: 1`");
  }
  return doc;
}

} // namespace leasehold::config::internal
