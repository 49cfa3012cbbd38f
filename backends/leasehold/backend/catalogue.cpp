// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"

#include "leasehold/backend/history_text.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/shared_holder.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace leasehold::fleet {

namespace {

constexpr std::string_view waiter_tag = "#wait-";

constexpr std::string_view beacon_tag = "#share#";
constexpr std::string_view reading_tag = "-read-";
constexpr std::string_view closing_tag = "-stop-";
constexpr std::size_t random_digits = 16;

// In the work ID of an entity record, one of these tags follows the type and
// tells the kind of record.
constexpr std::string_view entity_tag = ":";
constexpr std::string_view alarm_tag = "#alarm:";
constexpr std::string_view wake_tag = "#wake/";
constexpr std::string_view retry_tag = "#retry/";
constexpr std::string_view roster_tag = "#active/";
constexpr std::string_view trouble_report_tag = "#trouble/";

using kind_tag = std::pair<std::string_view, record_kind>;

constexpr std::array<kind_tag, 6> kind_tags{
  {{entity_tag, record_kind::entity},
   {alarm_tag, record_kind::alarm},
   {wake_tag, record_kind::marker},
   {retry_tag, record_kind::marker},
   {roster_tag, record_kind::roster},
   {trouble_report_tag, record_kind::trouble_report}}};

constexpr std::string_view last_character = "\xF4\x8F\xBF\xBF";

constexpr std::size_t marker_time_digits = 18;

// A marker is a record that says when to check an entity's alarm. The number
// `marker_name::unique` in its work ID is cut to 18 digits, which leaves room
// for an entity type and ID of `max_alarm_name_bytes` together.
constexpr std::uint64_t marker_unique_limit = 1'000'000'000'000'000'000;

std::string type_record(std::string_view type, std::string_view tag) {
  return std::string{internal::entity_prefix}.append(type).append(tag);
}

std::size_t end_of_type(std::string_view work_id) noexcept {
  return std::min(work_id.find_first_of(":#"), work_id.size());
}

kind_tag kind_tag_in(std::string_view work_id) noexcept {
  work_id.remove_prefix(end_of_type(work_id));
  for (const auto& x : kind_tags)
    if (work_id.starts_with(x.first))
      return x;
  return {{}, record_kind::unknown};
}

bool has_history_of_place(const backend::row& record) {
  if (!record.history)
    return false;
  auto has_runs = false;
  auto is_noted = false;
  for (std::string_view rest = *record.history; !rest.empty();) {
    auto text = rest.substr(0, rest.find('\n', 1));
    rest.remove_prefix(text.size());
    if (auto entry = internal::parse_entry(text)) {
      auto note = internal::decode_note(entry->note);
      if (!note.pool.empty())
        return false;
      has_runs = true;
      is_noted = is_noted || is_note_of_place(note);
    }
  }
  // A place is one of the leases that make up a semaphore. Its history may be
  // empty, because a pool releases its places without adding a run. So a record
  // without runs counts as a place if it has no state.
  return has_runs ? is_noted : !record.state_bytes;
}

} // namespace

std::string_view work_id_problem(std::string_view id) noexcept {
  if (is_fleet_record(id))
    return "begins with \"leasehold:\", which is reserved; choose another name";
  return internal::identifier_problem(id);
}

record_kind kind_of(std::string_view work_id) noexcept {
  if (is_entity_record(work_id))
    return kind_tag_in(work_id).second;
  return is_member_record(work_id)  ? record_kind::member
         : is_wish_record(work_id)  ? record_kind::wish
         : is_pool_record(work_id)  ? record_kind::pool
         : is_fleet_record(work_id) ? record_kind::unknown
                                    : record_kind::work;
}

record_kind kind_of(const backend::row& record, const semaphore_sizes& in_use) {
  const auto& id = record.work_id;
  if (auto kind = kind_of(id); kind != record_kind::work)
    return kind;
  if (is_waiter(record))
    return record_kind::place_waiter;
  if (record.state && record.state->starts_with(shard_header))
    return record_kind::shard;
  return place_in(id).number != 0
             && (is_place_of(in_use, id) || has_history_of_place(record))
           ? record_kind::place
           : record_kind::work;
}

token token_of_row(const backend::row& x) {
  return internal::token_access::make(x.work_id, x.holder_id, x.number, 0);
}

internal::fallible<> check_sweep_prefix(std::string_view prefix) {
  if (prefix.empty())
    return internal::fail_with(
      ec::invalid_argument,
      "would select all work; name the beginning of some work IDs");
  if (kind_of(prefix) != record_kind::work)
    return internal::fail_with(
      ec::invalid_argument,
      "selects only leasehold's own records; name the beginning of some "
      "work IDs");
  if (auto problem = internal::identifier_problem(prefix); !problem.empty())
    return internal::fail_with(ec::invalid_argument, std::string{problem});
  return {};
}

