// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/run_store.hpp"

#include "leasehold/session/first_session.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/first_contact.hpp"
#include "leasehold/store/fleet.hpp"
#include "leasehold/store/outer_store.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/url/default_timeout.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;

constexpr duration max_store_timeout = 5s;
constexpr duration min_store_timeout = 100ms;

// A store that is silent must leave time for another attempt.
duration timeout_for(const run_settings& settings, std::string_view url) {
  auto slack = settings.ttl - settings.renew;
  return internal::has_webhooks(url)
           ? internal::webhook_timeout(slack)
           : std::clamp(slack / 2, min_store_timeout, max_store_timeout);
}

/// The store, with its timeout in `settings`, and what is to be done about its
/// table.
backend::store_source open_for(const globals& flags, run_settings& settings,
                               std::optional<config::schema_policy>& policy) {
  auto file = store_settings(flags);
  if (!flags.config.empty())
    policy = file.store.schema;
  settle_store(
    flags, file,
    std::min(restart_time(settings.ttl),
             settings.wait_limit().value_or(internal::max_duration)));
  settings.store_timeout = file.store.timeout
    = timeout_of(flags, timeout_for(settings, file.store.url));
  auto source = open_store(file);
  settings.nested_store
    = std::bind_front(for_nested_commands, file.store, source);
  return source;
}

/// A SQLite table is created on first use, like flock's file. On a shared
/// server, tables are created only on request.
backend::failure prepare(const backend::store_source& source,
                         std::optional<config::schema_policy> policy) {
  if (policy == config::schema_policy::off || source.kind() == "memory")
    return {};
  auto found = source.prepare_schema(backend::schema_policy::check);
  auto may_apply = policy ? policy == config::schema_policy::apply
                          : source.kind() == "sqlite";
  if (found.also == ec::schema_outdated && may_apply)
    return source.prepare_schema(backend::schema_policy::apply);
  return found.also == ec::schema_missing && may_apply ? source.apply_schema()
                                                       : found;
}

/// Calls `prepare`. Waits out an outage; that time counts against `--wait`.
backend::failure prepare_in_time(const backend::store_source& source,
                                 std::optional<config::schema_policy> policy,
                                 run_settings& settings, bool has_wait_option) {
  using std::chrono::steady_clock;
  auto begin = steady_clock::now();
  auto limit = settings.wait_limit().value_or(internal::max_duration);
  auto allowance
    = has_wait_option ? limit : restart_allowance(source, settings.ttl);
  auto ready = prepare_within(limit, allowance, settings.quiet,
                              [&] { return prepare(source, policy); });
  settings.waited
    = std::chrono::duration_cast<duration>(steady_clock::now() - begin);
  return ready;
}

/// The option that makes the run depend on earlier ones; null if none does.
const char* timing_option(const internal::run_spec& spec) {
  namespace when = internal::when;
  return spec.runs<when::once>()          ? "--once"
         : spec.runs<when::each_period>() ? "--every"
         : spec.runs<when::named_time>()  ? "--due"
         : spec.runs<when::min_gap>()     ? "--at-most-every"
                                          : nullptr;
}

} // namespace

run_store open_run_store(const globals& flags, run_settings& settings,
                         bool has_wait_option) {
  std::optional<config::schema_policy> policy;
  auto source = internal::passing_login_on(open_for(flags, settings, policy));
  if (source.kind() == "memory" && !flags.quiet)
    print_diagnostic(
      "a memory: store is private to this process and does not keep "
      "others from running the same work");
  if (settings.spec.is<internal::held_as::place>())
    require_leases(source, "--places");
  if (settings.spec.is<internal::held_as::reader>())
    require_leases(source, "--shared");
  const auto* timing = timing_option(settings.spec);
  auto is_timed = timing != nullptr;
  if (is_timed || !settings.contact.empty())
    require_leases(source, is_timed ? timing : "--contact");
  // While an unused session exists, the check leaves a SQLite file open for the
  // one that takes the lease.
  auto unused = source.single_writer() ? source.open() : nullptr;
  auto ready
    = prepare_in_time(source, policy, settings, has_wait_option || is_timed);
  require_ok(source, ready);
  if (is_timed)
    require_new_table(source, ready, timing);
  // Cron would mail a warning about something that this run does not need.
  if (ready.also == ec::schema_outdated
      && (!settings.contact.empty() || flags.verbose > 0))
    print_diagnostic(source, ready.detail);
  return {std::move(source), std::move(unused)};
}

logger logger_for(const globals& flags) {
  return logger{flags.verbose > 1   ? log_level::debug
                : flags.verbose > 0 ? log_level::info
                                    : log_level::warning,
                flags.log_format == "json" ? log_format::json
                                           : log_format::text};
}

} // namespace leasehold::app
