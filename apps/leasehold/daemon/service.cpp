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
#include "leasehold/text/document.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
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

/// Counts pings and their answers.
class ping_counter {
public:
  /// Whether `actor` answers in time; false once it is gone.
  bool ping(const caf::actor& actor) {
    std::unique_lock guard{mtx_};
    auto mine = ++asked_;
    post_anon(actor, internal::wake{});
    return changed_.wait_for(guard, ping_timeout,
                             [&] { return answered_ >= mine; });
  }

  void answer() {
    std::lock_guard guard{mtx_};
    answered_ = asked_;
    changed_.notify_all();
  }

private:
  std::mutex mtx_;
  std::condition_variable changed_;
  std::uint64_t asked_ = 0;
  std::uint64_t answered_ = 0;
};

/// Answers pings, and probes the store by listing one row.
class health_actor : public caf::event_based_actor {
public:
  health_actor(caf::actor_config& cfg, app::monitor* watch,
               std::shared_ptr<ping_counter> pings, backend_actor store,
               duration timeout)
    : caf::event_based_actor(cfg), watch_(watch), pings_(std::move(pings)),
      store_(std::move(store)), timeout_(timeout) {
    // nop
  }

  const char* name() const override {
    return "leasehold.health";
  }

protected:
  caf::behavior make_behavior() override {
    probe();
    return {
      [this](const internal::wake&) { pings_->answer(); },
      [this](const internal::flush&) { probe(); },
    };
  }

  void on_exit() override {
    store_ = nullptr;
  }

private:
  void probe() {
    auto sent = steady_clock::now();
    auto sent_wall = wall_time();
    list_request request;
    // Any row will do, or none.
    request.query.work_id = "leasehold";
    request.query.limit = 1;
    // The store's own timeout normally ends the call; this covers a stuck one.
    post(this, std::move(request))
      .request(store_, 2 * timeout_ + probe_retry)
      .then(
        [this, sent, sent_wall](const backend::listing& got) {
          auto took
            = std::chrono::duration_cast<duration>(steady_clock::now() - sent);
          store_status found;
          found.code = got.code;
          found.also = got.also;
          found.detail = got.detail;
          found.took = took;
          found.clock_offset = duration{got.now_us} - (sent_wall + took / 2);
          note(std::move(found));
        },
        [this](const caf::error& err) {
          store_status found;
          found.code = ec::unavailable;
          found.detail = "it is not responding (" + render(err) + ")";
          note(std::move(found));
        });
  }

  void note(store_status found) {
    found.known = true;
    found.at = steady_clock::now();
    auto pause = found.code == ec::none ? probe_interval : probe_retry;
    watch_->note_store(std::move(found));
    post(this, internal::flush{}).delay(pause).send(caf::actor{this});
  }

  // Qualified: actors have a member function of that name.
  app::monitor* watch_;
  std::shared_ptr<ping_counter> pings_;
  backend_actor store_;
  duration timeout_;
};

std::string describe(const std::vector<health_check>& checks, bool verbose) {
  std::string result;
  for (auto& check : checks)
    if (verbose || !check.good)
      result += (verbose ? (check.good ? "[+] " : "[-] ") : "")
                + std::string{check.name} + ": " + check.detail + '\n';
  return result.empty() ? "ready\n" : result;
}

} // namespace

struct service::impl {
  monitor& watch;
  const holdings& held;
  config::http_options options;
  overview_reader fleet;
  std::shared_ptr<ping_counter> pings = std::make_shared<ping_counter>();
  /// Only for the thread that makes pages.
  http::holder_colors colors{};
  caf::actor health{};
  std::optional<http::server> server{};
  std::jthread reporter{};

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
      if (pings->ping(health))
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
        manager.status(last_sent = std::move(now));
      // The watchdog must fire if the actors hang while this thread runs.
      if (manager.watchdog() && pings->ping(health))
        manager.alive();
      rest(pause);
    }
  }
};

service::service(monitor& watch, const holdings& held, caf::actor_system& sys,
                 backend_actor store, const backend::store_source& source,
                 const config::file& settings, logger& log)
  : impl_(new impl{watch, held, settings.http, overview_reader{source}}) {
  auto serves = !settings.http.listen.empty();
  if (!serves && !watch.manager().present())
    return;
  impl_->health = sys.spawn<health_actor>(
    &watch, impl_->pings, std::move(store), settings.store.timeout);
  if (serves) {
    try {
      http::server_options options;
      options.listen = settings.http.listen;
      options.hosts = settings.http.hosts;
      options.probes = {"/livez", "/readyz"};
      options.instant = {"/holds"};
      impl_->server.emplace(std::move(options), [this](auto& request) {
        return impl_->answer(request);
      });
    } catch (...) {
      caf::anon_send_exit(impl_->health, caf::exit_reason::user_shutdown);
      throw;
    }
    log.write(log_level::info, "http_listening",
              {{"address", impl_->server->address()}});
  }
  if (watch.manager().present())
    impl_->reporter = std::jthread{
      [this](const std::stop_token& stop) { impl_->report(stop); }};
}

service::~service() {
  // The threads that ping the actor end before it.
  impl_->server.reset();
  impl_->reporter = {};
  if (impl_->health)
    caf::anon_send_exit(impl_->health, caf::exit_reason::user_shutdown);
}

} // namespace leasehold::app
