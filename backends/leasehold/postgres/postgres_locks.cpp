// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/binary.hpp"
#include "leasehold/postgres/postgres_sql.hpp"

namespace leasehold::internal {

namespace {

// As in the store of leases: the server's clock as of the start of the
// statement, rows locked in byte order and looked up by "between", and who is
// refused only reads. The first row of each result carries the time.
constexpr std::string_view now_sql
  = "(extract(epoch from statement_timestamp()) * 1000000)::bigint";

constexpr std::string_view claim_sql = R"(
with i as materialized (
  select u.name, u.owner, u.ttl
  from unnest($1::text[], $2::text[], $3::bigint[]) as u(name, owner, ttl)
), h as materialized (
  select l.<key> as name, l.<owner> as owner, l.<expires> as expires
  from i join <table> l on l.<key> between i.name and i.name
  where l.<expires> > <now> and l.<owner> <> i.owner
), g as (
  insert into <table> as l (<key>, <owner>, <expires>)
  select i.name, i.owner, <now> + i.ttl from i
  where not exists (select from h where h.name = i.name)
  order by i.name collate "C"
  on conflict (<key>) do update
  set <owner> = excluded.<owner>, <expires> = excluded.<expires>
  where l.<expires> <= <now> or l.<owner> = excluded.<owner>
  returning l.<key> as name, l.<owner> as owner, l.<expires> as expires
)
select null::text, null::text, <now>
union all select g.name, g.owner, g.expires from g
union all select h.name, h.owner, h.expires from h
)";

constexpr std::string_view extend_sql = R"(
with k as materialized (
  select l.<key> as name, l.<owner> as owner,
    case when l.<expires> > <now> then greatest(l.<expires>, <now> + i.ttl)
      else l.<expires> end as expires
  from unnest($1::text[], $2::text[], $3::bigint[]) as i(name, owner, ttl)
  join <table> l on l.<key> between i.name and i.name
  where l.<owner> = i.owner
  order by l.<key> collate "C" for no key update of l
), x as (
  update <table> l set <expires> = k.expires
  from k where l.<key> between k.name and k.name and k.expires > <now>
)
select null::text, null::text, <now>
union all select k.name, k.owner, k.expires from k
)";

constexpr std::string_view remove_sql = R"(
with x as (
  delete from <table> l
  using unnest($1::text[], $2::text[], $3::bigint[]) as i(name, owner, ttl)
  where l.<key> between i.name and i.name and l.<owner> = i.owner<only>
  returning l.<key> as name, l.<owner> as owner, l.<expires> as expires
)
select null::text, null::text, <now>
union all select x.name, x.owner, x.expires from x
)";

// Makes a sweep of it.
constexpr std::string_view only_old = "\n    and l.<expires> < <now> - i.ttl";

constexpr std::string_view look_sql = R"(
select null::text, null::text, <now>
union all select l.<key>, l.<owner>, l.<expires> from <table> l
)";

// Any number, as long as all processes that create a table agree on it.
constexpr std::string_view migrate_lock = "7310579246012";

class postgres_lock_store : public lock_store {
public:
  postgres_lock_store(const postgres_options& options, const lock_layout& names)
    : lock_store(options.connection.timeout), options_(options),
      connection_(options.connection) {
    auto make = [&](const char* name, std::string_view sql) {
      return prepared_statement{
        name, with_names(substitute(sql, {{"<now>", now_sql}}), options.table,
                         names)};
    };
    claim_ = make("lh_claim", claim_sql);
    extend_ = make("lh_extend", extend_sql);
    remove_ = make("lh_remove", substitute(remove_sql, {{"<only>", ""}}));
    sweep_ = make("lh_sweep", substitute(remove_sql, {{"<only>", only_old}}));
    look_ = make("lh_look", look_sql);
    look_at_
      = make("lh_look_at", std::string{look_sql} + " where l.<key> = $1::text");
  }

protected:
  lock_answer run(lock_verb verb, duration ttl,
                  std::span<const lock_call> calls,
                  limit_clock::time_point end) override {
    binary_array names{pg_type::text};
    binary_array owners{pg_type::text};
    binary_array ttls{pg_type::bigint};
    for (auto& call : calls) {
      names.add(std::string_view{call.name});
      owners.add(std::string_view{call.owner});
      ttls.add(std::int64_t{ttl.count()});
    }
    const parameter params[]
      = {{names.finish()}, {owners.finish()}, {ttls.finish()}};
    auto& stmt = verb == lock_verb::claim    ? claim_
                 : verb == lock_verb::extend ? extend_
                 : verb == lock_verb::remove ? remove_
                                             : sweep_;
    return ask(stmt, params, end, true);
  }

  lock_answer look(const std::string& name,
                   limit_clock::time_point end) override {
    const parameter which[] = {{name}};
    return name.empty() ? ask(look_, {}, end, false)
                        : ask(look_at_, which, end, false);
  }

  failure await_replicas(limit_clock::time_point end) override {
    auto got = connection_.run({"lh_flush", std::string{flush_sql}}, {}, end);
    return got.ok() ? failure{} : explain_fault(got, options_, true).why;
  }

private:
  lock_answer ask(const prepared_statement& stmt,
                  std::span<const parameter> params,
                  limit_clock::time_point end, bool is_write) {
    auto send = [&] { return connection_.run(stmt, params, end); };
    auto got = call_deadline{end}.run(send, [&](const reply& res) {
      auto fault = explain_fault(res, options_, is_write);
      if (fault.reconnect)
        connection_.drop();
      return fault.retry;
    });
    if (!got.ok())
      return lock_failure(explain_fault(got, options_, is_write));
    result_view view{got.result.get()};
    lock_answer result;
    result.now_us = view.integer(0, 2);
    for (int r = 1; r < view.rows(); ++r)
      result.records.push_back({std::string{view.bytes(r, 0)},
                                std::string{view.bytes(r, 1)},
                                view.integer(r, 2)});
    return result;
  }

  const postgres_options options_;
  postgres_connection connection_;
  prepared_statement claim_;
  prepared_statement extend_;
  prepared_statement remove_;
  prepared_statement sweep_;
  prepared_statement look_;
  prepared_statement look_at_;
};

// Processes that create a table at the same time would fail on its names in the
// catalogue.
failure migrate(postgres_options options, const std::string& create) {
  auto& timeout = options.connection.timeout;
  timeout = apply_timeout(timeout);
  auto end = limit_clock::now() + timeout;
  postgres_connection connection{options.connection};
  auto sql = "begin; select pg_advisory_xact_lock(" + std::string{migrate_lock}
             + "); " + create + "; commit";
  auto got = connection.run_text(sql, end);
  return got.ok() ? failure{} : explain_fault(got, options, true).why;
}

} // namespace

source_parts postgres_locks(const postgres_options& options,
                            const lock_layout& names) {
  auto create = with_names(create_locks_sql, options.table, names);
  return lock_source(
    options,
    [=] { return std::make_unique<postgres_lock_store>(options, names); },
    [=] { return migrate(options, create); }, {create});
}

} // namespace leasehold::internal
