// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entity_records/shards.hpp"

#include "leasehold/fleet/key_values.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/support/digest.hpp"

namespace leasehold::fleet {

namespace {

template <class F>
void each_key(shard_report& x, F&& f) {
  f("token", x.number);
  f("entities", x.entities);
  f("requests", x.requests);
  f("recent", x.recent);
  f("period", x.period);
}

} // namespace

std::uint32_t shard_of(std::string_view id, std::uint32_t shards) noexcept {
  return static_cast<std::uint32_t>(internal::digest_of(id) % shards);
}

std::string encode(shard_report x) {
  key_value_writer out{std::string{shard_header}};
  each_key(x, out);
  return out.text;
}

std::optional<shard_report> decode_shard(const backend::row& record,
                                         std::int64_t now_us) {
  if (!record.state || !record.state->starts_with(shard_header))
    return std::nullopt;
  shard_report x;
  for (key_value_reader in{*record.state}; in.next();)
    each_key(x, in);
  return x.number == record.number && is_held(record, now_us) ? x
                                                              : shard_report{};
}

} // namespace leasehold::fleet
