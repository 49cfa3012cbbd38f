// SPDX-License-Identifier: Apache-2.0
//
// What the commands read beside the records of entities: alarms and complaints.
#pragma once

#include "leasehold/fleet/entity_records.hpp"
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

/// The types and singletons that have such records. It costs two statements for
/// each type. `failure` is the read that has failed, if one has.
std::set<std::string> find_types(backend::store& from,
                                 backend::listing& failure);

/// It costs three statements for each type that is in order.
health_reading read_type_health(backend::store& from,
                                const std::set<std::string>& types);

/// What an operator has tried to do with an entity.
enum class entity_verb : std::uint8_t { handover, pause, reset };

/// Fails if `name` is an entity and no other work, and names the way. With
/// `is_prefix`, also if it is the beginning of entities only.
void refuse_entity(const backend::store_source& source, backend::store& from,
                   const std::string& name, entity_verb verb,
                   bool is_prefix = false);

/// The record of an entity's alarm, with its state. No rows for other work.
backend::listing list_alarm(backend::store& from, const std::string& work_id);

} // namespace leasehold::app
