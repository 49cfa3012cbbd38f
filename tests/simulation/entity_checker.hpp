// SPDX-License-Identifier: Apache-2.0
//
// Whether entities have kept their promises. The state of each entity under
// test is the list of the requests that it has applied, and its reply is the
// length of that list.
#pragma once

#include "simulation/checker.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace leasehold::proof {

struct entity_call {
  /// The process; after a restart it is another one.
  std::string by;
  std::string entity;
  instant sent = 0;
  /// When it must have its answer; `never` if its sender died before.
  instant due = never;
  /// Whether nothing has happened that may fail it.
  bool must_succeed = false;

  int answers = 0;
  instant answered = never;
  ec code = ec::none;
  std::string detail = {};
  std::int64_t reply = 0;
};

/// An entity has got its alarm.
struct alarm_call {
  /// The request that has set the alarm, by the state of the entity; or -1.
  std::int64_t set_by = -1;
  /// A later request, whose state was not stored, has set another one.
  bool may_be_another = false;
  std::int64_t store_us = 0;
  bool has_succeeded = false;
};

/// A request is known by its index in `calls`.
struct entity_history {
  /// In the order in which they were sent.
  std::deque<entity_call> calls;

  /// The requests that entities began, in that order. May be left empty.
  std::vector<std::int64_t> delivered;

  /// The time for which a request has set the alarm; 0 if it has cancelled it.
  std::map<std::int64_t, std::int64_t> alarm_times;
  std::vector<alarm_call> alarms;
  /// Each alarm before this time of the store must have come in the end.
  std::int64_t alarms_until_us = 0;

  /// The last request in a state that has set or cancelled the alarm, or -1.
  std::int64_t alarm_setter(const std::string& state) const;

  /// Whether the alarm of that request has been handled at or after its time.
  bool has_alarm_come(std::int64_t set_by) const;

  /// By entity, what the store has in the end.
  std::map<std::string, std::string> states;
};

/// Adds a request to a state, and returns the reply.
std::int64_t apply_request(std::string& state, std::int64_t request);

/// recordings.md lists the rules.
std::vector<violation> check(const entity_history& what);

} // namespace leasehold::proof
