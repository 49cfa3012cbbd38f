// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/metrics.hpp"

#include "leasehold/caf.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/metrics/node_metrics.hpp"
#include "leasehold/metrics/request_labels.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/protocol/run_end.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/unit/reporter.hpp"

#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>
#include <prometheus/text_serializer.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <fstream>
#include <initializer_list>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

namespace pm = prometheus;

using std::chrono::steady_clock;
using buckets = pm::Histogram::BucketBoundaries;
using counters = pm::Family<pm::Counter>;
using histograms = pm::Family<pm::Histogram>;

// Fractions of the ttl, so that "under a fifth" is a bucket of its own.
buckets margin_buckets(duration ttl) {
  buckets result;
  for (auto percent : {1, 5, 10, 20, 30, 40, 50, 60, 80, 100})
    result.push_back(to_seconds(ttl) * percent / 100);
  return result;
}

const buckets stop_buckets{0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60};
const buckets gap_buckets{0.002, 0.01, 0.05, 0.25, 1, 5, 30, 60, 300, 3600};
const buckets size_buckets{100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8};

// -- gauges that are computed when they are asked for -------------------------

/// References to its elements stay valid when it grows.
using families = std::deque<pm::MetricFamily>;

pm::MetricFamily& family(families& to, std::string name, std::string help,
                         pm::MetricType type = pm::MetricType::Gauge) {
  return to.emplace_back(
    pm::MetricFamily{std::move(name), std::move(help), type, {}});
}

void add(pm::MetricFamily& to, auto value,
         std::vector<pm::ClientMetric::Label> labels = {}) {
  pm::ClientMetric item;
  item.label = std::move(labels);
  (to.type == pm::MetricType::Counter ? item.counter.value : item.gauge.value)
    = static_cast<double>(value);
  to.metric.push_back(std::move(item));
}

void add_single(families& to, std::string name, std::string help, auto value,
                pm::MetricType type = pm::MetricType::Gauge) {
  add(family(to, std::move(name), std::move(help), type), value);
}

// Stuck work: how long since it last stored anything, or since it started.
double oldest_checkpoint(const pool_status& pool, steady_time now) {
  double result = 0;
  for (auto& unit : pool.units)
    if (unit.phase == shown_phase::running)
      result = std::max(result,
                        to_seconds(now - unit.stored_at.value_or(unit.since)));
  return result;
}

void add_pools(families& to, const process_status& now) {
  auto& wanted = family(to, "leasehold_leases_wanted",
                        "Units of work that are not retired.");
  auto& held
    = family(to, "leasehold_leases_held", "Leases that this process holds.");
  auto& slots = family(to, "leasehold_slots", "Units of work by state.");
  auto& ttl = family(to, "leasehold_ttl_seconds", "How long a lease lasts.");
  auto& age = family(
    to, "leasehold_checkpoint_age_seconds_max",
    "Longest time that any running unit has gone without a checkpoint.");
  for (auto& pool : now.pools) {
    auto counts = count(pool);
    add(wanted, pool.units.size() - counts.in(shown_phase::retired),
        {{"pool", pool.name}});
    add(held, counts.held, {{"pool", pool.name}});
    for (std::size_t i = 0; i < counts.phases.size(); ++i)
      add(
        slots, counts.phases.at(i),
        {{"pool", pool.name}, {"state", std::string{unit_phase_names.at(i)}}});
    add(ttl, to_seconds(pool.ttl), {{"pool", pool.name}});
    add(age, oldest_checkpoint(pool, now.now), {{"pool", pool.name}});
  }
}

void add_shares(families& to, const process_status& now) {
  auto& members
    = family(to, "leasehold_members", "Processes that share the pool's units.");
  auto& share
    = family(to, "leasehold_share", "This process's share of the units.");
  auto& stops = family(to, "leasehold_interruptions_total",
                       "Runs that were stopped for a handover or a pause.",
                       pm::MetricType::Counter);
  for (auto& pool : now.pools) {
    add(members, pool.members, {{"pool", pool.name}});
    add(share, pool.share, {{"pool", pool.name}});
    add(stops, pool.handovers, {{"pool", pool.name}, {"reason", "handover"}});
    add(stops, pool.pauses, {{"pool", pool.name}, {"reason", "pause"}});
  }
}

