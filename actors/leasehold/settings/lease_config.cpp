// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease_config.hpp"

#include "leasehold/compat/options.hpp"
#include "leasehold/settings/overrides.hpp"
#include "leasehold/settings/schema_names.hpp"
#include "leasehold/support/nearest.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold {

namespace {

constexpr const char* settings_group = "leasehold";

struct setting {
  enum kind : std::uint8_t { text, span, flag, schema };

  const char* name;
  kind takes;
  const char* about;
};

constexpr setting all_settings[] = {
  {"store", setting::text, "the URL of the store"},
  {"schema", setting::schema, "what to do with its table: check, apply, off"},
  {"store-timeout", setting::span, "longest wait for an answer of the store"},
  {"holder", setting::text, "the holder ID of this process"},
  {"contact", setting::text, "the address that is published with its leases"},
  {"ttl", setting::span, "how long a lease lasts without renewal"},
  {"renew", setting::span, "interval between renewals"},
  {"margin", setting::span, "taken off the window to allow for clock drift"},
  {"idle", setting::span, "pause if another holder has the lease"},
  {"rerun", setting::span, "pause after a success in a pool"},
  {"backoff", setting::span, "pause after a failure"},
  {"grace", setting::span, "how long work may take to stop"},
  {"cleanup", setting::span, "time for the final checkpoint and the release"},
  {"entity-timeout", setting::span, "time for a request to an entity"},
  {"entity-idle", setting::span, "time without requests that ends an entity"},
  {"listen", setting::text, "ADDRESS:PORT at which peers reach this process"},
  {"tls-ca", setting::text, "the authority that signs peers' certificates"},
  {"tls-certificate", setting::text, "the certificate of this process"},
  {"tls-key", setting::text, "its private key"},
  {"server-name", setting::text, "the name in the certificates of peers"},
  {"trusted-network", setting::flag, "true lets peers connect without TLS"},
  {"users", setting::text, "other users whose processes may be peers: a,b"},
};

const setting* find_setting(std::string_view name) {
  const auto* pos = std::ranges::find(all_settings, name, &setting::name);
  return pos != std::end(all_settings) ? pos : nullptr;
}

std::string unknown_setting(const std::string& name) {
  std::vector<std::string> names;
  for (const auto& x : all_settings)
    names.emplace_back(x.name);
  auto meant = internal::nearest(names, name);
  return "there is no option " + internal::printable("leasehold." + name) + "; "
         + (meant.empty() ? "use one of " + internal::join(names)
                          : "did you mean leasehold." + meant + "?");
}

/// Checks an option. A failure never shows the value of a text option, which
/// may be a URL with a password.
internal::fallible<> check_setting(const std::string& name,
                                   const std::optional<std::string>& value) {
  const auto* known = find_setting(name);
  if (known == nullptr)
    return internal::fail_with(ec::config_invalid, unknown_setting(name));
  if (!value)
    return internal::fail_with(
      ec::config_invalid,
      "leasehold." + name + " has several values; give it one, in quotes");
  std::string wanted;
  if (known->takes == setting::span && !internal::parse_duration(*value))
    wanted = internal::duration_hint;
  if (known->takes == setting::flag && *value != "true" && *value != "false")
    wanted = "true or false";
  if (known->takes == setting::schema && !internal::schema_named(*value))
    wanted = "check, apply or off";
  if (wanted.empty())
    return {};
  return internal::fail_with(ec::config_invalid, "leasehold." + name + " = "
                                                   + internal::printable(*value)
                                                   + " is invalid; use "
                                                   + wanted);
}

void set_field(std::string* field, const std::string& text) {
  *field = text;
}

void set_field(bool* field, const std::string& text) {
  *field = text == "true";
}

template <class Duration>
void set_field(Duration* field, const std::string& text) {
  *field = *internal::parse_duration(text);
}

} // namespace

detail::lease_settings::lease_settings(caf::config_option_set& options) {
  for (const auto& x : all_settings)
    options.add(internal::text_option(settings_group, x.name, x.about));
}

internal::fallible<>
internal::check_settings(const caf::actor_system_config& cfg) {
  for (const auto& [name, value] : texts_in(cfg, settings_group))
    if (auto checked = check_setting(name, value); !checked)
      return checked;
  return {};
}

std::string internal::option_problem(const std::string& name) {
  auto option = "--leasehold." + name;
  return find_setting(name) == nullptr
           ? unknown_setting(name)
           : option + " needs a value; write " + option + "=VALUE";
}

caf::error
internal::apply_overrides(const caf::actor_system& sys,
                          std::initializer_list<override_of> fields) {
  // Apply nothing unless the configuration has leasehold's settings. Any other
  // configuration may use a group named `leasehold` for its own purposes.
  if (dynamic_cast<const detail::lease_settings*>(&sys.config()) == nullptr)
    return {};
  if (auto checked = check_settings(sys.config()); !checked)
    return to_error(checked.error());
  auto given = texts_in(sys.config(), settings_group);
  for (const auto& x : fields)
    if (auto& text = given[x.name])
      std::visit([&](auto* field) { set_field(field, *text); }, x.field);
  return {};
}

} // namespace leasehold
