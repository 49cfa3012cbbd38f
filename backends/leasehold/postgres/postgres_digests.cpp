// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_statements.hpp"

namespace leasehold::internal {

std::optional<std::vector<digest>>
read_digests(postgres_statements& sql, std::span<const std::string> bounds) {
  binary_array lows{pg_type::text};
  binary_array highs{pg_type::text};
  for (std::size_t i = 1; i < bounds.size(); ++i) {
    lows.add(std::string_view{bounds[i - 1]});
    highs.add(std::string_view{bounds[i]});
  }
  auto res = sql.run("digests", {lows.finish(), highs.finish()});
  if (!res.ok())
    return std::nullopt;
  std::vector<digest> result(lows.size());
  for (auto row = res.rows(); row.next();)
    result.at(static_cast<std::size_t>(row.integer("ord") - 1))
      = {row.integer("count"), row.integer("sum")};
  return result;
}

} // namespace leasehold::internal
