// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/records.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/fleet/key_values.hpp"
#include "leasehold/fleet/options.hpp"

#include <algorithm>
#include <array>

namespace leasehold::fleet {

namespace {

constexpr std::string_view group_line_start = "\ngroup ";

// The name under which a trigger for a named time is stored.
constexpr const char* timed_trigger_name = "trigger-due";

template <class F>
void each_key(member& x, F&& f) {
  f("token", x.number);
  f("pool", x.pool);
  f("contact", x.contact);
  f("version", x.version);
  f("weight", x.weight);
  f("max-held", x.max_held);
  f("units", x.units);
  f("held", x.held);
  f("room", x.room);
  f("digest", x.digest);
  f("started", x.started_us);
  f("rerun", x.rerun);
  f("due", x.due_us);
  f("next", x.next_us);
  f("schedule", x.schedule);
  f("schedule-id", x.schedule_id);
  f("semaphore", x.semaphore);
  f("stopping", x.stopping);
  f("late-after", x.late_after);
  f("only-triggered", x.only_triggered);
  f("own-failures", x.own_failures);
  f("succeeding", x.is_succeeding);
  f("places", x.places);
  f("list", x.list);
  f("removals", x.removals);
  f("offers", x.has_offers);
  f("after", x.after);
  f("waiting", x.waiting);
  f("listed", x.listed_us);
  f("completion", x.completion);
  f("roster", x.roster);
}

/// In a member's record, each problem is a line with the key `problem`,
/// followed by lines with these keys.
template <class F>
void each_key(member_problem& x, F&& f) {
  f("problem-pool", x.pool);
  f("problem-work", x.work_id);
}

template <class F>
void each_key(wish& x, F&& f) {
  f("subject", x.subject);
  f("by", x.by);
  f("reason", x.reason);
  f("since", x.since_us);
  f("until", x.until_us);
  f("stop", x.stop);
  f("exact", x.is_exact);
}

/// These keys are written only for a trigger that names a time.
template <class F>
void each_key_of_time(transfer& x, F&& f) {
  f("due", x.due_us);
  f("discard", x.discards);
}

template <class F>
void each_key(transfer& x, F&& f) {
  f("from", x.from);
  f("token", x.number);
  f("to", x.to);
}

} // namespace

std::string record_id(const wish& x) {
  auto names_time = !x.units.empty() && x.units.begin()->second.due_us != 0;
  return wish_work_id(names_time ? timed_trigger_name : to_string(x.kind),
                      x.subject, x.is_exact);
}

std::string writer_of(const wish& x) {
  if (x.kind == wish_kind::trigger || x.kind == wish_kind::handover)
    return x.subject;
  return name_or_operator(x.by);
}

bool is_wish_about(std::string_view work_id, std::string_view subject) {
  return std::ranges::any_of(
    std::array{"trigger", timed_trigger_name, "handover"},
    [&](auto* kind) { return wish_work_id(kind, subject, false) == work_id; });
}

std::string encode(member x) {
  key_value_writer out;
  each_key(x, out);
  for (auto& problem : x.problems) {
    out("problem", problem.text);
    each_key(problem, out);
  }
  return out.text;
}

std::string encode(wish x) {
  key_value_writer out;
  each_key(x, out);
  for (auto& [work_id, what] : x.units) {
    out("unit", work_id);
    each_key(what, out);
    if (what.due_us != 0)
      each_key_of_time(what, out);
  }
  return out.text;
}

std::optional<member> decode_member(const backend::row& record) {
  if (!record.state || !is_member_record(record.work_id))
    return std::nullopt;
  member x;
  for (key_value_reader in{*record.state}; in.next();) {
    each_key(x, in);
    if (in.key == "problem")
      in(in.key, x.problems.emplace_back().text);
    else if (!x.problems.empty())
      each_key(x.problems.back(), in);
  }
  // A reused record still has the state of the previous member, until the new
  // member first writes it.
  if (x.number != record.number)
    return std::nullopt;
  x.id = record.work_id;
  x.holder_id = record.holder_id;
  x.weight = std::clamp(x.weight, 1u, internal::max_weight);
  // Cap the times, so that arithmetic on them cannot overflow.
  for (auto* time_us : {&x.due_us, &x.next_us})
    *time_us
      = std::min<std::int64_t>(*time_us, 80 * internal::max_duration.count());
  x.joined_us = record.acquired_us;
  x.updated_us = record.updated_us;
  return x;
}

std::optional<wish> decode_wish(const backend::row& record) {
  if (!record.state || !is_wish_record(record.work_id))
    return std::nullopt;
  wish x;
  transfer* current = nullptr;
  for (key_value_reader in{*record.state}; in.next();) {
    if (in.key == "unit") {
      current = &x.units[in.text()];
    } else if (current != nullptr) {
      each_key(*current, in);
      each_key_of_time(*current, in);
      current->due_us = std::min(current->due_us, latest_alarm_us);
    } else {
      each_key(x, in);
    }
  }
  for (auto kind : {wish_kind::trigger, wish_kind::pause, wish_kind::handover,
                    wish_kind::drain}) {
    x.kind = kind;
    if (record_id(x) == record.work_id)
      return x;
  }
  return std::nullopt;
}

std::string group_lines(const member& x, const std::string& group,
                        bool has_direct_peers) {
  key_value_writer out{std::string{group_line_start} + group + '\n'};
  // With `has_direct_peers`, the client shares its pool with members that use
  // the store directly. Only the oldest member with the same units publishes
  // their list (the roster), and nodes recognize the pool by it. So clear the
  // client's roster, to make a direct member keep publishing its own.
  if (has_direct_peers)
    out("roster", std::string{});
  else
    out("pool", x.pool + '@' + group);
  return out.text;
}

std::string cut_group_lines(backend::row& record) {
  if (!record.state || !is_member_record(record.work_id))
    return {};
  auto start = record.state->rfind(group_line_start);
  if (start == std::string::npos)
    return {};
  auto lines = record.state->substr(start + group_line_start.size());
  record.state->resize(start);
  return lines.substr(0, lines.find('\n'));
}

bool is_held(const backend::row& record, std::int64_t now_us) {
  return record.exit == exit_mode::none && record.expires_us >= now_us;
}

bool is_in_force(const wish& x, std::int64_t now_us) {
  return x.until_us == 0 || now_us < x.until_us;
}

std::vector<token> leftovers(const backend::listing& records) {
  std::vector<token> result;
  for (auto& x : records.rows) {
    auto is_misdated = x.updated_us > records.now_us + clock_tolerance.count();
    if (is_held(x, records.now_us)
        && !(is_misdated && is_member_record(x.work_id)))
      continue;
    // Spare a fresh record that was acquired with a negative ttl. A pool is
    // using it to test whether the store keeps a history.
    if (x.exit == exit_mode::none && x.expires_us < x.acquired_us
        && !is_misdated && records.now_us < x.updated_us + writer_ttl.count())
      continue;
    auto found = decode_wish(x);
    if (is_member_record(x.work_id)
        || (is_wish_record(x.work_id) && !x.state_bytes)
        || (found && !is_in_force(*found, records.now_us)))
      result.push_back(token_of_row(x));
  }
  return result;
}

backend::list_query holder_query(std::string_view work_id) {
  return {.work_id = std::string{work_id}, .with_details = true};
}

holder_info to_holder(std::string_view work_id, const backend::listing& got) {
  if (got.rows.empty() || !is_held(got.rows.front(), got.now_us))
    return {std::string{work_id}};
  auto& x = got.rows.front();
  return {x.work_id, x.holder_id, x.details.contact, x.number,
          duration{x.expires_us - got.now_us}};
}

} // namespace leasehold::fleet
