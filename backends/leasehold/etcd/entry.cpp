// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/entry.hpp"

#include "leasehold/backend/history_text.hpp"
#include "leasehold/etcd/errors.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal::etcd {

namespace {

constexpr const char* frozen_tag = "sealed";

} // namespace

std::int64_t token_at(std::int64_t revision, std::uint64_t position,
                      std::int64_t least) noexcept {
  auto first = static_cast<std::uint64_t>(revision) * records_per_transaction;
  return std::max(least, static_cast<std::int64_t>(first + position));
}

sealable_counter read_token_offset(const key_value& found) {
  constexpr auto most = highest_token_offset;
  auto result
    = sealable_counter::parse(found.key.empty() ? "0" : trimmed(found.value));
  if (!result || result->number < 0 || result->number > most)
    throw call_failed{ec::store_failed,
                      "the key " + printable(found.key) + " is "
                        + printable(found.value) + "; put a number up to "
                        + std::to_string(most) + " there, in digits",
                      remedy::none, ec::not_a_store};
  return *result;
}

std::string entry_bytes(const entry& x, std::optional<std::uint64_t> position) {
  return join({position      ? std::to_string(*position)
               : x.is_frozen ? frozen_tag
                             : final_token_tag,
               std::to_string(x.lasts_us), std::to_string(x.timer),
               std::to_string(x.rec.external_state_bytes), to_bytes(x.rec)},
              " ");
}

entry read_entry(const key_value& found) {
  std::string_view text = found.value;
  auto tag = take_until(text, " ");
  auto position = parse_number<std::uint64_t>(tag);
  auto lasts_us = parse_number<std::int64_t>(take_until(text, " "));
  auto timer = parse_number<std::int64_t>(take_until(text, " "));
  auto state_bytes = parse_number<std::uint32_t>(take_until(text, " "));
  auto rec = backend::record_from(text);
  if ((!position && tag != final_token_tag && tag != frozen_tag) || !lasts_us
      || !timer || !state_bytes || !rec)
    throw call_failed{ec::store_failed,
                      "the key " + printable(found.key)
                        + " holds no lease; delete it, or choose other keys "
                          "with ?table=NAME",
                      remedy::smaller_request, ec::not_a_store};
  rec->external_state_bytes = *state_bytes;
  if (position)
    rec->number = token_at(found.revision, *position, rec->number);
  return {std::move(*rec), *lasts_us, *timer, found.revision,
          tag == frozen_tag};
}

transaction deletion_of(const key_names& keys, const std::string& work_id,
                        std::int64_t revision) {
  return transaction{}
    .if_revision_is(keys.lease(work_id), revision)
    .erase(keys.lease(work_id))
    .erase(keys.runs(work_id))
    .erase(keys.state(work_id));
}

std::string take_runs(backend::record& from) {
  auto result = std::exchange(from.past_runs, {});
  if (!from.last_failed_run.empty())
    result.append(failure_separator)
      .append(std::exchange(from.last_failed_run, {}));
  return result;
}

void read_runs(std::string_view bytes, backend::record& to) {
  auto at = bytes.find(failure_separator);
  to.past_runs = bytes.substr(0, at);
  if (at != bytes.npos)
    to.last_failed_run = bytes.substr(at + failure_separator.size());
}

} // namespace leasehold::internal::etcd
