// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_statements.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <limits>
#include <set>

namespace leasehold::internal {

sql_text postgres_lease_sql(const postgres_options& options, bool is_shared,
                            const std::string& sequence) {
  auto sql = lease_sql(dialect::postgres, options);
  auto has_clock = options.has_clock_tokens(is_shared);
  sql.set_flag("clock_tokens", has_clock);
  if (is_shared)
    sql.set("runs", "");
  sql.set_flag("shared", is_shared);
  sql.set("sequence", sequence);
  sql.set_flag("draws", has_clock || !sequence.empty());
  sql.set("modulus", std::to_string(digest::modulus));
  sql.set("channel", options.notify ? channel_of(options.table) : "");
  return sql;
}

const prepared_statement& statement_cache::operator[](std::string_view call) {
  if (auto pos = rendered_.find(call); pos != rendered_.end())
    return pos->second;
  return rendered_[std::string{call}]
         = {"lh_" + replace_all(call, " ", "_") + suffix_, sql_.render(call)};
}

postgres_statements::postgres_statements(const postgres_options& options,
                                         call_deadline& deadline)
  : options_(options), deadline_(deadline), connection_(options.connection),
    cache_(make_cache()) {
  // nop
}

statement_cache postgres_statements::make_cache() const {
  // The session may still have statements that it has prepared before the table
  // turned out to be shared.
  return statement_cache{postgres_lease_sql(options_, is_shared_, sequence_),
                         is_shared_ ? "_shared" : ""};
}

reply postgres_statements::connect() {
  return deadline_.run([this] { return connection_.connect(deadline_.end()); });
}

reply postgres_statements::run(std::string_view call,
                               const parameters& params) {
  auto send = [&] {
    return connection_.run(cache_[call], params.all(), deadline_.end());
  };
  return deadline_.run(send, [this](const reply& res) {
    // A column or the function for clock tokens is missing.
    if ((res.sqlstate == "42703" || res.sqlstate == "42883")
        && detect_sharing())
      return true;
    auto fault = fault_of(res);
    if (fault.reconnect)
      connection_.drop();
    return fault.retry;
  });
}

reply postgres_statements::run_batch(std::string_view call,
                                     const parameters& params) {
  return params.is_single() ? run(call, params)
                            : run(std::string{call} + " many", params);
}

statement_fault postgres_statements::fault_of(const reply& res,
                                              op_kind kind) const {
  auto fault = explain_fault(res, options_, kind != op_kind::read);
  if (res.sqlstate == "22003"
      && (kind == op_kind::acquire || kind == op_kind::fence))
    fault.why
      = {ec::store_failed, ec::none,
         "PostgreSQL: token space exhausted: this lease has fencing_token "
           + std::to_string(std::numeric_limits<std::int64_t>::max())
           + ", which is the maximum; if it was set by accident, correct it "
             "in table "
           + options_.table.plain()
           + ", or delete the record with `leasehold forget`"};
  return fault;
}

bool postgres_statements::detect_sharing() {
  if (is_shared_)
    return false;
  auto res = run("columns", {});
  if (!res.ok())
    return false;
  std::set<std::string_view> found;
  for (auto row = res.rows(); row.next();)
    found.insert(row.bytes("name"));
  is_shared_ = !std::ranges::all_of(
    own_columns, [&](auto name) { return found.contains(name); });
  cache_ = make_cache();
  return is_shared_;
}

void postgres_statements::use_sequence(std::string_view literal) {
  if (literal == sequence_)
    return;
  // The session's prepared statements refer to the old sequence, so a new
  // session is needed.
  if (!sequence_.empty())
    connection_.drop();
  sequence_ = literal;
  cache_ = make_cache();
}

} // namespace leasehold::internal
