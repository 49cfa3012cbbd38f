// SPDX-License-Identifier: Apache-2.0
// One operation of each kind that writes, for tests of what goes wrong in it.
#pragma once

#include "leasehold/backend/store.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::test {

inline std::optional<backend::row> find_row(backend::store& st,
                                            const std::string& work_id) {
  backend::list_query query;
  query.work_id = work_id;
  query.with_state = true;
  auto found = st.list(query);
  BOOST_TEST_REQUIRE((found.code == ec::none), found.detail);
  if (found.rows.empty())
    return std::nullopt;
  return found.rows[0];
}

inline token take_lease(backend::store& st, const std::string& work_id) {
  auto op
    = backend::operation::acquire(work_id, "ann", std::chrono::seconds{60}, 1);
  auto granted = st.execute({&op, 1}).front();
  BOOST_TEST_REQUIRE(granted.ok(), granted.detail);
  return internal::token_access::make(work_id, "ann", granted.number, 0);
}

struct write_sample {
  /// As in the names of prepared statements.
  std::string name;

  /// On a work ID of its own.
  backend::operation op;

  /// Whether the store shows its effect.
  std::function<bool()> applied;

  /// What the same call answers after the first one was applied.
  ec repeated = ec::none;
};

/// Prepares them by `st`, which also looks what they did.
inline std::vector<write_sample> write_samples(backend::store& st,
                                               const std::string& prefix) {
  using backend::operation;
  using namespace std::chrono_literals;
  std::vector<write_sample> result;
  auto add = [&](const std::string& name, auto make, auto shows,
                 ec repeated = ec::none) {
    auto tok = take_lease(st, prefix + name);
    result.push_back(
      {name, make(tok),
       [&st, tok, shows] { return shows(find_row(st, tok.work_id()), tok); },
       repeated});
  };
  auto fresh = operation::acquire(prefix + "acquire", "ann", 60s, 4711);
  result.push_back({"acquire", fresh, [&st, id = fresh.work_id] {
                      return find_row(st, id).has_value();
                    }});
  auto has_state = [](auto row, auto&) { return row->state.has_value(); };
  add(
    "checkpoint",
    [](auto& tok) { return operation::checkpoint(tok, 60s, "state", 1); },
    has_state);
  add(
    "large_checkpoint",
    [](auto& tok) {
      return operation::checkpoint(tok, 60s, std::string(100'000, 's'), 1);
    },
    has_state);
  add(
    "renew", [](auto& tok) { return operation::renew(tok, 3600s); },
    [](auto row, auto&) {
      return row->expires_us - row->updated_us > duration{1800s}.count();
    });
  add(
    "release",
    [](auto& tok) { return operation::release(tok, exit_mode::finished); },
    [](auto row, auto&) { return row->exit == exit_mode::finished; });
  // The row is gone, or the holder out, and that is what a repeat says.
  add(
    "forget", [](auto& tok) { return operation::forget(tok); },
    [](auto row, auto&) { return !row; }, ec::fenced);
  add(
    "fence", [](auto& tok) { return operation::fence(tok); },
    [](auto row, auto& tok) { return row->number != tok.number(); },
    ec::fenced);
  return result;
}

} // namespace leasehold::test
