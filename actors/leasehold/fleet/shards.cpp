// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet/shards.hpp"

#include "leasehold/fleet/lines.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/digest.hpp"

#include <charconv>

namespace leasehold::fleet {

namespace {

constexpr std::string_view shard_mark = "leasehold shard\n";

template <class F>
void each_key(shard_report& x, F&& f) {
  f("token", x.number);
  f("entities", x.entities);
  f("requests", x.requests);
  f("recent", x.recent);
  f("period", x.period);
  f("rostered-by", x.rostered_by);
}

} // namespace

std::string entity_work_id(std::string_view type, std::string_view id) {
  return std::string{entity_prefix}.append(type).append(":").append(id);
}

std::string_view entity_id_in(std::string_view work_id) noexcept {
  auto colon = work_id.find(':');
  if (!work_id.starts_with(entity_prefix) || colon == work_id.npos)
    return {};
  return work_id.substr(colon + 1);
}

std::string shard_work_id(std::string_view type, std::uint32_t index) {
  return std::string{type} + '#' + std::to_string(index);
}

std::optional<std::uint32_t> shard_index_in(std::string_view work_id,
                                            std::string_view type) noexcept {
  if (!work_id.starts_with(type) || work_id.substr(type.size(), 1) != "#")
    return std::nullopt;
  auto digits = work_id.substr(type.size() + 1);
  auto* end = digits.data() + digits.size();
  std::uint32_t index = 0;
  auto got = std::from_chars(digits.data(), end, index);
  if (got.ec != std::errc{} || got.ptr != end
      || (digits.size() > 1 && digits.front() == '0'))
    return std::nullopt;
  return index;
}

std::uint32_t shard_of(std::string_view id, std::uint32_t shards) noexcept {
  return static_cast<std::uint32_t>(internal::digest_of(id) % shards);
}

std::string encode(shard_report x) {
  line_writer out{std::string{shard_mark}};
  each_key(x, out);
  return out.text;
}

std::optional<shard_report>
decode_report(const std::optional<std::string>& state) {
  if (!state || !state->starts_with(shard_mark))
    return std::nullopt;
  shard_report x;
  for (line_reader in{*state}; in.next();)
    each_key(x, in);
  return x;
}

std::optional<shard_report> decode_shard(const backend::row& record,
                                         std::int64_t now_us) {
  auto x = decode_report(record.state);
  return !x || (x->number == record.number && is_held(record, now_us))
           ? x
           : shard_report{};
}

} // namespace leasehold::fleet
