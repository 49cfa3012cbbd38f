// SPDX-License-Identifier: Apache-2.0
//
// `pool`, and `node`, which is the same process without pools.
#include "leasehold/command/command.hpp"
#include "leasehold/daemon/pool_program.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/store/first_contact.hpp"
#include "leasehold/store/same_store.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/socket.hpp"
#include "leasehold/support/threads.hpp"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <future>
#include <optional>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

struct service_options {
  std::string holder;
  std::string contact;
  std::string listen;
  std::string http;
};

log_format format_of(const globals& flags, config::log_format in_file) {
  auto is_json = !flags.log_format.empty() ? flags.log_format == "json"
                 : in_file == config::log_format::automatic
                   ? isatty(STDERR_FILENO) == 0
                   : in_file == config::log_format::json;
  return is_json ? log_format::json : log_format::text;
}

/// For a node without pools, the default.
duration longest_ttl(const config::file& settings) {
  std::optional<duration> result;
  for (auto* group : {&settings.pools, &settings.elections})
    for (auto& x : *group)
      result = std::max(result.value_or(x.ttl), x.ttl);
  return result.value_or(config::pool{}.ttl);
}

/// Runs `call`, which may wait long for the store. No lease is held yet, so a
/// stop signal meanwhile ends the process at once.
///
/// A thread that `call` starts to connect may outlive it, and must never run
/// that handler: by then there may be leases to release. So `call` gets a
/// thread of its own with all signals blocked, a mask that its threads inherit.
template <class F>
auto run_interruptibly(F call) {
  for (auto number : {SIGTERM, SIGINT, SIGQUIT})
    std::signal(number, [](int) { std::_Exit(exit_code::ok); });
  std::future<decltype(call())> result;
  {
    internal::blocked_signals scope;
    result = std::async(std::launch::async, std::move(call));
  }
  return result.get();
}

/// The common part of `pool` and `node`. `read` is called again for each
/// reload, so that command-line overrides still apply.
int run_service(const globals& flags,
                const std::function<config::load_result()>& read) {
  if (!flags.config.empty() && !flags.timeout.empty()
      && !is_exported("LEASEHOLD_TIMEOUT", flags.timeout))
    fail(exit_code::usage,
         "--timeout: pools take it from their file; set store.timeout in "
           + flags.config);
  auto settings = require_valid(flags, read()).value;
  auto url_in_file = settings.store.url;
  settle_store(flags, settings, restart_time(longest_ttl(settings)));
  settings_source origin;
  origin.name = flags.config;
  origin.read = [&] {
    auto got = read();
    if (!got.ok())
      return got;
    // Another URL in the file stays, so that the reload asks for a restart.
    if (store_origin(flags) != "LEASEHOLD_STORE" || got.value.store.url.empty()
        || is_same_url(got.value.store.url, url_in_file))
      use_given_store(flags, got.value);
    return got;
  };
  auto source = internal::passing_login_on(open_store(settings));
  if (!settings.network.listen.empty() && source.kind() == "leasehold"
      && store_origin(flags) == "LEASEHOLD_STORE" && !url_in_file.empty()
      && !is_same_url(url_in_file, settings.store.url))
    fail(exit_code::bad_config, "LEASEHOLD_STORE names nodes, which would "
                                "replace the database of this node; unset it");
  auto policy = settings.store.schema;
  std::string clock_problem;
  auto ready = run_interruptibly([&] {
    auto result = prepare_within(
      internal::max_duration, restart_allowance(source, longest_ttl(settings)),
      flags.quiet, [&] { return source.prepare_schema(policy); });
    // Only ask a store that has just responded.
    if (result.ok() && policy != backend::schema_policy::off)
      clock_problem = clock_warning(source);
    return result;
  });
  require_ok(source, ready);
  require_support(source, settings, ready);
  auto level = static_cast<log_level>(settings.log.level);
  if (flags.verbose > 0)
    level = log_level::debug;
  if (flags.quiet)
    level = log_level::warning;
  do_without_closed_streams();
  logger log{level, format_of(flags, settings.log.format)};
  if (ready.also == ec::schema_outdated)
    log.write(log_level::warning, "schema_outdated",
              {{"store", source.display()}, {"detail", ready.detail}});
  if (!clock_problem.empty())
    log.write(log_level::warning, "clock_differs",
              {{"store", source.display()}, {"detail", clock_problem}});
  return run_pools(settings, origin, source, log);
}

