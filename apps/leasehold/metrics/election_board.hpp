// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"
#include "leasehold/metrics/status.hpp"

#include <mutex>
#include <string>

namespace leasehold::app {

/// Whether this process leads an election. Thread-safe.
class election_board {
public:
  explicit election_board(std::string name);

  election_status status() const;

  /// Needs the events of both the LEADER and its LEASE: a term whose work
  /// failed ends with a release and no other event.
  void read(const event_view& x);

private:
  /// Ignores the tokens of earlier terms.
  void end_term(const token& tok);

  mutable std::mutex mtx_;
  election_status status_;
};

} // namespace leasehold::app
