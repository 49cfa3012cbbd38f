// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls to the store, and the messages for their failures.
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/failure.hpp"
#include "leasehold/store/choice.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace leasehold::app {

/// A lease as it was found, with the session that found it.
struct found_lease {
  backend::store_source source;
  backend::store_ptr session;
  backend::listing got;

  const backend::row& lease() const {
    return got.rows.front();
  }

  token tok() const {
    return fleet::token_of_row(lease());
  }
};

struct paging {
  /// Whether another thread reads the next page while the callback `take` of
  /// `list_pages` runs. If so, `take` may use the store's session only while it
  /// handles the first page.
  bool reads_ahead = false;

  /// Includes the records of entities even if the query does not ask for them.
  bool with_entities = false;

  /// Begins with a small page, and keeps pages small if histories are long.
  bool fits_histories = false;
};

/// Passes `take` each page of what `query` selects, with at most `query.limit`
/// rows, until it returns false. Returns the first failure, or else a listing
/// without rows.
backend::listing list_pages(backend::store& from, backend::list_query query,
                            const std::function<bool(backend::listing&)>& take,
                            paging how = {});

/// Removes leasehold's internal records from `rows`, unless `prefix` starts
/// with the reserved prefix and so asks for them.
void hide_reserved(std::vector<backend::row>& rows, std::string_view prefix);

/// The row of one work ID with its details and history, if it exists.
backend::listing list_one(backend::store& from, const std::string& work_id,
                          bool with_state = false);

/// A warning if the store's clock is far enough off to mislead people who
/// compare times; otherwise empty.
std::string clock_warning(const backend::store_source& source);

/// Fails unless `text` is a valid work ID.
void require_work_id(const std::string& text);

/// As `require_work_id`, and refuses reserved names.
void require_unit(const std::string& text);

/// Fails unless the value of a flag is empty or fit to be stored.
void require_text(std::string_view flag, const std::string& text);

/// Prints "leasehold: store URL: TEXT".
void print_diagnostic(const backend::store_source& source,
                      std::string_view text);

/// Warns if a listing may be stale or has skipped a record.
void warn_about(const globals& flags, const backend::store_source& source,
                const backend::listing& got);

/// Warns if the table that a listing has not found may only be hidden.
void warn_of_search_path(const backend::store_source& source,
                         const backend::listing& got);

/// Prints a failure and returns its exit code.
int report(const backend::store_source& source, const internal::failure& why);

/// Reports the error and fails unless a store call has succeeded.
template <class Result>
void require_ok(const backend::store_source& source, const Result& got) {
  if (got.code != ec::none)
    throw command_failed{report(source, internal::to_failure(got))};
}

/// Lists the work ID or the prefix of `query`. If no record matches, it treats
/// that name as "TYPE:ID" and lists the matching entities. With `needs_run`,
/// the record of a unit that has never run counts as missing.
backend::listing list_work_or_entity(backend::store& from,
                                     backend::list_query query,
                                     bool needs_run = true);

/// Explains why work has no lease yet: "it has not run yet", with its pool and
/// its condition. The result is empty if the work has no record and no running
/// pool names it, or if the store cannot tell.
std::string awaited_text(const backend::store_source& source,
                         backend::store& from, const std::string& work_id);

/// Opens the store and reads the lease `work_id`, or fails if there is none. It
/// finds entities as `list_work_or_entity` does.
found_lease find_lease(const globals& flags, const std::string& work_id,
                       bool with_state = false, bool needs_run = false);

/// Fails unless the lease has this token and, if one is given, this holder.
void require_token(const globals& flags, const found_lease& found,
                   std::int64_t expected, const std::string& holder = {});

/// Runs an operation with `on.tok()`, which has no effect if that lease has
/// changed hands since. Fails on any error.
void execute(found_lease& on, const backend::operation& op);

} // namespace leasehold::app
