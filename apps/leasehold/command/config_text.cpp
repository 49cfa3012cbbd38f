// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/config_text.hpp"

#include "leasehold/config/effective.hpp"
#include "leasehold/text/escape.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

namespace leasehold::app {

namespace {

using config::option;
using config::option_kind;
using json = nlohmann::ordered_json;

std::vector<std::string> split(std::string_view text, char by) {
  std::istringstream in{std::string{text}};
  std::vector<std::string> result;
  for (std::string part; std::getline(in, part, by);)
    result.push_back(part);
  return result;
}

std::string joined(const std::vector<std::string>& words) {
  std::string result;
  for (auto& word : words)
    result += (result.empty() ? "" : ", ") + word;
  return result;
}

std::string_view name_of(option_kind kind) {
  switch (kind) {
    case option_kind::text:
      return "text";
    case option_kind::secret:
      return "text, never shown";
    case option_kind::duration:
      return "duration";
    case option_kind::count:
      return "whole number";
    case option_kind::ratio:
      return "number from 0 to 1";
    case option_kind::size:
      return "size";
    case option_kind::choice:
      return "choice";
    case option_kind::signal:
      return "signal";
    case option_kind::words:
      return "list of texts";
    case option_kind::codes:
      return "list of exit codes";
    case option_kind::variables:
      return "map of texts";
    default:
      return "choice or {file: PATH}";
  }
}

std::string bounds_of(const option& decl) {
  auto words = split(decl.bounds, ' ');
  switch (decl.kind) {
    case option_kind::duration:
    case option_kind::count:
    case option_kind::size:
      return words[0] == words[1] ? words[0] : words[0] + " to " + words[1];
    case option_kind::codes:
      return "1 to 255";
    default:
      return joined(words);
  }
}

bool may_be_secret(std::string name) {
  std::transform(name.begin(), name.end(), name.begin(), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  constexpr std::array<std::string_view, 5> words{"PASS", "SECRET", "TOKEN",
                                                  "KEY", "CREDENTIAL"};
  return std::any_of(words.begin(), words.end(), [&](auto word) {
    return name.find(word) != std::string::npos;
  });
}

/// Writes options one after the other as nested YAML.
class yaml_writer {
public:
  /// The first option of an element of a list follows.
  void begin_item(std::string_view list) {
    if (list != list_) {
      text_ += fmt::format("\n{}:\n", list);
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
    auto parts = split(path, '.');
    open(parts);
    text_ += fmt::format("{}{}: {}", indent(), parts.back(), value);
    text_ += origin.empty() ? "\n" : fmt::format("  # {}\n", origin);
  }

  /// As it might be, in a comment.
  void suggest(std::string_view path, std::string_view value) {
    auto parts = split(path, '.');
    auto shared = shared_with(parts);
    open_.resize(shared);
    std::string line{value};
    for (auto i = parts.size(); i-- > shared;)
      line = i + 1 == parts.size() ? parts[i] + ": " + line
                                   : parts[i] + ": {" + line + "}";
    text_ += fmt::format("{}# {}\n", blanks(), line);
  }

  /// Opens what an option stands in.
  void enter(std::string_view path) {
    open(split(path, '.'));
  }

  void remark(std::string_view path, std::string_view words) {
    open_.resize(shared_with(split(path, '.')));
    auto margin = blanks() + "# ";
    auto line = margin;
    for (auto& word : split(words, ' ')) {
      if (line.size() + word.size() > 78) {
        text_ += line + "\n";
        line = margin;
      }
      line += (line.size() > margin.size() ? " " : "") + word;
    }
    text_ += line + "\n";
  }

  void raw(std::string_view text) {
    text_ += text;
  }

  std::string take() {
    return std::move(text_);
  }

private:
  std::size_t shared_with(const std::vector<std::string>& parts) const {
    std::size_t n = 0;
    while (n < open_.size() && n + 1 < parts.size() && open_[n] == parts[n])
      ++n;
    return n;
  }

  void open(const std::vector<std::string>& parts) {
    open_.resize(shared_with(parts));
    while (open_.size() + 1 < parts.size()) {
      auto& part = parts[open_.size()];
      // A group of its own, unless a remark on it stands above.
      if (open_.empty() && base_.empty() && !text_.ends_with(".\n"))
        text_ += "\n";
      text_ += fmt::format("{}{}:\n", indent(), part);
      open_.push_back(part);
    }
  }

  std::string blanks() const {
    return base_ + std::string(open_.size() * 2, ' ');
  }

  // Of a line that is no comment.
  std::string indent() {
    auto result = blanks();
    if (std::exchange(dash_, false))
      result.replace(result.size() - 2, 2, "- ");
    return result;
  }

  std::string text_;
  std::string base_;
  std::string list_;
  std::vector<std::string> open_;
  bool dash_ = false;
};

template <class F>
void for_each_of(std::string_view group, F fn) {
  for (auto& decl : config::all_options())
    if (decl.path.starts_with(group))
      fn(decl);
}

// Values of variables whose names sound like it are secrets.
std::string shown_value(config::pool x, std::string_view key) {
  for (auto& [name, value] : x.run.environment)
    if (may_be_secret(name))
      value = "***";
  return without_passwords(config::value_of(x, key));
}

void put_items(yaml_writer& out, const config::load_result& loaded,
               const std::string& name, const std::string& list,
               const std::vector<config::pool>& items) {
  auto& lines = loaded.lines;
  auto origin = [&](std::size_t i, std::string_view key) {
    auto pos = lines.find(fmt::format("{}[{}].{}", list, i, key));
    if (pos == lines.end())
      pos = lines.find(fmt::format("defaults.{}", key));
    return pos == lines.end() ? std::string{"default"}
                              : fmt::format("{}:{}", name, pos->second);
  };
  for (std::size_t i = 0; i < items.size(); ++i) {
    out.begin_item(list);
    for_each_of(list + "[].", [&](const option& decl) {
      auto key = config::key_of(decl.path);
      if (auto value = shown_value(items[i], key); !value.empty())
        out.put(key, value, origin(i, key));
    });
  }
  out.end_list();
}

// Under pools and elections, what defaults has as well.
bool is_shared(std::string_view path) {
  return path.find("[].") != std::string_view::npos
         && config::find_option("defaults." + std::string{config::key_of(path)})
              != nullptr;
}

/// What a sample has for options that have no default but must be there.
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
  auto pos = std::find_if(all.begin(), all.end(),
                          [&](auto& x) { return x.first == path; });
  return pos == all.end() ? std::string_view{} : pos->second;
}

/// Whether a sample has a value for an option that stands beside this one.
bool has_valued_neighbour(std::string_view path) {
  auto group = path.substr(0, path.rfind('.') + 1);
  auto all = config::all_options();
  return path.find('.') != std::string_view::npos
         && std::any_of(all.begin(), all.end(), [&](const option& x) {
              return x.path.starts_with(group)
                     && x.path.find('.', group.size()) == std::string_view::npos
                     && !is_shared(x.path)
                     && (!x.standard.empty() || !sample_of(x.path).empty());
            });
}

json schema_of(const option& decl) {
  json result;
  result["description"] = decl.help;
  // `${VARIABLE}` may stand for a number, and a number for a text.
  switch (decl.kind) {
    case option_kind::count:
    case option_kind::size:
      result["type"] = {"integer", "string"};
      break;
    case option_kind::ratio:
      result["type"] = {"number", "string"};
      break;
    case option_kind::choice: {
      auto& words = result["enum"] = split(decl.bounds, ' ');
      if (decl.bounds == "true false")
        words = {true, false};
      break;
    }
    case option_kind::words:
      result["type"] = "array";
      result["items"]["type"] = {"string", "number", "boolean"};
      break;
    case option_kind::codes:
      result["type"] = "array";
      result["items"]["type"] = {"integer", "string"};
      break;
    case option_kind::variables:
      result["type"] = "object";
      result["additionalProperties"]["type"] = {"string", "number", "boolean"};
      break;
    case option_kind::output: {
      json file;
      file["type"] = "object";
      file["properties"]["file"]["type"] = "string";
      file["required"] = {"file"};
      file["additionalProperties"] = false;
      result["anyOf"] = json::array(
        {json{{"enum", split(decl.bounds, ' ')}}, std::move(file)});
      break;
    }
    case option_kind::text:
      result["type"] = {"string", "number"};
      break;
    default:
      result["type"] = "string";
      break;
  }
  if (!decl.standard.empty())
    result["default"] = decl.standard;
  result["examples"] = {decl.example};
  return result;
}

json& object_at(json& parent, const std::string& key) {
  auto& result = parent["properties"][key];
  result["type"] = "object";
  result["additionalProperties"] = false;
  return result;
}

std::string code(std::string_view text) {
  return text.empty() ? std::string{} : fmt::format("`{}`", text);
}

void add_reference_table(std::string& to, std::string_view group) {
  to += "| option | kind | default | may be | | restart |\n"
        "| --- | --- | --- | --- | --- | --- |\n";
  for (auto& decl : config::all_options()) {
    if (group.empty() ? decl.path.find("[]") != std::string_view::npos
                          || decl.path.starts_with("defaults.")
                      : !decl.path.starts_with(group) || is_shared(decl.path))
      continue;
    to += fmt::format("| {} | {} | {} | {} | {} Example: {} | {} |\n",
                      code(decl.path), name_of(decl.kind), code(decl.standard),
                      bounds_of(decl), decl.help, code(decl.example),
                      decl.restart ? "yes" : "no");
  }
}

} // namespace

std::string
effective_yaml(const config::load_result& loaded, const std::string& name,
               const std::function<std::pair<std::string, std::string>(
                 std::string_view path)>& override) {
  yaml_writer out;
  auto put = [&](std::string_view group) {
    for_each_of(group, [&](const option& decl) {
      auto [value, origin] = override(decl.path);
      if (value.empty()) {
        value = config::value_of(loaded.value, decl.path);
        auto pos = loaded.lines.find(std::string{decl.path});
        origin = pos == loaded.lines.end()
                   ? "default"
                   : fmt::format("{}:{}", name, pos->second);
      }
      if (!value.empty())
        out.put(decl.path, value, origin);
    });
  };
  for (auto group : {"version", "node.", "store."})
    put(group);
  put_items(out, loaded, name, "pools", loaded.value.pools);
  put_items(out, loaded, name, "elections", loaded.value.elections);
  for (auto group : {"sweep.", "http.", "log."})
    put(group);
  return out.take();
}

std::string plain_path(std::string_view path) {
  std::string result{path};
  if (auto mark = result.find("[]"); mark != std::string::npos)
    result.erase(mark, 2);
  return result;
}

std::vector<std::vector<std::string>> option_table(std::string_view group) {
  auto is_in_group = [start = plain_path(group) + "."](std::string_view path) {
    return start == "." || plain_path(path).starts_with(start);
  };
  std::vector<std::vector<std::string>> result{
    {"OPTION", "DEFAULT", "MEANING"}};
  for (auto& decl : config::all_options())
    if ((!is_shared(decl.path) || !group.empty()) && is_in_group(decl.path))
      result.push_back(
        {std::string{decl.path},
         decl.standard.empty() ? "-" : std::string{decl.standard},
         std::string{decl.help}});
  return result;
}

std::string explain(const config::option& decl) {
  std::string result = fmt::format("{}\n  {}\n\n", decl.path, decl.help);
  auto add = [&](std::string_view what, std::string_view text) {
    if (!text.empty())
      result += fmt::format("  {:<9}{}\n", what, text);
  };
  add("kind", name_of(decl.kind));
  add("default", decl.standard.empty() ? "none" : decl.standard);
  add("may be", bounds_of(decl));
  add("example",
      fmt::format("{}: {}", decl.path.substr(decl.path.rfind('.') + 1),
                  decl.example));
  add("changes", decl.restart ? "count after a restart"
                              : "are taken over on HUP, for what starts then");
  if (is_shared(decl.path))
    add("also", fmt::format("defaults.{} for all pools and elections",
                            config::key_of(decl.path)));
  return result;
}

std::string facts_of(const config::option& decl) {
  auto result = std::string{name_of(decl.kind)};
  if (auto bounds = bounds_of(decl); !bounds.empty())
    result += ", " + bounds;
  if (!decl.standard.empty())
    result += fmt::format("; default {}", decl.standard);
  return result + fmt::format("; example: {}", decl.example);
}

std::string configuration_schema() {
  json root;
  root["$schema"] = "https://json-schema.org/draft/2020-12/schema";
  root["title"] = "leasehold.yaml";
  root["type"] = "object";
  root["additionalProperties"] = false;
  for (auto& decl : config::all_options()) {
    auto* at = &root;
    auto parts = split(decl.path, '.');
    for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
      auto part = parts[i];
      if (part.ends_with("[]")) {
        auto& list = (*at)["properties"][part.substr(0, part.size() - 2)];
        list["type"] = "array";
        auto& items = list["items"];
        items["type"] = "object";
        items["additionalProperties"] = false;
        items["required"] = {"name", "run"};
        at = &items;
      } else {
        at = &object_at(*at, part);
      }
    }
    (*at)["properties"][parts.back()] = schema_of(decl);
  }
  root["required"] = {"version", "store"};
  return root.dump(2) + "\n";
}

std::string configuration_reference() {
  std::string result
    = "<!-- Written by `leasehold config explain --reference`. -->\n\n"
      "# The configuration file\n\n"
      "A file for `leasehold pool`, and for the store of all other commands. "
      "`leasehold config check`\nfinds all mistakes of a file at once, `config "
      "show` prints what counts and where it comes\nfrom, `config explain "
      "OPTION` is this page, and `config explain --json-schema` is for\n"
      "editors. `packaging/leasehold.yaml` (`config explain --sample`) has "
      "every option.\n\n"
      "- Unknown keys are errors, and so are durations without a unit.\n"
      "- `${NAME}` and `${NAME:-otherwise}` in values are replaced from the "
      "environment; `$$` is a dollar.\n"
      "- Relative paths start where the file is, also that of a command's "
      "program if it has no\n  `directory`. The arguments of a command stay as "
      "they are.\n"
      "- A file that can mean one thing only is read so: `work: eu, us`, `ttl: "
      "5 min`, `max_held`,\n  `True`. All else is an error that shows the "
      "right "
      "line.\n"
      "- HUP makes a pool read its file again. Options with *restart: yes* "
      "keep their old value until\n  the process is started anew, which the "
      "log says; all others count for what starts then.\n\n"
      "## The process\n\n";
  add_reference_table(result, "");
  result
    += "\n## Values that go together\n\n"
       "A value that is left out follows those that are given.\n\n"
       "| rule | why |\n| --- | --- |\n"
       "| `renew` < `ttl`, better half of it | a renewal that fails can be "
       "repeated |\n"
       "| `store.timeout` < `ttl` - `renew` | a store that is silent for once "
       "ends no lease |\n"
       "| `margin` < `ttl` / 4 | something is left to work in |\n"
       "| `retry.first` <= `retry.max` | waits grow |\n"
       "| `checkpoint.min-interval` < `progress.within` | a checkpoint that "
       "has "
       "to wait is no sign of stuck work |\n";
  result += "\n## Defaults\n\nFor all pools and elections; each may have its "
            "own, without `defaults.` in front.\n\n";
  add_reference_table(result, "defaults.");
  result += "\n## Pools\n\nA list. Each pool has one kind of work.\n\n";
  add_reference_table(result, "pools[].");
  result += "\n## Elections\n\nA list. Of all processes that take part, one "
            "runs the command.\n\n";
  add_reference_table(result, "elections[].");
  return result;
}

std::string sample_file() {
  yaml_writer out;
  out.raw("# leasehold.yaml: every option; those that are no comments stand "
          "here with their\n# default, unless it is named, or need a value. "
          "Check it with:\n"
          "#   leasehold config check -c leasehold.yaml\n\n");
  auto put = [&](const option& decl) {
    if (is_shared(decl.path))
      return;
    auto key = config::key_of(decl.path);
    auto sample = sample_of(decl.path);
    if (has_valued_neighbour(decl.path))
      out.enter(key);
    auto is_other = !sample.empty() && !decl.standard.empty();
    out.remark(key, is_other ? fmt::format("{} The default is {}.", decl.help,
                                           decl.standard)
                             : std::string{decl.help});
    if (!sample.empty())
      out.put(key, sample);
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
    for_each_of(fmt::format("{}[].", list), put);
    out.end_list();
  }
  for (auto group : {"sweep.", "http.", "log."})
    for_each_of(group, put);
  return out.take();
}

} // namespace leasehold::app