// -- members and wishes -------------------------------------------------------

std::string pool_work_id(std::string_view name) {
  return std::string{pool_prefix}
         + internal::hex_digits(internal::digest_of(name));
}

std::string member_work_id(std::uint64_t random) {
  return std::string{internal::member_prefix} + internal::hex_digits(random);
}

std::string wish_work_id(std::string_view kind, std::string_view subject,
                         bool is_exact) {
  // The subject is hashed, because it might be too long for a work ID.
  return std::string{internal::wish_prefix}.append(kind) + '/'
         + internal::hex_digits(internal::digest_of(subject))
         + (is_exact ? "=" : "");
}

// -- semaphores ---------------------------------------------------------------

std::string semaphore_prefix(std::string_view name) {
  return std::string{name} + '#';
}

std::string place_work_id(std::string_view name, std::uint32_t number) {
  return semaphore_prefix(name) + std::to_string(number);
}

place_name place_in(std::string_view work_id) noexcept {
  auto end = work_id.rfind('#');
  if (end == 0 || end == std::string_view::npos)
    return {};
  return {work_id.substr(0, end),
          internal::parse_decimal<std::uint32_t>(work_id.substr(end + 1))
            .value_or(0)};
}

bool is_place_of(const semaphore_sizes& all, std::string_view work_id) {
  auto name = place_in(work_id);
  auto pos = all.find(name.semaphore);
  return name.number != 0 && pos != all.end() && name.number <= pos->second;
}

bool is_note_of_place(const run_note& note) noexcept {
  // Old entries have only this text.
  return note.is_place || note.reason == "it is a place of a semaphore";
}

std::string waiter_work_id(std::string_view name, std::uint64_t random) {
  return waiter_prefix(name) + internal::hex_digits(random);
}

bool is_waiter_id(std::string_view id) noexcept {
  if (id.size() <= waiter_suffix_bytes)
    return false;
  id.remove_prefix(id.size() - waiter_suffix_bytes);
  return id.starts_with(waiter_tag)
         && id.find_first_not_of("0123456789abcdef", waiter_tag.size())
              == std::string_view::npos;
}

bool is_waiter(const backend::row& record) {
  // A waiter is the record of a holder that stands in the line of a name.
  // It is acquired once, stores nothing, and is never released.
  return is_waiter_id(record.work_id) && record.exit == exit_mode::none
         && record.previous_exit == exit_mode::none && !record.state_bytes
         && duration{record.expires_us - record.updated_us} < 2 * waiter_ttl;
}

// -- shared locks -------------------------------------------------------------

std::string holder_in_words(std::string_view holder_id) {
  if (holder_id.ends_with(internal::places_suffix))
    return "the holders of its places";
  return internal::is_shared_holder(holder_id)
           ? internal::as_shared_holder("readers")
           : internal::printable(holder_id);
}

internal::fallible<> check_joint_name(const std::string& name,
                                      const char* kind) {
  // The most that the work ID of a beacon adds to the name of its lock.
  constexpr std::size_t token_digits = 19;
  constexpr auto beacon_suffix_bytes
    = beacon_tag.size() + token_digits + reading_tag.size() + random_digits;
  constexpr auto longest = internal::max_identifier_bytes - beacon_suffix_bytes;
  auto title = "the name " + internal::printable(name) + " of a " + kind + " ";
  if (auto problem = work_id_problem(name); !problem.empty())
    return internal::fail_with(ec::invalid_argument, title.append(problem));
  if (name.size() > longest)
    return internal::fail_with(ec::invalid_argument,
                               title + "is too long; use at most "
                                 + std::to_string(longest) + " bytes");
  return {};
}

std::string beacon_prefix(std::string_view name) {
  return std::string{name}.append(beacon_tag);
}

std::string beacon_work_id(const beacon_name& x, std::uint64_t random) {
  return beacon_prefix(x.lock)
    .append(std::to_string(x.number))
    .append(x.kind == beacon_kind::reading ? reading_tag : closing_tag)
    .append(internal::hex_digits(random));
}

beacon_name beacon_in(std::string_view work_id) noexcept {
  auto pos = work_id.rfind(beacon_tag);
  if (pos == std::string_view::npos)
    return {};
  beacon_name x{work_id.substr(0, pos)};
  auto rest = work_id.substr(pos + beacon_tag.size());
  auto got = std::from_chars(rest.data(), rest.data() + rest.size(), x.number);
  rest.remove_prefix(static_cast<std::size_t>(got.ptr - rest.data()));
  if (rest.starts_with(closing_tag))
    x.kind = beacon_kind::closing;
  else if (!rest.starts_with(reading_tag))
    return {};
  rest.remove_prefix(reading_tag.size());
  return x.number > 0 && rest.size() == random_digits
             && rest.find_first_not_of("0123456789abcdef") == rest.npos
           ? x
           : beacon_name{};
}

