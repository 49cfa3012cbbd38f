// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/log_observer.hpp"

#include "leasehold/errors.hpp"
#include "leasehold/run_end.hpp"

#include <fmt/format.h>

namespace leasehold::app {

namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

// Sessions come back one by one: the store is up when no call has failed for
// as long as one of them may wait before it connects again.
constexpr auto calm = 1s;

std::string number_of(const token& tok) {
  return std::to_string(tok.number());
}

std::string elapsed(steady_clock::duration x) {
  return approximate(std::chrono::duration_cast<duration>(x));
}

} // namespace

std::string explain_loss(const loss_report& report) {
  if (report.cause == ec::fenced)
    return "somebody else has it now, or has taken it away (leasehold break), "
           "or its record was deleted; leasehold show tells";
  auto time = approximate(report.silent_for);
  // Attempts that fail, or are not answered, are counted.
  if (report.attempts.empty())
    return fmt::format("the machine was asleep, or leasehold was stopped: "
                       "nothing was renewed for {}; a longer ttl allows for "
                       "that",
                       time);
  return fmt::format("no renewal was confirmed for {}: {}", time,
                     report.last_error);
}

void log_refusal(logger& log, const outage_log& outages,
                 const std::string& pool, const token& tok,
                 const caf::error& why) {
  auto code = code_of(why);
  // An outage has a line of its own.
  auto known = is_outage(code) && outages.down();
  auto detail = detail_of(why);
  log.write(known ? log_level::debug : log_level::warning, "checkpoint_refused",
            {{"pool", pool},
             {"work", tok.work_id()},
             {"token", number_of(tok)},
             {"error", to_string(code)},
             {"detail", detail.empty() ? render(why) : detail}});
}

void tell_of_trouble(process::supervisor_options& options, logger& log) {
  options.on_guard_lost = [&log](const std::string& label) {
    log.write(log_level::error, "guard_lost",
              {{"command", label},
               {"detail", "somebody has killed the parent process of the "
                          "command, which was ended; its lease lapses"}});
  };
  options.on_out_of_reach
    = [&log](const std::string& label, pid_t pid, const std::string& name) {
        if (pid == 0)
          log.write(log_level::error, "out_of_reach",
                    {{"command", label},
                     {"detail", "what it has started cannot be found, and so "
                                "not be ended, as there is no /proc; mount it. "
                                "The lease is kept while it lives"}});
        else
          log.write(
            log_level::error, "out_of_reach",
            {{"command", label},
             {"process", fmt::format("{} ({})", name, pid)},
             {"detail",
              "it has become another user and cannot be ended; the lease is "
              "kept while it lives, but if it is lost somebody else may work "
              "beside it. Have leasehold start it as that user (run.user, or "
              "sudo leasehold run)"}});
      };
  options.on_left_over
    = [&log](const std::string& label, const std::vector<std::string>& names) {
        log.write(log_level::warning, "left_over",
                  {{"command", label},
                   {"processes", fmt::format("{}", fmt::join(names, ", "))},
                   {"detail", "still at work when the command had ended and "
                              "its grace was over, so they were ended; what "
                              "is to stay starts with: leasehold detach --"}});
      };
  options.on_stop_failed
    = [&log](const std::string& label, const std::string& how) {
        log.write(log_level::error, "stop_command_failed",
                  {{"command", label},
                   {"detail", "the stop command " + how
                                + "; what it was to end may still be at work, "
                                  "so the lease lapses"}});
      };
}

void outage_log::note(call what, const result_info& info) {
  // A claim that is refused for good will be so for every unit of work; other
  // calls may have a reason of their own.
  auto failed = is_outage(info.code)
                || (what == call::acquire && info.code == ec::store_failed);
  // The common case, thousands of times a second, takes no lock.
  if (!failed && !doubtful_.load(std::memory_order_relaxed))
    return;
  std::lock_guard guard{mtx_};
  auto now = steady_clock::now();
  if (failed) {
    if (failures_++ == 0)
      since_ = now;
    last_failure_ = now;
    doubtful_ = true;
    // A disk that is nearly full refuses a big state and nothing else.
    auto may_be_alone = what == call::checkpoint && failures_ == 1;
    if (!may_be_alone)
      go_down(info);
  } else if (!down_) {
    doubtful_ = false;
    failures_ = 0;
  } else if (now - last_failure_ >= calm) {
    doubtful_ = down_ = false;
    log_.write(log_level::info, "store_up",
               {{"after", elapsed(last_failure_ - since_)},
                {"failed_calls", std::to_string(failures_)}});
    failures_ = 0;
  }
}

void outage_log::note_good_look() {
  {
    // What can be read need not take writes.
    std::lock_guard guard{mtx_};
    if (refused_ || steady_clock::now() - last_failure_ < settled_)
      return;
  }
  note(call::other, {});
}

void outage_log::go_down(const result_info& info) {
  auto refused = info.code == ec::store_failed;
  auto level = refused ? log_level::error : log_level::warning;
  auto was_down = down_.exchange(true);
  if (!was_down || refused != refused_) {
    refused_ = refused;
    last_line_ = last_failure_;
    log_.write(
      level, "store_down",
      {{"error", to_string(info.code)}, {"detail", std::string{info.detail}}});
  } else if (last_failure_ - last_line_ >= std::chrono::minutes{1}) {
    last_line_ = last_failure_;
    log_.write(level, "store_down",
               {{"for", elapsed(last_failure_ - since_)},
                {"failed_calls", std::to_string(failures_)},
                {"detail", std::string{info.detail}}});
  }
}

