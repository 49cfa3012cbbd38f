// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/event_log.hpp"

#include "leasehold/protocol/run_end.hpp"

#include <atomic>
#include <utility>

namespace leasehold::app {

namespace {

std::string number_of(const token& tok) {
  return std::to_string(tok.number());
}

class lease_log final : public lease_observer {
public:
  lease_log(const pool_context& context, std::string pool, duration ttl)
    : log_(context.log), outages_(context.outages), held_(context.held),
      pool_(std::move(pool)), ttl_(ttl) {
    // nop
  }

  void on_acquire(std::string_view work_id, const token& tok, const prior&,
                  const result_info& info) override {
    outages_.note(outage_log::call::acquire, info);
    if (info.code == ec::none)
      held_.grant(pool_, tok, ttl_);
    if (info.code != ec::lease_held && info.code != ec::not_due)
      return;
    held_.end(work_id);
    if (info.code == ec::not_due) {
      // The first explains why a restarted pool does nothing.
      log_.write(told_not_due_.exchange(true) ? log_level::debug
                                              : log_level::info,
                 "not_due",
                 {{"pool", pool_},
                  {"work", std::string{work_id}},
                  {"detail", std::string{info.detail}}});
      return;
    }
    // Contention is expected: not worth a line unless somebody looks for it.
    log_.write(log_level::debug, "held",
               {{"pool", pool_}, {"work", std::string{work_id}}});
  }

  void on_checkpoint(const token& tok, std::size_t state_bytes,
                     const result_info& info) override {
    outages_.note(outage_log::call::checkpoint, info);
    if (info.code == ec::none) {
      held_.extend(tok, ttl_);
      log_.write(log_level::debug, "checkpointed",
                 {{"pool", pool_},
                  {"work", tok.work_id()},
                  {"token", number_of(tok)},
                  {"bytes", std::to_string(state_bytes)}});
      return;
    }
    if (internal::is_released(info.code))
      held_.end(tok);
  }

  void on_renew(const token& tok, int attempt, duration left,
                const result_info& info) override {
    outages_.note(outage_log::call::other, info);
    if (info.code == ec::none)
      held_.extend(tok, ttl_);
    log_.write(log_level::debug,
               info.code == ec::none ? "renewed" : "renew_failing",
               {{"pool", pool_},
                {"work", tok.work_id()},
                {"attempt", std::to_string(attempt)},
                {"left", approximate(left)},
                {"error", to_string(info.code)}});
  }

  void on_release(const token& tok, exit_mode,
                  const result_info& info) override {
    outages_.note(outage_log::call::other, info);
    if (internal::is_released(info.code))
      held_.end(tok);
    else
      held_.blame(tok, info.detail.empty() ? std::string{explain(info.code)}
                                           : std::string{info.detail});
  }

  void on_window_low(const token& tok, duration left, int attempts,
                     std::string_view last_error) override {
    log_.write(log_level::warning, "window_low",
               {{"pool", pool_},
                {"work", tok.work_id()},
                {"left", approximate(left)},
                {"attempts", std::to_string(attempts)},
                {"last_error", std::string{last_error}}});
  }

  void on_window_safe(const token& tok, duration left) override {
    log_.write(
      log_level::info, "window_safe",
      {{"pool", pool_}, {"work", tok.work_id()}, {"left", approximate(left)}});
  }

  void on_lost(const token& tok, const loss_report& report) override {
    held_.end(tok);
    log_.write(log_level::warning, "lost",
               {{"pool", pool_},
                {"work", tok.work_id()},
                {"token", number_of(tok)},
                {"reason", to_string(report.cause)},
                {"unconfirmed_for", approximate(report.silent_for)},
                {"attempts", std::to_string(report.attempts.size())},
                {"last_error", std::string{report.last_error}},
                {"detail", explain_loss(report, ttl_)}});
  }

private:
  logger& log_;
  outage_log& outages_;
  held_leases& held_;
  std::string pool_;
  duration ttl_;
  std::atomic<bool> told_not_due_{false};
};

class pool_log final : public pool_observer {
public:
  pool_log(const pool_context& context, std::string pool,
           std::shared_ptr<lost_runs> lost)
    : log_(context.log), outages_(context.outages), pool_(std::move(pool)),
      lost_(std::move(lost)) {
    // nop
  }

  void on_slot_acquired(const token& tok, const prior& found) override {
    // A takeover resumes the work of a holder that never released it.
    auto takeover = found.exit == exit_mode::expired;
    log_.write(
      log_level::info, takeover ? "takeover" : "acquired",
      {{"pool", pool_},
       {"work", tok.work_id()},
       {"token", number_of(tok)},
       {"prior", to_string(found.exit)},
       {"prior_holder", found.holder_id.empty() ? "-" : found.holder_id},
       {"state_bytes", std::to_string(found.state ? found.state->size() : 0)},
       {"prior_reason", to_string(found.reason)}});
  }

