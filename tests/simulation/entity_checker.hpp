// SPDX-License-Identifier: Apache-2.0
//
// Checks the guarantees of entities. The state of each entity under test is the
// list of the requests that it has applied, and its reply is the length of that
// list.
#pragma once

#include "simulation/checker.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace leasehold::proof {

struct entity_call {
  /// The sending process. After a restart it counts as another one.
  std::string by;
  std::string entity;
  instant sent = 0;
  /// When the request must have its answer; `never` if its sender died before
  /// that.
  instant due = never;
  /// True if the request must not fail, because no fault can affect it.
  bool must_succeed = false;

  int answers = 0;
  instant answered = never;
  ec code = ec::none;
  std::string detail = {};
  std::int64_t reply = 0;
};

/// One delivery of an alarm to an entity.
struct alarm_call {
  /// The request that set the alarm, according to the entity's state; or -1.
  std::int64_t set_by = -1;
  /// True if a later request has set another alarm without storing its state,
  /// so that this delivery may be for that alarm.
  bool may_be_another = false;
  std::int64_t store_us = 0;
  bool has_succeeded = false;
};

/// A request is known by its index in `calls`.
struct entity_history {
  /// All requests, in the order in which they were sent.
  std::deque<entity_call> calls;

  /// The requests that entities began to handle, in the order in which they
  /// began. A test may leave this empty.
  std::vector<std::int64_t> delivered;

  /// For each request, the time for which it has set the alarm; 0 if it has
  /// cancelled the alarm.
  std::map<std::int64_t, std::int64_t> alarm_times;
  std::vector<alarm_call> alarms;
  /// Each alarm that is due before this time of the store must have fired by
  /// the end.
  std::int64_t alarms_until_us = 0;

  /// Returns the last of the requests in `state` that set or cancelled the
  /// alarm, or -1.
  std::int64_t alarm_setter(const std::string& state) const;

  /// Whether the alarm that the request `set_by` set has been handled at or
  /// after its time.
  bool has_alarm_come(std::int64_t set_by) const;

  /// The final state of each entity in the store.
  std::map<std::string, std::string> states;
};

/// Adds a request to a state, and returns the reply.
std::int64_t apply_request(std::string& state, std::int64_t request);

/// Returns the rules that the history breaks. recordings.md lists them.
std::vector<violation> check(const entity_history& what);

} // namespace leasehold::proof