void lease_log::on_acquire(std::string_view work_id, const token& tok,
                           const prior&, const result_info& info) {
  outages_.note(outage_log::call::acquire, info);
  if (info.code == ec::none)
    held_.grant(pool_, tok, ttl_);
  if (info.code != ec::lease_held)
    return;
  held_.end(work_id);
  // Contention is expected: not worth a line unless somebody looks for it.
  log_.write(log_level::debug, "held",
             {{"pool", pool_}, {"work", std::string{work_id}}});
}

void lease_log::on_checkpoint(const token& tok, std::size_t state_bytes,
                              const result_info& info) {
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

void lease_log::on_renew(const token& tok, int attempt, duration left,
                         const result_info& info) {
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

void lease_log::on_release(const token& tok, exit_mode,
                           const result_info& info) {
  outages_.note(outage_log::call::other, info);
  if (internal::is_released(info.code))
    held_.end(tok);
  else
    held_.blame(tok, info.detail.empty() ? std::string{explain(info.code)}
                                         : std::string{info.detail});
}

void lease_log::on_window_low(const token& tok, duration left, int attempts,
                              std::string_view last_error) {
  log_.write(log_level::warning, "window_low",
             {{"pool", pool_},
              {"work", tok.work_id()},
              {"left", approximate(left)},
              {"attempts", std::to_string(attempts)},
              {"last_error", std::string{last_error}}});
}

void lease_log::on_window_safe(const token& tok, duration left) {
  log_.write(
    log_level::info, "window_safe",
    {{"pool", pool_}, {"work", tok.work_id()}, {"left", approximate(left)}});
}

void lease_log::on_lost(const token& tok, const loss_report& report) {
  held_.end(tok);
  log_.write(log_level::warning, "lost",
             {{"pool", pool_},
              {"work", tok.work_id()},
              {"token", number_of(tok)},
              {"reason", to_string(report.cause)},
              {"unconfirmed_for", approximate(report.silent_for)},
              {"attempts", std::to_string(report.attempts.size())},
              {"last_error", std::string{report.last_error}},
              {"detail", explain_loss(report)}});
}

void pool_log::on_slot_acquired(const token& tok, const prior& found) {
  // After a crash, and after a stop in the middle, somebody's work goes on.
  auto takeover = found.exit == exit_mode::expired;
  log_.write(
    log_level::info, takeover ? "takeover" : "acquired",
    {{"pool", pool_},
     {"work", tok.work_id()},
     {"token", number_of(tok)},
     {"prior", to_string(found.exit)},
     {"prior_holder", found.holder_id.empty() ? "-" : found.holder_id},
     {"state_bytes", std::to_string(found.state ? found.state->size() : 0)}});
}

void pool_log::on_slot_lost(const token& tok, ec cause, std::string_view) {
  lost_->take(tok);
  log_.write(log_level::info, "stopped",
             {{"pool", pool_},
              {"work", tok.work_id()},
              {"token", number_of(tok)},
              {"reason", to_string(cause)}});
}

void pool_log::on_slot_backoff(std::string_view work_id, const token& tok,
                               ec cause, std::string_view detail,
                               duration pause) {
  auto is_lost = lost_->take(tok);
  if (is_lost)
    on_slot_lost(tok, ec::lease_window_exhausted, {});
  // Where there is no lease, a store that is down concerns all work alike and
  // has a line of its own.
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

void pool_log::on_slot_released(const token& tok, exit_mode mode) {
  log_.write(log_level::info, "released",
             {{"pool", pool_},
              {"work", tok.work_id()},
              {"token", number_of(tok)},
              {"exit", to_string(mode)}});
}

void pool_log::on_slot_retired(const token& tok) {
  log_.write(log_level::info, "retired",
             {{"pool", pool_}, {"work", tok.work_id()}});
}

void pool_log::on_slot_dead(std::string_view work_id, ec cause,
                            std::string_view detail) {
  log_.write(log_level::error, "dead",
             {{"pool", pool_},
              {"work", std::string{work_id}},
              {"reason", to_string(cause)},
              {"detail", std::string{detail}}});
}

void pool_log::on_slot_stuck(const token& tok, duration since) {
  log_.write(log_level::error, "stuck",
             {{"pool", pool_},
              {"work", tok.work_id()},
              {"token", number_of(tok)},
              {"for", approximate(since)}});
}

void leader_log::on_elected(const token& tok, const prior& found) {
  log_.write(
    log_level::info, "elected",
    {{"election", election_},
     {"token", number_of(tok)},
     {"prior", to_string(found.exit)},
     {"prior_holder", found.holder_id.empty() ? "-" : found.holder_id},
     {"state_bytes", std::to_string(found.state ? found.state->size() : 0)}});
}

void leader_log::on_lost(const token& tok, ec cause, std::string_view) {
  log_.write(log_level::info, "stopped",
             {{"election", election_},
              {"token", number_of(tok)},
              {"reason", to_string(cause)}});
}

void leader_log::on_relinquished(const token& tok, exit_mode mode) {
  log_.write(log_level::info, "relinquished",
             {{"election", election_},
              {"token", number_of(tok)},
              {"exit", to_string(mode)}});
}

void sweep_log::on_sweep(duration, bool, std::uint64_t deleted,
                         const result_info& info) {
  if (info.code != ec::none)
    log_.write(
      log_level::warning, "sweep_failed",
      {{"error", to_string(info.code)}, {"detail", std::string{info.detail}}});
  else
    log_.write(deleted > 0 ? log_level::info : log_level::debug, "swept",
               {{"deleted", std::to_string(deleted)}});
}

} // namespace leasehold::app
