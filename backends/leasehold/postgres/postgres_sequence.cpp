// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_sequence.hpp"

#include <algorithm>

namespace leasehold::internal {

backend::failure postgres_sequence::prepare() {
  auto res = sql_.connect();
  if (!res.ok())
    return sql_.fault_of(res).why;
  // Tokens that were issued since a statement was sent say nothing about it.
  if (!sql_.connection().has_unread_reply())
    issued_before_ = options_.issued.get();
  if (sql_.connection().sessions() != prepared_session_) {
    auto least = binary_bigint(issued_before_);
    res = sql_.run("find_sequence", {least});
    if (!res.ok())
      return sql_.fault_of(res).why;
    prepared_session_ = sql_.connection().sessions();
    auto row = res.first_row();
    is_known_ = row.size() == 1;
    sql_.use_sequence(is_known_ ? row.bytes("name") : "");
    if (is_known_ && row.integer("is_behind") != 0)
      owed_ = std::max({owed_, issued_before_, std::int64_t{1}});
  }
  return owed_ == 0 ? backend::failure{} : catch_up(owed_);
}

backend::failure postgres_sequence::catch_up(std::int64_t number) {
  if (!is_known_)
    return {};
  owed_ = std::max(owed_, number);
  auto least = binary_bigint(owed_);
  auto res = sql_.run("catch_up", {least});
  if (!res.ok())
    return sql_.fault_of(res).why;
  auto row = res.first_row();
  if (row.integer("last_number") < row.integer("highest"))
    return {ec::store_failed, ec::none,
            "PostgreSQL: the sequence of table " + options_.table.plain()
              + " is far behind its tokens, so they would repeat, and this "
                "user may not update it; run `leasehold after-restore` as the "
                "owner of the sequence"};
  if (row.integer("is_behind") != 0)
    log_token_jump();
  owed_ = 0;
  return {};
}

void postgres_sequence::note_grant(std::int64_t number, bool is_ahead) {
  // A token that may have been issued before shows that the sequence was set
  // back, so `catch_up` must advance it. It does so only if the sequence is
  // below `owed_`. This margin keeps `owed_` above the sequence, even after the
  // other grants of the batch have drawn from it.
  constexpr std::int64_t beyond_a_batch = 10'000;
  if (number >= implausible_token)
    return;
  auto is_repeated = number <= issued_before_;
  if (!is_known_ || (!is_ahead && !is_repeated))
    return options_.issued.note(number);
  low_tokens_.insert(number);
  owed_
    = std::max(owed_, is_repeated ? issued_before_ + beyond_a_batch : number);
}

backend::failure postgres_sequence::redraw_if_low(const std::string& work_id,
                                                  std::int64_t& number) {
  if (!low_tokens_.contains(number))
    return {};
  if (auto why = owed_ == 0 ? backend::failure{} : catch_up(owed_); !why.ok())
    return why;
  auto token = binary_bigint(number);
  auto res = sql_.run("redraw", {work_id, token});
  if (!res.ok())
    return sql_.fault_of(res, op_kind::acquire).why;
  if (res.rows().size() == 0)
    return {ec::unavailable, ec::none,
            "PostgreSQL: the record has changed during its grant"};
  number = res.first_row().integer("fencing_token");
  options_.issued.note(number);
  return {};
}

} // namespace leasehold::internal
