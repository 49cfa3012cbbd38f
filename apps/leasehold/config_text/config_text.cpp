// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config_text/config_text.hpp"

#include "leasehold/config/effective.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::app {

namespace {

using config::option_kind;

std::string bounds_of(const config::option& decl) {
  auto words = internal::split(decl.bounds, ' ');
  switch (decl.kind) {
    case option_kind::duration:
    case option_kind::count:
    case option_kind::size:
      return words[0] == words[1] ? words[0] : words[0] + " to " + words[1];
    case option_kind::codes:
      return decl.bounds.empty() ? "1 to 255" : "0 to 255";
    default:
      return internal::join(words);
  }
}

constexpr std::string_view reference_page
  = R"(<!-- Written by `leasehold config explain --reference`. -->

# The configuration file

The file configures `leasehold pool`, and tells all other commands which store
to use. `leasehold config check` reports all errors in a file at once. `config
show` prints the effective values and where they come from. `config explain
OPTION` prints an entry of this page, and `config explain --json-schema` a
schema for editors. `packaging/leasehold.yaml` (`config explain --sample`)
contains every option.

- Unknown keys are errors, and so are durations without a unit.
- `${{NAME}}` and `${{NAME:-default}}` in values are replaced from the
  environment; `$$` is a literal dollar sign.
- Relative paths start at the directory of the file. So does the path of a
  command's program, unless the command has a `directory`. Paths in a command's
  arguments are passed unchanged.
- Unambiguous variants are accepted: `work: eu, us`, `ttl: 5 min`, `max_held`,
  `True`. Nothing is repaired.
- On HUP a pool reloads its file. Options marked *restart: yes* keep their old
  value until the process restarts, and the log says so. All others apply to
  runs that start after the reload.

## The process

{}
## Rules between options

Defaults adapt to the values that you set.

| rule | why |
| --- | --- |
| `renew` < `ttl`, ideally at most half | a failed renewal can be retried |
| `store.timeout` < `ttl` - `renew` | one timeout does not cost a lease |
| `margin` < `ttl` / 4 | most of the window remains usable |
| `retry.first` <= `retry.max` | delays grow from the first to the maximum |
| `checkpoint.min-interval` < `progress.within` | a delayed checkpoint does not look like stuck work |

## Defaults

These apply to all pools and elections. To override one, set it in the pool or
election without the `defaults.` prefix.

{}
## Pools

A list. Each pool has exactly one source of work.

{}
## Elections

A list. Of all processes that take part in an election, one runs the command.
An election also takes a pool's options under `run`, `checkpoint` and `progress`.

{})";

std::string code(std::string_view text) {
  return text.empty() ? std::string{} : formatted("`{}`", text);
}

/// Returns the Markdown table for one group of options. An empty `group`
/// selects the options that apply to the whole process.
std::string reference_table(std::string_view group) {
  std::string result
    = "| option | type | default | allowed | description | restart |\n"
      "| --- | --- | --- | --- | --- | --- |\n";
  for (auto& decl : config::all_options()) {
    if (group.empty()
          ? decl.path.find("[]") != std::string_view::npos
              || decl.path.starts_with("defaults.")
          : !decl.path.starts_with(group) || overrides_default(decl.path)
              || (group.starts_with("elections")
                  && config::key_of(decl.path) != "name"))
      continue;
    result += formatted("| {} | {} | {} | {} | {} Example: {} | {} |\n",
                        code(decl.path), words_for(decl.kind).name,
                        code(decl.standard), bounds_of(decl), decl.help,
                        code(decl.example), decl.restart ? "yes" : "no");
  }
  return result;
}

} // namespace

bool overrides_default(std::string_view path) {
  return path.find("[].") != std::string_view::npos
         && config::find_option("defaults." + std::string{config::key_of(path)})
              != nullptr;
}

std::string plain_path(std::string_view path) {
  return internal::replace_all(path, "[]", "");
}

std::vector<std::vector<std::string>> option_table(std::string_view group) {
  auto is_in_group = [start = plain_path(group) + "."](std::string_view path) {
    return start == "." || plain_path(path).starts_with(start);
  };
  std::vector<std::vector<std::string>> result{
    {"OPTION", "DEFAULT", "MEANING"}};
  for (auto& decl : config::all_options())
    if ((!overrides_default(decl.path) || !group.empty())
        && is_in_group(decl.path))
      result.push_back(
        {std::string{decl.path},
         decl.standard.empty() ? "-" : std::string{decl.standard},
         std::string{decl.help}});
  return result;
}

std::string explain(const config::option& decl) {
  std::string result = formatted("{}\n  {}\n\n", decl.path, decl.help);
  auto add = [&](std::string_view what, std::string_view text) {
    if (!text.empty())
      result += formatted("  {:<9}{}\n", what, text);
  };
  add("type", words_for(decl.kind).name);
  add("default", decl.standard.empty() ? "none" : decl.standard);
  add("allowed", bounds_of(decl));
  add("example", formatted("{}: {}", decl.path.substr(decl.path.rfind('.') + 1),
                           decl.example));
  add("changes", decl.restart
                   ? "take effect after a restart"
                   : "take effect on HUP, for runs that start afterwards");
  if (overrides_default(decl.path))
    add("also", formatted("defaults.{} for all pools and elections",
                          config::key_of(decl.path)));
  return result;
}

std::string facts_of(const config::option& decl) {
  auto result = std::string{words_for(decl.kind).name};
  if (auto bounds = bounds_of(decl); !bounds.empty())
    result += ", " + bounds;
  if (!decl.standard.empty())
    result += formatted("; default {}", decl.standard);
  return result + formatted("; example: {}", decl.example);
}

std::string configuration_reference() {
  return formatted(reference_page, reference_table(""),
                   reference_table("defaults."), reference_table("pools[]."),
                   reference_table("elections[]."));
}

} // namespace leasehold::app
