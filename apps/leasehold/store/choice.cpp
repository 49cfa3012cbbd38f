// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/choice.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/store/credentials.hpp"
#include "leasehold/store/first_contact.hpp"
#include "leasehold/store/outer_store.hpp"
#include "leasehold/store/same_store.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/url/default_timeout.hpp"
#include "leasehold/url/url_login.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

constexpr duration default_timeout = 5s;
// The range of timeouts that stores accept.
constexpr duration shortest_timeout = 100ms;
constexpr duration longest_timeout = 10min;

backend::store_source parse_store(const config::store_options& store,
                                  store_use use,
                                  std::size_t least_state_bytes = 0) {
  backend::store_options options{.table = store.table,
                                 .timeout = store.timeout};
  options.max_state_bytes
    = std::max(options.max_state_bytes, least_state_bytes);
  auto& read = options.get_credentials;
  read = credentials_from(store);
  if (read && use == store_use::connect && !store.password_command.empty())
    read = read_ahead(std::move(read));
  auto parsed = backend::store_source::parse(store.url, options);
  if (auto* bad = std::get_if<backend::failure>(&parsed))
    fail(exit_code::bad_config, bad->detail);
  auto result = std::get<backend::store_source>(std::move(parsed));
  if (const auto& pin = result.parts().pin)
    pin->settle_on(store.identity);
  return result;
}

/// Makes `url` the store, and drops a password that is meant for another.
void replace_url(config::store_options& store, const std::string& url) {
  if ((!store.url.empty() && !is_same_url(url, store.url))
      || names_password(internal::parts_of(url))) {
    store.password_file.clear();
    store.password_command.clear();
  }
  store.url = url;
  store.url_file.clear();
}

/// Fails unless LEASEHOLD_STORE leads to the store of the file. People forget
/// what they have exported, and would run the file's work a second time.
void require_same_store(const globals& flags, config::store_options store,
                        duration patience) {
  if (store_origin(flags) != "LEASEHOLD_STORE" || store.url.empty()
      || is_same_url(flags.store, store.url))
    return;
  auto in_file = parse_store(store, store_use::connect);
  replace_url(store, flags.store);
  auto in_variable = parse_store(store, store_use::connect);
  auto is_same = false;
  auto why = prepare_within(patience, patience, flags.quiet, [&] {
    auto found = compare_stores(in_file, in_variable);
    is_same = found.value_or(false);
    return internal::result_of<backend::failure>(
      found.error_or(internal::failure{}));
  });
  if (is_same)
    return;
  fail(is_outage(why.code) ? exit_code::store_unavailable
                           : exit_code::bad_config,
       formatted("LEASEHOLD_STORE names the store {}, but {} names {}, {}; "
                 "unset LEASEHOLD_STORE to use the file's store, or choose "
                 "one with --store{}",
                 in_variable.display(), flags.config, in_file.display(),
                 why.ok() ? "which is another one" : "which may be another one",
                 why.ok() ? "" : "\n  " + why.detail));
}

void take_given_url(const globals& flags, config::store_options& store) {
  if (!flags.store.empty())
    return replace_url(store, flags.store);
  if (!store.url.empty())
    return;
  const auto& outer = outer_store();
  if (!outer)
    fail(exit_code::usage,
         std::getenv("LEASEHOLD_SOCKET") != nullptr
           ? "no store given; the commands of a pool do not inherit its store, "
             "whose URL may contain a password; specify one with --config FILE "
             "or --store URL"
           : "no store given; specify one with --store URL, LEASEHOLD_STORE or "
             "--config FILE");
  store.url = outer->url;
  store.url_file = outer->url_file;
  store.password_file = outer->password_file;
  store.password_command = outer->password_command;
  store.password_directory = outer->password_directory;
  store.identity = outer->identity;
  if (store.table == config::store_options{}.table)
    store.table = outer->table;
}

} // namespace

config::file store_settings(const globals& flags) {
  config::file result;
  result.store.timeout = default_timeout;
  if (!flags.config.empty())
    result = require_valid(flags, read_store_config(flags)).value;
  result.store.timeout = timeout_of(flags, result.store.timeout);
  result.store.has_timeout |= !flags.timeout.empty();
  return result;
}

backend::store_source choose_store(const globals& flags, store_use use) {
  auto settings = store_settings(flags);
  settle_store(flags, settings);
  // The file's pools were not read, so allow the largest state that any of them
  // may have.
  return parse_store(settings.store, use,
                     flags.config.empty() ? 0 : config::most_state_bytes);
}

backend::store_source open_store(const config::file& settings, store_use use) {
  return parse_store(settings.store, use,
                     largest_state(settings, settings.network.max_state_bytes));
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

// LEASEHOLD_STORE is unset at startup if --store was given.
std::string_view store_origin(const globals& flags) {
  if (flags.store.empty())
    return {};
  return is_exported("LEASEHOLD_STORE", flags.store) ? "LEASEHOLD_STORE"
                                                     : "--store";
}

bool is_file_given(const globals& flags) {
  return !flags.config.empty()
         && !is_exported("LEASEHOLD_CONFIG", flags.config);
}

void use_given_store(const globals& flags, config::file& settings) {
  take_given_url(flags, settings.store);
  if (settings.store.has_timeout || !internal::has_webhooks(settings.store.url))
    return;
  auto slack = internal::max_duration;
  for (auto* group : {&settings.pools, &settings.elections})
    for (auto& each : *group)
      slack = std::min(slack, each.ttl - each.renew);
  settings.store.timeout = internal::webhook_timeout(slack);
}

void settle_store(const globals& flags, config::file& settings,
                  duration patience) {
  require_same_store(flags, settings.store, patience);
  use_given_store(flags, settings);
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
