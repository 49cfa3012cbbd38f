// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/values.hpp"

#include "leasehold/config/effective.hpp"
#include "leasehold/config/internal/keys.hpp"
#include "leasehold/config/internal/lines.hpp"
#include "leasehold/config/internal/lookalikes.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/syntax.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

namespace leasehold::config::internal {

namespace {

using leasehold::internal::replace_all;

bool is_unquoted(const YAML::Node& node) {
  return node.Tag() == "?";
}

bool is_one_pair(const YAML::Node& node) {
  return node.IsMap() && node.size() == 1 && node.begin()->first.IsScalar();
}

/// Whether the node is meant as a string: a scalar, or an unquoted {work},
/// which YAML reads as a map.
bool is_string(const YAML::Node& node) {
  return node.IsScalar()
         || (is_one_pair(node) && node.begin()->first.Scalar() == "work"
             && node.begin()->second.IsNull());
}

/// @pre is_string(node)
std::string string_of(const YAML::Node& node) {
  return node.IsScalar() ? node.Scalar() : "{work}";
}

/// Advice for a string that YAML has read as a map.
std::string advise_quotes(const YAML::Node& node) {
  if (!node.IsMap())
    return {};
  std::string advice = "; a string with a colon or braces needs quotes: ";
  if (!is_one_pair(node) || !node.begin()->second.IsScalar())
    return advice + "\"...\"";
  auto pair = *node.begin();
  return advice
         + yaml_text(
           redacted(pair.first.Scalar() + ": " + pair.second.Scalar()));
}

/// Suggests a shell command for `line`. The work ID is passed in a variable,
/// because the shell would run it as code if it were part of the script.
std::string as_shell_command(std::string_view line) {
  auto script = replace_all(line, "\"{work}", "\"$LEASEHOLD_WORK_ID");
  script = replace_all(script, "{work}", "\"$LEASEHOLD_WORK_ID\"");
  return concat("[sh, -c, ", yaml_text(replace_all(script, "$$", "$")), "]");
}

bool is_variable_name(std::string_view text) {
  constexpr std::string_view allowed
    = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
  return !text.empty() && skip(text, allowed) == text.size()
         && !std::string_view{"0123456789"}.contains(text.front());
}

/// Reads one option. Continues after an error, to report all of them.
struct value_reader {
  const option& decl;
  const environment& env;
  diagnostics& report;
  std::set<std::string>& store_variables;
  std::vector<position> elements = {};
  bool has_failed = false;

  value read(const YAML::Node& node) {
    using enum option_kind;
    if (decl.kind == words || decl.kind == codes) {
      if (is_string(node) || node.IsSequence())
        return decl.kind == words ? read_strings(node) : read_codes(node);
    } else if (decl.kind == variables) {
      if (node.IsMap() || node.IsSequence())
        return read_variables(node);
    } else if (is_string(node)) {
      return read_scalar(node);
    } else if (decl.kind == output && is_one_pair(node)) {
      auto pair = *node.begin();
      if (folded(pair.first.Scalar()) == "file" && is_string(pair.second))
        return "file:" + expand(pair.second).value_or("");
    }
    fail(node, decl.path, " must be ", words_for(decl.kind).expected, ", not ",
         describe(node));
    return invalid{};
  }

private:
  void fail(const YAML::Node& node, const auto&... parts) {
    report.error(position_of(node), parts...);
    has_failed = true;
  }

  bool is_command() const {
    return decl.path.ends_with("command");
  }

  /// Whether the value is only passed on to a command, and names nothing.
  bool is_passed_on() const {
    return decl.kind == option_kind::variables
           || decl.path.ends_with("on-failure")
           || (is_command() && !decl.path.ends_with("work.command"));
  }

  std::string suggest(const std::string& text) const {
    return suggest_line(concat(last_key(decl.path), ": ", text));
  }

