// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/fleet/row_finder.hpp"

#include <optional>
#include <unordered_map>

namespace leasehold::fleet {

/// Reads the records of a pool's new units in pages, so that those which are
/// retired cost no SLOT, no permit and no acquire. It only saves work: the
/// acquire of a unit that it misses finds the retirement.
class retired_scan {
public:
  struct finding {
    std::string work_id;
    /// Empty unless the unit is known to be retired.
    token retired_with;
  };

  /// `tell` gets the findings of each batch, in the order of `add`.
  retired_scan(port& io, std::function<void(std::vector<finding>&)> tell);

  /// For the next batch.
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
