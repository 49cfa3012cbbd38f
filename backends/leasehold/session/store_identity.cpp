// SPDX-License-Identifier: Apache-2.0
//
// The record's first holder ID is the name, so the name exists from the first
// write on. Each process that has seen no record may still acquire it later,
// and so the name is also stored as its state.
#include "leasehold/session/store_identity.hpp"

#include "leasehold/random.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/request_id.hpp"
#include "leasehold/support/text.hpp"

#include <utility>

namespace leasehold::internal {

namespace {

constexpr duration identity_ttl = std::chrono::seconds{10};

std::string name_in_record(const std::optional<std::string>& state,
                           const std::string& previous_holder_id,
                           const std::string& holder_id) {
  return state.value_or(previous_holder_id.empty() ? holder_id
                                                   : previous_holder_id);
}

} // namespace

std::uint64_t digest_of_identity(std::string_view name) noexcept {
  return digest_of(name) | 1U;
}

identity_search::identity_search(bool may_create, std::string name)
  : may_create_(may_create),
    name_(name.empty() ? hex_digits(system_random()->next())
                       : std::move(name)) {
  // nop
}

identity_search::step identity_search::first() {
  return list_query{.work_id = std::string{identity_work_id},
                    .with_state = true};
}

identity_search::step identity_search::after(const listing& got) {
  if (got.code != ec::none)
    return found_identity{.why = result_of<backend::failure>(got),
                          .is_missing = got.also == ec::schema_missing};
  if (!got.rows.empty()) {
    const auto& x = got.rows.front();
    name_ = name_in_record(x.state, x.previous_holder_id, x.holder_id);
    return found_identity{digest_of_identity(name_)};
  }
  if (got.is_replica)
    return found_identity{
      .why = {ec::unavailable, ec::none,
              "the database is a replica; name the primary in its URL"}};
  if (!std::exchange(may_create_, false))
    return found_identity{.is_missing = true};
  return send(operation::acquire(std::string{identity_work_id}, name_,
                                 identity_ttl,
                                 new_request_id(*system_random())));
}

identity_search::step identity_search::after(const outcome& got) {
  if (sent_ == op_kind::acquire)
    return after_acquire(got);
  if (sent_ == op_kind::checkpoint && got.ok())
    return send(operation::release(tok_, exit_mode::finished));
  // A plain lock has no state, and its release would delete it.
  if (sent_ == op_kind::checkpoint && got.code == ec::invalid_argument)
    return send(operation::renew(tok_, max_duration));
  return found_identity{digest_of_identity(name_)};
}

identity_search::step identity_search::after_acquire(const outcome& got) {
  if (got.code == ec::lease_held)
    return first();
  if (is_outage(got.code))
    return found_identity{.why = {ec::unavailable, ec::none, got.detail}};
  if (!got.ok())
    return found_identity{.why = result_of<backend::failure>(got),
                          .is_missing = true};
  tok_ = token_access::make(std::string{identity_work_id}, name_, got.number,
                            got.expires_us);
  name_ = name_in_record(got.previous.state, got.previous.holder_id, name_);
  return send(operation::checkpoint(tok_, identity_ttl, name_));
}

identity_search::step identity_search::send(operation op) {
  sent_ = op.kind;
  return op;
}

found_identity find_identity(backend::store& session, bool may_create) {
  identity_search search{may_create};
  for (auto next = identity_search::first();;) {
    if (auto* query = std::get_if<list_query>(&next))
      next = search.after(session.list(*query));
    else if (auto* op = std::get_if<operation>(&next))
      next = search.after(session.execute({op, 1}).front());
    else
      return std::get<found_identity>(std::move(next));
  }
}

} // namespace leasehold::internal
