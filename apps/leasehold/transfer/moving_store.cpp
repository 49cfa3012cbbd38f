// SPDX-License-Identifier: Apache-2.0
#include "leasehold/transfer/moving_store.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/session/token_jump.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <unistd.h>

#include <csignal>

namespace leasehold::app {

namespace {

bool is_identity_record(const backend::row& x) {
  return x.work_id == internal::identity_work_id;
}

/// Passes each record and the store's time to `take`, while that returns true.
void for_each_record(const backend::store_source& source, auto take) {
  auto take_page = [&take](backend::listing& page) {
    return std::ranges::all_of(page.rows,
                               [&](auto& x) { return take(x, page.now_us); });
  };
  require_ok(source,
             list_pages(*source.open(), {.limit = backend::history_page_rows},
                        take_page, {.with_entities = true}));
}

} // namespace

int with_transfer(
  const backend::store_source& source,
  const std::function<void(internal::table_transfer&)>& use) try {
  if (!source.parts().open_transfer)
    fail(exit_code::usage,
         formatted("store {}: {}", source.display(),
                   source.kind() == "leasehold"
                     ? "a node does not manage its table for clients; run "
                       "this with the URL of the database"
                   : source.kind() == "kubernetes"
                     ? "it has no export, import or seal. After a restore of "
                       "the cluster, add token-offset to the URL. To move a "
                       "checkpoint, pipe `leasehold checkpoint get WORK` into "
                       "`leasehold run WORK -s NEW -- leasehold checkpoint put`"
                     : "memory and plain locks keep nothing to move or "
                       "restore; name a database with leases"));
  use(*source.parts().open_transfer());
  return exit_code::ok;

} catch (const internal::session_error& e) {

  return report(source, internal::to_failure(e.why()));
}

void refuse_store(const std::string& why) {
  throw internal::session_error{ec::store_failed, why};
}

backend::listing first_record(const backend::store_source& source) {
  // With the history, this also fails for a table of an earlier format.
  auto got = source.open()->list({.limit = 2, .with_history = true});
  std::erase_if(got.rows, is_identity_record);
  warn_of_search_path(source, got);
  if (got.also == ec::schema_missing)
    throw internal::session_error{
      got.code, "it has no table " + source.table() + "; check the URL",
      ec::not_a_store};
  require_ok(source, got);
  return got;
}

std::string record_survey::text() const {
  return formatted(
    "{}, of which {} was changed last, at {}", counted(count, "record"),
    internal::printable(latest_work_id), internal::rfc3339(latest_us));
}

record_survey survey_records(const backend::store_source& source) {
  record_survey result;
  for_each_record(source, [&result](const backend::row& x, std::int64_t) {
    if (x.number < internal::implausible_token)
      result.highest_token = std::max(result.highest_token, x.number);
    if (is_identity_record(x))
      return true;
    ++result.count;
    if (x.updated_us >= result.latest_us) {
      result.latest_us = x.updated_us;
      result.latest_work_id = x.work_id;
    }
    return true;
  });
  return result;
}

std::string explain_seal(std::string_view seal) {
  return seal == internal::moved_seal
           ? "it is sealed by `leasehold export --move`, and grants no leases; "
             "use the new store, repeat a move that has failed, or go back "
             "with `leasehold unseal`"
           : "an import into it is not finished, so it grants no leases; "
             "repeat that `leasehold import`, or give that up with `leasehold "
             "unseal`";
}

std::string seal_warning(const backend::store_source& source) try {
  auto seal = source.parts().seal();
  return seal.empty() ? "" : explain_seal(seal);

} catch (const internal::session_error&) {

  return {};
}

void explain_interrupts(const char* line) {
  static std::string_view text;
  text = line;
  auto handler = [](int number) {
    std::ignore = ::write(STDERR_FILENO, text.data(), text.size());
    std::signal(number, SIG_DFL);
    std::raise(number);
  };
  for (auto number : {SIGINT, SIGTERM})
    if (std::signal(number, handler) == SIG_IGN)
      std::signal(number, SIG_IGN);
}

std::string find_held_leases(const backend::store_source& source) {
  constexpr std::size_t most_named = 3;
  std::vector<std::string> found;
  for_each_record(source, [&found](const backend::row& x, std::int64_t now_us) {
    if (x.exit == exit_mode::none && x.expires_us >= now_us)
      found.push_back(formatted(
        "{} holds {} for {}", internal::printable(x.holder_id),
        fleet::is_member_record(x.work_id) ? "a place in a pool"
                                           : internal::printable(x.work_id),
        internal::approximate(duration{x.expires_us - now_us})));
    return found.size() <= most_named;
  });
  if (found.size() > most_named)
    found.back() = "and more";
  return internal::join(found);
}

transfer_progress::transfer_progress(const globals& flags,
                                     std::string_view verb)
  : verb_(verb), is_wanted_(!flags.quiet && isatty(STDERR_FILENO) != 0) {
  // nop
}

transfer_progress::~transfer_progress() {
  if (is_wanted_)
    std::fputs("\r\x1b[K", stderr);
}

void transfer_progress::show(std::int64_t records) {
  auto now = internal::limit_clock::now();
  if (!is_wanted_ || now < next_)
    return;
  next_ = now + std::chrono::milliseconds{200};
  // The final "\r" returns the cursor to the start of the line. In a pipeline,
  // a message of the other command then starts there, and not after this text.
  std::fputs(
    formatted("\r\x1b[K{} {} so far\r", counted(records, "record"), verb_)
      .c_str(),
    stderr);
}

} // namespace leasehold::app
