// SPDX-License-Identifier: Apache-2.0
//
// Writes configuration files: the effective one and the sample.
#include "leasehold/config/effective.hpp"
#include "leasehold/config_text/config_text.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/table.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace leasehold::app {

namespace {

bool may_be_secret(const std::string& name) {
  return internal::contains_any(
    internal::to_lower(name), {"pass", "secret", "token", "key", "credential"});
}

/// Writes options one after the other as nested YAML.
class yaml_writer {
public:
  /// The next option starts a new element of `list`.
  void begin_item(std::string_view list) {
    if (list != list_) {
      text_ += formatted("\n{}:\n", list);
      list_ = list;
    }
    base_ = "    ";
    open_.clear();
    dash_ = true;
  }

  void end_list() {
    base_.clear();
    list_.clear();
    open_.clear();
  }

  void put(std::string_view path, std::string_view value,
           std::string_view origin = {}) {
    auto parts = internal::split(path, '.');
    open(parts);
    text_ += formatted("{}{}: {}", indent(), parts.back(), value);
    text_ += origin.empty() ? "\n" : formatted("  # {}\n", on_one_line(origin));
  }

  /// Writes an option as a YAML comment. The names of its groups are not
  /// repeated if the previous suggestion has written them, so that the user can
  /// uncomment several options of one group.
  void suggest(std::string_view path, std::string_view value) {
    auto parts = internal::split(path, '.');
    open_.resize(shared_with(parts));
    auto fresh = std::ranges::mismatch(parts, suggested_).in1;
    auto margin = spaces() + "# ";
    for (auto at = parts.begin() + std::ssize(open_); at + 1 != parts.end();
         ++at) {
      if (at >= fresh)
        text_ += formatted("{}{}:\n", margin, *at);
      margin += "  ";
    }
    text_ += formatted("{}{}: {}\n", margin, parts.back(), value);
    suggested_ = std::move(parts);
  }

  /// Opens the groups that contain an option.
  void enter(std::string_view path) {
    open(internal::split(path, '.'));
  }

  void comment(std::string_view path, std::string_view words) {
    open_.resize(shared_with(internal::split(path, '.')));
    auto margin = spaces() + "# ";
    text_ += fill_lines(words, margin, margin, 79);
  }

  void raw(std::string_view text) {
    text_ += text;
  }

  std::string take() {
    return std::move(text_);
  }

private:
  std::size_t shared_with(const std::vector<std::string>& parts) const {
    auto end = std::mismatch(open_.begin(), open_.end(), parts.begin(),
                             parts.end() - 1);
    return static_cast<std::size_t>(end.first - open_.begin());
  }

  void open(const std::vector<std::string>& parts) {
    open_.resize(shared_with(parts));
    while (open_.size() + 1 < parts.size()) {
      auto& part = parts[open_.size()];
      // Put an empty line before a top-level group, unless a YAML comment
      // precedes it. Such a comment ends with a period.
      if (open_.empty() && base_.empty() && !text_.ends_with(".\n"))
        text_ += "\n";
      text_ += formatted("{}{}:\n", indent(), part);
      open_.push_back(part);
    }
  }

  std::string spaces() const {
    return base_ + std::string(open_.size() * 2, ' ');
  }

  /// Returns the indentation of the next line, which includes the dash on the
  /// first line of a list element.
  std::string indent() {
    auto result = spaces();
    if (std::exchange(dash_, false))
      result.replace(result.size() - 2, 2, "- ");
    return result;
  }

