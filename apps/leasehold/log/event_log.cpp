// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/event_log.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"

namespace leasehold::app {

namespace {

log_field work_field(const event_view& x, std::string_view key = "work") {
  return {key, std::string{x.work_id}};
}

log_field token_field(const event_view& x) {
  return {"token", x.tok.empty() ? "-" : std::to_string(x.tok.number())};
}

log_field code_field(const event_view& x, std::string_view key) {
  return {key, to_string(x.result.code)};
}

log_field detail_field(const event_view& x, std::string_view key = "detail") {
  return {key, std::string{x.result.detail}};
}

log_field holder_field(const prior& x) {
  return {"prior_holder", x.holder_id.empty() ? "-" : x.holder_id};
}

log_field size_field(const prior& x) {
  return {"state_bytes", std::to_string(x.state ? x.state->size() : 0)};
}

} // namespace

void event_log::read(const event_view& x) {
  using kind = event_kind;
  auto is_ok = x.result.code == ec::none;
  // Acquires, checkpoints and renewals come by the thousand, so their fields
  // are built only for lines that are shown.
  auto is_verbose = log_.shows(log_level::debug);
  write_window(x);
  switch (x.kind) {
    case kind::acquire:
      return write_refusal(x);
    case kind::fleet_waiting:
      return write_refusal(
        {.work_id = x.work_id,
         .result
         = {.code = ec::not_due,
            .detail
            = x.in_force
                ? "it is quarantined"
                : "its due time or the end of its backoff is yet to come"}});
    case kind::checkpoint:
      if (is_verbose && is_ok)
        log_.write(log_level::debug, "checkpointed",
                   {pool_,
                    work_field(x),
                    token_field(x),
                    {"bytes", std::to_string(x.state_bytes)}});
      return;
    case kind::renew:
      if (is_verbose)
        log_.write(log_level::debug, is_ok ? "renewed" : "renew_failing",
                   {pool_,
                    work_field(x),
                    {"attempt", std::to_string(x.attempt)},
                    {"left", internal::approximate(x.window_left)},
                    code_field(x, "error"),
                    detail_field(x)});
      return;
    case kind::lost:
      return log_.write(log_level::warning, "lost",
                        {pool_,
                         work_field(x),
                         token_field(x),
                         code_field(x, "reason"),
                         {"unconfirmed_for", internal::approximate(x.span)},
                         {"attempts", std::to_string(x.attempt)},
                         detail_field(x, "last_error"),
                         {"detail", explain_loss(x, ttl_)}});
    case kind::slot_acquired:
      // The run is logged as a takeover if the previous holder never released
      // its lease.
      return log_.write(failures_.level_of(x.work_id),
                        x.found.exit == exit_mode::expired ? "takeover"
                                                           : "acquired",
                        {pool_,
                         work_field(x),
                         token_field(x),
                         {"prior", to_string(x.found.exit)},
                         holder_field(x.found),
                         size_field(x.found),
                         {"prior_reason", to_string(x.found.reason)}});
    case kind::slot_lost:
      take_lost_run(x.tok);
      return write_stopped(x, x.result.code);
    case kind::slot_backoff:
      return write_backoff(x);
    case kind::slot_released:
      return log_.write(
        level_of_end(x), "released",
        {pool_, work_field(x), token_field(x), {"exit", to_string(x.exit)}});
    case kind::slot_retired:
      return log_.write(log_level::info, "retired", {pool_, work_field(x)});
    case kind::slot_dead:
      return log_.write(
        log_level::error, "dead",
        {pool_, work_field(x), code_field(x, "reason"), detail_field(x)});
    case kind::slot_gave_up:
      return log_.write(
        log_level::error,
        x.note->ending == run_ending::quarantined ? "quarantined" : "gave_up",
        {pool_,
         work_field(x),
         token_field(x),
         {"failures",
          std::to_string(x.note->standing.value_or(unit_standing{}).failures)},
         detail_field(x),
         {"next", unit_command("trigger", x.work_id)}});
    case kind::slot_stuck:
      return log_.write(log_level::error, "stuck",
                        {pool_,
                         work_field(x),
                         token_field(x),
                         {"for", internal::approximate(x.span)}});
    case kind::elected:
      return log_.write(failures_.level_of(x.work_id), "elected",
                        {work_field(x, "election"),
                         token_field(x),
                         {"prior", to_string(x.found.exit)},
                         holder_field(x.found),
                         size_field(x.found),
                         {"prior_reason", to_string(x.found.reason)}});
    case kind::leader_lost:
      return log_.write(
        log_level::info, "stopped",
        {work_field(x, "election"), token_field(x), code_field(x, "reason")});
    case kind::relinquished:
      return log_.write(level_of_end(x), "relinquished",
                        {work_field(x, "election"),
                         token_field(x),
                         {"exit", to_string(x.exit)}});
    case kind::sweep:
      if (!is_ok)
        return log_.write(log_level::warning, "sweep_failed",
                          {code_field(x, "error"), detail_field(x)});
      return log_.write(x.deleted > 0 ? log_level::info : log_level::debug,
                        "swept", {{"deleted", std::to_string(x.deleted)}});
    case kind::fleet_share:
      // Only a change in the number of members is logged as info, because the
      // share also changes with every unit that retires.
      return log_.write(members_.exchange(x.members) != x.members
                          ? log_level::info
                          : log_level::debug,
                        "share",
                        {pool_,
                         {"members", std::to_string(x.members)},
                         {"share", std::to_string(x.share)}});
    case kind::fleet_interrupt:
      return log_.write(log_level::info, "interrupted",
                        {pool_,
                         work_field(x),
                         {"reason", to_string(x.reason)},
                         detail_field(x)});
    default:
      return;
  }
}

void event_log::write_window(const event_view& x) {
  auto count = outages_.windows.read(x);
  if (x.kind == event_kind::window_low)
    log_.write(count.is_named ? log_level::warning : log_level::debug,
               "window_low",
               {pool_,
                work_field(x),
                {"left", internal::approximate(x.window_left)},
                {"attempts", std::to_string(x.attempt)},
                detail_field(x, "last_error"),
                {"leases", std::to_string(count.low)}});
  else if (x.kind == event_kind::window_safe)
    log_.write(
      count.is_named ? log_level::info : log_level::debug, "window_safe",
      {pool_, work_field(x), {"left", internal::approximate(x.window_left)}});
  if (count.needs_sum)
    log_.write(log_level::info, "windows_settled",
               {{"low", std::to_string(count.low)},
                {"renewed", std::to_string(count.safe)}});
}

void event_log::note_lost_run(const token& tok) {
  std::lock_guard guard{mtx_};
  lost_runs_.insert(internal::lease_key_of(tok));
}

bool event_log::take_lost_run(const token& tok) {
  std::lock_guard guard{mtx_};
  return lost_runs_.erase(internal::lease_key_of(tok)) > 0;
}

void event_log::write_refusal(const event_view& x) {
  // The first `not_due` line is logged as info, because it explains why a
  // restarted pool does nothing.
  if (x.result.code == ec::not_due && x.result.also != ec::retire)
    log_.write(logged_not_due_.exchange(true) ? log_level::debug
                                              : log_level::info,
               "not_due", {pool_, work_field(x), detail_field(x)});
  else if (x.result.code == ec::lease_held && log_.shows(log_level::debug))
    log_.write(log_level::debug, "held", {pool_, work_field(x)});
}

log_level event_log::level_of_end(const event_view& x) {
  if (x.exit != exit_mode::abandoned)
    failures_.on_success(x.work_id);
  return failures_.level_of(x.work_id);
}

void event_log::write_backoff(const event_view& x) {
  auto cause = x.result.code;
  auto is_lost = take_lost_run(x.tok);
  if (is_lost)
    write_stopped(x, ec::lease_window_exhausted);
  // An outage affects all units alike and is logged once, so the backoffs that
  // it causes are logged only at debug level.
  auto is_known
    = (x.tok.empty() && (is_outage(cause) || cause == ec::store_failed))
      || (is_lost && outages_.down());
  log_.write(is_known ? log_level::debug
                      : failures_.on_failure(x.work_id, x.result.detail),
             "backoff",
             {pool_,
              work_field(x),
              token_field(x),
              code_field(x, "reason"),
              detail_field(x),
              {"again_in", internal::approximate(x.span)}});
}

void event_log::write_stopped(const event_view& x, ec cause) {
  log_.write(
    log_level::info, "stopped",
    {pool_, work_field(x), token_field(x), {"reason", to_string(cause)}});
}

std::string explain_loss(const event_view& loss, duration ttl) {
  if (loss.result.code == ec::fenced)
    return "someone else holds it now, it was revoked (leasehold break), or "
           "its record was deleted; see leasehold show";
  // No renewal has failed, and the last confirmation is recent. So the store
  // has confirmed a renewal, but only after the worker had given up the lease.
  if (loss.result.also == ec::none && loss.attempt == 0
      && loss.span < ttl - ttl / 4)
    return "the store confirmed a renewal only after the command had to be "
           "stopped; a longer ttl tolerates such delays";
  auto time = internal::approximate(loss.span);
  // `attempt` counts failed and unanswered renewals alike, so 0 means that none
  // was sent.
  if (loss.attempt == 0)
    return formatted(
      "the machine was asleep, or leasehold was stopped: nothing was renewed "
      "for {}; a longer ttl tolerates such pauses",
      time);
  return formatted("no renewal was confirmed for {}: {}", time,
                   loss.result.detail);
}

} // namespace leasehold::app
