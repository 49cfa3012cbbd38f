// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/entities.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/entity_records/shards.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace leasehold::app {

namespace {

struct health_reader {
  backend::store& from;
  health_reading result = {};

  /// Returns the entity types that have auxiliary records, such as alarms or
  /// trouble reports. It reads only the first record of each type and kind.
  std::set<std::string> types() {
    std::set<std::string> all;
    backend::list_query query{.prefix = std::string{internal::entity_prefix},
                              .limit = 1};
    for (auto got = list(query); !got.rows.empty(); got = list(query)) {
      auto& id = got.rows.front().work_id;
      if (auto kind = fleet::kind_of(id);
          kind != fleet::record_kind::entity
          && kind != fleet::record_kind::unknown)
        all.emplace(fleet::type_in(id));
      query.after = fleet::cursor_after_kind(id);
    }
    return all;
  }

  void read_alarms(fleet::type_health& x) {
    // A marker is a record that says when to check an entity's alarm. An alarm
    // has several while it is being rescheduled, so count entities, not
    // markers.
    auto overdue = find_overdue(x, fleet::marker_list::wake);
    auto failing = find_overdue(x, fleet::marker_list::retry);
    x.failing = static_cast<std::uint32_t>(failing.size());
    overdue.merge(failing);
    x.overdue = static_cast<std::uint32_t>(overdue.size());
    if (x.failing == 0)
      return;
    // Read when the example's alarm was due, and its last error, from the
    // alarm's own record. `find_overdue` has seen only the time of the next
    // attempt.
    for (auto& row :
         list({.work_id = fleet::alarm_work_id(x.type, x.example_id),
         .with_state = true})
           .rows)
      if (auto alarm = fleet::decode_alarm(row.state); alarm.due_us != 0) {
        x.example_due_us = alarm.due_us;
        x.example_error = std::move(alarm.error);
      }
  }

  void read_trouble_reports(fleet::type_health& x) {
    auto got = list(
      {.prefix = fleet::trouble_report_prefix(x.type), .with_state = true});
    std::erase_if(got.rows, [&](auto& row) {
      return !row.state || !fleet::is_held(row, got.now_us);
    });
    if (got.rows.empty())
      return;
    // A trouble report is a record in which a holder says why requests to its
    // shard or singleton fail. It counts only while the lease of that shard or
    // singleton is still held under the token in the report.
    std::map<std::string, std::int64_t> grants;
    for (auto& held : {list({.prefix = fleet::shard_prefix(x.type)}),
                       list({.work_id = x.type})})
      for (auto& row : held.rows)
        if (fleet::is_held(row, held.now_us))
          grants[row.work_id] = row.number;
    for (auto& row : got.rows) {
      auto what = fleet::decode_trouble_report(row.state.value_or(""));
      if (what.number != 0 && grants[what.work_id] == what.number
          && x.troubled++ == 0)
        x.trouble = internal::printable(row.holder_id) + " reports of "
                    + internal::printable(what.work_id) + " that "
                    + what.problem;
    }
  }

private:
  backend::listing list(const backend::list_query& query) {
    if (result.failure.code != ec::none)
      return {};
    auto got = from.list(query);
    if (got.code != ec::none)
      result.failure = std::exchange(got, {});
    return got;
  }

  /// Returns the IDs of the entities whose alarms are late (`kind` is `wake`)
  /// or keep failing (`retry`). It lists their markers, which are records
  /// sorted by the alarm's time. Stores the first ID in `x`, as the example for
  /// messages.
  std::set<std::string> find_overdue(fleet::type_health& x,
                                     fleet::marker_list kind) {
    std::set<std::string> found;
    for (auto limit : {1u, fleet::type_health::most_counted}) {
      auto got
        = list({.prefix = fleet::marker_prefix(x.type, kind), .limit = limit});
      found.clear();
      for (auto& row : got.rows) {
        auto name = fleet::marker_in(row.work_id);
        if (kind == fleet::marker_list::wake
            && name.at_us > got.now_us - internal::alarm_lateness.count())
          return found;
        if (name.at_us != 0 && found.emplace(name.id).second
            && found.size() == 1) {
          x.example_id = name.id;
          x.example_due_us = std::min(name.at_us, got.now_us);
        }
      }
      if (got.rows.empty())
        break;
    }
    return found;
  }
};

} // namespace

void refuse_entity(const backend::store_source& source, backend::store& from,
                   const std::string& name, entity_verb verb, bool is_prefix) {
  if (name.find(':') == name.npos)
    return;
  backend::list_query query{.limit = 1};
  (is_prefix ? query.prefix : query.work_id) = name;
  auto got = list_work_or_entity(from, query, false);
  require_ok(source, got);
  auto work_id = got.rows.empty() ? "" : got.rows.front().work_id;
  if (fleet::kind_of(work_id) != fleet::record_kind::entity)
    return;
  auto type = std::string{fleet::type_in(work_id)};
  auto id = fleet::entity_id_in(work_id);
  auto is_one
    = work_id == name || work_id.substr(internal::entity_prefix.size()) == name;
  auto shard = type + "#INDEX";
  if (auto all = fleet::read_view(from); all.ok()) {
    if (internal::unit_reporter{*all}.named().contains(name))
      return;
    for (auto& x : all->members)
      if (x.pool == type && x.units > 0)
        shard = fleet::shard_work_id(type, fleet::shard_of(id, x.units));
  }
  auto title = internal::printable(name)
               + (is_one ? " is an entity" : " selects entities");
  auto all_shards = unit_command("pause --stop", fleet::shard_prefix(type));
  if (verb == entity_verb::handover)
    title += ", which moves with its shard; use: "
             + unit_command("handover", shard);
  else if (verb == entity_verb::reset)
    title += "; to try a failing alarm now, use: "
             + unit_command(is_one ? "trigger" : "trigger --prefix",
                            is_one ? type + ':' + std::string{id} : type + ':');
  else if (is_one)
    title += ", which stops only with its shard; use: "
             + unit_command("pause --stop --exact", shard)
             + "\n  or for the whole type: " + all_shards;
  else
    title += ", which stop only with their shards; use: " + all_shards;
  fail(exit_code::usage, title);
}

std::set<std::string> find_types(const backend::store_source& source,
                                 backend::store& from) {
  health_reader in{from};
  auto all = in.types();
  require_ok(source, in.result.failure);
  return all;
}

health_reading read_type_health(backend::store& from,
                                const std::set<std::string>& types) {
  health_reader in{from};
  for (auto& type : types) {
    auto& x = in.result.types.emplace_back(fleet::type_health{type});
    in.read_alarms(x);
    in.read_trouble_reports(x);
  }
  return std::move(in.result);
}

backend::listing list_alarm(backend::store& from, const std::string& work_id) {
  if (!fleet::is_entity_record(work_id) || work_id.find(':') == work_id.npos)
    return {};
  auto own = fleet::alarm_work_id(fleet::type_in(work_id),
                                  fleet::entity_id_in(work_id));
  if (own.size() > internal::max_identifier_bytes)
    return {};
  return from.list({.work_id = own, .with_state = true});
}

} // namespace leasehold::app