void add_wishes(families& to, const fleet::view& view) {
  // Their labels are free text, so their number needs a bound.
  constexpr std::size_t most_series = 100;
  auto& counts = family(to, "leasehold_wishes", "Wishes in force, by kind.");
  using fleet::wish_kind;
  for (auto kind : {wish_kind::pause, wish_kind::handover, wish_kind::drain})
    add(counts, std::ranges::count(view.wishes, kind, &fleet::wish::kind),
        {{"kind", to_string(kind)}});
  auto& starts = family(to, "leasehold_wish_start_timestamp_seconds",
                        "When a wish was made.");
  auto& ends = family(to, "leasehold_wish_end_timestamp_seconds",
                      "When a wish ends; 0 if it lasts until it is withdrawn.");
  std::set<std::vector<pm::ClientMetric::Label>> seen;
  for (auto& x : view.wishes) {
    std::vector<pm::ClientMetric::Label> labels{
      {"by", on_one_line(x.by)},
      {"kind", to_string(x.kind)},
      {"reason", on_one_line(x.reason)},
      {"subject", on_one_line(subject_of(x))}};
    if (seen.size() >= most_series || !seen.insert(labels).second)
      continue;
    add(starts, static_cast<double>(x.since_us) / 1e6, labels);
    add(ends, static_cast<double>(x.until_us) / 1e6, std::move(labels));
  }
}

void add_shards(families& to, const fleet::overview& all) {
  constexpr std::size_t most_shards = 4096;
  auto& entities
    = family(to, "leasehold_shard_entities", "Active entities of a shard.");
  auto& rates = family(to, "leasehold_shard_requests_per_second",
                       "Recent rate of requests to the entities of a shard.");
  for (auto& x : all.units)
    if (x.shard && entities.metric.size() < most_shards) {
      auto id = on_one_line(x.work_id);
      add(entities, x.shard->active_entities, {{"shard", id}});
      add(rates, x.shard->requests_per_second, {{"shard", id}});
    }
}

void add_entity_types(families& to, const fleet::overview& all) {
  auto add_counts = [&](const char* name, const char* help, auto count) {
    auto& values = family(to, name, help);
    for (auto& x : all.types)
      add(values, x.*count, {{"type", on_one_line(x.type)}});
  };
  add_counts("leasehold_entity_alarms_overdue",
             "Alarms that are more than 10 s late, or that keep failing.",
             &fleet::type_health::overdue);
  add_counts("leasehold_entity_alarms_failing",
             "Alarms whose handler has failed at least four times in a row.",
             &fleet::type_health::failing);
  add_counts(
    "leasehold_entity_shards_failing",
    "Shards that are held, and of which a process reports failed requests.",
    &fleet::type_health::troubled);
}

void add_fleet(families& to, const fleet::overview& all) {
  auto& units = family(to, "leasehold_fleet_units",
                       "Units of work in the store, by condition.");
  for (auto& [pool, found] : internal::count_by_pool(all))
    for (std::size_t i = 0; i < found.size(); ++i)
      add(units, found.at(i),
          {{"condition", to_string(static_cast<fleet::unit_condition>(i))},
           {"pool", pool}});
  add_single(to, "leasehold_fleet_complete",
             "1 if leasehold_fleet_units counts all records of the store.", 1);
  std::map<std::string_view, double> by_pool{{"", 0}};
  for (auto& x : all.problems)
    ++by_pool[x.pool];
  auto& problems = family(to, "leasehold_fleet_problems",
                          "Problems that keep members from their work.");
  for (auto [pool, count] : by_pool)
    add(problems, count, {{"pool", std::string{pool}}});
  std::map<std::string_view, double> warned{{"", 0}};
  for (auto& x : all.units)
    if (x.has_warning())
      ++warned[x.pool];
  auto& warnings
    = family(to, "leasehold_fleet_warnings",
             "Units with a dropped checkpoint, or with damaged due times.");
  for (auto [pool, count] : warned)
    add(warnings, count, {{"pool", std::string{pool}}});
  add_shards(to, all);
  add_entity_types(to, all);
}

