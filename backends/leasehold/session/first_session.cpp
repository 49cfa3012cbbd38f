// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/first_session.hpp"

#include "leasehold/session/login_watch.hpp"
#include "leasehold/support/immovable.hpp"
#include "leasehold/support/no_fork.hpp"

#include <unistd.h>

#include <mutex>
#include <tuple>

namespace leasehold::internal {

namespace {

/// Holds one session between two uses. Thread-safe.
class session_shelf : immovable {
public:
  ~session_shelf() {
    exchange(nullptr);
  }

  backend::store_ptr exchange(backend::store_ptr session) {
    const no_fork scope;
    const std::lock_guard guard{mtx_};
    // A forked child must neither use its parent's connection, nor close it.
    if (owner_ != ::getpid())
      std::ignore = kept_.release();
    owner_ = ::getpid();
    return std::exchange(kept_, std::move(session));
  }

private:
  std::mutex mtx_;
  backend::store_ptr kept_;
  pid_t owner_ = 0;
};

} // namespace

source_parts checked_by(session_check check, source_parts parts) {
  auto run = [check = std::move(check), open = parts.open,
              slow = std::make_shared<session_shelf>()](
               bool is_brief, const session_taker& take) {
    auto session = slow->exchange(nullptr);
    if (!session)
      session = open();
    auto result = check(*session, is_brief);
    if (result.detail.contains(login_too_late))
      slow->exchange(std::move(session));
    else if (take && (result.ok() || result.heals))
      take(std::move(session));
    return result;
  };
  parts.check_schema = std::bind_front(run, false, session_taker{});
  parts.check_briefly = std::bind_front(run, true);
  if (!parts.apply_schema)
    parts.apply_schema = parts.check_schema;
  return parts;
}

session_check check_by_listing(list_query query) {
  return [query = std::move(query)](backend::store& session, bool) {
    auto found = session.list(query);
    return result_of<backend::failure>(found);
  };
}

backend::store_source passing_login_on(const backend::store_source& source) {
  if (source.single_writer() || source.parts().pass_on)
    return source;
  auto parts = source.parts();
  auto shelf = std::make_shared<session_shelf>();
  parts.pass_on
    = [shelf](auto session) { shelf->exchange(std::move(session)); };
  parts.open = [shelf, open = parts.open] {
    auto kept = shelf->exchange(nullptr);
    return kept ? std::move(kept) : open();
  };
  return {std::move(parts), source.kind(), {}};
}

} // namespace leasehold::internal
