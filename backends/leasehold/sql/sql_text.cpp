// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/sql_text.hpp"

#include "leasehold/session/store_call.hpp"
#include "leasehold/session/table_transfer.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <mutex>
#include <optional>
#include <stdexcept>

namespace leasehold::internal {

extern const std::string_view mysql_templates, postgres_templates,
  sqlite_templates;

namespace {

/// Appends `text`, and gives all its lines the indentation of the last line of
/// `out`.
void append_indented(std::string& out, std::string_view text) {
  auto line = out.rfind('\n') + 1;
  auto width = std::min(out.find_first_not_of(' ', line), out.size()) - line;
  out += replace_all(text, "\n", '\n' + std::string(width, ' '));
}

} // namespace

sql_text::definitions sql_text::parse(std::string_view templates) {
  definitions result;
  std::string preamble;
  for (auto* body = &preamble; !templates.empty();) {
    auto line = take_until(templates, "\n");
    auto code = line.substr(std::min(line.find_first_not_of(' '), line.size()));
    auto is_one_tag = code.find("}}") + 2 == code.size();
    if (code.starts_with("-- statement: ") || code.starts_with("-- fragment: "))
      body = &result[std::string{code.substr(code.rfind(' ') + 1)}];
    else if (code == "{{else}}" || code == "{{end}}"
             || (code.starts_with("{{if ") && is_one_tag))
      body->append(code);
    else if (!code.starts_with("--"))
      body->append(line).append("\n");
  }
  return result;
}

sql_text::sql_text(dialect kind, const table_name& table) {
  // Never destroyed: the destructor of a global object may still use a store.
  static auto* const all = new std::array<definitions, 3>;
  static std::array<std::once_flag, 3> parsed;
  auto i = static_cast<std::size_t>(kind);
  std::call_once(parsed.at(i), [i] {
    const std::array texts{mysql_templates, postgres_templates,
                           sqlite_templates};
    all->at(i) = parse(texts.at(i));
  });
  templates_ = &all->at(i);
  auto quote_char = quote_of(kind);
  set("table", table.quoted(quote_char));
  set("table_name", table.plain());
  set("table_base", table.base);
  set("schema", table.schema);
  set("schema_prefix",
      table.schema.empty() ? "" : quote_char + table.schema + quote_char + '.');
  set("counter", table.quoted_sequence(quote_char));
  // The base name of the constraints or triggers that make a table refuse new
  // leases ("seal" it) during an export or import. It includes a hash of the
  // table's name, because on MySQL and SQLite all tables share one namespace
  // for such names.
  set("seal_name",
      "leasehold_sealed_"
        + hex_digits(digest_of(kind == dialect::sqlite ? to_lower(table.base)
                                                       : table.base)));
  set("sealed_text", sealed_text);
  set("implausible_token", std::to_string(implausible_token));
  set("jump_margin", std::to_string(jump_margin));
  set("max_inline_state", std::to_string(max_inline_state));
  set("wish_prefix", wish_prefix);
  set("entity_prefix", entity_prefix);
}

void sql_text::set(const std::string& name, std::string_view value) {
  values_[name] = value;
}

std::string sql_text::render(std::string_view call,
                             substitutions values) const {
  auto name = take_until(call, " ");
  return expand(name, ' ' + std::string{call} + ' ', values);
}

std::vector<std::string> sql_text::render_all(std::string_view call) const {
  auto text = render(call);
  std::vector<std::string> result;
  for (std::string_view rest = text; !rest.empty();)
    result.emplace_back(take_until(rest, "\n\n"));
  return result;
}

// Each of the `flags` has a space on both sides.
std::string sql_text::expand(std::string_view name, const std::string& flags,
                             substitutions values) const {
  auto value_of = [&](std::string_view key) -> std::optional<std::string_view> {
    for (auto& [given, value] : values)
      if (given == key)
        return value;
    if (auto pos = values_.find(key); pos != values_.end())
      return pos->second;
    return std::nullopt;
  };
  auto holds = [&](std::string_view condition) {
    auto key = condition.substr(condition.rfind(' ') + 1);
    auto is_on = flags.find(' ' + std::string{key} + ' ') != std::string::npos
                 || !value_of(key).value_or("").empty();
    return is_on != condition.starts_with("if not ");
  };
  auto found = templates_->find(name);
  if (found == templates_->end())
    throw std::logic_error{"the SQL templates do not define "
                           + std::string{name}};
  std::string out;
  auto skipped = 0; // the depth inside a branch that is not taken
  for (std::string_view text = found->second; !text.empty();) {
    auto plain = take_until(text, "{{");
    auto tag = take_until(text, "}}");
    if (skipped == 0)
      out += plain;
    if (tag.starts_with("if ")) {
      skipped += skipped > 0 || !holds(tag) ? 1 : 0;
    } else if (tag == "else") {
      skipped = skipped > 1 ? skipped : 1 - skipped;
    } else if (tag == "end") {
      skipped = std::max(skipped - 1, 0);
    } else if (skipped > 0 || tag.empty()) {
      continue;
    } else if (auto value = value_of(tag)) {
      out += *value;
    } else {
      auto fragment = take_until(tag, " ");
      append_indented(out,
                      expand(fragment, flags + std::string{tag} + ' ', values));
    }
  }
  out.erase(out.find_last_not_of('\n') + 1);
  return out;
}

} // namespace leasehold::internal