void add_elections(families& to, const process_status& now) {
  if (now.elections.empty())
    return;
  auto& leader = family(to, "leasehold_leader",
                        "1 while this process leads the election.");
  auto& paused = family(to, "leasehold_election_paused",
                        "1 while a pause applies to the election.");
  auto& changes = family(to, "leasehold_leader_changes_total",
                         "Times this process gained or gave up leadership.",
                         pm::MetricType::Counter);
  for (auto& x : now.elections) {
    add(paused, x.paused ? 1 : 0, {{"election", x.name}});
    if (!x.over)
      add(leader, x.number != 0 ? 1 : 0, {{"election", x.name}});
    for (auto [change, times] :
         {std::pair{"elected", x.elected}, std::pair{"lost", x.lost},
          std::pair{"relinquished", x.relinquished}})
      add(changes, times, {{"change", change}, {"election", x.name}});
  }
}

void add_store(families& to, const process_status& now) {
  auto good = now.store.known && now.store.code == ec::none && !now.outage;
  add_single(to, "leasehold_store_up",
             "1 if the store responds and its schema is correct.",
             good ? 1 : 0);
  auto& sessions
    = family(to, "leasehold_store_sessions", "Store sessions by state.");
  for (std::size_t i = 0; i < now.sessions.size(); ++i)
    add(sessions, now.sessions.at(i),
        {{"state", std::string{session_state_names.at(i)}}});
  if (now.store.known && now.store.code == ec::none)
    add_single(to, "leasehold_clock_offset_seconds",
               "The store's clock minus the local one.",
               to_seconds(now.store.clock_offset));
  if (now.store_quota_bytes == 0)
    return;
  add_single(to, "leasehold_store_used_bytes",
             "How much of its quota the store uses.", now.store_used_bytes);
  add_single(to, "leasehold_store_quota_bytes",
             "The size at which the store refuses writes.",
             now.store_quota_bytes);
}

void add_certificates(families& to, const process_status& now) {
  auto& start = family(to, "leasehold_certificate_start_timestamp_seconds",
                       "When a TLS certificate becomes valid.");
  auto& end = family(to, "leasehold_certificate_end_timestamp_seconds",
                     "When a TLS certificate expires.");
  for (auto& [use, term] : now.certificates) {
    std::vector<pm::ClientMetric::Label> labels{
      {"file", term.is_ca ? "ca" : "certificate"}, {"use", use}};
    add(start, term.from, labels);
    add(end, term.until, labels);
  }
}

void add_program(families& to, const process_status& now) {
  auto& build
    = family(to, "leasehold_build_info", "Build information; always 1.");
  add(build, 1, {{"caf", internal::caf_version()}, {"version", now.version}});
  add_single(to, "leasehold_draining",
             "1 while the process is stopping and accepts no new work.",
             now.draining ? 1 : 0);
  add_single(to, "leasehold_config_last_reload_successful",
             "1 if the configuration file was valid when it was last read.",
             now.last_reload_good ? 1 : 0);
  add_single(to, "leasehold_config_last_reload_success_timestamp_seconds",
             "When the configuration file was last loaded successfully.",
             static_cast<double>(now.last_good_reload_us) / 1e6);
}

void add_process(families& to, const process_status& now) {
  // proc(5) numbers the fields of /proc/self/stat from 1; the second is a name
  // in parentheses that may contain anything.
  enum : std::uint8_t {
    state = 3,
    utime = 14,
    stime = 15,
    threads = 20,
    vsize = 23,
    rss = 24
  };

  std::string text;
  std::getline(std::ifstream{"/proc/self/stat"}, text);
  auto words = internal::split(text.substr(text.rfind(") ") + 1), ' ');
  words.resize(rss);
  auto field = [&words](std::size_t number) {
    return std::strtod(words[number - state + 1].c_str(), nullptr);
  };
  // One of the descriptors is that of the folder itself.
  auto open_fds = std::ssize(process::numbered_entries("/proc/self/fd")) - 1;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  add_single(
    to, "process_cpu_seconds_total", "User and system time of the process.",
    (field(utime) + field(stime)) / static_cast<double>(sysconf(_SC_CLK_TCK)),
    pm::MetricType::Counter);
  add_single(to, "process_resident_memory_bytes", "Resident memory.",
             field(rss) * static_cast<double>(sysconf(_SC_PAGESIZE)));
  add_single(to, "process_virtual_memory_bytes", "Virtual memory.",
             field(vsize));
  add_single(to, "process_open_fds", "Open file descriptors.",
             std::max(open_fds, 0L));
  add_single(to, "process_max_fds", "Limit of open file descriptors.",
             limit.rlim_cur);
  add_single(to, "process_threads", "Threads.", field(threads));
  add_single(to, "process_start_time_seconds",
             "When the process started, since the Unix epoch.",
             static_cast<double>(now.started_us) / 1e6);
}

