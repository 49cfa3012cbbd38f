// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/outer_store.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/checkpoint/checkpoint_client.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/url/url_login.hpp"

#include <filesystem>
#include <string_view>
#include <vector>

namespace leasehold::app {

namespace {

std::string absolute_or_empty(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::absolute(path, ignored).string();
}

/// The variables of libpq that say where a URL leads, with their values.
std::string location_variables(const std::string& text) {
  auto url = internal::parts_of(text);
  std::vector<std::string> result;
  auto add = [&](const char* name, const char* parameter, bool is_in_url) {
    if (auto value = internal::environment_value(name);
        !is_in_url && !parameter_of(url, parameter) && !value.empty())
      result.push_back(std::string{name} + '=' + value);
  };
  if (url.scheme == "postgresql"
      || (url.scheme == "soci" && url.hosts == "postgresql")) {
    auto has_hosts = url.scheme != "soci" && !url.hosts.empty();
    add("PGHOST", "host", has_hosts);
    add("PGHOSTADDR", "hostaddr", false);
    add("PGPORT", "port", has_hosts && internal::split_address(url.hosts).port);
    add("PGDATABASE", "dbname", url.path.size() > 1);
    add("PGUSER", "user", url.user.has_value());
    add("PGSERVICE", "service", false);
  }
  return internal::join(result, " ");
}

std::optional<config::store_options> ask_for_outer_store() {
  if (internal::environment_value("LEASEHOLD_SOCKET").empty())
    return std::nullopt;
  auto got = process::checkpoint_client::from_environment().store();
  if (!got.ok())
    fail(got.exit_code, "no store given, and the outer leasehold does not tell "
                        "its own: "
                          + got.message + "; specify one with --config FILE");
  // The words are those of `for_nested_commands`.
  constexpr std::ptrdiff_t fixed_words = 7;
  auto words = internal::split(got.state.value_or(""), '\0');
  if (std::ssize(words) < fixed_words)
    return std::nullopt;
  if (auto ours = location_variables(words[0]); ours != words[6])
    fail(exit_code::bad_config,
         "the store of the outer leasehold depends on libpq's variables, which "
         "have changed from "
           + internal::printable(words[6]) + " to " + internal::printable(ours)
           + "; put the host, port, user and database into its URL");
  return config::store_options{
    .url = words[0],
    .url_file = words[1],
    .table = words[2],
    .password_file = words[3],
    .password_command = {words.begin() + fixed_words, words.end()},
    .password_directory = words[4],
    .identity = internal::parse_number<std::uint64_t>(words[5]).value_or(0)};
}

} // namespace

std::string for_nested_commands(const config::store_options& store,
                                const backend::store_source& source) {
  const auto& pin = source.parts().pin;
  std::vector words{internal::with_absolute_paths(store.url, ".", true),
                    absolute_or_empty(store.url_file),
                    store.table,
                    absolute_or_empty(store.password_file),
                    store.password_directory,
                    std::to_string(pin ? pin->get() : 0),
                    location_variables(store.url)};
  if (!store.password_command.empty() && store.password_directory.empty())
    words[4] = absolute_or_empty(".");
  words.append_range(store.password_command);
  return internal::join(words, std::string_view{"\0", 1});
}

const std::optional<config::store_options>& outer_store() {
  static const auto result = ask_for_outer_store();
  return result;
}

} // namespace leasehold::app
