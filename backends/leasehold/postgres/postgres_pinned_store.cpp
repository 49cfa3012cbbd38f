// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_pinned_store.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/support/threads.hpp"

#include <future>
#include <string>

namespace leasehold::internal {

namespace {

/// Whether a host answers by `end`, and has a lease table without `identity`. A
/// standby may only lag, so it needs another identity to count.
bool has_other_store(connection_options options, const postgres_host& at,
                     std::uint64_t identity, limit_clock::time_point end) {
  options.uri = at.uri;
  options.pin = nullptr;
  auto got = postgres_connection{options}.run_text(options.identity_sql, end);
  if (!got.ok())
    return false;
  auto row = got.first_row();
  return row.is_null("name")
           ? row.bytes("is_replica") == "f"
           : digest_of_identity(row.bytes("name")) != identity;
}

} // namespace

backend::failure pin_postgres_store(backend::store& session,
                                    const postgres_connection& connection,
                                    const connection_options& options) {
  auto found = find_identity(session, true);
  // A store that refuses the record refuses other grants too, and says why.
  if (found.digest == 0)
    return is_outage(found.why.code) ? found.why : backend::failure{};
  auto end = limit_clock::now() + options.timeout / 3;
  auto ours = connection.host();
  std::vector<std::pair<std::string, std::future<bool>>> answers;
  for (const auto& host : postgres_connection::hosts_of(options)) {
    const blocked_signals scope;
    if (host.name != ours)
      answers.emplace_back(
        host.name,
        std::async(std::launch::async | std::launch::deferred, has_other_store,
                   options, host, found.digest, end));
  }
  for (auto& [name, differs] : answers)
    if (differs.get())
      return {ec::store_failed, ec::config_invalid,
              "PostgreSQL: the servers " + join({ours, name}, " and ")
                + " have different stores, so a lease could have two holders; "
                  "list only a primary and its standbys in the URL"};
  options.pin->settle_on(found.digest);
  return {};
}

} // namespace leasehold::internal