/// Escapes the name of a pool or election. A long one is cut, and kept apart
/// from others by a hash.
std::string name_label(const std::string& name) {
  if (name.size() <= internal::max_identifier_bytes)
    return on_one_line(name);
  return on_one_line(name.substr(0, 64)) + "..."
         + std::to_string(std::hash<std::string>{}(name));
}

void merge_families(std::vector<pm::MetricFamily>& to,
                    std::vector<pm::MetricFamily> more) {
  for (auto& x : more) {
    auto known = std::ranges::find(to, x.name, &pm::MetricFamily::name);
    if (known == to.end())
      to.push_back(std::move(x));
    else
      std::ranges::move(x.metric, std::back_inserter(known->metric));
  }
}

// -- counters -----------------------------------------------------------------

counters& counter_in(pm::Registry& to, const char* name, const char* help) {
  return pm::BuildCounter().Name(name).Help(help).Register(to);
}

histograms& histogram_in(pm::Registry& to, const char* name, const char* help) {
  return pm::BuildHistogram().Name(name).Help(help).Register(to);
}

/// The series of one pool for each value of one label; made at the start, so
/// that counting takes no lock and nothing appears late.
template <class T>
class series {
public:
  template <class... Ts>
  series(pm::Family<T>& in, const std::string& pool, const char* label,
         std::initializer_list<const char*> values, const Ts&... xs) {
    for (auto* value : values)
      all_.emplace(value, &in.Add({{"pool", pool}, {label, value}}, xs...));
  }

  T& operator[](std::string_view value) const {
    return *all_.find(value)->second;
  }

private:
  std::map<std::string, T*, std::less<>> all_;
};

/// Duration of requests, shared by all pools.
class request_times {
public:
  explicit request_times(histograms& in) {
    for (auto* operation : {"acquire", "checkpoint", "renew", "release"})
      for (auto* outcome : {"ok", "refused", "error"})
        all_.emplace(std::pair{operation, outcome},
                     &in.Add({{"operation", operation}, {"outcome", outcome}},
                             request_buckets()));
  }

  void note(std::string_view operation, const result_info& info) const {
    all_.find({operation, outcome_label(info.code)})
      ->second->Observe(to_seconds(info.took));
  }

private:
  std::map<std::pair<std::string_view, std::string_view>, pm::Histogram*> all_;
};

class pool_counters {
public:
  pool_counters(std::shared_ptr<pm::Registry> own, const request_times& times,
                const std::atomic<steady_clock::rep>& stop_began,
                std::string pool, duration ttl, std::string holder_id)
    : own_(std::move(own)), times_(times), stop_began_(stop_began),
      pool_(std::move(pool)), ttl_(ttl), holder_id_(std::move(holder_id)) {
    // nop
  }

  void note_exit(const process::child_exit& how) {
    using kind = process::child_exit::kind;
    auto* ending = how.killed                                 ? "killed"
                   : how.how == kind::signalled               ? "signal"
                   : how.how == kind::exited && how.code == 0 ? "ok"
                                                              : "error";
    exits_[ending].Increment();
  }

