// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/run_lines.hpp"
#include "leasehold/postgres/postgres_statements.hpp"

namespace leasehold::internal {

listing read_page(postgres_statements& sql, const list_query& query,
                  const std::string& from, bool inclusive, std::size_t limit,
                  std::int64_t inline_limit) {
  auto count = binary_bigint(static_cast<std::int64_t>(limit));
  auto size = binary_bigint(inline_limit);
  auto first = binary_bigint(inclusive ? 1 : 0);
  auto end = end_of(query);
  auto call = list_call(query);
  auto res = end.empty()
               ? sql.run(call, {from, count, size, first})
               : sql.run(call + " bounded", {from, count, size, first, end});
  if (!res.ok())
    return result_of<listing>(sql.fault_of(res).why);
  listing result;
  auto row = res.first_row();
  result.now_us = row.timestamp("now");
  result.is_replica = row.integer("is_replica") != 0;
  result.rows.reserve(row.size());
  // An empty page still has one row, which carries the time and a null work ID.
  for (auto more = !row.is_null("work_id"); more; more = row.next()) {
    auto& listed = result.rows.emplace_back(read_row(row, query));
    if (listed.history && !row.is_null("line_note")) {
      auto newest = line_of(listed);
      newest.note = row.bytes("line_note");
      newest.reason = row.bytes("reason");
      listed.history = to_text(newest).append(*listed.history);
    }
  }
  return result;
}

changes ask_for_changes(postgres_statements& sql, const change_query& query) {
  auto end = end_of({.prefix = query.prefix});
  auto since = binary_bigint(query.since_us);
  auto known = binary_bigint(query.digest);
  auto res = sql.run("changes", {query.prefix, end, since, known});
  if (!res.ok())
    return {result_of<listing>(sql.fault_of(res).why)};
  changes result;
  auto header = res.first_row();
  result.recent.now_us = header.timestamp("now");
  result.recent.is_replica = header.integer("is_replica") != 0;
  read_changes(res.rows(), result);
  return result;
}

} // namespace leasehold::internal
