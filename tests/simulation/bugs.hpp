// SPDX-License-Identifier: Apache-2.0
//
// Mistakes that others have made, to be planted into a run: the simulator has
// to find each of them.
#pragma once

#include <cstdint>
#include <string_view>

// Name, and what it does. Those of the first group are the store's, of the
// second those of a process and its driver; plant.py puts the third into copies
// of our own sources.
#define LEASEHOLD_BUGS(X)                                                      \
  X(renewal_without_token, "a renewal extends whatever is there")              \
  X(checkpoint_without_token, "a checkpoint is written whoever holds")         \
  X(release_without_token, "a release ends the lease of anybody")              \
  X(forget_without_token, "a delete hits the record of anybody")               \
  X(clients_clock_decides,                                                     \
    "expiry is judged by a client whose clock is ahead")                       \
  X(reentrant_by_name, "whoever has the same name has the lease")              \
  X(state_dies_with_renewal, "a renewal clears the state")                     \
  X(state_is_not_handed_over, "an acquisition finds no state")                 \
  X(state_from_a_replica, "an acquisition finds an older state")               \
  X(exit_is_not_recorded, "a release ends the lease but not its story")        \
  X(crash_reads_as_finished, "an expired lease reads as finished")             \
  X(state_and_expiry_apart, "a checkpoint stores but does not extend")         \
  X(state_written_when_fenced, "a fenced checkpoint leaves its state behind")  \
  X(sweep_deletes_held, "a sweep does not look whether a row is held")         \
  X(sweep_in_two_steps, "a sweep deletes later what it selected before")       \
  X(numbers_start_anew, "numbers begin at 1 when a record is deleted")         \
  X(names_fold_case, "names that differ in case are one")                      \
  X(sequence_ignored, "a delayed checkpoint undoes a later one")               \
  X(commit_not_awaited, "what is acknowledged is lost in a restart")           \
  X(lost_reply_as_fenced, "no answer reads as fenced")                         \
  X(lost_reply_as_refused, "no answer reads as: surely not done")              \
  X(lost_request_as_done, "no answer reads as: done")                          \
  X(clock_stops_in_suspend, "windows do not see a suspend")                    \
  X(clock_is_the_wall, "windows follow a wall clock that is set back")         \
  X(no_margin, "clocks may differ, and no margin allows for it")               \
  X(window_from_the_grant, "a window counts from the answer of acquire")       \
  X(window_from_the_renewal, "a window counts from the answer of a renewal")   \
  X(renewal_survives_release, "nobody stops the renewals")                     \
  X(loss_is_not_told, "the work does not hear of its loss")                    \
  X(loss_is_told_twice, "an observer hears of a loss twice")                   \
  X(stalled_request_blocks, "a request that hangs holds the window open")      \
  X(retired_runs_again, "a pool starts again what was done for good")          \
  X(unit_does_not_return,                                                      \
    "what is removed and added again at once stays away")                      \
  X(pause_never_ends, "a slot that pauses is not woken")                       \
  X(waiter_is_forgotten, "who waits does not look again")                      \
  X(stop_waits_for_a_lease, "a slot that waits for a lease does not stop")     \
  X(leader_hears_both, "a leader that lost also relinquishes")                 \
  X(loss_waits_in_the_mailbox, "a worker goes on until it reads of its loss")  \
  X(renewal_needs_the_scheduler,                                               \
    "busy workers keep leases from being renewed")                             \
  X(stop_token_needs_the_slot,                                                 \
    "a stop token fires when the slot gets its turn")                          \
  X(token_is_the_name, "leases are known by their number alone")               \
  X(weights_are_ignored, "all members get the same share")                     \
  X(orphans_stay, "a unit that nobody took is left to others for ever")        \
  X(surplus_is_kept, "nobody gives up what exceeds its share")                 \
  X(units_move_for_ever, "members trade units although shares are even")       \
  X(wishes_are_not_checked, "work starts without a look at the wishes")        \
  X(successor_has_no_room, "a named successor keeps to its share")             \
  X(due_rule_is_not_sent, "each process has its own idea of what is due")      \
  X(stop_counts_as_success, "a stopped run is taken for a complete one")       \
  X(due_time_is_overslept, "a unit that is done skips the next due time")      \
  X(reply_comes_before_the_store, "an entity answers, and stores later")       \
  X(crash_empties_the_entity, "an entity starts without state after a crash")  \
  X(new_route_overtakes, "requests do not wait for those on the old route")    \
  X(doubt_reads_as_not_delivered,                                              \
    "a request in flight is called safe to repeat")                            \
  X(lost_connection_repeats, "requests in flight go to the next holder too")   \
  X(begun_request_is_repeated,                                                 \
    "a restarted entity gets its last request again")                          \
  X(moving_shard_drops_requests, "what waits in a handover is not returned")   \
  X(deadline_is_forgotten, "a request waits for its answer for ever")          \
  X(request_is_answered_twice, "an answered request also fails")               \
  X(state_overtakes_its_alarm, "a checkpoint does not wait for the alarm")     \
  X(move_is_final_at_once, "the old alarm goes before the state is stored")    \
  X(each_marker_wakes, "an alarm also comes at the time that it had before")   \
  X(failed_alarm_is_done, "an alarm whose handler fails does not come again")  \
  X(markers_are_read_once,                                                     \
    "a new holder overlooks what lies behind its cursor")                      \
  X(backoff_is_local, "only the member that has failed backs off")             \
  X(crash_is_no_attempt, "a run that crashes is not counted")                  \
  X(night_inherits_a_state, "a due time resumes one that was given up")        \
  X(loss_stays_a_crash, "the report of a loss undoes nothing")                 \
  X(broken_member_gives_up, "one member uses up all attempts")                 \
  X(skips_are_silent, "due times are left out without a word")                 \
  X(skip_keeps_attempts, "a skipped night still awaits a retry")               \
  X(wrong_clock_is_final, "a clock that was ahead cancels later nights")       \
  X(clock_repeats_a_night, "what is done is due again after a step back")      \
  X(call_skips_in_silence, "a call with every notes no times that it passes")  \
  X(changed_zone_repeats, "a period that is done runs under a new expression") \
  X(dropped_night_repeats,                                                     \
    "a time without its checkpoint runs from the start")                       \
  X(all_takes_the_latest, "missed: all begins with the newest time")           \
  X(follower_does_not_wait, "a pool runs before the one that it follows")      \
  X(queue_is_jumped, "a free place goes to whoever asks first")                \
  X(place_is_freed_early, "a pool releases a place when its work starts")      \
  X(release_gives_up, "the end of a run is repeated for only 5 s")             \
  X(failed_checkpoint_ends_work, "a checkpoint reports its first failure")     \
  X(pool_ends_before_its_work, "an exit message ends a pool at once")          \
  X(look_undoes_retirement,                                                    \
    "a member acquires a unit to see if it is retired")                        \
  X(normal_exit_is_a_success, "the normal end of a link finishes all work")    \
  X(success_drops_messages, "children end at once after a success")            \
  X(denied_success_clears, "a stopped run stores its empty final state")       \
  X(drain_is_silent, "a child is ended with rows left, and nobody says so")    \
  X(lost_looks_removed, "a unit that no member lists raises no alarm")         \
  X(removal_is_not_recorded, "a unit that has left its list becomes late")     \
  X(restart_removes_nothing, "only a reload records a removal")                \
  X(overlap_is_silent, "two pools share a unit, and nobody says so")           \
  X(make_up_is_timely, "a run for an old night ends the lateness")             \
  X(repeat_is_timely, "a night that is run again ends the lateness")           \
  X(hand_run_drops_schedule, "runs by hand push a schedule out")               \
  X(named_night_runs_twice, "a pool repeats a night that was done by hand")    \
  X(restart_removes_others, "a member removes the units of its neighbour")     \
  X(loop_ignores_the_line, "a process that takes a lease in a loop keeps it")  \
  X(closing_beacon_is_ignored, "a reader enters while another one releases")   \
  X(enters_on_a_stale_list, "a list counts that lacks the reader's beacon")    \
  X(closes_on_a_stale_list, "a list counts that lacks the closing beacon")     \
  X(list_has_the_time, "beacons lapse by the clock of a replica")              \
  X(closer_looks_once, "the last reader does not look again")                  \
  X(closing_ends_in_doubt, "a closing beacon goes while its release may come") \
  X(entry_is_not_confirmed, "a reader enters without a renewal")               \
  X(joins_without_a_beacon, "a reader joins the token of a break")             \
  X(undoes_after_its_beacon, "an opener that turns back releases at once")     \
  X(beacon_is_not_renewed, "a reader renews only the lock")                    \
  X(readers_do_not_yield, "readers ignore a writer that waits")