  void read(const event_view& x) {
    auto code = x.result.code;
    switch (x.kind) {
      case event_kind::acquire:
        times_.note("acquire", x.result);
        if (auto* handoff = handoff_of(x.found); handoff && x.result.free_for)
          handoff_gaps_[handoff].Observe(to_seconds(*x.result.free_for));
        return acquisitions_[code == ec::none         ? "granted"
                             : code == ec::lease_held ? "held"
                             : code == ec::not_due    ? "not_due"
                                                      : "error"]
          .Increment();
      case event_kind::checkpoint:
        times_.note("checkpoint", x.result);
        if (code == ec::none)
          checkpoint_size_.Observe(static_cast<double>(x.state_bytes));
        return checkpoints_[outcome_of(x.result)].Increment();
      case event_kind::renew:
        times_.note("renew", x.result);
        if (code == ec::none)
          margin_.Observe(std::max(to_seconds(x.window_left), 0.0));
        return renewals_[outcome_of(x.result)].Increment();
      case event_kind::release:
        times_.note("release", x.result);
        if (code == ec::none && x.exit != exit_mode::none
            && x.exit != exit_mode::expired)
          releases_[to_string(x.exit)].Increment();
        return;
      case event_kind::lost:
        return note_loss(x);
      case event_kind::slot_acquired:
        return note_start(x);
      case event_kind::slot_lost:
        return note_end(x.tok, true);
      case event_kind::slot_backoff:
        return note_end(x.tok, !x.tok.empty() && internal::is_loss(code));
      case event_kind::slot_released:
        return note_end(x.tok, false);
      default:
        return;
    }
  }

private:
  /// What a takeover from another process counts as, or null if it was none.
  const char* handoff_of(const prior& found) const {
    if (found.exit == exit_mode::expired)
      return "crash";
    return found.exit != exit_mode::none && found.holder_id != holder_id_
             ? "clean"
             : nullptr;
  }

  static std::string_view outcome_of(const result_info& info) {
    if (info.code == ec::none)
      return "ok";
    if (info.code == ec::lease_expired || info.also == ec::lease_expired)
      return "expired";
    return info.code == ec::fenced ? "fenced" : "error";
  }

  void note_start(const event_view& x) {
    if (auto* handoff = handoff_of(x.found))
      takeovers_[handoff].Increment();
    std::lock_guard guard{mtx_};
    runs_.try_emplace(internal::lease_key_of(x.tok));
  }

  void note_loss(const event_view& x) {
    losses_[x.result.also == ec::lease_expired ? "expired"
            : x.result.code == ec::fenced      ? "fenced"
                                               : "window"]
      .Increment();
    std::lock_guard guard{mtx_};
    if (auto run = runs_.find(internal::lease_key_of(x.tok));
        run != runs_.end())
      run->second = steady_clock::now();
  }

  void note_end(const token& tok, bool is_lost) {
    std::lock_guard guard{mtx_};
    auto run = runs_.extract(internal::lease_key_of(tok));
    auto now = steady_clock::now();
    // LEASE and slot report independently. If the work ended before the loss
    // was reported, stopping it took no time.
    if (is_lost)
      stops_["loss"].Observe(run ? to_seconds(now - run.mapped().value_or(now))
                                 : 0);
    else if (auto began = stop_began_.load(); run && began != 0)
      stops_["stop"].Observe(
        to_seconds(now.time_since_epoch() - steady_clock::duration{began}));
  }

