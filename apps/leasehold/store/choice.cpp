// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/choice.hpp"

#include "leasehold/config/load_part.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/store/credentials.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/url/url_login.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

constexpr duration default_timeout = 5s;
// The range of timeouts that stores accept.
constexpr duration shortest_timeout = 100ms;
constexpr duration longest_timeout = 10min;
constexpr std::size_t most_state_bytes = std::size_t{512} * 1024 * 1024;

backend::store_source parse_store(const std::string& url,
                                  const backend::store_options& options) {
  auto parsed = backend::store_source::parse(url, options);
  if (auto* bad = std::get_if<backend::failure>(&parsed))
    fail(exit_code::bad_config, bad->detail);
  return std::get<backend::store_source>(std::move(parsed));
}

backend::store_source parse_store(const config::store_options& store,
                                  backend::store_options options,
                                  store_use use) {
  auto& read = options.get_credentials;
  read = credentials_from(store);
  if (read && use == store_use::connect && !store.password_command.empty())
    read = read_ahead(std::move(read));
  return parse_store(store.url, options);
}

/// Returns a display name that is the same for different spellings of one URL.
std::string display_of(std::string url) {
  if (auto parts = internal::parts_of(url); parts.scheme == "sqlite") {
    std::error_code ignored;
    parts.has_authority = true;
    parts.encoded_path = internal::percent_encode(
      std::filesystem::absolute(parts.path, ignored).string(), "/");
    url = format_url(parts);
  }
  auto parsed = backend::store_source::parse(url);
  auto* source = std::get_if<backend::store_source>(&parsed);
  return source != nullptr ? source->display() : url;
}

} // namespace

backend::store_source choose_store(const globals& flags, store_use use) {
  auto timeout = timeout_of(flags, default_timeout);
  if (!flags.config.empty()) {
    auto loaded = config::load_store(flags.config, from_environment,
                                     !flags.store.empty());
    auto settings = require_valid(flags, std::move(loaded)).value;
    auto is_overruled = use_given_store(flags, settings);
    backend::store_options options;
    options.table = settings.store.table;
    options.timeout = flags.timeout.empty() ? settings.store.timeout : timeout;
    // The file's pools were not read, so allow the largest state that any of
    // them may have.
    options.max_state_bytes = most_state_bytes;
    auto source = parse_store(settings.store, options, use);
    if (is_overruled && !flags.quiet)
      print_diagnostic(explain_given_store(flags, source.display()));
    return source;
  }
  if (!flags.store.empty()) {
    backend::store_options options;
    options.timeout = timeout;
    return parse_store(flags.store, options);
  }
  if (std::getenv("LEASEHOLD_SOCKET") != nullptr)
    fail(exit_code::usage,
         "no store given; commands that run under a lease do not inherit "
         "LEASEHOLD_STORE, which may contain a password; specify the store "
         "with --store URL or --config FILE");
  fail(exit_code::usage,
       "no store given; specify one with --store URL, LEASEHOLD_STORE or "
       "--config FILE");
}

backend::store_source open_store(const config::file& settings, store_use use) {
  backend::store_options options;
  options.table = settings.store.table;
  options.timeout = settings.store.timeout;
  options.max_state_bytes = largest_state(
    settings, std::max<std::size_t>(options.max_state_bytes,
                                    settings.network.max_state_bytes));
  return parse_store(settings.store, options, use);
}

std::size_t largest_state(const config::file& settings, std::size_t at_least) {
  for (auto* group : {&settings.pools, &settings.elections})
    for (auto& each : *group)
      at_least = std::max<std::size_t>(at_least, each.max_state_bytes);
  return at_least;
}

duration timeout_of(const globals& flags, duration otherwise) {
  if (flags.timeout.empty())
    return otherwise;
  return duration_flag("--timeout", flags.timeout, shortest_timeout,
                       longest_timeout);
}

// LEASEHOLD_STORE is unset at startup if --store was given, so its presence
// shows where the URL came from.
std::string_view store_origin(const globals& flags) {
  if (flags.store.empty())
    return {};
  return std::getenv("LEASEHOLD_STORE") == nullptr ? "--store"
                                                   : "LEASEHOLD_STORE";
}

bool is_file_given(const globals& flags) {
  return !flags.config.empty()
         && !is_exported("LEASEHOLD_CONFIG", flags.config);
}

bool use_given_store(const globals& flags, config::file& settings) {
  if (flags.store.empty())
    return false;
  auto is_other = !settings.store.url.empty()
                  && display_of(flags.store) != display_of(settings.store.url);
  if (is_other || names_password(internal::parts_of(flags.store))) {
    settings.store.password_file.clear();
    settings.store.password_command.clear();
  }
  settings.store.url = flags.store;
  settings.store.url_file.clear();
  return is_other && store_origin(flags) == "LEASEHOLD_STORE";
}

std::string explain_given_store(const globals& flags, std::string_view store) {
  return fmt::format("LEASEHOLD_STORE names the store {}, which overrides the "
                     "one in {}; unset it to use the file's store",
                     store, flags.config);
}

std::string store_flags(const globals& flags) {
  std::string result;
  if (is_file_given(flags))
    result = " -c " + shell_word(flags.config);
  if (store_origin(flags) != "--store")
    return result;
  // The suggested command needs --store as well as --config, because the file
  // may name another store.
  return may_have_secret(internal::parts_of(flags.store))
           ? ""
           : result + " -s " + shell_word(flags.store);
}

bool has_clock_tokens(const backend::store_source& source) {
  return internal::is_one_of(source.kind(),
                             {"postgresql", "mysql", "sqlite", "redis", "soci"})
         && parameter_of(internal::parts_of(source.display()), "tokens")
              != "counter";
}

} // namespace leasehold::app
