// SPDX-License-Identifier: Apache-2.0
#include "leasehold/event_sender.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold {

namespace {

constexpr internal::enum_names<11> lease_events{
  "lease_event_kind",
  {"acquire", "checkpoint", "renew", "release", "read_checkpoint", "forget",
   "fenced", "window_low", "window_safe", "lost", "overrun"}};

constexpr internal::enum_names<3> leader_events{
  "leader_event_kind", {"elected", "lost", "relinquished"}};

constexpr internal::enum_names<9> slot_events{
  "slot_event_kind",
  {"acquired", "lost", "backoff", "released", "retired", "dead", "stuck",
   "entity_failed", "gave_up"}};

/// Converts an event_kind to the `Kind` of an event message. event_kind lists
/// the values of that `Kind` in the same order, beginning at `first`.
template <class Kind>
constexpr Kind message_kind(event_kind x, event_kind first) {
  return static_cast<Kind>(static_cast<int>(x) - static_cast<int>(first));
}

static_assert(message_kind<lease_event_kind>(event_kind::overrun,
                                             event_kind::acquire)
              == last_lease_event_kind);
static_assert(message_kind<slot_event_kind>(event_kind::slot_gave_up,
                                            event_kind::slot_acquired)
              == last_slot_event_kind);
static_assert(message_kind<leader_event_kind>(event_kind::relinquished,
                                              event_kind::elected)
              == last_leader_event_kind);

/// A message with the fields that lease, slot and leader events share.
template <class Event>
Event event_message(const event_view& x, event_kind first) {
  Event result;
  result.kind = message_kind<decltype(result.kind)>(x.kind, first);
  result.tok = x.tok;
  result.code = x.result.code;
  result.detail = x.result.detail;
  result.exit = x.exit != exit_mode::none ? x.exit : x.found.exit;
  result.prior_holder = x.found.holder_id;
  return result;
}

lease_event to_lease_event(const event_view& x) {
  auto result = event_message<lease_event>(x, event_kind::acquire);
  result.work_id = x.work_id;
  result.also = x.result.also;
  result.took = x.result.took;
  result.state_bytes = x.found.state ? x.found.state->size() : x.state_bytes;
  result.attempt = x.attempt;
  result.window_left = x.window_left;
  result.silent_for = x.span;
  result.operation = x.operation;
  return result;
}

slot_event to_slot_event(const event_view& x) {
  auto result = event_message<slot_event>(x, event_kind::slot_acquired);
  result.work_id = x.work_id;
  result.span = x.span;
  result.state_bytes = x.found.state ? x.found.state->size() : 0;
  return result;
}

sweep_event to_sweep_event(const event_view& x) {
  return {.retention = x.span,
          .include_expired = x.include_expired,
          .deleted = x.deleted,
          .code = x.result.code,
          .also = x.result.also,
          .detail = std::string{x.result.detail},
          .took = x.result.took};
}

} // namespace

std::string to_string(lease_event_kind x) {
  return lease_events.to_string(x);
}

bool from_string(std::string_view name, lease_event_kind& x) {
  return lease_events.from_string(name, x);
}

bool from_integer(std::uint8_t raw, lease_event_kind& x) {
  return lease_events.from_integer(raw, x);
}

std::string to_string(slot_event_kind x) {
  return slot_events.to_string(x);
}

bool from_string(std::string_view name, slot_event_kind& x) {
  return slot_events.from_string(name, x);
}

bool from_integer(std::uint8_t raw, slot_event_kind& x) {
  return slot_events.from_integer(raw, x);
}

std::string to_string(leader_event_kind x) {
  return leader_events.to_string(x);
}

bool from_string(std::string_view name, leader_event_kind& x) {
  return leader_events.from_string(name, x);
}

bool from_integer(std::uint8_t raw, leader_event_kind& x) {
  return leader_events.from_integer(raw, x);
}

event_sender::event_sender(const caf::actor& receiver)
  : receiver_(caf::actor_cast<caf::weak_actor_ptr>(receiver)) {
  // nop
}

void event_sender::on_event(const event_view& x) {
  auto receiver = caf::actor_cast<caf::actor>(receiver_.lock());
  if (!receiver)
    return;
  // Skip a `slot_gave_up` event that is due to a permanent failure, because the
  // event `dead` reports that. `x.note`, the run's history entry, identifies
  // this case: every other cause of giving up resets the count of attempts, or
  // quarantines the unit.
  if (x.note != nullptr && x.note->standing && x.note->standing->attempts != 0
      && !x.note->standing->is_quarantined)
    return;
  try {
    if (x.kind < event_kind::slot_acquired)
      post_anon(receiver, to_lease_event(x));
    else if (x.kind < event_kind::elected)
      post_anon(receiver, to_slot_event(x));
    else if (x.kind < event_kind::sweep)
      post_anon(receiver, event_message<leader_event>(x, event_kind::elected));
    else if (x.kind == event_kind::sweep)
      post_anon(receiver, to_sweep_event(x));
  } catch (...) {
    // Drop the event. The operation that it reports must not fail only because
    // there is no memory for the message.
    return;
  }
}

std::shared_ptr<event_sender> send_events_to(const caf::actor& receiver) {
  return std::make_shared<event_sender>(receiver);
}

} // namespace leasehold
