// SPDX-License-Identifier: Apache-2.0
//
// A process of the scene "calendar". It runs the pools of the jobs as they were
// at its start, and a RUNNER for each call of cron or of an operator.
#pragma once

#include "simulation/calendar/diary.hpp"
#include "simulation/node.hpp"

namespace leasehold::proof {

struct calendar_call {
  std::string work_id;
  /// An operator's date or time. If it is empty, the call has `every`.
  std::string due = {};
  bool again = false;
  bool discards = false;
};

class calendar_machine {
public:
  virtual ~calendar_machine() = default;

  /// Does nothing if no process runs, or if it has a call for that unit.
  virtual void call(const calendar_call& what) = 0;

  /// Calls each unit that has `every`.
  virtual void run_cron() = 0;

  /// The probability that a process does so at its start.
  double calls_at_start = 0;
};

/// Makes a machine the program of `plan`, which then owns it. Its work writes
/// into `diary`.
calendar_machine& add_calendar_machine(node_plan& plan, calendar_diary& diary);

} // namespace leasehold::proof