bool is_beacon(const backend::row& record) {
  return !record.state_bytes && beacon_in(record.work_id).number != 0;
}

// -- lines --------------------------------------------------------------------

std::string waiter_prefix(std::string_view name) {
  return std::string{name}.append(waiter_tag);
}

std::string_view name_of_waiter(std::string_view work_id) noexcept {
  return is_waiter_id(work_id)
           ? work_id.substr(0, work_id.size() - waiter_suffix_bytes)
           : std::string_view{};
}

std::string line_cursor(std::string_view name, bool with_places) {
  return with_places ? semaphore_prefix(name) : beacon_prefix(name);
}

bool is_line_query(const backend::list_query& query) noexcept {
  const auto& prefix = query.prefix;
  return prefix.ends_with(beacon_tag) || prefix.ends_with(waiter_tag)
         || (prefix.ends_with('#')
             && (query.after == prefix || query.after.ends_with(beacon_tag)));
}

// -- entities -----------------------------------------------------------------

std::string entity_work_id(std::string_view type, std::string_view id) {
  return type_record(type, entity_tag).append(id);
}

std::string_view entity_id_in(std::string_view work_id) noexcept {
  auto colon = work_id.find(':');
  if (!is_entity_record(work_id) || colon == std::string_view::npos)
    return {};
  return work_id.substr(colon + 1);
}

std::string_view type_in(std::string_view work_id) noexcept {
  if (is_entity_record(work_id))
    return work_id.substr(0, end_of_type(work_id))
      .substr(internal::entity_prefix.size());
  auto type = work_id.substr(0, work_id.find('#'));
  return shard_index_in(work_id, type) ? type : work_id;
}

std::string cursor_after_kind(std::string_view work_id) {
  auto tag = kind_tag_in(work_id).first;
  std::string own{work_id};
  return tag.empty()
           ? own
           : std::max(
             own, type_record(type_in(work_id), tag).append(last_character));
}

std::string cursor_after_entities() {
  return std::string{internal::entity_prefix}.append(last_character);
}

std::string shard_prefix(std::string_view type) {
  return std::string{type} + '#';
}

std::string shard_work_id(std::string_view type, std::uint32_t index) {
  return shard_prefix(type) + std::to_string(index);
}

std::optional<std::uint32_t> shard_index_in(std::string_view work_id,
                                            std::string_view type) noexcept {
  if (!work_id.starts_with(type) || work_id.substr(type.size(), 1) != "#")
    return std::nullopt;
  return internal::parse_decimal<std::uint32_t>(
    work_id.substr(type.size() + 1));
}

std::string alarm_work_id(std::string_view type, std::string_view id) {
  return type_record(type, alarm_tag).append(id);
}

std::string marker_prefix(std::string_view type, marker_list list) {
  return type_record(type, list == marker_list::wake ? wake_tag : retry_tag);
}

std::string marker_work_id(std::string_view type, const marker_name& x) {
  auto time = std::to_string(std::min(x.at_us, latest_alarm_us));
  return marker_prefix(type, x.list)
    .append(marker_time_digits - time.size(), '0')
    .append(time)
    .append(".")
    .append(std::to_string(x.unique % marker_unique_limit))
    .append(":")
    .append(x.id);
}

marker_name marker_in(std::string_view work_id) noexcept {
  auto colon = work_id.find(':');
  if (colon == std::string_view::npos
      || kind_of(work_id) != record_kind::marker)
    return {};
  auto rest = work_id.substr(end_of_type(work_id));
  marker_name x{.id = work_id.substr(colon + 1)};
  if (rest.starts_with(retry_tag))
    x.list = marker_list::retry;
  auto unique = rest.substr(rest.find('.') + 1);
  std::from_chars(unique.data(), unique.data() + unique.size(), x.unique);
  rest = rest.substr(rest.find('/') + 1, marker_time_digits);
  auto got = std::from_chars(rest.data(), rest.data() + rest.size(), x.at_us);
  auto digits = static_cast<std::size_t>(got.ptr - rest.data());
  return digits == marker_time_digits && x.at_us > 0 ? x : marker_name{};
}

std::string trouble_report_prefix(std::string_view type) {
  return type_record(type, trouble_report_tag);
}

} // namespace leasehold::fleet
