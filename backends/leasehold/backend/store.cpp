// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/store.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/run_note.hpp"
#include "leasehold/support/enum_names.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace leasehold::backend {

namespace {

operation with_token(op_kind kind, const token& tok, duration ttl = {}) {
  return {.kind = kind,
          .work_id = tok.work_id(),
          .holder_id = tok.holder_id(),
          .number = tok.number(),
          .ttl = ttl,
          .state = {}};
}

constexpr auto refused = internal::failed_with<outcome>;

bool is_in_range(const due_rule& rule) {
  auto is_span
    = [](duration x) { return x.count() >= 0 && x <= internal::max_duration; };
  constexpr std::int64_t year_10000 = 253'402'300'800'000'000;
  return is_span(rule.since_end) && is_span(rule.since_begin) && rule.at_us >= 0
         && rule.at_us < year_10000 && rule.missed_us >= 0;
}

} // namespace

LEASEHOLD_ENUM_NAMES(op_kind, "acquire", "read", "checkpoint", "renew",
                     "release", "forget", "fence", "annotate")

operation operation::acquire(std::string work_id, std::string holder_id,
                             duration ttl, std::int64_t request,
                             acquire_details details) {
  return {.kind = op_kind::acquire,
          .work_id = std::move(work_id),
          .holder_id = std::move(holder_id),
          .ttl = ttl,
          .request = request,
          .state = {},
          .reason
          = details.is_run ? release_reason::none : release_reason::unused,
          .contact = std::move(details.contact),
          .due = details.due,
          .skips_retired = details.skips_retired,
          .may_defer_state = details.may_defer_state};
}

operation operation::read(const token& tok) {
  return with_token(op_kind::read, tok);
}

operation operation::read_if_small(const token& tok) {
  auto op = read(tok);
  op.may_defer_state = true;
  return op;
}

operation operation::checkpoint(const token& tok, duration ttl,
                                std::optional<std::string> state,
                                std::int64_t sequence) {
  auto op = with_token(op_kind::checkpoint, tok, ttl);
  op.state = std::move(state);
  op.sequence = sequence;
  return op;
}

operation operation::renew(const token& tok, duration ttl) {
  return with_token(op_kind::renew, tok, ttl);
}

operation operation::release(const token& tok, exit_mode exit,
                             release_details details) {
  auto op = with_token(op_kind::release, tok);
  op.exit = exit;
  op.reason = details.reason;
  op.note = std::move(details.note);
  op.clears_state = details.clears_state;
  op.standing = std::move(details.standing);
  return op;
}

operation operation::forget(const token& tok) {
  return with_token(op_kind::forget, tok);
}

operation operation::fence(const token& tok, duration ttl, std::string note) {
  auto op = with_token(op_kind::fence, tok, ttl);
  op.note = std::move(note);
  return op;
}

operation operation::annotate(const token& tok, std::string note,
                              std::string standing) {
  auto op = with_token(op_kind::annotate, tok);
  op.standing = std::move(standing);
  op.note = std::move(note);
  return op;
}

operation operation::repeat_of(operation first) {
  first.is_repeat = first.kind == op_kind::release;
  return first;
}

duration reach_of_fence(const operation& op) noexcept {
  return op.ttl > duration::zero() ? op.ttl : std::chrono::milliseconds{-1};
}

