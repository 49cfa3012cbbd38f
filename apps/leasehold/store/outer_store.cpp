// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/outer_store.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/process/checkpoint/checkpoint_client.hpp"
#include "leasehold/url/url_login.hpp"

#include <filesystem>
#include <string_view>
#include <vector>

namespace leasehold::app {

namespace {

std::string absolute_or_empty(const std::string& path) {
  return path.empty() ? path : std::filesystem::absolute(path).string();
}

std::optional<config::store_options> ask_for_outer_store() {
  if (internal::environment_value("LEASEHOLD_SOCKET").empty())
    return std::nullopt;
  auto got = process::checkpoint_client::from_environment().store();
  if (!got.ok())
    fail(got.exit_code, "no store given, and the leasehold that runs this "
                        "command does not tell its own: "
                          + got.message);
  auto words = internal::split(got.state.value_or(""), '\0');
  if (words.size() < 4)
    return std::nullopt;
  return config::store_options{.url = words[0],
                               .url_file = words[1],
                               .table = words[2],
                               .password_file = words[3],
                               .password_command
                               = {words.begin() + 4, words.end()}};
}

} // namespace

std::string for_nested_commands(const config::store_options& store) {
  std::vector words{internal::with_absolute_paths(store.url, ".", true),
                    absolute_or_empty(store.url_file), store.table,
                    absolute_or_empty(store.password_file)};
  words.append_range(store.password_command);
  return internal::join(words, std::string_view{"\0", 1});
}

const std::optional<config::store_options>& outer_store() {
  static const auto result = ask_for_outer_store();
  return result;
}

} // namespace leasehold::app
