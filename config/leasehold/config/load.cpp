// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/load.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/config/internal/check.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/reader.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <exception>
#include <set>
#include <utility>

namespace leasehold::config {

namespace {

using internal::counted;

std::map<std::string, int> lines_of(const internal::document& doc) {
  std::map<std::string, int> result;
  auto add = [&](const std::string& prefix, const internal::section& from) {
    for (auto& [key, entry] : from.values)
      result.emplace(prefix + key, entry.where.line);
  };
  add("", doc.root);
  auto add_items = [&](const std::string& name, auto& items) {
    for (std::size_t i = 0; i < items.size(); ++i)
      add(name + "[" + std::to_string(i) + "].", items[i]);
  };
  add_items("pools", doc.pools);
  add_items("elections", doc.elections);
  return result;
}

load_result parse(std::string_view text, const std::string& folder,
                  const environment& env, std::vector<std::string_view> keys) {
  load_result result;
  try {
    internal::diagnostics report{result.problems};
    internal::key_filter wanted{std::move(keys)};
    auto document = internal::read_document(text, env, wanted, report);
    // A file that is not YAML has no values to check.
    if (!document.root.values.empty() || !document.pools.empty()
        || !document.elections.empty())
      result.value = internal::check({document, folder, env, wanted, report});
    result.lines = lines_of(document);
  } catch (const std::exception& x) {
    result.problems.push_back(
      {severity::error, 0, 0, std::string{"cannot be read: "} + x.what()});
  }
  std::ranges::stable_sort(result.problems, {}, [](auto& x) {
    return std::pair{x.line, x.column};
  });
  return result;
}

/// Reads a file, once: it may be a pipe. `then` gets its text and folder.
template <class F>
load_result with_text(const std::string& path, F then) {
  auto text = internal::read_text(path, internal::max_file_bytes);
  if (!text)
    return {{},
            {{severity::error, 0, 0, "cannot be read: " + text.error().detail}},
            {}};
  auto slash = path.rfind('/');
  return then(*text, slash == std::string::npos ? std::string{"."}
                                                : path.substr(0, slash + 1));
}

} // namespace

std::string to_string(const problem& x, std::string_view file_name) {
  std::string result{file_name};
  if (x.line > 0)
    result += ":" + std::to_string(x.line) + ":" + std::to_string(x.column);
  result += x.level == severity::error ? ": error: " : ": warning: ";
  return result + x.text;
}

std::string summary(const std::vector<problem>& problems) {
  auto errors = std::ranges::count(problems, severity::error, &problem::level);
  auto warnings = std::ssize(problems) - errors;
  auto result = errors > 0 ? counted(errors, "error") : std::string{};
  if (warnings > 0)
    result += (errors > 0 ? ", " : "") + counted(warnings, "warning");
  return result;
}

bool load_result::ok() const noexcept {
  return !std::ranges::contains(problems, severity::error, &problem::level);
}

load_result load_text(std::string_view text, const std::string& folder,
                      const environment& env) {
  return parse(text, folder, env, {});
}

std::string header_warning(std::string_view first) {
  auto text = leasehold::internal::to_upper(first);
  auto last_word = std::string_view{text}.substr(text.find_last_of("_ ") + 1);
  if (!text.starts_with("SEP=") && last_word != "ID" && last_word != "NAME"
      && !internal::is_one_of(
        text, {"TENANT", "CUSTOMER", "SHARD", "UNIT", "UUID", "?COLUMN?"}))
    return {};
  return leasehold::internal::printable(first)
         + " looks like a header, but is run as work; remove it, or move it "
           "down if it is work";
}

unit_list parse_units(const std::string& text) {
  unit_list result;
  try {
    result.is_blank = internal::trimmed(text).empty();
    auto found = internal::units_in(text);
    std::set<std::string_view> known;
    for (auto& [number, work_id, untrimmed] : found) {
      auto why = known.insert(work_id).second
                   ? std::string{fleet::work_id_problem(work_id)}
                   : "is listed twice; remove this line";
      if (!why.empty()) {
        result.problem = "line " + std::to_string(number) + ": work "
                         + leasehold::internal::printable(work_id) + " " + why;
        return result;
      }
    }
    for (auto& each : found)
      result.units.push_back(std::move(each.work_id));
  } catch (const internal::bad_text& x) {
    result.problem = x.sentence();
  } catch (const std::exception& x) {
    result.problem = x.what();
  }
  return result;
}

load_result load_file(const std::string& path, const environment& env) {
  return with_text(path, [&](auto& text, const std::string& folder) {
    return load_text(text, folder, env);
  });
}

load_result load_part(const std::string& path, const environment& env,
                      std::vector<std::string_view> keys) {
  keys.emplace_back("version");
  return with_text(path, [&](auto& text, const std::string& folder) {
    return parse(text, folder, env, std::move(keys));
  });
}

load_result load_store(const std::string& path, const environment& env,
                       bool has_url) {
  return with_text(path, [&](auto& text, const std::string& folder) {
    auto whole = parse(text, folder, env, {"version", "store"});
    if (!has_url || whole.ok())
      return whole;
    auto result = parse(text, folder, env,
                        {"version", "store.table", "store.timeout",
                         "store.sessions", "store.schema"});
    // The password of a file without a URL is for that of the caller.
    if (std::ranges::any_of(whole.problems, [](auto& x) {
          return x.text.starts_with(no_store_url);
        })) {
      result.value.store.password_file = whole.value.store.password_file;
      result.value.store.password_command = whole.value.store.password_command;
    }
    return result;
  });
}

} // namespace leasehold::config
