#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""plant.py ROOT OUTPUT OUTPUT SOURCE...: plants switchable bugs in copies.

Each output joins half of the sources, which bounds the memory of the compiler.
The sources themselves stay free of hooks. If you change a line that is quoted
here, update it so that it still plants the same bug.
"""

import os
import sys

# Bug -> file, text that occurs once in it, replacement; perhaps the same three
# again. BUG is true while the bug is switched on.
BUGS = {
    "window_from_the_grant": (
        "actors/leasehold/lease/lease_actor.cpp",
        "auto until = sent.window + lasts",
        "auto until = (BUG ? options_.clock->now() : sent.window) + lasts"),
    "renewal_survives_release": (
        "actors/leasehold/lease/token_calls.cpp",
        "send_drop(x);",
        "if (!BUG) send_drop(x);"),
    "waiter_is_forgotten": (
        "actors/leasehold/lease/acquirer_polls.cpp",
        "auto poll = now + request.poll;",
        "if (BUG) return now + std::chrono::hours{1000};"
        " auto poll = now + request.poll;"),
    "window_from_the_renewal": (
        "actors/leasehold/renewal/renewal.cpp",
        "auto until = sent +",
        "auto until = (BUG ? options_.clock->now() : sent) +"),
    "loss_is_not_told": (
        "actors/leasehold/renewal/renewal.cpp",
        "send_exit(x.held.hold,",
        "if (!BUG) send_exit(x.held.hold,"),
    "loss_is_told_twice": (
        "actors/leasehold/renewal/renewal.cpp",
        "report(x.held, {.kind = event_kind::lost,",
        "for (int i = BUG ? 0 : 1; i < 2; ++i)"
        " report(x.held, {.kind = event_kind::lost,"),
    "stalled_request_blocks": (
        "actors/leasehold/renewal/renewal.cpp",
        "alarms_.set(id, std::min(",
        "alarms_.set(id, BUG && x.in_flight ? time_point::max() : std::min("),
    "retired_runs_again": (
        "actors/leasehold/pool/work_list.cpp",
        "auto has_crashed = !unit.state.has_ended();",
        "if (BUG && unit.state.phase == unit_phase::retired)"
        " unit.state.phase = unit_phase::resting;"
        " auto has_crashed = !unit.state.has_ended();"),
    "unit_does_not_return": (
        "actors/leasehold/pool/work_list.cpp",
        "slots_[pos->second].returns = true;",
        "slots_[pos->second].returns = !BUG;"),
    "pause_never_ends": (
        "actors/leasehold/pool/pool.cpp",
        "alarms_.set(x.index,",
        "if (!BUG) alarms_.set(x.index,"),
    "stop_waits_for_a_lease": (
        "actors/leasehold/slot/unit_state.cpp",
        "return effect::cancel_acquire_soon;",
        "return BUG ? effect::none : effect::cancel_acquire_soon;"),
    "leader_hears_both": (
        "actors/leasehold/runner/leader.cpp",
        "else if (is_relinquished(got))",
        "if (BUG && got.lost != ec::none) options_.observer->on_event("
        "{.kind = event_kind::relinquished, .tok = got.tok,"
        " .exit = exit_mode::finished}); else if (is_relinquished(got))"),
    "loss_waits_in_the_mailbox": (
        "actors/leasehold/worker/worker.cpp",
        "if (!job.hold ||",
        "if (BUG || !job.hold ||"),
    "renewal_needs_the_scheduler": (
        "actors/leasehold/lease/lease_actor.cpp",
        "options_.own_threads ?", "options_.own_threads && !BUG ?",
        "actors/leasehold/lease/lease_actor.cpp",
        "options.own_threads ?", "options.own_threads && !BUG ?"),
    "stop_token_needs_the_slot": (
        "actors/leasehold/worker/start.cpp",
        "control->request_stop();",
        "if (!BUG) control->request_stop();"),
    "token_is_the_name": (
        "actors/leasehold/renewal/renewal.cpp",
        "auto id = what.hold.id();",
        "auto id = BUG ? lease_id(what.tok.number()) : what.hold.id();",
        "actors/leasehold/lease/lease_actor.cpp",
        "x.hold_id = x.hold.id();",
        "x.hold_id = BUG ? caf::actor_id(tok.number()) : x.hold.id();"),
    "weights_are_ignored": (
        "actors/leasehold/member/agent.cpp",
        "self_.weight = ",
        "self_.weight = BUG ? 1u : "),
    "orphans_stay": (
        "actors/leasehold/member/free_unit_scan.cpp",
        "queue{.urgent = true}",
        "queue{.urgent = !BUG}"),
    "surplus_is_kept": (
        "actors/leasehold/member/which_member.cpp",
        "if (self.held <= own.share)",
        "if (BUG || self.held <= own.share)"),
    "units_move_for_ever": (
        "actors/leasehold/member/agent.cpp",
        "void agent::give_surplus() {",
        "void agent::give_surplus() {"
        " if (BUG && io_.now() / 1s % 20 == 0)"
        " { plan_.surplus = 1;"
        " for (auto& x : permits_.units) x.given_in = 0; }"),
    "wishes_are_not_checked": (
        "actors/leasehold/fleet/view_poller.cpp",
        "checks_.push_back(std::move(then));",
        "if (BUG) then(); else checks_.push_back(std::move(then));"),
    "successor_has_no_room": (
        "actors/leasehold/fleet/wishes.cpp",
        "return !x.to.empty()",
        "if (BUG) { return false; } return !x.to.empty()"),
    "due_rule_is_not_sent": (
        "actors/leasehold/lease/acquirer.cpp",
        ".due = attempted.due,",
        ".due = BUG ? backend::due_rule{} : attempted.due,"),
    "stop_counts_as_success": (
        "actors/leasehold/lease/token_calls.cpp",
        ".reason = request.reason,",
        ".reason = BUG ? release_reason::none : request.reason,"),
    "due_time_is_overslept": (
        "actors/leasehold/unit/plan_schedule.cpp",
        "std::min(owed(), next_) + known_.offset",
        "std::min(owed(), next_) + known_.offset + (BUG ? next_ - due_ :"
        " duration{0})"),
    "crash_empties_the_entity": (
        "actors/leasehold/entities/activation.cpp",
        "problem_.reset();",
        "problem_.reset();"
        " if (BUG && job.found.exit == exit_mode::expired) job.found = {};"),
    "new_route_overtakes": (
        "actors/leasehold/entities/entity_router.cpp",
        "if (x.in_flight > 0 && x.epoch",
        "if (!BUG && x.in_flight > 0 && x.epoch"),
    "doubt_reads_as_not_delivered": (
        "actors/leasehold/entities/entity_router.cpp",
        "(via != nullptr ? perhaps",
        "(via != nullptr && !BUG ? perhaps"),
    "lost_connection_repeats": (
        "actors/leasehold/entities/entity_router.cpp",
        "drop_routes(pos->second, problem);",
        "drop_routes(pos->second, problem); for (auto& [n, x] : calls_)"
        " { if (BUG && x->via == &pos->second) land(*x); }"),
    "begun_request_is_repeated": (
        "actors/leasehold/entities/activation_end.cpp",
        "if (before.has_call && may",
        "if (!BUG && before.has_call && may"),
    "moving_shard_drops_requests": (
        "actors/leasehold/entities/host_clients.cpp",
        "if (!to->port)",
        "if (!to->port || (BUG && what.is_returned))"),
    "deadline_is_forgotten": (
        "actors/leasehold/entities/entity_router.cpp",
        "x.deadline = now + x.timeout",
        "x.deadline = now + (BUG ? 100 : 1) * x.timeout"),
    "request_is_answered_twice": (
        "actors/leasehold/entities/entity_router.cpp",
        "answer_once(x.what,",
        "auto copy = x.what; answer_once(BUG ? copy : x.what,"),
    "state_overtakes_its_alarm": (
        "actors/leasehold/worker/entity_link.cpp",
        "return link.has_asked_alarm ?",
        "return !BUG && link.has_asked_alarm ?"),
    "move_is_final_at_once": (
        "actors/leasehold/entities/alarm_plan.cpp",
        "asked_ = at_us;",
        "asked_ = at_us; if (BUG) exact_.times.clear();"),
    "each_marker_wakes": (
        "actors/leasehold/entities/alarm_keeper.cpp",
        "x.times.front() > now_us",
        "(!BUG && x.times.front() > now_us)"),
    "failed_alarm_is_done": (
        "actors/leasehold/entities/alarm_plan.cpp",
        "add_time(retry_us);",
        "if (!BUG) add_time(retry_us);"),
    "markers_are_read_once": (
        "actors/leasehold/entities/marker_scan.cpp",
        "cursor_.clear();",
        "if (!BUG) cursor_.clear();"),
    "backoff_is_local": (
        "actors/leasehold/unit/plan_failures.cpp",
        "if (!last || !facts.past.failed",
        "if (!last || (BUG && last->holder_id != rules.holder_id) ||"
        " !facts.past.failed"),
    "crash_is_no_attempt": (
        "actors/leasehold/unit/counting.cpp",
        "add_to(counts.attempts,",
        "if (!BUG || run.ending != run_ending::crashed)"
        " add_to(counts.attempts,"),
    "night_inherits_a_state": (
        "actors/leasehold/unit/old_state.cpp",
        "if (from.due == x.due)",
        "if (BUG || from.due == x.due)"),
    "loss_stays_a_crash": (
        "actors/leasehold/unit/past.cpp",
        "if (!uncount_crash(",
        "if (BUG || !uncount_crash("),
    "broken_member_gives_up": (
        "actors/leasehold/unit/plan_failures.cpp",
        "if (!facts.has_other_member || !is_last",
        "if (BUG || !facts.has_other_member || !is_last"),
    "skips_are_silent": (
        "actors/leasehold/unit/which_night.cpp",
        "++note.skipped;",
        "if (BUG) { break; } ++note.skipped;"),
    "skip_keeps_attempts": (
        "actors/leasehold/unit/plan_schedule.cpp",
        "set_owed_time(x_, open_from(next_));",
        "if (BUG) { known_.owed = open_from(next_); } set_owed_time(x_,"
        " open_from(next_));"),
    "wrong_clock_is_final": (
        "actors/leasehold/unit/plan_schedule.cpp",
        "open < owed()",
        "!BUG && open < owed()"),
    "clock_repeats_a_night": (
        "actors/leasehold/unit/done.cpp",
        "if (first <= time",
        "if (!BUG && first <= time"),
    "call_skips_in_silence": (
        "actors/leasehold/unit/plan_offer.cpp",
        "note_passed_times(",
        "if (!BUG) note_passed_times("),
    "changed_zone_repeats": (
        "actors/leasehold/unit/which_night.cpp",
        "if (!last_done_)",
        "if (BUG || !last_done_)"),
    "dropped_night_repeats": (
        "actors/leasehold/unit/done.cpp",
        "if (is_dropped(past, due))",
        "if (!BUG && is_dropped(past, due))"),
    "all_takes_the_latest": (
        "actors/leasehold/unit/which_night.cpp",
        "if (runs_all ||",
        "if ((runs_all && !BUG) ||"),
    "follower_does_not_wait": (
        "actors/leasehold/unit/plan_prerequisites.cpp",
        "if (!plan.rules.pool.after.empty()",
        "if (!BUG && !plan.rules.pool.after.empty()"),
    "queue_is_jumped": (
        "actors/leasehold/waiting/whose_turn.cpp",
        "if (result.turns.empty())",
        "if (BUG) { rank = 0; } if (result.turns.empty())"),
    "place_is_freed_early": (
        "actors/leasehold/slot/supervision.cpp",
        "  if (place_) {",
        "  if (BUG) if (place_) {"
        " post_anon(options_->lease, place_->take_release());"
        " place_.reset(); } if (place_) {"),
    "release_gives_up": (
        "actors/leasehold/outbox/repeater.cpp",
        "if (follows_checkpoints(x) &&",
        "if (BUG && (ends_lease(x.op) || x.repeats->ends_run))"
        " { x.until = self_->clock().now() + 5s; }"
        " if (follows_checkpoints(x) &&"),
    "failed_checkpoint_ends_work": (
        "actors/leasehold/outbox/repeater.cpp",
        "x.is_in_doubt = got.code",
        "if (BUG && !ends_lease(x.op) && !x.repeats->ends_run)"
        " { x.until = time_point::min(); } x.is_in_doubt = got.code"),
    "pool_ends_before_its_work": (
        "actors/leasehold/pool/pool.cpp",
        "exit_reason_ = reason;",
        "if (BUG) { return quit(reason); } exit_reason_ = reason;"),
    "look_undoes_retirement": (
        "actors/leasehold/lease/acquirer.cpp",
        ".skips_retired = attempted.skips_retired,",
        ".skips_retired = !BUG && attempted.skips_retired,"),
    "normal_exit_is_a_success": (
        "actors/leasehold/lease/lease_actor.cpp",
        "if (!reason ||",
        "if ((!BUG && !reason) ||",
        "actors/leasehold/protocol/run_end.cpp",
        "if (x.is_dropped &&",
        "if (!BUG && x.is_dropped &&"),
    "success_drops_messages": (
        "actors/leasehold/worker/family.cpp",
        "if (is_success &&",
        "if (!BUG && is_success &&"),
    "denied_success_clears": (
        "actors/leasehold/protocol/run_end.cpp",
        "|| (x.clears_state && is_denied))",
        "|| (!BUG && x.clears_state && is_denied))"),
    "drain_is_silent": (
        "actors/leasehold/worker/start.cpp",
        "facts.is_cut_short = ",
        "facts.is_cut_short = !BUG && "),
    "lost_looks_removed": (
        "actors/leasehold/unit/reporter.cpp",
        "listed.list == 0)",
        "(BUG || listed.list == 0))"),
    "removal_is_not_recorded": (
        "actors/leasehold/pool/work_list.cpp",
        "if (agent_ && former.state.phase",
        "if (!BUG && agent_ && former.state.phase"),
    "restart_removes_nothing": (
        "actors/leasehold/member/removals.cpp",
        "if (list() == 0 ||",
        "if (BUG || list() == 0 ||"),
    "overlap_is_silent": (
        "actors/leasehold/unit/reporter.cpp",
        "if (first->pool != x.pool &&",
        "if (!BUG && first->pool != x.pool &&"),
    "make_up_is_timely": (
        "actors/leasehold/unit/lateness.cpp",
        "if (run.due && is_old_night(",
        "if (!BUG && run.due && is_old_night("),
    "repeat_is_timely": (
        "actors/leasehold/unit/lateness.cpp",
        "&& was_done_before(",
        "&& !BUG && was_done_before("),
    "hand_run_drops_schedule": (
        "actors/leasehold/runner/runner.cpp",
        "!policy_.keeps_schedule",
        "BUG || !policy_.keeps_schedule"),
    "named_night_runs_twice": (
        "actors/leasehold/unit/due_times.cpp",
        "run.note.attempt == 0 &&",
        "run.note.attempt == 0 && !(BUG && run.due) &&"),
    "restart_removes_others": (
        "actors/leasehold/member/list_audit.cpp",
        "if (x.holder_id == self_.holder_id)\n    return",
        "if (BUG || x.holder_id == self_.holder_id)\n    return"),
    "loop_ignores_the_line": (
        "actors/leasehold/waiting/writer_turns.cpp",
        "&& !request.is_nested",
        "&& !BUG && !request.is_nested"),
    "closing_beacon_is_ignored": (
        "actors/leasehold/waiting/stake.cpp",
        "if (seen.is_closing ||",
        "if ((!BUG && seen.is_closing) ||"),
    "enters_on_a_stale_list": (
        "actors/leasehold/waiting/stake.cpp",
        "!shows_record(got, beacon)",
        "(!BUG && !shows_record(got, beacon))"),
    "closes_on_a_stale_list": (
        "actors/leasehold/waiting/stake.cpp",
        "&& shows_record(got, closing)",
        "&& (BUG || shows_record(got, closing))"),
    "list_has_the_time": (
        "actors/leasehold/waiting/stake.cpp",
        "std::min(own.now_us, got.now_us)",
        "(BUG ? got.now_us : std::min(own.now_us, got.now_us))"),
    "closer_looks_once": (
        "actors/leasehold/waiting/stake.cpp",
        "&& seen.readers.empty()",
        "&& (BUG || seen.readers.empty())"),
    "closing_ends_in_doubt": (
        "actors/leasehold/waiting/stake.cpp",
        "if (!is_released(released.outcomes",
        "if (!BUG && !is_released(released.outcomes"),
    "entry_is_not_confirmed": (
        "actors/leasehold/waiting/stake.cpp",
        "auto renewed = co_await renew(how);",
        "if (BUG) { co_return {}; } auto renewed = co_await renew(how);"),
    "joins_without_a_beacon": (
        "actors/leasehold/waiting/stake.cpp",
        "|| !seen.has_had_reader ||",
        "|| (!BUG && !seen.has_had_reader) ||"),
    "undoes_after_its_beacon": (
        "actors/leasehold/waiting/stake.cpp",
        "if (!verdict.admits()) {",
        "if (!verdict.admits()) { if (BUG && is_opener_) {"
        " calls_.drop(lock); }"),
    "beacon_is_not_renewed": (
        "actors/leasehold/renewal/renewal.cpp",
        "if (pos->second.has_beacon)",
        "if (!BUG && pos->second.has_beacon)"),
    "readers_do_not_yield": (
        "actors/leasehold/waiting/whose_turn.cpp",
        "if (pos <= rival &&",
        "if ((pos <= rival || (BUG && claim.reads)) &&"),
}


def main():
    root, first, second, *sources = sys.argv[1:]
    texts = {}
    for source in sources:
        with open(source, encoding="utf-8") as f:
            texts[os.path.relpath(source, root)] = f.read()
    changes = [(bug, *parts[i:i + 3]) for bug, parts in BUGS.items()
               for i in range(0, len(parts), 3)]
    for bug, path, old, new in changes:
        found = texts[path].count(old)
        if found != 1:
            print(f"tests/simulation/plant.py: {bug}: {old!r} must occur once"
                  f" in {path}, but occurs {found} times")
            return 1
        switch = f"bool(proof::planted == proof::bug::{bug})"
        texts[path] = texts[path].replace(old, new.replace("BUG", switch))
    parts = [f'#line 1 "{path}"\n{text}' for path, text in texts.items()]
    middle = len(parts) // 2
    for out, half in (first, parts[:middle]), (second, parts[middle:]):
        with open(out, "w", encoding="utf-8") as f:
            f.writelines(['#include "simulation/bugs.hpp"\n', *half])
    return 0


if __name__ == "__main__":
    sys.exit(main())
