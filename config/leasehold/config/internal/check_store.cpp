// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"
#include "leasehold/config/internal/check.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/url.hpp"

#include <filesystem>
#include <utility>

namespace leasehold::config::internal {

namespace {

void read_url_file(const scope& root, store_options& store) {
  constexpr std::string_view key = "store.url-file";
  store.url_file = root.context.resolve(store.url_file);
  if (root.has("store.url"))
    return root.error(key, "store.url and ", key, " are both set; keep one");
  std::string text;
  if (auto why = read_text(store.url_file, max_file_bytes, text); !why.empty())
    return root.error(key, key, " cannot be read: ", why);
  store.url = trimmed(to_utf8(std::move(text)));
  if (store.url.empty())
    root.error(key, key, " is empty");
}

/// Relative paths of SQLite files and of a node's TLS files start at
/// `directory`, like any other.
std::string resolve_url(const std::string& given,
                        const std::string& directory) {
  auto base = [&](std::string_view reserved) {
    std::string result;
    auto path = std::filesystem::absolute(directory + "/").lexically_normal();
    for (auto c : path.string())
      result += contains(reserved, c) ? leasehold::internal::percent_escape(c)
                                      : std::string{c};
    return result;
  };
  auto url = leasehold::internal::tidy_url(given);
  if (url.starts_with("leasehold:")) {
    for (std::string_view key : {"ssl-ca=", "ssl-cert=", "ssl-key="}) {
      auto at = url.find(key);
      auto value = at == npos ? "" : url.substr(at + key.size(), 3);
      if (!value.empty() && !contains("/&", value[0]) && value != "%2F"
          && value != "%2f")
        url.insert(at + key.size(), base("%?#&=@+"));
    }
    return url;
  }
  constexpr std::string_view scheme = "sqlite:";
  if (!url.starts_with(scheme))
    return given;
  if (url == scheme || contains("/:?#", url[scheme.size()]))
    return url;
  return "sqlite://" + base("%?#") + url.substr(scheme.size());
}

/// Reports what opening the store would reject. Parses the URL alone first, so
/// that an error points at the option that causes it.
void check_url_and_table(const scope& root, const store_options& store) {
  auto* url_key = root.has("store.url") ? "store.url" : "store.url-file";
  if (store.url.starts_with("memory:"))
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

} // namespace

void check_store(const scope& root, store_options& store) {
  if (root.has("store.url-file"))
    read_url_file(root, store);
  else if (root.is_missing("store.url") && root.is_missing("store.url-file")
           && root.context.wanted.includes("store.url"))
    root.error("store.url", no_store_url,
               "; for example sqlite:///var/lib/leasehold/leases.db");
  store.url = resolve_url(store.url, root.context.directory);
  if (!store.url.empty())
    check_url_and_table(root, store);
}

} // namespace leasehold::config::internal
