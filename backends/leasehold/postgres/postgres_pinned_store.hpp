// SPDX-License-Identifier: Apache-2.0
//
// Keeps a process on one store if its URL lists several hosts.
#pragma once

#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/support/lent_call.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace leasehold::internal {

/// A `Store` that sets the pin of its URL before its first operation. From then
/// on, `postgres_connection` uses no server that has another identity.
template <class Store>
class postgres_pinned_store final : public Store {
public:
  template <class... Arguments>
  explicit postgres_pinned_store(const postgres_options& options,
                                 const Arguments&... more)
    : Store(options, more...), pin_(options.connection.pin) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    if (!pin_ || pin_->get() != 0 || is_searching_)
      return Store::execute(ops);
    if (lent_call::leave())
      return std::vector(ops.size(),
                         result_of({ec::unavailable, ec::none, {}}));
    is_searching_ = true;
    auto found = find_identity(*this, true);
    is_searching_ = false;
    if (is_outage(found.why.code))
      return std::vector(ops.size(), result_of(found.why));
    // A store that refuses the record refuses other grants too, and says why.
    pin_->settle_on(found.digest);
    return Store::execute(ops);
  }

private:
  std::shared_ptr<identity_pin> pin_;
  bool is_searching_ = false;
};

} // namespace leasehold::internal