  value read_scalar(const YAML::Node& node) {
    auto text = expand(node);
    if (!text)
      return invalid{};
    auto is_secret = decl.kind == option_kind::secret;
    const auto& typed = node.Scalar();
    // Messages show the text before expansion: a variable may hold a secret.
    auto subject = concat(decl.path, " ", is_secret ? "***" : printable(typed));
    auto result = parse_scalar(decl, std::move(*text));
    if (auto* bad = std::get_if<invalid>(&result))
      fail(node, subject, ": ", bad->reason);
    return result;
  }

  /// Splits a list written as one string, unless that is ambiguous.
  std::vector<std::string> split_string(const YAML::Node& node) {
    auto text = expand(node);
    if (!text)
      return {};
    auto typed = string_of(node);
    if (is_command()) {
      constexpr std::string_view shell_syntax = "|&;<>()$`\\\"'*?[]#~{}!\n";
      if (replace_all(*text, "{work}", "").find_first_of(shell_syntax) == npos)
        return split(*text, ' ');
      fail(node, decl.path, " needs a shell; ",
           suggest(as_shell_command(typed)));
      return {};
    }
    std::string advice;
    if (!text->contains(',') && trimmed(*text).contains(' '))
      advice = concat("[\"", typed, "\"], or separate them with commas");
    else if (text->contains(',') && typed.contains(',') && !is_unquoted(node)
             && decl.kind == option_kind::words)
      advice = concat("[", typed, "], or [\"", typed, "\"] for one");
    else
      return split(*text, ',');
    fail(node, decl.path, " could be one element or several; ",
         suggest(advice));
    return {};
  }

  /// Calls `add(node, text)` for each element of a list, which may be written
  /// as a YAML sequence or as one string.
  void for_each_element(const YAML::Node& list, auto add) {
    if (is_string(list)) {
      for (auto& part : split_string(list))
        if (auto text = trimmed(part); !text.empty() && !has_failed)
          add(list, text);
      return;
    }
    for (const auto& item : list)
      if (!is_string(item))
        fail(item, "an element of ", decl.path, " must be a single value, not ",
             describe(item), advise_quotes(item));
      else if (auto text = expand(item))
        add(item, *text);
  }

  value read_strings(const YAML::Node& list) {
    std::vector<std::string> result;
    for_each_element(list, [&](const YAML::Node& item, std::string_view text) {
      result.emplace_back(text);
      elements.push_back(position_of(item));
      if (decl.path.ends_with("work.list") && trimmed(text) != text)
        report.warning(position_of(item), "work ", printable(text),
                       " has surrounding spaces, which become part of the work "
                       "ID; remove them");
    });
    return result;
  }

  value read_codes(const YAML::Node& list) {
    std::vector<int> result;
    for_each_element(list, [&](const YAML::Node& item, std::string_view text) {
      auto code = parse_decimal(trimmed(text)).value_or(256);
      auto takes_zero = decl.bounds.starts_with('0');
      if ((code >= 1 || (code == 0 && takes_zero)) && code <= 255)
        result.push_back(static_cast<int>(code));
      else
        fail(item, decl.path, " ", printable(string_of(item)),
             ": expected an exit code from ", takes_zero ? "0" : "1",
             " to 255");
    });
    return result;
  }

  value read_variables(const YAML::Node& node) {
    variable_list result;
    auto add = [&](const YAML::Node& at, const std::string& name,
                   const YAML::Node& given) {
      auto subject = "variable " + printable(name);
      if (auto why = lookalike_problem(name, true); !why.empty())
        fail(at, "this variable ", why);
      else if (name.empty() || name.contains('='))
        fail(at, "a variable name must be a string without =");
      else if (name.starts_with("LEASEHOLD_"))
        fail(at, subject,
             ": names that start with LEASEHOLD_ are reserved; choose another");
      else if (std::ranges::any_of(result,
                                   [&](auto& x) { return x.first == name; }))
        fail(at, "duplicate ", subject, "; keep one");
      else if (!is_string(given))
        fail(given, subject, " must be a single value, not ", describe(given));
      else if (auto text = expand(given))
        result.emplace_back(name, std::move(*text));
    };
    auto add_map = [&](const YAML::Node& map) {
      for (const auto& pair : map)
        add(pair.first, pair.first.Scalar(), pair.second);
    };
    if (node.IsMap()) {
      add_map(node);
      return result;
    }
    for (const auto& item : node) {
      auto& text = item.Scalar();
      // The notation of Docker Compose is NAME=VALUE.
      if (auto equals = text.find('='); equals != npos)
        add(item, text.substr(0, equals), YAML::Node{text.substr(equals + 1)});
      // The notation of Kubernetes is a map with `name` and `value`.
      else if (item.IsMap() && item["name"] && item["value"])
        add(item, item["name"].Scalar(), item["value"]);
      else if (item.IsMap())
        add_map(item);
      else
        fail(item, decl.path, ": a variable needs a value, as in ",
             decl.example,
             "; list inherited variables in run.pass-environment");
    }
    return result;
  }

