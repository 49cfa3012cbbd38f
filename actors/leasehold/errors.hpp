// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/store.hpp"
#include "leasehold/caf.hpp"
#include "leasehold/error.hpp"
#include "leasehold/failure.hpp"

#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

LEASEHOLD_ERROR_CODE(leasehold::ec, "leasehold")

namespace leasehold {

/// An error for replies and exit reasons. `detail` is for people: it names the
/// thing, the value and the next step, and holds neither state nor secrets.
/// `also` is a second code that callers may match, for example lease_expired
/// beside lease_window_exhausted.
caf::error fail(ec code, std::string detail = {}, ec also = ec::none);

/// How long until the work is due, if an acquire_request failed with not_due.
/// Absent if its `due.at_us` is done or missed.
std::optional<duration> due_in(const caf::error& err);

namespace internal {

/// The failure that `err` reports, with a text even if `err` has no detail. Its
/// code is `none` if `err` is no error.
failure to_failure(const caf::error& err);

/// The error for a reply or an exit reason.
caf::error to_error(const failure& why);

/// The error of a failed store outcome. It also has the due time or the
/// retirement that the outcome names.
caf::error to_error(const backend::outcome& x);

/// The exit reason that asks a worker to stop for a wish. It equals
/// user_shutdown, and its second code is `why`: handover or paused.
caf::error stop_for(ec why, std::string detail);

/// The token that has retired `work_id`, if an acquire_request failed for that
/// reason.
std::optional<token> retired_with(const caf::error& err, std::string work_id);

} // namespace internal

/// Whether `err` carries `code`, as its first or its second code, or a code of
/// the family that `code` names. CAF's reports of a missing answer match
/// unknown_outcome; an application's own errors match nothing.
bool matches(const caf::error& err, ec code);

/// The first code of `err`: `none` for no error, `unknown_outcome` for CAF's
/// own errors (a timeout, an actor that is gone), since the request may have
/// been carried out.
ec code_of(const caf::error& err);

/// The second code of `err`, or `none`.
ec also_of(const caf::error& err);

/// The detail of `err`; empty if it has none.
std::string detail_of(const caf::error& err);

/// "lease_held: shard-7 is held by node-b for another 18s". Never CAF's own
/// rendering, which differs between its versions.
std::string render(const caf::error& err);

/// Renders the parts of an error. Unlike creating a caf::error, this is safe
/// before our types are registered.
std::string render(ec code, ec also, const std::string& detail);

/// The result of a spawn function: an actor or an error. Dereferencing an error
/// throws std::runtime_error with its message.
template <class T>
class [[nodiscard]] spawned : public caf::expected<T> {
public:
  spawned(T actor) : caf::expected<T>(std::move(actor)) {
    // nop
  }

  spawned(caf::error why) : caf::expected<T>(std::move(why)) {
    // nop
  }

  T& operator*() {
    check();
    return caf::expected<T>::operator*();
  }

  const T& operator*() const {
    check();
    return caf::expected<T>::operator*();
  }

  T* operator->() {
    return &**this;
  }

  const T* operator->() const {
    return &**this;
  }

private:
  void check() const {
    if (!*this)
      throw std::runtime_error{render(this->error())};
  }
};

} // namespace leasehold