  void on_slot_lost(const token& tok, ec cause, std::string_view) override {
    lost_->take(tok);
    log_.write(log_level::info, "stopped",
               {{"pool", pool_},
                {"work", tok.work_id()},
                {"token", number_of(tok)},
                {"reason", to_string(cause)}});
  }

  void on_slot_backoff(std::string_view work_id, const token& tok, ec cause,
                       std::string_view detail, duration pause) override {
    auto is_lost = lost_->take(tok);
    if (is_lost)
      on_slot_lost(tok, ec::lease_window_exhausted, {});
    // An outage affects all units alike and is logged once.
    auto is_known
      = (tok.empty() && (is_outage(cause) || cause == ec::store_failed))
        || (is_lost && outages_.down());
    auto level = is_known ? log_level::debug : log_level::warning;
    log_.write(level, "backoff",
               {{"pool", pool_},
                {"work", std::string{work_id}},
                {"token", tok.empty() ? "-" : number_of(tok)},
                {"reason", to_string(cause)},
                {"detail", std::string{detail}},
                {"again_in", approximate(pause)}});
  }

  void on_slot_released(const token& tok, exit_mode mode) override {
    log_.write(log_level::info, "released",
               {{"pool", pool_},
                {"work", tok.work_id()},
                {"token", number_of(tok)},
                {"exit", to_string(mode)}});
  }

  void on_slot_retired(const token& tok) override {
    log_.write(log_level::info, "retired",
               {{"pool", pool_}, {"work", tok.work_id()}});
  }

  void on_slot_dead(std::string_view work_id, ec cause,
                    std::string_view detail) override {
    log_.write(log_level::error, "dead",
               {{"pool", pool_},
                {"work", std::string{work_id}},
                {"reason", to_string(cause)},
                {"detail", std::string{detail}}});
  }

  void on_slot_stuck(const token& tok, duration since) override {
    log_.write(log_level::error, "stuck",
               {{"pool", pool_},
                {"work", tok.work_id()},
                {"token", number_of(tok)},
                {"for", approximate(since)}});
  }

private:
  logger& log_;
  outage_log& outages_;
  std::string pool_;
  std::shared_ptr<lost_runs> lost_;
};

class leader_log final : public leader_observer {
public:
  leader_log(const pool_context& context, std::string election)
    : log_(context.log), election_(std::move(election)) {
    // nop
  }

  void on_elected(const token& tok, const prior& found) override {
    log_.write(
      log_level::info, "elected",
      {{"election", election_},
       {"token", number_of(tok)},
       {"prior", to_string(found.exit)},
       {"prior_holder", found.holder_id.empty() ? "-" : found.holder_id},
       {"state_bytes", std::to_string(found.state ? found.state->size() : 0)},
       {"prior_reason", to_string(found.reason)}});
  }

  void on_lost(const token& tok, ec cause, std::string_view) override {
    log_.write(log_level::info, "stopped",
               {{"election", election_},
                {"token", number_of(tok)},
                {"reason", to_string(cause)}});
  }

  void on_relinquished(const token& tok, exit_mode mode) override {
    log_.write(log_level::info, "relinquished",
               {{"election", election_},
                {"token", number_of(tok)},
                {"exit", to_string(mode)}});
  }

private:
  logger& log_;
  std::string election_;
};

class sweep_log final : public vacuum_observer {
public:
  explicit sweep_log(const pool_context& context) : log_(context.log) {
    // nop
  }

  void on_sweep(duration, bool, std::uint64_t deleted,
                const result_info& info) override {
    if (info.code != ec::none)
      log_.write(log_level::warning, "sweep_failed",
                 {{"error", to_string(info.code)},
                  {"detail", std::string{info.detail}}});
    else
      log_.write(deleted > 0 ? log_level::info : log_level::debug, "swept",
                 {{"deleted", std::to_string(deleted)}});
  }

private:
  logger& log_;
};

} // namespace

lease_observer_ptr make_lease_log(const pool_context& context, std::string pool,
                                  duration ttl) {
  return std::make_shared<lease_log>(context, std::move(pool), ttl);
}

pool_observer_ptr make_pool_log(const pool_context& context, std::string pool,
                                std::shared_ptr<lost_runs> lost) {
  return std::make_shared<pool_log>(context, std::move(pool), std::move(lost));
}

leader_observer_ptr make_leader_log(const pool_context& context,
                                    std::string election) {
  return std::make_shared<leader_log>(context, std::move(election));
}

vacuum_observer_ptr make_sweep_log(const pool_context& context) {
  return std::make_shared<sweep_log>(context);
}

} // namespace leasehold::app
