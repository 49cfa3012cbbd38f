// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/postgres_sequence.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

failure postgres_sequence::prepare() {
  auto res = sql_.connect();
  if (!res.ok())
    return sql_.fault_of(res).why;
  if (sql_.connection().sessions() == prepared_session_)
    return {};
  auto issued = options_.issued.get();
  auto least = binary_bigint(issued);
  res = sql_.run("find_sequence", {least});
  if (!res.ok())
    return sql_.fault_of(res).why;
  prepared_session_ = sql_.connection().sessions();
  has_caught_up_ = false;
  auto row = res.first_row();
  is_known_ = row.size() == 1;
  sql_.use_sequence(is_known_ ? row.bytes("name") : "");
  if (is_known_ && row.integer("is_behind") != 0)
    catch_up(issued);
  return {};
}

bool postgres_sequence::catch_up(std::int64_t number) {
  if (!is_known_)
    return true;
  auto least = binary_bigint(number);
  auto res = sql_.run("catch_up", {least});
  if (!res.ok())
    return false;
  has_caught_up_ = true;
  auto row = res.first_row();
  return row.integer("last_number") >= row.integer("highest");
}

void postgres_sequence::note_grant(std::int64_t number, bool is_ahead) {
  is_behind_ = is_behind_ || (is_ahead && !has_caught_up_);
  if (number >= implausible_token)
    return;
  // The tokens of one session grow, unless the sequence was set back.
  is_behind_ = is_behind_ || number < highest_;
  highest_ = std::max(highest_, number);
  options_.issued.note(number);
}

void postgres_sequence::repair() {
  if (std::exchange(is_behind_, false))
    catch_up(highest_);
}

failure postgres_sequence::too_far_behind() const {
  return {ec::store_failed, ec::none,
          "PostgreSQL: the sequence of table " + options_.table.plain()
            + " is far behind its rows, so deleting them would let tokens go "
              "back; run "
            + apply_command(options_.display)
            + ", as the owner of the sequence"};
}

} // namespace leasehold::internal