outcome check(const operation& op, std::size_t max_state_bytes) {
  if (op.kind == op_kind::release && !internal::is_declarable(op.exit))
    return refused(ec::invalid_exit_mode,
                   "a release cannot declare " + to_string(op.exit)
                     + "; use finished, abandoned or retired");
  if (auto checked = internal::check_identifier("work ID", op.work_id);
      !checked)
    return refused(ec::invalid_argument, checked.error().detail);
  if (auto checked = internal::check_identifier("holder ID", op.holder_id);
      !checked)
    return refused(ec::invalid_argument, checked.error().detail);
  if (op.ttl > internal::max_duration || op.ttl < -internal::max_duration)
    return refused(ec::invalid_argument, "the ttl is more than 100 years");
  if (!op.contact.empty())
    if (auto checked = internal::check_identifier("contact", op.contact);
        !checked)
      return refused(ec::invalid_argument, checked.error().detail);
  if (!is_in_range(op.due))
    return refused(ec::invalid_argument,
                   "the due rule of " + internal::printable(op.work_id)
                     + " is out of range; use intervals from 0 to 100 years, "
                       "and times from 1970 to 9999");
  if (op.reason > release_reason::unused)
    return refused(
      ec::invalid_argument,
      "a release cannot give " + to_string(op.reason)
        + " as its reason; use none, handover, pause, stop or unused");
  if (op.kind == op_kind::acquire && op.reason != release_reason::none
      && op.reason != release_reason::unused)
    return refused(ec::invalid_argument,
                   "an acquire cannot give " + to_string(op.reason)
                     + " as its reason; use none or unused");
  auto is_unfit = [](const std::string& text, std::size_t most) {
    return text.size() > most || std::ranges::any_of(text, [](char c) {
             return c < ' ' || c > '~';
           });
  };
  if (is_unfit(op.standing, max_standing_bytes))
    return refused(ec::invalid_argument,
                   "the standing for " + internal::printable(op.work_id)
                     + " is too long, or not printable ASCII");
  if (is_unfit(op.note, internal::max_note_bytes))
    return refused(ec::invalid_argument,
                   "the note for " + internal::printable(op.work_id)
                     + " is too long, or not printable ASCII; make it with "
                       "encode_note");
  // The limit is for the checkpoints of work. A handover names all its units.
  if (fleet::is_fleet_record(op.work_id))
    max_state_bytes = std::max<std::size_t>(
      max_state_bytes,
      fleet::is_member_record(op.work_id) ? 64 << 10 : 4 << 20);
  if (op.state && op.state->size() > max_state_bytes)
    return refused(ec::state_too_large,
                   "state of " + std::to_string(op.state->size())
                     + " bytes is over the limit of "
                     + std::to_string(max_state_bytes)
                     + "; store less, or store a reference to it");
  return {};
}

listener::~listener() = default;

store::~store() = default;

std::unique_ptr<listener> store::listen(on_freed) {
  return nullptr;
}

} // namespace leasehold::backend

namespace leasehold::internal {

clock_difference compare_clocks(backend::store& st, const store_clock& ours) {
  // The first one may have to connect.
  constexpr int attempts = 3;
  clock_difference best;
  const backend::list_query query{.work_id = "-", .limit = 1};
  for (int i = 0; i < attempts; ++i) {
    auto before = ours();
    auto found = st.list(query);
    auto took = ours() - before;
    if (found.code != ec::none)
      return failed_with<clock_difference>(found.code, found.detail);
    duration tolerance{(took + 1) / 2};
    if (i == 0 || tolerance < best.tolerance) {
      best.ahead = duration{found.now_us - before - took / 2};
      best.tolerance = tolerance;
    }
  }
  return best;
}

std::vector<std::vector<std::size_t>>
split_by_work_id(std::span<const backend::operation> ops) {
  std::vector<std::size_t> all(ops.size());
  std::ranges::iota(all, 0uz);
  std::sort(all.begin(), all.end(), [&](auto x, auto y) {
    auto order = ops[x].work_id.compare(ops[y].work_id);
    return order != 0 ? order < 0 : x < y;
  });
  auto is_repeat
    = [&](auto x, auto y) { return ops[x].work_id == ops[y].work_id; };
  std::vector<std::vector<std::size_t>> parts;
  // Nearly always all are different.
  if (std::adjacent_find(all.begin(), all.end(), is_repeat) == all.end()) {
    parts.push_back(std::move(all));
    return parts;
  }
  std::size_t part = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    part = i > 0 && is_repeat(all[i - 1], all[i]) ? part + 1 : 0;
    if (part == parts.size())
      parts.emplace_back();
    parts[part].push_back(all[i]);
  }
  return parts;
}

} // namespace leasehold::internal
