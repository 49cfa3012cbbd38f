// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"
#include "leasehold/config/internal/check.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/url/url_login.hpp"

#include <filesystem>
#include <utility>

namespace leasehold::config::internal {

namespace {

void read_url_file(const scope& root, store_options& store) {
  constexpr std::string_view key = "store.url-file";
  store.url_file = root.context.resolve(store.url_file);
  if (root.has("store.url"))
    return root.error(key, "store.url and ", key, " are both set; keep one");
  auto text = read_text(store.url_file, max_file_bytes);
  if (!text)
    return root.error(key, key, " cannot be read: ", text.error().detail);
  try {
    store.url = leasehold::internal::url_in(std::string{key}, *std::move(text));
  } catch (const std::runtime_error& e) {
    root.error(key, e.what());
  }
}

std::string_view url_key_of(const scope& root) {
  return root.has("store.url") ? "store.url" : "store.url-file";
}

/// Reports what opening the store would reject. Parses the URL alone first, so
/// that an error points at the option that causes it.
void check_url_and_table(const scope& root, const store_options& store) {
  auto url_key = url_key_of(root);
  if (leasehold::internal::url_scheme(store.url) == "memory")
    root.warning(
      url_key,
      "a memory: store ends with the process; no other process can take over");
  backend::store_options options;
  options.timeout = store.timeout;
  auto alone = backend::store_source::parse(store.url, options);
  if (auto* bad = std::get_if<backend::failure>(&alone))
    return root.error(url_key, bad->detail);
  if (!root.has("store.table"))
    return;
  options.table = store.table;
  auto with_table = backend::store_source::parse(store.url, options);
  if (auto* bad = std::get_if<backend::failure>(&with_table))
    return root.error("store.table", "store.", bad->detail);
  auto& used = std::get<backend::store_source>(with_table).table();
  if (!used.empty() && used != store.table)
    root.error("store.table", "store.table ", printable(store.table),
               " conflicts with ?table=", used, " in the URL; keep one");
}

void check_password_file(const scope& root, std::string_view key,
                         const std::string& origin, const std::string& path) {
  // A pipe is not checked, because it can be read only once.
  if (std::error_code ignored; std::filesystem::is_other(path, ignored))
    return;
  try {
    leasehold::internal::password_reader(origin, path)();
  } catch (const std::runtime_error& e) {
    root.error(key, e.what());
  }
}

void check_password_command(const scope& root, std::string_view key,
                            std::vector<std::string>& argv) {
  // Check only the program, since a message might quote a secret in the
  // arguments.
  std::vector program{argv.empty() ? std::string{} : argv.front()};
  check_command(root, key, program, {});
  if (!argv.empty())
    argv.front() = program.front();
}

void check_password(const scope& root, store_options& store) {
  constexpr auto* file = "store.password-file";
  constexpr auto* command = "store.password-command";
  auto url = leasehold::internal::parts_of(store.url);
  if (auto path = parameter_of(url, "password-file").value_or("");
      !path.empty())
    check_password_file(root, url_key_of(root), "password-file", path);
  auto* key = root.has(file) ? file : command;
  if (!root.has(key))
    return;
  if (root.has(file))
    store.password_file = root.context.resolve(store.password_file);
  if (root.has(file) && root.has(command))
    root.error(command, file, " and ", command, " are both set; keep one");
  else if (!url.scheme.empty() && !takes_password(url))
    root.error(key, key, " is set, but a ", url.scheme,
               ": store has no password; remove it");
  else if (names_password(url))
    root.error(key, key, " is set, but the URL has a password too; keep one");
  else if (root.has(file))
    check_password_file(root, file, file, store.password_file);
  else
    check_password_command(root, command, store.password_command);
}

} // namespace

void check_store(const scope& root, store_options& store) {
  store.has_timeout = root.has("store.timeout");
  if (root.has("store.url-file"))
    read_url_file(root, store);
  else if (root.is_missing("store.url") && root.is_missing("store.url-file")
           && root.context.wanted.includes("store.url"))
    root.error("store.url", no_store_url,
               "; for example sqlite:///var/lib/leasehold/leases.db");
  store.url = leasehold::internal::with_absolute_paths(
    store.url, root.context.directory, false);
  if (!store.url.empty())
    check_url_and_table(root, store);
  check_password(root, store);
}

} // namespace leasehold::config::internal
