// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/http/client.hpp"
#include "leasehold/store/config_file.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/table.hpp"

#include <unistd.h>

#include <string>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

using json = nlohmann::ordered_json;
using namespace std::chrono_literals;

constexpr auto follow_interval = 2s;

// The pool says what to do about it.
constexpr int wrong_name = 421;

struct status_options {
  std::string via;
  std::string check;
  bool follow = false;
};

http::endpoint choose_target(const globals& flags,
                             const status_options& options) {
  auto url = options.via;
  if (url.empty()) {
    if (flags.config.empty())
      fail(exit_code::usage,
           "which pool? Specify its address with --via "
           "http://ADDRESS:PORT, or its file with --config FILE. To see all "
           "work in a store, use: leasehold top");
    auto settings = config::load_part(flags.config, from_environment, {"http"});
    url = require_valid(flags, std::move(settings)).value.http.listen;
    if (url.empty())
      fail(exit_code::bad_config,
           flags.config
             + " has no http.listen, so the pool cannot be queried; set it, "
               "for example to 127.0.0.1:9470, and restart the pool");
  }
  auto where = http::parse_endpoint(url);
  if (!where)
    fail(exit_code::usage,
         formatted("{}: expected http://ADDRESS:PORT, with the port from "
                   "the http_listening log line",
                   internal::printable(url)));
  // What a pool that listens everywhere answers to.
  if (where->host == "0.0.0.0")
    where->host = "127.0.0.1";
  if (where->host == "::")
    where->host = "::1";
  return *where;
}

// Whoever answers may be anybody.
std::string text_at(const json& x, const char* key) {
  return x.value(key, json{}).is_string()
           ? on_one_line(x.at(key).get<std::string>())
           : "-";
}

std::string span_at(const json& x, const char* key,
                    std::string (*format)(duration) = internal::approximate) {
  if (!x.value(key, json{}).is_number())
    return "-";
  return format(std::chrono::duration_cast<duration>(
    std::chrono::duration<double>(x.at(key).get<double>())));
}

std::string size_at(const json& x, const char* key) {
  return x.value(key, json{}).is_number()
           ? short_size(x.at(key).get<std::uint64_t>())
           : "-";
}

std::string remark_of(const json& x) {
  auto state = text_at(x, "state");
  if (state == "running")
    return x.value("prior_holder_id", json{}).is_string() ? formatted(
             "{} ({})", text_at(x, "prior_holder_id"), text_at(x, "prior_exit"))
                                                          : "-";
  if (state == "backoff")
    return formatted("{}: {}",
                     x.at("again_in_seconds") > 0.0
                       ? "again in " + span_at(x, "again_in_seconds")
                       : "waiting for its turn",
                     text_at(x, "problem"));
  if (state == "dead" || state == "stopping" || state == "quarantined"
      || state == "paused")
    return text_at(x, "problem");
  return "-";
}

void print_elections(const json& all, bool headers) {
  text_rows lines{{"ELECTION", "STATE", "TOKEN", "SINCE"}};
  for (auto& x : all)
    lines.push_back({text_at(x, "name"),
                     x.value("leading", false)         ? "leading"
                     : x.value("paused", false)        ? "paused"
                     : x.value("led_elsewhere", false) ? "standby"
                                                       : "not leading",
                     x.at("token").is_number() ? x.at("token").dump() : "-",
                     span_at(x, "in_state_seconds")});
  print("\n");
  print_table(lines, headers);
}

