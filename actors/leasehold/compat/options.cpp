// SPDX-License-Identifier: Apache-2.0
#include "leasehold/compat/options.hpp"

#include "leasehold/duration.hpp"

namespace leasehold::internal {

caf::config_option text_option(const std::string& group,
                               const std::string& name,
                               const std::string& about) {
  static const caf::config_option::meta_state any_value {
#if LEASEHOLD_CAF_017
    [](const caf::config_value&) { return caf::error{}; }, nullptr, nullptr,
      [](void*, caf::string_view x) -> caf::expected<caf::config_value> {
        return caf::config_value{std::string{x.begin(), x.end()}};
      },
#else
    [](void*, caf::config_value&) { return caf::error{}; }, nullptr,
#endif
      "value"
  };
  return {group, name, about, &any_value};
}

std::map<std::string, std::optional<std::string>>
texts_in(const caf::actor_system_config& cfg, const std::string& group) {
  std::map<std::string, std::optional<std::string>> result;
  auto pos = cfg.content.find(group);
  if (pos == cfg.content.end())
    return result;
  auto all = pos->second;
  for (const auto& [name, x] : all.as_dictionary()) {
    auto& text = result[name];
    if (auto plain = caf::get_if<std::string>(&x))
      text = *plain;
    else if (auto span = caf::get_if<caf::timespan>(&x))
      text = format_duration(std::chrono::duration_cast<duration>(*span));
    else if (!caf::get_if<caf::config_value::list>(&x)
             && !caf::get_if<caf::settings>(&x))
      text = to_string(x);
  }
  return result;
}

std::string missing_help(const caf::actor_system_config& cfg,
                         const caf::config_option_set& options) {
  return LEASEHOLD_CAF_017 && caf::get_or(cfg.content, "help", false)
           ? options.help_text(false)
           : "";
}

#if LEASEHOLD_CAF_017

bool has_printed_help(const caf::actor_system_config& cfg) {
  return cfg.cli_helptext_printed;
}

std::vector<std::string> remainder_of(const caf::actor_system_config& cfg) {
  return cfg.remainder;
}

#else

bool has_printed_help(const caf::actor_system_config& cfg) {
  return cfg.helptext_printed();
}

std::vector<std::string> remainder_of(const caf::actor_system_config& cfg) {
  return {cfg.remainder().begin(), cfg.remainder().end()};
}

#endif

} // namespace leasehold::internal