namespace leasehold::proof {

enum class bug : std::uint8_t {
  none,
#define LEASEHOLD_BUG(name, what) name,
  LEASEHOLD_BUGS(LEASEHOLD_BUG)
#undef LEASEHOLD_BUG
};

/// This and the next ones show in the scene "load".
inline constexpr bug first_load_bug = bug::loss_waits_in_the_mailbox;

/// This and the next ones show in the scene "fleet".
inline constexpr bug first_fleet_bug = bug::weights_are_ignored;

/// This and the next ones show in the scene "entities".
inline constexpr bug first_entity_bug = bug::reply_comes_before_the_store;

/// This and the next ones show in the scene "due".
inline constexpr bug first_due_bug = bug::backoff_is_local;

/// This and the next ones show in the scene "calendar".
inline constexpr bug first_calendar_bug = bug::call_skips_in_silence;

/// This and the next ones show in the scene "places".
inline constexpr bug first_places_bug = bug::queue_is_jumped;

/// This and the next ones show in the scene "ordinary".
inline constexpr bug first_ordinary_bug = bug::release_gives_up;

/// This and the next ones show in the scene "service".
inline constexpr bug first_service_bug = bug::look_undoes_retirement;

/// This and the next ones show in the scene "check".
inline constexpr bug first_check_bug = bug::lost_looks_removed;

/// This and the next ones show in the scene "waits".
inline constexpr bug first_waits_bug = bug::loop_ignores_the_line;

/// This and all later ones show in the scene "shares".
inline constexpr bug first_shares_bug = bug::closing_beacon_is_ignored;

/// The one that is planted in this run.
inline bug planted = bug::none;

struct bug_info {
  bug id;
  std::string_view name;
  std::string_view what;
};

inline constexpr bug_info all_bugs[] = {
#define LEASEHOLD_BUG(name, what) {bug::name, #name, what},
  LEASEHOLD_BUGS(LEASEHOLD_BUG)
#undef LEASEHOLD_BUG
};

} // namespace leasehold::proof
