// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/effective.hpp"

#include "leasehold/config/internal/document.hpp"
#include "leasehold/config/internal/strings.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <cstring>
#include <locale>
#include <sstream>
#include <type_traits>

namespace leasehold::config {

namespace {

using internal::is_one_of;

bool is_plain(std::string_view text) {
  if (is_one_of(text, {"null", "Null", "NULL", "~", ""}))
    return false;
  auto simple = [](char c) {
    return leasehold::internal::is_alphanumeric(c)
           || std::string_view{"_./-+=@"}.contains(c);
  };
  return text.front() != '-' && text.front() != '@' && text.front() != '='
         && std::all_of(text.begin(), text.end(), simple);
}

std::string to_yaml(const std::string& text) {
  return yaml_text(text);
}

std::string to_yaml(duration x) {
  return leasehold::internal::format_duration(x);
}

template <class T>
std::string to_yaml(T number_or_bool) {
  std::ostringstream out;
  out.imbue(std::locale::classic());
  out << std::boolalpha << number_or_bool;
  return out.str();
}

std::string to_yaml(std::optional<bool> x) {
  return x ? to_yaml(*x) : "";
}

std::string to_yaml(const std::pair<std::string, std::string>& variable) {
  return yaml_text(variable.first) + ": " + yaml_text(variable.second);
}

template <class T>
std::string to_yaml(const std::vector<T>& elements) {
  std::string text;
  for (auto& each : elements)
    text += (text.empty() ? "" : ", ") + to_yaml(each);
  auto is_map = std::is_same_v<std::vector<T>, internal::variable_list>;
  return is_map ? "{" + text + "}" : "[" + text + "]";
}

std::string output_yaml(const command& run) {
  return run.output == output_mode::file
           ? "{file: " + yaml_text(run.output_file) + "}"
         : run.output == output_mode::inherit ? "inherit"
         : run.output == output_mode::discard ? "discard"
                                              : "prefix";
}

/// Whether an optional setting has the empty or zero value that means "off".
template <class T>
bool is_unset(std::string_view key, const T& member) {
  if constexpr (requires { member.empty(); })
    return member.empty()
           && !is_one_of(key,
                         {"store.table", "name", "work.list", "run.command"});
  else
    return member <= T{}
           && is_one_of(key, {"sweep.older", "work.every", "progress.within",
                              "weight", "schedule.jitter", "semaphore.places",
                              "timeout", "attempts", "schedule.deadline",
                              "late-after"});
}

/// Formats the member of the option `decl`, which may be null.
template <class Struct>
std::string member_yaml(const Struct& x, const option* decl) {
  auto* field = decl ? std::get_if<member_of<Struct>>(&decl->field) : nullptr;
  if (field == nullptr)
    return {};
  auto format = [decl]<class T>(const T* value) -> std::string {
    if (is_unset(key_of(decl->path), *value))
      return {};
    if constexpr (std::is_enum_v<T>)
      return internal::split(decl->bounds, ' ').at(std::to_underlying(*value));
    else
      return to_yaml(*value);
  };
  return std::visit(format, (*field)(const_cast<Struct&>(x)));
}

} // namespace

std::string yaml_text(std::string_view text) {
  if (is_plain(text))
    return std::string{text};
  std::string result = "\"";
  for (auto c : text) {
    auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      result += {'\\', c};
    } else if (c == '$') {
      result += "$$";
    } else if (byte < 0x20 || byte == 0x7F) {
      result += "\\x";
      leasehold::internal::append_hex(result, {&c, 1});
    } else {
      result += c;
    }
  }
  return result + '"';
}

std::string_view key_of(std::string_view path) {
  constexpr std::string_view item = "[].";
  auto pos = path.find(item);
  return pos == std::string_view::npos ? path : path.substr(pos + item.size());
}

std::string value_of(const file& x, std::string_view path) {
  if (path == "version")
    return "1";
  if (path == "store.url" && !x.store.url_file.empty())
    return {};
  return member_yaml(x, find_option(path));
}

std::string value_of(const pool& x, std::string_view key) {
  if (key == "stop.signal")
    return sigabbrev_np(x.stop.signal);
  if (key == "backoff" && x.max_backoff > x.backoff)
    return "{first: " + to_yaml(x.backoff) + ", max: " + to_yaml(x.max_backoff)
           + "}";
  if (key == "run.output")
    return output_yaml(x.run);
  if (key == "stop.finish" && !x.stop.has_finish)
    return {};
  if (key.starts_with("schedule.") && x.schedule == schedule_options{})
    return {};
  if (x.schedule.cron.empty()
        ? key == "schedule.timezone" && x.schedule.timezone == "UTC"
        : key == "rerun")
    return {};
  // A pool that names its `rerun` treats checkpoints otherwise.
  if ((x.only_triggered || !x.has_rerun) && key == "rerun")
    return {};
  auto is_listed = x.source.range.empty() && x.source.file.empty()
                   && x.source.command.empty();
  if (key == "work.list" && !is_listed)
    return {};
  if (key == "work.list") {
    auto names = x.work;
    for (auto& name : names)
      name.erase(0, x.source.prefix.size());
    return to_yaml(names);
  }
  return member_yaml(x, find_option(internal::concat("pools[].", key)));
}

} // namespace leasehold::config
