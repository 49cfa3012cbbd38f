// SPDX-License-Identifier: Apache-2.0
//
// How a client asks a node which of the fleet's records (pool members and
// operators' requests) have changed. The question is encoded in the work ID of
// a list request. No record has that ID, so an older node answers with an empty
// list. A newer node returns the changed rows, and its two checksums in the
// `detail` of the listing.
#pragma once

#include "leasehold/backend/fleet_mirror.hpp"
#include "leasehold/support/text.hpp"

namespace leasehold::network {

inline std::string change_text(std::string start, std::int64_t x,
                               std::int64_t y) {
  return start.append("changes ")
    .append(std::to_string(x))
    .append(" ")
    .append(std::to_string(y));
}

/// Whether `text` is the `change_text` of `start` and two numbers.
inline bool read_change_text(std::string_view text, const std::string& start,
                             std::int64_t& x, std::int64_t& y) {
  if (text.size() > 100 || !text.starts_with(start))
    return false;
  auto words = internal::split(text, ' ');
  words.resize(3);
  x = internal::parse_number<std::int64_t>(words[1]).value_or(0);
  y = internal::parse_number<std::int64_t>(words[2]).value_or(0);
  return text == change_text(start, x, y);
}

inline backend::list_query to_list_query(const internal::change_query& x) {
  return {.work_id = change_text(x.prefix, x.since_us, x.digest)};
}

inline std::optional<internal::change_query>
to_change_query(const backend::list_query& query) {
  for (auto prefix : {reserved_prefix, wish_prefix})
    if (internal::change_query x{std::string{prefix}};
        read_change_text(query.work_id, x.prefix, x.since_us, x.digest))
      return x;
  return std::nullopt;
}

inline backend::listing to_listing(internal::changes x) {
  x.recent.detail = change_text({}, x.sum, x.digest);
  return std::move(x.recent);
}

inline internal::changes to_changes(backend::listing got) {
  internal::changes x{std::move(got)};
  if (x.recent.code == ec::none
      && !read_change_text(x.recent.detail, {}, x.sum, x.digest))
    x.recent.code = ec::store_failed;
  return x;
}

} // namespace leasehold::network