  std::string text_;
  std::string base_;
  std::string list_;
  std::vector<std::string> open_;
  /// The path of the last suggestion.
  std::vector<std::string> suggested_;
  bool dash_ = false;
};

template <class F>
void for_each_of(std::string_view group, F fn) {
  for (auto& decl : config::all_options())
    if (decl.path.starts_with(group))
      fn(decl);
}

/// Masks passwords in URLs, and variables whose names suggest a secret.
std::string shown_value(config::pool x, std::string_view key) {
  for (auto& [name, value] : x.run.environment)
    if (may_be_secret(name))
      value = "***";
  return without_passwords(config::value_of(x, key));
}

/// "FILE:LINE" for the first of `keys` that the file has, or "default".
std::string origin_in(const config::load_result& loaded,
                      const std::string& name,
                      std::initializer_list<std::string> keys) {
  for (auto& key : keys)
    if (auto pos = loaded.lines.find(key); pos != loaded.lines.end())
      return formatted("{}:{}", name, pos->second);
  return "default";
}

void put_items(yaml_writer& out, const config::load_result& loaded,
               const std::string& name, const std::string& list,
               const std::vector<config::pool>& items) {
  for (std::size_t i = 0; i < items.size(); ++i) {
    out.begin_item(list);
    for_each_of(list + "[].", [&](const config::option& decl) {
      auto key = config::key_of(decl.path);
      if (auto value = shown_value(items[i], key); !value.empty())
        out.put(key, value,
                origin_in(loaded, name,
                          {formatted("{}[{}].{}", list, i, key),
                           formatted("defaults.{}", key)}));
    });
  }
  out.end_list();
}

/// The values that the sample needs in order to run; empty for other options.
std::string_view sample_of(std::string_view path) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 8> all{{
    {"version", "1"},
    {"store.url", "sqlite:///var/lib/leasehold/leases.db"},
    {"store.schema", "apply"},
    {"pools[].name", "shards"},
    {"pools[].work.list", "[eu, us]"},
    {"pools[].run.command", "[/bin/echo, \"{work}\"]"},
    {"elections[].name", "scheduler"},
    {"elections[].run.command", "[/bin/echo, \"leading as {work}\"]"},
  }};
  for (auto [key, value] : all)
    if (key == path)
      return value;
  return {};
}

/// Whether the sample sets any option in the group that contains `path`.
bool sample_has_group(std::string_view path) {
  auto group = path.substr(0, path.rfind('.') + 1);
  return path.contains('.')
         && std::ranges::any_of(
           config::all_options(), [&](const config::option& x) {
             return x.path.starts_with(group)
                    && x.path.find('.', group.size()) == std::string_view::npos
                    && !overrides_default(x.path)
                    && (!x.standard.empty() || !sample_of(x.path).empty());
           });
}

} // namespace

std::string
effective_yaml(const config::load_result& loaded, const std::string& name,
               const std::function<std::pair<std::string, std::string>(
                 std::string_view path)>& override) {
  yaml_writer out;
  auto put = [&](std::string_view group) {
    for_each_of(group, [&](const config::option& decl) {
      auto [value, origin] = override(decl.path);
      if (value.empty()) {
        value = config::value_of(loaded.value, decl.path);
        origin = origin_in(loaded, name, {std::string{decl.path}});
      }
      if (!value.empty())
        out.put(decl.path, value, origin);
    });
  };
  for (auto group : {"version", "node.", "store."})
    put(group);
  put_items(out, loaded, name, "pools", loaded.value.pools);
  put_items(out, loaded, name, "elections", loaded.value.elections);
  for (auto group : {"sweep.", "network.", "http.", "log."})
    put(group);
  return out.take();
}

std::string sample_file() {
  yaml_writer out;
  out.raw("# leasehold.yaml with every option. An option that is not commented "
          "out is\n"
          "# either required or set to its default, unless noted. Check the "
          "file with:\n"
          "#   leasehold config check -c leasehold.yaml\n\n");
  auto put = [&](const config::option& decl) {
    if (overrides_default(decl.path))
      return;
    auto key = config::key_of(decl.path);
    auto sample = sample_of(decl.path);
    if (sample_has_group(decl.path))
      out.enter(key);
    auto is_other = !sample.empty() && !decl.standard.empty();
    out.comment(key, is_other ? formatted("{} The default is {}.", decl.help,
                                          decl.standard)
                              : std::string{decl.help});
    if (!sample.empty())
      out.put(key, sample);
    else if (key.ends_with("rerun") || key == "store.timeout")
      // Even the default has an effect once it is written: see `afresh`, and
      // the timeout on Kubernetes.
      out.suggest(key, decl.standard);
    else if (!decl.standard.empty())
      out.put(key, decl.standard);
    else
      out.suggest(key, decl.example);
  };
  for (auto group : {"version", "node.", "store."})
    for_each_of(group, put);
  out.raw("\n# For all pools and elections; each may override them.\n");
  for_each_of("defaults.", put);
  for (auto list : {"pools", "elections"}) {
    out.begin_item(list);
    for_each_of(formatted("{}[].", list), put);
    out.end_list();
  }
  for (auto group : {"sweep.", "network.", "http.", "log."})
    for_each_of(group, put);
  return out.take();
}

} // namespace leasehold::app
