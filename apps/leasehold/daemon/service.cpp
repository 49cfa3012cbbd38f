// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/service.hpp"

#include "leasehold/daemon/holdings.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/http/fleet_json.hpp"
#include "leasehold/http/fleet_page.hpp"
#include "leasehold/http/page.hpp"
#include "leasehold/http/server.hpp"
#include "leasehold/http/status_json.hpp"
#include "leasehold/http/unit_page.hpp"
#include "leasehold/log/log.hpp"
#include "leasehold/metrics/monitor.hpp"
#include "leasehold/run/poller.hpp"
#include "leasehold/text/document.hpp"

#include <algorithm>
#include <future>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>

namespace leasehold::app {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

// The pause between probes of the store, after a success and after a failure.
constexpr duration probe_interval = 5s;
constexpr duration probe_retry = 1s;

constexpr auto ping_timeout = 1s;

// How long a request waits for a read of the fleet, and the maximum age of a
// read for metrics.
constexpr duration fleet_read_timeout = 1s;
constexpr duration fleet_metrics_age = 10s;

/// Whether the scheduler runs a new actor in time.
bool responds(caf::actor_system& sys) {
  auto answer = std::make_shared<std::promise<void>>();
  auto got = answer->get_future();
  sys.spawn([answer](caf::event_based_actor*) { answer->set_value(); });
  return got.wait_for(ping_timeout) == std::future_status::ready;
}

/// Probes the store by listing one row. Any row will do, or none.
store_poll probe_for(monitor& watch, duration timeout) {
  auto take = [&watch](const backend::listing& got, duration took) {
    watch.note_store(
      {.known = true,
       .code = got.code,
       .also = got.also,
       .detail = got.detail,
       .took = took,
       .clock_offset = duration{got.now_us} - (wall_time() - took / 2),
       .at = steady_clock::now()});
  };
  return {.query = {.work_id = "leasehold", .limit = 1},
          .timeout = 2 * timeout + probe_retry,
          .pause = probe_interval,
          .retry = probe_retry,
          .take = take};
}

std::string describe(const std::vector<health_check>& checks, bool verbose) {
  std::string result;
  for (auto& check : checks)
    if (verbose || !check.good)
      result += (verbose ? (check.good ? "[+] " : "[-] ") : "")
                + std::string{check.name} + ": " + check.detail + '\n';
  return result.empty() ? "ready\n" : result;
}

struct service {
  monitor& watch;
  const holdings& held;
  config::http_options options;
  overview_reader fleet;
  caf::actor_system& sys;
  /// Only for the thread that makes pages.
  http::holder_colors colors{};
  caf::actor prober{};
  std::optional<http::server> server{};
  std::jthread reporter{};

  ~service() {
    if (prober)
      caf::anon_send_exit(prober, caf::exit_reason::user_shutdown);
  }

  http::response answer_holds(const std::string& work_id) const {
    if (work_id.empty())
      return {400, http::plain_text,
              "name a unit or an election, as in /holds?id=web\n"};
    if (held.has(work_id))
      return {200, http::plain_text,
              "holds " + internal::printable(work_id) + '\n'};
    return {503, http::plain_text,
            "does not hold " + internal::printable(work_id) + '\n'};
  }

  http::response answer(const http::request& x) {
    if (x.path == "/holds")
      return answer_holds(http::page_query::parse(x.query).id);
    if (x.path == "/livez") {
      if (responds(sys))
        return {200, http::plain_text, "alive\n"};
      return {503, http::plain_text, "the actor system is not responding\n"};
    }
    if (x.path == "/readyz") {
      auto checks = check_health(watch.status());
      return {is_ready(checks) ? 200 : 503, http::plain_text,
              describe(checks, x.query.find("verbose") != std::string::npos)};
    }
    if (x.path == "/metrics") {
      auto seen = fleet.get_counts(fleet_metrics_age, fleet_read_timeout);
      auto is_current = seen.is_known() && seen.failure.ok();
      return {200, "text/plain; version=0.0.4; charset=utf-8",
              watch.render_metrics(is_current ? seen.all.get() : nullptr)};
    }
    if (x.path == "/status.json")
      return {200, "application/json",
              to_json_text(http::to_json(watch.status()), 1) + '\n'};
    if (x.path == "/fleet.json" && options.page)
      return http::make_fleet_json(fleet.get({}, fleet_read_timeout),
                                   http::page_query::parse(x.query));
    if (x.path == "/process" && options.page)
      return {200, http::html_text, http::make_page(watch.status())};
    if ((x.path == "/" || x.path == "/unit") && options.page) {
      auto seen = fleet.get({}, fleet_read_timeout);
      auto query = http::page_query::parse(x.query);
      colors.update(seen);
      if (x.path == "/unit")
        return http::make_unit_page(watch.status(), seen, colors, query);
      return {200, http::html_text,
              http::make_fleet_page(watch.status(), seen, colors, query)};
    }
    return {404, http::plain_text,
            "not found; try /livez, /readyz, /holds?id=WORK, /metrics or "
            " /status.json\n"};
  }

  /// Sends status and watchdog messages to the service manager until `stop`.
  void report(const std::stop_token& stop) {
    auto& manager = watch.manager();
    auto pause = std::min<duration>(1s, manager.watchdog().value_or(2s) / 3);
    std::string last_sent;
    auto rest = fleet::wait_unless(stop);
    while (!stop.stop_requested()) {
      if (auto now = watch.summary(); now != last_sent)
        manager.send("STATUS=" + (last_sent = std::move(now)));
      // The watchdog must fire if the actors hang while this thread runs.
      if (manager.watchdog() && responds(sys))
        manager.send("WATCHDOG=1");
      rest(pause);
    }
  }
};

} // namespace

std::shared_ptr<void> start_service(monitor& watch, const holdings& held,
                                    caf::actor_system& sys,
                                    const backend_actor& store,
                                    const backend::store_source& source,
                                    const config::file& settings, logger& log) {
  auto& options = settings.http;
  std::shared_ptr<service> own{
    new service{watch, held, options, overview_reader{source}, sys}};
  if (!options.listen.empty())
    own->server.emplace(http::server_options{.listen = options.listen,
                                             .hosts = options.hosts,
                                             .probes = {"/livez", "/readyz"},
                                             .instant = {"/holds"}},
                        std::bind_front(&service::answer, own.get()));
  if (own->server || watch.manager().present())
    own->prober
      = spawn_poller(sys, store, probe_for(watch, settings.store.timeout));
  if (own->server)
    log.write(log_level::info, "http_listening",
              {{"address", own->server->address()}});
  if (watch.manager().present())
    own->reporter = std::jthread{std::bind_front(&service::report, own.get())};
  return own;
}

} // namespace leasehold::app
