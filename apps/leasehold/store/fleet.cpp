// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/fleet.hpp"

#include "leasehold/backend/conflicts.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/store/readers.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/unit/absent_units.hpp"
#include "leasehold/unit/reporter.hpp"

#include <optional>

namespace leasehold::app {

void require_leases(const backend::store_source& source,
                    std::string_view what) {
  if (!has_fencing_tokens(source))
    fail(exit_code::bad_config,
         formatted("{} does not work with layout=locks, which stores only an "
                   "owner and an expiry; use a store URL without it",
                   what));
}

backend::store_source choose_lease_store(const globals& flags,
                                         std::string_view verb) {
  auto source = choose_store(flags);
  require_leases(source, verb);
  return source;
}

void require_new_table(const backend::store_source& source,
                       const backend::failure& found, std::string_view what) {
  if (found.also != ec::schema_outdated)
    return;
  print_diagnostic(source, formatted("cannot use {}: {}", what, found.detail));
  throw command_failed{exit_code::bad_data};
}

void require_support(const backend::store_source& source,
                     const config::file& settings,
                     const backend::failure& found) {
  for (auto* group : {&settings.pools, &settings.elections})
    for (auto& x : *group) {
      auto option = [&x](const char* key) {
        return formatted("the {} of {}", key, internal::printable(x.name));
      };
      if (x.share != config::share_mode::greedy)
        require_leases(source, option("share"));
      if (x.places != 0)
        require_leases(source, option("semaphore"));
      if (!x.contact.empty())
        require_leases(source, option("contact"));
      if (x.may_have_times()) {
        auto name = option(x.after.empty() ? "schedule" : "option after");
        require_leases(source, name);
        require_new_table(source, found, name);
      }
    }
}

fleet::view try_view(const backend::store_source& source,
                     backend::store& from) {
  if (!has_fencing_tokens(source))
    return {};
  auto got = fleet::read_view(from);
  if (got.ok()) {
    auto all = std::move(got).value();
    fleet::drop_spent_drains(all);
    return all;
  }
  print_diagnostic(source,
                   "pauses and handovers are not shown: " + got.why().detail);
  return {};
}

backend::listing
for_each_unit(const backend::store_source& source, const std::string& prefix,
              bool with_reserved, fleet::view& all,
              const std::function<void(fleet::unit_report&&)>& take) {
  auto session = source.open();
  // The first session may be reading the next page.
  backend::store_ptr second_session;
  std::optional<internal::unit_reporter> reporter;
  std::optional<internal::absent_units> absent;
  auto take_absent = [&](const std::string& work_id) {
    take(reporter->judge_absent(work_id));
  };
  auto take_page = [&](backend::listing& page) {
    if (!reporter) {
      reporter.emplace(all = try_view(source, *session));
      absent.emplace(*reporter, prefix);
    }
    all.now_us = page.now_us;
    if (!with_reserved)
      hide_reserved(page.rows, prefix);
    for (auto& x : page.rows) {
      absent->before(x.work_id, take_absent);
      auto unit = reporter->judge(std::move(x), page.now_us);
      if (has_readers(unit)) {
        if (!second_session)
          second_session = source.open();
        name_readers(*second_session, unit);
      }
      take(std::move(unit));
    }
    return true;
  };
  auto got = list_pages(*session, fleet::overview_query(prefix), take_page,
                        {.reads_ahead = true, .fits_histories = true});
  if (got.code == ec::none && absent)
    absent->rest(take_absent);
  if (auto* finder = dynamic_cast<internal::conflict_finder*>(session.get());
      finder != nullptr && got.code == ec::none && got.detail.empty())
    got.detail = finder->find_conflict(prefix);
  return got;
}

} // namespace leasehold::app
