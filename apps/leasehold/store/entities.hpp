// SPDX-License-Identifier: Apache-2.0
//
// Reads what the commands show about entities besides their records: alarms,
// and the trouble reports of shards.
#pragma once

#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet/overview.hpp"
#include "leasehold/store/choice.hpp"

#include <set>
#include <string>
#include <vector>

namespace leasehold::app {

struct health_reading {
  std::vector<fleet::type_health> types;
  /// The first read that has failed, if one has.
  backend::listing failure;
};

/// Returns the entity types and singletons that have alarms or trouble reports.
/// It costs two statements for each type. Fails if the store does.
std::set<std::string> find_types(const backend::store_source& source,
                                 backend::store& from);

/// Reads the overdue alarms and trouble reports of these types. It costs three
/// statements for each healthy type.
health_reading read_type_health(backend::store& from,
                                const std::set<std::string>& types);

/// What an operator has tried to do with an entity.
enum class entity_verb : std::uint8_t { handover, pause, reset };

/// Fails if `name` is an entity and not also a unit, and tells the operator
/// what to do instead. With `is_prefix`, it also fails if `name` is a prefix
/// that only entities have.
void refuse_entity(const backend::store_source& source, backend::store& from,
                   const std::string& name, entity_verb verb,
                   bool is_prefix = false);

/// The record of an entity's alarm, with its state. No rows for other work.
backend::listing list_alarm(backend::store& from, const std::string& work_id);

} // namespace leasehold::app
