// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/query.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/fleet/control.hpp"
#include "leasehold/fleet/unit_list.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/schedule/calendar.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/store/certificates.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <future>

namespace leasehold::app {

using namespace std::chrono_literals;

namespace {

constexpr std::uint32_t small_page_rows = 64;
constexpr std::size_t page_history_bytes = 4 << 20;

/// How many rows the next page may have, up to `most`, if their histories are
/// as long as the longest in `page`.
std::uint32_t fitting_rows(const backend::listing& page, std::uint32_t most) {
  std::size_t rows = most;
  for (auto& x : page.rows)
    if (x.history)
      rows = std::min(rows, page_history_bytes / (x.history->size() + 1) + 1);
  return static_cast<std::uint32_t>(rows);
}

backend::list_query query_of_one(const std::string& work_id, bool with_state) {
  return {.work_id = work_id,
          .with_state = with_state,
          .with_details = true,
          .with_history = true};
}

} // namespace

backend::listing list_pages(backend::store& from, backend::list_query query,
                            const std::function<bool(backend::listing&)>& take,
                            paging how) {
  backend::listing result;
  auto read = [&] {
    return how.with_entities ? from.list(query)
                             : fleet::list_without_entities(from, query);
  };
  auto most_rows = query.limit;
  if (how.fits_histories)
    query.limit = std::min(most_rows, small_page_rows);
  std::future<backend::listing> next;
  for (auto is_first = true;; is_first = false) {
    auto got = next.valid() ? next.get() : read();
    if (got.code != ec::none)
      return got;
    result.now_us = got.now_us;
    result.is_replica = got.is_replica;
    if (!got.detail.empty())
      result.detail = got.detail;
    auto full = got.rows.size() == query.limit;
    if (full)
      query.after = got.rows.back().work_id;
    if (how.fits_histories)
      query.limit = fitting_rows(got, std::min(most_rows, 2 * query.limit));
    // If no thread can be started, the read is deferred until it is needed.
    if (full && how.reads_ahead && !is_first)
      next = std::async(std::launch::async | std::launch::deferred, read);
    if (!take(got) || !full)
      return result;
  }
}

void hide_reserved(std::vector<backend::row>& rows, std::string_view prefix) {
  if (!prefix.starts_with(internal::reserved_prefix))
    std::erase_if(rows, fleet::is_hidden);
}

backend::listing list_one(backend::store& from, const std::string& work_id,
                          bool with_state) {
  return from.list(query_of_one(work_id, with_state));
}

std::string clock_warning(const backend::store_source& source) {
  auto st = source.open();
  auto found = internal::compare_clocks(*st, system_store_clock());
  if (const auto& pass_on = source.parts().pass_on)
    pass_on(std::move(st));
  auto off = std::chrono::abs(found.ahead);
  if (found.code != ec::none
      || off <= internal::tolerated_skew + found.tolerance)
    return {};
  return formatted(
    "its clock is {} {} ours: leases are not affected, but one of the clocks "
    "is wrong",
    internal::format_duration(std::chrono::round<std::chrono::seconds>(off)),
    found.ahead > 0s ? "ahead of" : "behind");
}

void require_work_id(const std::string& text) {
  if (auto checked = internal::check_identifier("work ID", text); !checked)
    fail(exit_code::usage, checked.error().detail);
}

void require_unit(const std::string& text) {
  if (auto problem = fleet::work_id_problem(text); !problem.empty())
    fail(exit_code::usage,
         formatted("work ID {} {}", internal::printable(text), problem));
}

void require_text(std::string_view flag, const std::string& text) {
  if (auto checked = internal::check_identifier(flag, text);
      !checked && !text.empty())
    fail(exit_code::usage, checked.error().detail);
}

void print_diagnostic(const backend::store_source& source,
                      std::string_view text) {
  print_diagnostic(formatted("store {}: {}", source.display(), text));
}

void warn_about(const globals& flags, const backend::store_source& source,
                const backend::listing& got) {
  if (got.is_replica && !flags.quiet)
    print_diagnostic(
      source, "it is a replica and may be out of date; query the primary");
  if (!got.detail.empty() && !flags.quiet)
    print_diagnostic(source, got.detail);
}

void warn_of_search_path(const backend::store_source& source,
                         const backend::listing& got) {
  if (got.also == ec::schema_missing
      && got.detail.find("search_path") != std::string::npos)
    print_diagnostic(source, got.detail);
}

int report(const backend::store_source& source, const internal::failure& why) {
  const auto& [code, also, detail] = why;
  constexpr std::string_view remedy = "leasehold schema apply";
  auto text = detail.empty() ? std::string{explain(code)} : detail;
  if (also == ec::schema_missing && text.find(remedy) == std::string::npos) {
    auto url = source.display();
    // If the URL's password is masked, the suggested command cannot include the
    // URL.
    text
      += formatted("{}create it with: {}{}",
                   text.find('\n') == std::string::npos ? "; " : "\n", remedy,
                   url.find("***") == std::string::npos
                     ? " -s " + shell_word(url)
                     : ", with the URL in LEASEHOLD_STORE");
  }
  print_diagnostic(source, text);
  explain_certificates(source, text);
  return exit_code_of(code, also);
}

backend::listing list_work_or_entity(backend::store& from,
                                     backend::list_query query,
                                     bool needs_run) {
  auto own = from.list(query);
  std::erase_if(own.rows, [&](auto& x) {
    return needs_run
           && internal::awaits_first_run(x, internal::to_time(own.now_us));
  });
  auto& name = query.work_id.empty() ? query.prefix : query.work_id;
  if (own.code != ec::none || !own.rows.empty() || name.find(':') == name.npos)
    return own;
  name.insert(0, internal::entity_prefix);
  return internal::identifier_problem(name).empty() ? from.list(query) : own;
}

std::string awaited_text(const backend::store_source& source,
                         backend::store& from, const std::string& work_id) {
  if (!has_fencing_tokens(source))
    return {};
  auto got = fleet::read_view(from);
  if (!got.ok())
    return {};
  auto all = std::move(got).value();
  internal::unit_reporter reporter{all};
  auto own = list_one(from, work_id);
  if (own.rows.empty() && !reporter.named().contains(work_id))
    return {};
  auto unit = own.rows.empty() ? reporter.judge_absent(work_id)
                               : reporter.judge(own.rows.front(), own.now_us);
  return formatted("it has not run yet\n  in pool {} it is {}: {}",
                   internal::printable(unit.pool), to_string(unit.condition),
                   on_one_line(condition_text(unit, all)));
}

found_lease find_lease(const globals& flags, const std::string& work_id,
                       bool with_state, bool needs_run) {
  require_work_id(work_id);
  found_lease result{choose_store(flags), {}, {}};
  result.session = result.source.open();
  auto& from = *result.session;
  auto query = query_of_one(work_id, with_state);
  result.got = list_work_or_entity(from, query, needs_run);
  require_ok(result.source, result.got);
  internal::undo_operator_lapses(result.got);
  if (!result.got.rows.empty())
    return result;
  auto why = awaited_text(result.source, from, work_id);
  fail(exit_code::no,
       formatted("{} has no lease in {}; {}", internal::printable(work_id),
                 result.source.display(),
                 why.empty()
                   ? "it was never acquired, or its record was deleted"
                   : why));
}

void require_token(const globals& flags, const found_lease& found,
                   std::int64_t expected, const std::string& holder) {
  auto& x = found.lease();
  if (x.number == expected && (holder.empty() || x.holder_id == holder))
    return;
  fail(exit_code::refused,
       formatted("{} is {}; you expected token {}, so nothing was changed\n"
                 "  inspect it with: leasehold show {}{}",
                 internal::printable(x.work_id),
                 describe_lease(x, found.got.now_us), expected,
                 shell_word(as_name(x.work_id)), store_flags(flags)));
}

void execute(found_lease& on, const backend::operation& op) {
  auto got = on.session->execute({&op, 1}).front();
  if (got.code == ec::fenced || got.code == ec::lease_expired)
    fail(exit_code::refused,
         formatted("{} has just changed hands; nothing was changed",
                   internal::printable(op.work_id)));
  require_ok(on.source, got);
}

} // namespace leasehold::app
