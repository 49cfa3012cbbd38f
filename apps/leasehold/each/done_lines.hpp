// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/store_time.hpp"

#include <functional>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

namespace leasehold::app {

using work_id_set = std::unordered_set<std::string>;

/// Lists a query, and later calls the function with the answer.
using page_reader = std::function<void(
  backend::list_query, std::function<void(const backend::listing&)>)>;

/// Finds the units that are retired, or have succeeded for `due`, or at all
/// without one. It reads their records in pages, and only saves time: for a
/// unit that it does not find, also after an error, a run itself finds out
/// whether it is done.
void find_done(std::vector<std::string> work_ids,
               std::optional<internal::store_time> due, page_reader read,
               std::function<void(const work_id_set&)> then);

} // namespace leasehold::app