void print_status(const json& x, bool headers) {
  print(formatted("leasehold {}  {}  up {}  {}  store {}\n",
                  text_at(x, "version"), text_at(x, "holder_id"),
                  span_at(x, "uptime_seconds"),
                  x.value("ready", false)      ? "ready"
                  : x.value("draining", false) ? "draining"
                                               : "NOT READY",
                  span_at(x.at("store"), "latency_seconds", short_time)));
  for (auto& reason : x.at("not_ready_because"))
    print(formatted("  {}\n", on_one_line(reason.get<std::string>())));
  for (auto& wish : x.at("wishes"))
    print(formatted("  {}\n", text_at(wish, "text")));
  for (auto& pool : x.at("pools")) {
    auto& states = pool.at("states");
    print(formatted("\npool {}: {} units, {} held, {} held elsewhere, {} in "
                    "backoff, {} dead, {} quarantined\n",
                    text_at(pool, "name"),
                    pool.at("units").get<std::uint64_t>(),
                    pool.at("held").get<std::uint64_t>(),
                    states.at("elsewhere").get<std::uint64_t>(),
                    states.at("backoff").get<std::uint64_t>(),
                    states.at("dead").get<std::uint64_t>(),
                    states.at("quarantined").get<std::uint64_t>()));
    if (pool.value("members", 0) > 1)
      print(formatted("  shared by {} members; this one's share is {}\n",
                      pool.value("members", 0), pool.value("share", 0)));
    if (pool.value("next_due_at", json{}).is_string())
      print(formatted("  next due at {}\n", text_at(pool, "next_due_at")));
    text_rows lines{{"WORK", "STATE", "TOKEN", "WINDOW", "CHECKPOINT",
                     "STATE SIZE", "SINCE", "TAKEN OVER FROM, OR PROBLEM"}};
    for (auto& unit : pool.at("work"))
      lines.push_back(
        {text_at(unit, "work_id"), text_at(unit, "state"),
         unit.at("token").is_number() ? unit.at("token").dump() : "-",
         span_at(unit, "window_left_seconds"),
         span_at(unit, "checkpoint_age_seconds"), size_at(unit, "state_bytes"),
         span_at(unit, "in_state_seconds"), remark_of(unit)});
    print_table(lines, headers);
  }
  if (!x.at("elections").empty())
    print_elections(x.at("elections"), headers);
}

void show_status(const globals& flags, const http::endpoint& where,
                 duration timeout) {
  auto got = http::get(where, "/status.json", timeout);
  if (got.status != 200)
    fail(exit_code::store_unavailable,
         formatted("{}:{}: {}", where.host, where.port,
                   got.status == 0 ? got.body + "; is the pool running?"
                   : got.status == wrong_name
                     ? got.body.substr(0, got.body.find('\n'))
                     : formatted("this is not a leasehold pool (HTTP {})",
                                 got.status)));
  try {
    auto parsed = json::parse(got.body);
    if (wants_document(flags))
      print_document(flags, parsed);
    else
      print_status(parsed, !flags.no_headers);
  } catch (const json::exception&) {
    fail(exit_code::store_unavailable,
         formatted("{}:{}: the response is not from this version of leasehold",
                   where.host, where.port));
  }
}

int check(const globals& flags, const http::endpoint& where,
          const std::string& what, duration timeout) {
  auto got = http::get(where, what == "live" ? "/livez" : "/readyz", timeout);
  if (got.status == 200)
    return exit_code::ok;
  if (!flags.quiet)
    print_diagnostic(
      formatted("{}:{}: not {}: {}", where.host, where.port, what,
                got.body.substr(0, got.body.find_last_not_of('\n') + 1)));
  return exit_code::no;
}

int follow(const globals& flags, const http::endpoint& where,
           duration timeout) {
  auto on_terminal = isatty(STDOUT_FILENO) != 0 && !wants_document(flags);
  for (;;) {
    if (on_terminal)
      print("\x1b[H\x1b[2J");
    show_status(flags, where, timeout);
    // main() turns the write error into the exit code.
    if (finish_output(0) != 0)
      return exit_code::ok;
    std::this_thread::sleep_for(follow_interval);
    if (flags.output == "yaml")
      print("---\n");
    else if (!on_terminal && !wants_document(flags))
      print("\n");
  }
}

int status(const globals& flags, const status_options& options) {
  auto timeout = timeout_of(flags, 5s);
  auto where = choose_target(flags, options);
  if (!options.check.empty())
    return check(flags, where, options.check, timeout);
  if (options.follow)
    return follow(flags, where, timeout);
  show_status(flags, where, timeout);
  return exit_code::ok;
}

} // namespace

void add_status(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("status", "Show the status of a running pool");
  cmd->footer(R"(Examples:
  leasehold status --config leasehold.yaml
  leasehold status --via http://127.0.0.1:9470 -o json
  leasehold status --check ready --config leasehold.yaml

The pool's file must set http.listen. --check prints nothing on success, and
exits 1 if the check fails or the pool does not respond.)");
  auto& options = set_action(*cmd, flags, run, status);
  cmd->add_option("--via", options.via,
                  "The pool's address: http://ADDRESS:PORT");
  auto* checks = cmd->add_option("--check", options.check, "Run a health check")
                   ->check(CLI::IsMember({"live", "ready"}));
  cmd
    ->add_flag("-f,--follow", options.follow,
               "Refresh every 2s until interrupted")
    ->excludes(checks);
}

} // namespace leasehold::app
