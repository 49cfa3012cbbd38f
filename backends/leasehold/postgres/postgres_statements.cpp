// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_statements.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <limits>
#include <set>

namespace leasehold::internal {

sql_text postgres_lease_sql(const postgres_options& options,
                            const table_format& format, bool is_shared,
                            const std::string& sequence) {
  auto sql = lease_sql(dialect::postgres, options, format);
  sql.set_flag("shared", is_shared);
  sql.set("sequence", sequence);
  sql.set_flag("draws", options.clock_tokens || !sequence.empty());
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
                                         table_format& format,
                                         call_deadline& deadline)
  : options_(options), format_(format), deadline_(deadline),
    connection_(options.connection), cache_(make_cache()) {
  // nop
}

statement_cache postgres_statements::make_cache() const {
  // Each format gets its own statement names, because the session may still
  // have prepared those of another format.
  std::string suffix = is_shared_ ? "_shared" : "";
  if (!format_.has_history)
    suffix += format_.has_details ? "_2" : "_1";
  return statement_cache{
    postgres_lease_sql(options_, format_, is_shared_, sequence_), suffix};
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
    auto lacks_column = res.sqlstate == "42703";
    if (lacks_column && !is_shared_
        && std::ranges::any_of(own_columns, [&](auto name) {
             return res.message.find(name) != std::string::npos;
           })) {
      is_shared_ = true;
      cache_ = make_cache();
      return true;
    }
    if (lacks_column && format_.note_missing(res.message)) {
      cache_ = make_cache();
      detect_format(); // to find the other missing columns
      return true;
    }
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

void postgres_statements::detect_format() {
  auto res = run("columns", {});
  if (!res.ok())
    return;
  std::set<std::string_view> found;
  for (auto row = res.rows(); row.next();)
    found.insert(row.bytes("name"));
  auto has = [&](std::string_view name) { return found.contains(name); };
  auto has_all = [&](const std::vector<expected_column>& wanted) {
    return std::ranges::all_of(wanted, has, &expected_column::name);
  };
  is_shared_ = !std::ranges::all_of(own_columns, has);
  format_.has_details = has_all(detail_columns(dialect::postgres));
  format_.has_history
    = format_.has_details && has_all(history_columns(dialect::postgres));
  cache_ = make_cache();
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
