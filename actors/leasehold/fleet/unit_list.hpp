// SPDX-License-Identifier: Apache-2.0
//
// List queries that skip the records of entities, of which there can be
// millions.
#pragma once

#include "leasehold/backend/catalogue.hpp"

#include <functional>

namespace leasehold::fleet {

/// Answers `query` as if the store had no entities, unless the query's prefix
/// or work ID asks for them. If a page ends among the entities, the next call
/// of `list` starts behind them, so at most one page of them is read.
backend::listing list_without_entities(
  backend::list_query query,
  const std::function<backend::listing(const backend::list_query&)>& list);

backend::listing list_without_entities(backend::store& from,
                                       const backend::list_query& query);

} // namespace leasehold::fleet
