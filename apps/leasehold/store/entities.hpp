// SPDX-License-Identifier: Apache-2.0
//
// What the commands read beside the records of entities: alarms and complaints.
#pragma once

#include "leasehold/fleet/entity_records.hpp"
#include "leasehold/fleet/overview.hpp"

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

/// The record of an entity's alarm, with its state. No rows for other work.
backend::listing list_alarm(backend::store& from, const std::string& work_id);

} // namespace leasehold::app