  /// Replaces `${NAME}`, `${NAME:-default}` and `$$` in a string.
  std::optional<std::string> expand(const YAML::Node& node) {
    auto* problem_of = is_passed_on() ? passed_on_problem : lookalike_problem;
    if (auto why = problem_of(node.Scalar(), is_unquoted(node)); !why.empty()) {
      fail(node, decl.path, " ", why);
      return std::nullopt;
    }
    auto text = string_of(node);
    std::string result;
    for (std::string_view rest = text; !rest.empty();) {
      if (!rest.starts_with("${")) {
        result += rest.front();
        rest.remove_prefix(rest.starts_with("$$") ? 2 : 1);
        continue;
      }
      auto close = rest.find('}');
      if (close == npos) {
        fail(node, "${ without } (write $$ for a literal dollar sign)");
        return std::nullopt;
      }
      auto replacement = look_up(node, rest.substr(2, close - 2));
      if (!replacement)
        return std::nullopt;
      result += *replacement;
      rest.remove_prefix(close + 1);
    }
    return result;
  }

  /// Returns the value for a variable reference, "NAME" or "NAME:-default".
  /// Reports an error and returns nothing if it has none.
  std::optional<std::string> look_up(const YAML::Node& node,
                                     std::string_view reference) {
    auto separator = reference.find(":-");
    std::string name{reference.substr(0, separator)};
    if (!is_variable_name(name) || reference.contains("${")) {
      // The message does not quote the reference, because a mistyped default
      // may be a secret.
      fail(node, "invalid variable reference; write ${NAME} or "
                 "${NAME:-default}, without nesting");
      return std::nullopt;
    }
    if (decl.path.starts_with("store."))
      store_variables.insert(name);
    auto found = env(name);
    if (separator != npos && (!found || found->empty()))
      return std::string{reference.substr(separator + 2)};
    if (!found)
      fail(node, "variable ", printable(name), " is not set; ",
           advise_on_unset(name));
    return found;
  }

  std::string advise_on_unset(const std::string& name) const {
    auto escape = "$${" + name + "} to leave it to the command's shell";
    auto fallback = "give a default as in ${" + name + ":-value}";
    if (name.starts_with("LEASEHOLD_"))
      return "write " + escape;
    return is_command() ? concat("set it, ", fallback, ", or write ", escape)
                        : "set it, or " + fallback;
  }
};

} // namespace

std::string_view describe(const YAML::Node& node) {
  switch (node.Type()) {
    case YAML::NodeType::Scalar:
      return "a single value";
    case YAML::NodeType::Sequence:
      return "a list";
    case YAML::NodeType::Map:
      return "a map";
    default:
      return "empty";
  }
}

entry read_value(const YAML::Node& node, const option& decl,
                 const environment& env, diagnostics& report,
                 std::set<std::string>& store_variables) {
  value_reader reader{decl, env, report, store_variables};
  auto result = reader.read(node);
  if (reader.has_failed)
    return {position_of(node), invalid{}, {}};
  return {position_of(node), std::move(result), std::move(reader.elements)};
}

} // namespace leasehold::config::internal