  /// Each pool has its own, so that its series go with it.
  std::shared_ptr<pm::Registry> own_;
  const request_times& times_;
  const std::atomic<steady_clock::rep>& stop_began_;
  std::string pool_;
  duration ttl_;
  std::string holder_id_;
  series<pm::Counter> acquisitions_{counter_in(*own_,
                                               "leasehold_acquisitions_total",
                                               "Attempts to acquire a lease."),
                                    pool_,
                                    "outcome",
                                    {"granted", "held", "not_due", "error"}};
  series<pm::Counter> renewals_{
    counter_in(*own_, "leasehold_renewals_total", "Attempts to renew a lease."),
    pool_,
    "outcome",
    {"ok", "fenced", "expired", "error"}};
  pm::Histogram& margin_
    = histogram_in(*own_, "leasehold_renewal_margin_seconds",
                   "Time left in the lease window when a renewal was "
                   "confirmed; buckets are fractions of the pool's ttl.")
        .Add({{"pool", pool_}}, margin_buckets(ttl_));
  series<pm::Counter> checkpoints_{
    counter_in(*own_, "leasehold_checkpoints_total",
               "Attempts to store a checkpoint."),
    pool_,
    "outcome",
    {"ok", "fenced", "expired", "error"}};
  pm::Histogram& checkpoint_size_
    = histogram_in(*own_, "leasehold_checkpoint_size_bytes",
                   "Size of stored checkpoints.")
        .Add({{"pool", pool_}}, size_buckets);
  series<pm::Counter> releases_{
    counter_in(*own_, "leasehold_releases_total", "Released leases."),
    pool_,
    "exit",
    {"finished", "abandoned", "retired"}};
  series<pm::Counter> losses_{counter_in(*own_, "leasehold_losses_total",
                                         "Leases that this process lost."),
                              pool_,
                              "reason",
                              {"fenced", "expired", "window"}};
  series<pm::Counter> takeovers_{
    counter_in(*own_, "leasehold_takeovers_total",
               "Units of work that were taken over."),
    pool_,
    "handoff",
    {"clean", "crash"}};
  series<pm::Histogram> handoff_gaps_{
    histogram_in(*own_, "leasehold_handoff_gap_seconds",
                 "Time a unit spent without a holder before a takeover."),
    pool_,
    "handoff",
    {"clean", "crash"},
    gap_buckets};
  series<pm::Histogram> stops_{
    histogram_in(*own_, "leasehold_stop_seconds",
                 "Time from a loss or stop request until the work ended."),
    pool_,
    "cause",
    {"loss", "stop"},
    stop_buckets};
  series<pm::Counter> exits_{counter_in(*own_, "leasehold_process_exits_total",
                                        "Command processes that exited."),
                             pool_,
                             "ending",
                             {"ok", "error", "signal", "killed"}};
  std::mutex mtx_;
  /// The runs that have not ended, each with the time of its loss, if any.
  std::map<internal::lease_key, std::optional<steady_time>> runs_;
};

} // namespace

struct metrics::impl {
  pm::Registry registry;
  request_times times{
    histogram_in(registry, "leasehold_store_request_duration_seconds",
                 "Store latency per lease operation; operations that share a "
                 "statement count once each.")};
  std::atomic<steady_clock::rep> stop_began{0};
  std::mutex mtx;
  std::map<std::string, std::shared_ptr<pm::Registry>> pools;
};

metrics::metrics() : impl_(std::make_shared<impl>()) {
  // nop
}

pool_metrics metrics::add_pool(const std::string& name, duration ttl,
                               const std::string& holder_id) {
  std::lock_guard guard{impl_->mtx};
  auto& own = impl_->pools[name];
  if (!own)
    own = std::make_shared<pm::Registry>();
  auto all = std::make_shared<pool_counters>(
    own, impl_->times, impl_->stop_began, name, ttl, holder_id);
  return {std::bind_front(&pool_counters::read, all),
          std::bind_front(&pool_counters::note_exit, all)};
}

void metrics::remove_pool(const std::string& name) {
  std::lock_guard guard{impl_->mtx};
  impl_->pools.erase(name);
}

std::shared_ptr<node_observer> metrics::add_node() {
  return count_node_in(impl_->registry);
}

void metrics::begin_stop() {
  steady_clock::rep never = 0;
  impl_->stop_began.compare_exchange_strong(
    never, steady_clock::now().time_since_epoch().count());
}

std::string metrics::render(const process_status& now,
                            const fleet::overview* fleet) const {
  auto counted = impl_->registry.Collect();
  {
    std::lock_guard guard{impl_->mtx};
    for (auto& [name, own] : impl_->pools)
      merge_families(counted, own->Collect());
  }
  families all;
  add_pools(all, now);
  add_shares(all, now);
  // A node has no pool that would read the wishes for it.
  add_wishes(all, now.view.now_us == 0 && fleet != nullptr ? fleet->fleet
                                                           : now.view);
  if (fleet != nullptr)
    add_fleet(all, *fleet);
  add_elections(all, now);
  add_store(all, now);
  add_certificates(all, now);
  add_program(all, now);
  add_process(all, now);
  std::ranges::move(all, std::back_inserter(counted));
  for (auto& each : counted)
    for (auto& item : each.metric)
      for (auto& label : item.label)
        if (label.name == "pool" || label.name == "election")
          label.value = name_label(label.value);
  return pm::TextSerializer{}.Serialize(counted);
}

} // namespace leasehold::app
