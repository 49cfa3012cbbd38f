// SPDX-License-Identifier: Apache-2.0
#include "leasehold/event_stream.hpp"

namespace leasehold {

void event_adapter::on_acquire(std::string_view work_id, const token& tok,
                               const prior& found, const result_info& info) {
  on_event({event_kind::acquire, tok, work_id, found, info});
}

void event_adapter::on_checkpoint(const token& tok, std::size_t state_bytes,
                                  const result_info& info) {
  on_event({.kind = event_kind::checkpoint,
            .tok = tok,
            .result = info,
            .state_bytes = state_bytes});
}

void event_adapter::on_renew(const token& tok, int attempt, duration left,
                             const result_info& info) {
  on_event({.kind = event_kind::renew,
            .tok = tok,
            .result = info,
            .attempt = attempt,
            .window_left = left});
}

void event_adapter::on_release(const token& tok, exit_mode mode,
                               const result_info& info) {
  on_event(
    {.kind = event_kind::release, .tok = tok, .result = info, .exit = mode});
}

void event_adapter::on_read_checkpoint(const token& tok, const prior& found,
                                       const result_info& info) {
  on_event({event_kind::read_checkpoint, tok, tok.work_id(), found, info});
}

void event_adapter::on_forget(const token& tok, const result_info& info) {
  on_event({.kind = event_kind::forget, .tok = tok, .result = info});
}

void event_adapter::on_fenced(const token& tok, std::string_view operation) {
  on_event({.kind = event_kind::fenced,
            .tok = tok,
            .result = {.code = ec::fenced},
            .operation = operation});
}

void event_adapter::on_window_low(const token& tok, duration left, int attempts,
                                  std::string_view last_error) {
  on_event({.kind = event_kind::window_low,
            .tok = tok,
            .result = {.detail = last_error},
            .attempt = attempts,
            .window_left = left});
}

void event_adapter::on_window_safe(const token& tok, duration left) {
  on_event({.kind = event_kind::window_safe, .tok = tok, .window_left = left});
}

void event_adapter::on_lost(const token& tok, const loss_report& report) {
  on_event({.kind = event_kind::lost,
            .tok = tok,
            .result = {report.cause, report.also, report.last_error},
            .attempt = static_cast<int>(report.attempts.size()),
            .span = report.silent_for});
}

void event_adapter::on_overrun(const token& tok, ec cause) {
  on_event({.kind = event_kind::overrun, .tok = tok, .result = {cause}});
}

void event_adapter::on_slot_acquired(const token& tok, const prior& found) {
  on_event({.kind = event_kind::slot_acquired, .tok = tok, .found = found});
}

void event_adapter::on_slot_lost(const token& tok, ec cause,
                                 std::string_view detail) {
  on_event({.kind = event_kind::slot_lost,
            .tok = tok,
            .result = {.code = cause, .detail = detail}});
}

void event_adapter::on_slot_backoff(std::string_view work_id, const token& tok,
                                    ec cause, std::string_view detail,
                                    duration pause) {
  on_event({.kind = event_kind::slot_backoff,
            .tok = tok,
            .work_id = work_id,
            .result = {.code = cause, .detail = detail},
            .span = pause});
}

void event_adapter::on_slot_released(const token& tok, exit_mode mode) {
  on_event({.kind = event_kind::slot_released, .tok = tok, .exit = mode});
}

void event_adapter::on_slot_retired(const token& tok) {
  on_event({.kind = event_kind::slot_retired, .tok = tok});
}

void event_adapter::on_slot_dead(std::string_view work_id, ec cause,
                                 std::string_view detail) {
  on_event({.kind = event_kind::slot_dead,
            .work_id = work_id,
            .result = {.code = cause, .detail = detail}});
}

void event_adapter::on_slot_stuck(const token& tok, duration since) {
  on_event({.kind = event_kind::slot_stuck, .tok = tok, .span = since});
}

void event_adapter::on_entity_failed(std::string_view work_id, ec cause,
                                     std::string_view detail) {
  on_event({.kind = event_kind::entity_failed,
            .work_id = work_id,
            .result = {.code = cause, .detail = detail}});
}

void event_adapter::on_slot_gave_up(const token& tok, const run_note& last) {
  on_event({.kind = event_kind::slot_gave_up,
            .tok = tok,
            .result = {.code = ec::work_failed, .detail = last.detail},
            .note = &last});
}

void event_adapter::on_elected(const token& tok, const prior& found) {
  on_event({.kind = event_kind::elected, .tok = tok, .found = found});
}

void event_adapter::on_lost(const token& tok, ec cause,
                            std::string_view detail) {
  on_event({.kind = event_kind::leader_lost,
            .tok = tok,
            .result = {.code = cause, .detail = detail}});
}

void event_adapter::on_relinquished(const token& tok, exit_mode mode) {
  on_event({.kind = event_kind::relinquished, .tok = tok, .exit = mode});
}

void event_adapter::on_term_failed(const token& tok, ec cause,
                                   std::string_view detail) {
  on_event({.kind = event_kind::term_failed,
            .tok = tok,
            .result = {.code = cause, .detail = detail}});
}

void event_adapter::on_election_failed(std::string_view name, ec cause,
                                       std::string_view detail) {
  on_event({.kind = event_kind::election_failed,
            .work_id = name,
            .result = {.code = cause, .detail = detail}});
}

void event_adapter::on_sweep(duration retention, bool include_expired,
                             std::uint64_t deleted, const result_info& info) {
  on_event({.kind = event_kind::sweep,
            .result = info,
            .span = retention,
            .include_expired = include_expired,
            .deleted = deleted});
}

event_stream::event_stream(std::vector<event_reader> readers)
  : readers_(std::move(readers)) {
  // nop
}

void event_stream::on_event(const event_view& x) {
  for (auto& read : readers_)
    read(x);
}

void event_stream::on_view(const fleet::view& all) {
  on_event({.kind = event_kind::fleet_view, .view = &all});
}

void event_stream::on_share(std::uint32_t members, std::uint32_t share) {
  on_event(
    {.kind = event_kind::fleet_share, .members = members, .share = share});
}

void event_stream::on_wish(const fleet::wish& wish, bool in_force) {
  on_event(
    {.kind = event_kind::fleet_wish, .wish = &wish, .in_force = in_force});
}

void event_stream::on_elsewhere(std::string_view work_id) {
  on_event({.kind = event_kind::fleet_elsewhere, .work_id = work_id});
}

void event_stream::on_interrupt(std::string_view work_id, release_reason reason,
                                std::string_view detail) {
  on_event({.kind = event_kind::fleet_interrupt,
            .work_id = work_id,
            .result = {.detail = detail},
            .reason = reason});
}

void event_stream::on_warning(ec code, std::string_view detail) {
  on_event({.kind = event_kind::fleet_warning,
            .result = {.code = code, .detail = detail}});
}

void event_stream::on_waiting(std::string_view work_id, bool is_quarantined) {
  on_event({.kind = event_kind::fleet_waiting,
            .work_id = work_id,
            .in_force = is_quarantined});
}

event_stream_ptr stream_events_to(std::vector<event_reader> readers) {
  return std::make_shared<event_stream>(std::move(readers));
}

} // namespace leasehold
