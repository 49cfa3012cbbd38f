// SPDX-License-Identifier: Apache-2.0
//
// Keeps a process on one store if its URL lists several hosts.
#pragma once

#include "leasehold/postgres/postgres_store.hpp"
#include "leasehold/support/lent_call.hpp"

#include <vector>

namespace leasehold::internal {

/// Sets `options.pin` to the identity of the store behind `session`, which uses
/// `connection`. Fails if another host answers, and has another store.
backend::failure pin_postgres_store(backend::store& session,
                                    const postgres_connection& connection,
                                    const connection_options& options);

/// A `Store` that sets the pin of its URL before its first operation. From then
/// on, `postgres_connection` uses no server that has another identity.
template <class Store>
class postgres_pinned_store final : public Store {
public:
  template <class... Arguments>
  explicit postgres_pinned_store(const postgres_options& options,
                                 const Arguments&... more)
    : Store(options, more...), hosts_(options.connection) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    if (!hosts_.pin || hosts_.pin->get() != 0 || is_searching_)
      return Store::execute(ops);
    if (lent_call::leave())
      return std::vector(ops.size(),
                         result_of({ec::unavailable, ec::none, {}}));
    is_searching_ = true;
    auto why = pin_postgres_store(*this, this->connection(), hosts_);
    is_searching_ = false;
    return why.ok() ? Store::execute(ops)
                    : std::vector(ops.size(), result_of(why));
  }

private:
  const connection_options hosts_;
  bool is_searching_ = false;
};

} // namespace leasehold::internal
