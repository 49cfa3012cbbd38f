// SPDX-License-Identifier: Apache-2.0
#include "leasehold/transfer/importer.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/random.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/session/token_jump.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"

#include <future>

namespace leasehold::app {

namespace {

/// Names a record for people. An operator's request is described in words,
/// since its work ID is only a digest.
std::string name_of_record(const internal::named_record& x) {
  backend::listing one;
  if (fleet::is_wish_record(x.work_id))
    add_row(one, {.with_state = true}, x.work_id, x.rec);
  auto wish = one.rows.empty() ? std::nullopt : fleet::decode_wish(one.rows[0]);
  return wish ? formatted("the {} of {}", to_string(wish->kind),
                          internal::printable(wish->subject))
              : internal::printable(x.work_id);
}

} // namespace

void record_sample::add(const internal::named_record& x) {
  constexpr std::int64_t most_named = 20;
  // The records of pools and their members are not counted: those of stopped
  // members have no effect, and would crowd out the other names.
  if (!fleet::is_member_record(x.work_id) && !fleet::is_pool_record(x.work_id)
      && x.work_id != internal::identity_work_id && ++count <= most_named)
    names.push_back(name_of_record(x));
}

std::string record_sample::text() const {
  return formatted("{}: {}{}", counted(count, "record"), internal::join(names),
                   count > std::ssize(names) ? ", and more" : "");
}

void importer::prepare(const globals& flags, mode how) {
  auto applied = source_.apply_schema();
  require_ok(source_, applied);
  if (applied.also == ec::schema_outdated)
    throw internal::session_error{ec::store_failed, applied.detail,
                                  applied.also};
  auto found = to_.seal();
  if (found == internal::moved_seal)
    refuse_store("it is the sealed source of a move; import into a new file, "
                 "database or ?table=");
  if (found.starts_with(filling_seal))
    return clear();
  // The store's records are checked twice. The first check precedes the seal,
  // which blocks all grants, so that a wrong URL does not block a store in use.
  // The second follows it, when the records can no longer change.
  if (check_existing_records(how, found.empty()) && how == mode::replace) {
    report_.deleted = survey_records(source_);
    confirm(flags, formatted("--replace deletes from {} its {}",
                             source_.display(), report_.deleted.text()));
  }
  put_seal(merging_seal);
  has_records_ = check_existing_records(how, found.empty());
  if (!has_records_)
    put_seal(filling_seal);
  else if (how == mode::replace)
    clear();
}

void importer::fill(export_reader& from, transfer_progress progress) {
  constexpr std::size_t batch_bytes = 1 << 20;
  std::future<void> written;
  for (auto has_more = true; has_more;) {
    std::vector<internal::named_record> batch;
    auto full = from.bytes() + batch_bytes;
    auto first_line = from.line() + 1;
    while (has_more && from.bytes() < full) {
      auto x = from.next();
      has_more = x.has_value();
      // A lease that had lapsed must not become held again because the clock of
      // the old store was ahead.
      if (x && !x->is_held && x->rec.is_held(now_us_))
        x->rec.expires_us = now_us_ - 1000;
      if (x && x->work_id != internal::identity_work_id) {
        report_.latest_us = std::max(report_.latest_us, x->rec.updated_us);
        batch.push_back(std::move(*x));
      }
    }
    if (written.valid())
      written.get();
    written
      = std::async(std::launch::async | std::launch::deferred, &importer::write,
                   this, std::move(batch), from.end().last_token, first_line);
    progress.show(from.end().records);
  }
  written.get();
  compare_up_to(nullptr);
}

void importer::jump_tokens(std::int64_t last_token) {
  require_own_seal();
  auto target = internal::jump_after_restore(
    last_token, first_record(source_).now_us, to_.runs_ahead());
  to_.raise_tokens(target);
  report_.jumped_by = target - last_token;
}

void importer::keep_tokens_ahead(std::int64_t last_token) {
  // If tokens come from the store's clock, the counter is not advanced, because
  // that clock should soon catch up with the imported tokens.
  if (!to_.runs_ahead() && internal::is_ahead_of(last_token, now_us_)
      && last_token < now_us_ + internal::long_lead_us
      && !has_clock_tokens(source_))
    jump_tokens(last_token);
}

void importer::clear() {
  put_seal(filling_seal);
  to_.clear();
  has_records_ = false;
}

void importer::unseal() {
  require_own_seal();
  to_.remove_seal();
  seal_.clear();
}

bool importer::check_existing_records(mode how, bool may_have_holders) {
  auto first = first_record(source_);
  auto& rows = first.rows;
  now_us_ = first.now_us;
  if (rows.empty())
    return false;
  if (how == mode::refuse)
    refuse_store(formatted(
      "it has records already, such as {}, so nothing was imported; if work "
      "has run there, they may be newer than the export's; if they are only a "
      "copy, add --replace, which deletes them; or name an empty store, or "
      "merge with --overwrite",
      internal::printable(rows.front().work_id)));
  if (auto held = may_have_holders ? find_held_leases(source_) : "";
      !held.empty())
    throw internal::session_error{ec::lease_held,
                                  held
                                    + "; stop all its users, or wait until the "
                                      "leases of a copy have lapsed"};
  return true;
}

void importer::put_seal(std::string_view kind) {
  auto word = std::string{kind}
              + internal::hex_digits(internal::system_random()->next());
  to_.put_seal(word);
  seal_ = std::move(word);
}

void importer::require_own_seal() {
  if (to_.seal() == seal_)
    return;
  seal_.clear();
  refuse_store("another `leasehold import` or `unseal` has taken it over, so "
               "this import ends");
}

void importer::write(const std::vector<internal::named_record>& batch,
                     std::int64_t last_token, std::int64_t first_line) {
  require_own_seal();
  try {
    for (auto& x : batch)
      compare_up_to(&x);
    if (std::exchange(last_token_, last_token) < last_token)
      to_.raise_tokens(last_token);
    to_.write(batch, has_records_);
  } catch (const internal::session_error& e) {
    if (!is_outage(e.code))
      require_own_seal();
    throw internal::session_error{e.code,
                                  formatted("lines {} to {}: {}", first_line,
                                            first_line + std::ssize(batch) - 1,
                                            e.what()),
                                  e.also};
  }
}

// The store and the export are both sorted by the bytes of the work ID, so one
// pass compares them. It reads each of the store's records before the import
// overwrites it.
void importer::compare_up_to(const internal::named_record* next) {
  constexpr std::size_t page_records = 256;
  for (; has_records_ && own_after_; own_.pop_front()) {
    if (own_.empty()) {
      std::ranges::move(to_.read(*own_after_, page_records).records,
                        std::back_inserter(own_));
      if (own_.empty())
        return own_after_.reset();
      own_after_ = own_.back().work_id;
    }
    auto& own = own_.front();
    if (next != nullptr && own.work_id > next->work_id)
      return;
    if (next == nullptr || own.work_id < next->work_id)
      report_.left_over.add(own);
    else if (own.rec.updated_us > next->rec.updated_us)
      report_.newer.add(own);
  }
}

} // namespace leasehold::app
