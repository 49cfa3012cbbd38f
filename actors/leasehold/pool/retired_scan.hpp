// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/fleet/row_finder.hpp"

#include <optional>
#include <unordered_map>

namespace leasehold::fleet {

/// Reads the records of a pool's new units in pages, so that the pool starts no
/// SLOT and no acquire for a unit that is retired (done for good). This is only
/// an optimisation: if the scan misses a retirement, the acquire finds it.
class retired_scan {
public:
  struct finding {
    std::string work_id;
    /// The token of the unit's last grant if the unit is known to be retired;
    /// else empty.
    token retired_with;
  };

  /// `tell` gets the findings of each batch, in the order of `add`.
  retired_scan(port& io, std::function<void(std::vector<finding>&)> tell);

  /// Adds a unit to the next batch.
  void add(std::string work_id);

  /// Begins the next batch, unless one is being read.
  void go_on();

private:
  void read_page();

  port& io_;
  std::function<void(std::vector<finding>&)> tell_;
  std::vector<std::string> waiting_;
  std::vector<std::string> batch_;
  std::optional<row_finder> finder_;
  std::unordered_map<std::string, token> retired_;
};

} // namespace leasehold::fleet
