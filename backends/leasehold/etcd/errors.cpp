// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/errors.hpp"

#include "leasehold/session/server_io.hpp"

#include <array>

namespace leasehold::internal::etcd {

namespace {

struct known_error {
  std::string_view words;
  ec code;
  remedy cure;
  std::string_view advice = {};
};

constexpr std::string_view how_to_fit
  = "store less, or start etcd with a higher --max-request-bytes";

constexpr auto known_errors = std::to_array<known_error>({
  // etcd applies the write that exceeds the quota, although it reports an
  // error.
  {"database space exceeded", ec::unknown_outcome, remedy::none,
   "its quota is full: run `etcdctl compact REVISION`, `etcdctl defrag "
   "--cluster` and `etcdctl alarm disarm`, and start etcd with "
   "--auto-compaction-retention=5m"},
  {"has been compacted", ec::unavailable, remedy::none,
   "try again; if this recurs, raise etcd's --auto-compaction-retention"},
  {"request is too large", ec::state_too_large, remedy::smaller_request,
   how_to_fit},
  {"message larger than max", ec::state_too_large, remedy::smaller_request,
   how_to_fit},
  {"too many operations", ec::store_failed, remedy::none,
   "start etcd with --max-txn-ops=128 or more"},
  {"permission denied", ec::store_failed, remedy::new_user,
   "run `etcdctl role grant-permission ROLE --prefix readwrite PREFIX` for a "
   "role of WHO"},
  {"user name is empty", ec::store_failed, remedy::new_login,
   "log in, as in etcd://USER:PASSWORD@HOST, or with ssl-cert and ssl-key"},
  {"authentication failed", ec::store_failed, remedy::new_credentials,
   "check the user and the password"},
  {"authentication is not enabled", ec::unavailable, remedy::no_login},
  {"invalid auth token", ec::unavailable, remedy::new_login},
  {"revision of auth store is old", ec::unavailable, remedy::new_login},
  {"revision in header is old", ec::unavailable, remedy::new_login},
  {"requested lease not found", ec::unavailable, remedy::new_timer},
  {"too many requests", ec::unavailable, remedy::none},
  {"no leader", ec::unknown_outcome, remedy::other_member,
   "more than half of the members must run and reach each other"},
});

} // namespace

call_failed classify(const std::string& message, const std::string& prefix,
                     const std::string& user, bool is_write) {
  known_error found{"", ec::unknown_outcome, remedy::other_member};
  for (auto& x : known_errors)
    if (message.contains(x.words))
      found = x;
  if (found.code == ec::unknown_outcome && !is_write)
    found.code = ec::unavailable;
  auto text = replace_all(safe_message(message, {}), "etcdserver: ", "");
  auto who = user.empty() ? "the user in the client certificate"
                          : "the user " + printable(user);
  if (!found.advice.empty())
    text
      += "; "
         + replace_all(replace_all(found.advice, "WHO", who), "PREFIX", prefix);
  return {found.code, text, found.cure};
}

backend::failure failure_of(const std::exception& error) {
  auto text = std::string{"etcd: "} + error.what();
  if (auto* known = dynamic_cast<const call_failed*>(&error))
    return {known->code, known->also, text};
  return {ec::unknown_outcome, ec::none, text};
}

} // namespace leasehold::internal::etcd