int run_pool_command(const globals& flags, const service_options& options) {
  auto& holder = options.holder;
  auto& contact = options.contact;
  if (flags.config.empty())
    fail(exit_code::usage, "no configuration file given; use --config FILE");
  require_text("--holder", holder);
  require_text("--contact", contact);
  auto read = [&] {
    auto got = read_config(flags);
    if (!holder.empty())
      got.value.node_holder = holder;
    for (auto* group : {&got.value.pools, &got.value.elections})
      for (auto& each : *group)
        if (!contact.empty())
          each.contact = contact;
    return got;
  };
  return run_service(flags, read);
}

/// A port alone, or on localhost, means this machine only.
std::string http_address(const std::string& given) {
  auto [host, port] = internal::split_address(given);
  if (!port)
    port = std::exchange(host, {});
  if (!internal::parse_number<std::uint16_t>(*port)
      || host.find('/') != host.npos)
    fail(exit_code::usage,
         "--http " + internal::printable(given)
           + ": expected ADDRESS:PORT, such as 127.0.0.1:9470");
  return formatted(
    "{}:{}", host.empty() || host == "localhost" ? "127.0.0.1" : host, *port);
}

config::load_result node_settings(const globals& flags,
                                  const std::string& listen,
                                  const std::string& http) {
  config::load_result got;
  auto& x = got.value;
  if (!flags.config.empty()) {
    // The whole file is read, so that a misplaced restriction is an error.
    got = read_any_config(flags);
    x.pools.clear();
    x.elections.clear();
  } else {
    x.store.timeout = timeout_of(flags, x.store.timeout);
    x.store.has_timeout = !flags.timeout.empty();
    if (http.empty())
      x.network.listen = node_options{}.listen;
    // As for `run`, a SQLite file is created on first use.
    if (choose_store(flags).single_writer())
      x.store.schema = config::schema_policy::apply;
  }
  if (!listen.empty())
    x.network.listen = listen;
  if (!http.empty())
    x.http.listen = http_address(http);
  if (got.ok() && x.network.listen.empty() && x.http.listen.empty())
    got.problems.push_back(
      {config::severity::error, 0, 0,
       "network.listen is missing; add network: {listen: "
       "127.0.0.1:4800}, or use --listen; or, for the status page alone, "
       "add http.listen or use --http"});
  return got;
}

int run_node(const globals& flags, const service_options& x) {
  return run_service(flags,
                     [&] { return node_settings(flags, x.listen, x.http); });
}

} // namespace

void add_pool(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("pool", "Run the pools in a YAML file until stopped");
  cmd->footer(R"(Example:
  leasehold pool --config leasehold.yaml

TERM, INT, QUIT or closing the terminal stops the pools gracefully: commands are
stopped and their leases released. Exits 69 if a release fails. A second signal,
at least one second later, kills the commands and exits 1.

HUP reloads the file: pools and units of work are added and removed without
disturbing the rest.)");
  auto& options = set_action(*cmd, flags, run, run_pool_command);
  cmd
    ->add_option("--holder", options.holder,
                 "Holder ID to record in the store (default: host:pid:random)")
    ->envname("LEASEHOLD_HOLDER");
  cmd->add_option("--contact", options.contact,
                  "Address to publish with all leases, for `leasehold where`");
}

void add_node(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "node", "Serve a store to other processes, or its status page");
  cmd->footer(R"(Examples:
  leasehold node --config node.yaml
  leasehold node --store sqlite:///var/tmp/leases.db
  leasehold node --config leasehold.yaml --http 127.0.0.1:9470

Clients use the store URL leasehold://HOST:PORT and need no access to the
database. To serve other machines, set up mutual TLS in the file's network
section. Without TLS, other users than its own and root need network.users.
Pools and elections in the file are not run; `pool` does both.)");
  auto& options = set_action(*cmd, flags, run, run_node);
  cmd->add_option("--listen", options.listen,
                  "ADDRESS:PORT to listen on (default: network.listen, or "
                  "127.0.0.1:4800 without a file and --http)");
  cmd->add_option("--http", options.http,
                  "ADDRESS:PORT for the status page and metrics (default: "
                  "http.listen)");
}

} // namespace leasehold::app
