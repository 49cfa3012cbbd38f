// SPDX-License-Identifier: Apache-2.0
//
// How the calls of the blocking API end.
#pragma once

#include "leasehold/error.hpp"
#include "leasehold/failure.hpp"

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace leasehold::blocking {

/// Formats a failure, as in "lease_held: shard-7 is held by node-b for another
/// 18s".
std::string render(const failure& x);

/// Thrown by the constructors of `client`, and by `result::value` of a call
/// that failed; nothing else here throws, but for std::bad_alloc and
/// std::system_error where the machine has no memory or no threads left.
class error : public std::runtime_error {
public:
  explicit error(failure why);

  const failure& why() const noexcept {
    return *why_;
  }

private:
  // Shared, so that copies do not throw.
  std::shared_ptr<const failure> why_;
};

/// The result of a call: a value, or a failure. It deliberately does not
/// convert to bool. A caf::error is true on failure, so `if (x)` would reverse
/// its meaning in code that is ported from the actor interface.
template <class T>
class [[nodiscard]] result {
public:
  result(T value) : value_(std::move(value)) {
    // nop
  }

  result(failure why) : why_(std::move(why)) {
    // nop
  }

  bool ok() const noexcept {
    return value_.has_value();
  }

  /// Whether it failed with this code; see failure.
  bool matches(ec code) const noexcept {
    return !ok() && why_.matches(code);
  }

  /// Why the call failed. The code is `none` if it did not fail.
  const failure& why() const noexcept {
    return why_;
  }

  /// Throws `error` if the call failed.
  T& value() & {
    check();
    return *value_;
  }

  const T& value() const& {
    check();
    return *value_;
  }

  T&& value() && {
    check();
    return std::move(*value_);
  }

  /// @pre ok()
  T& operator*() noexcept {
    return *value_;
  }

  const T& operator*() const noexcept {
    return *value_;
  }

  T* operator->() noexcept {
    return &*value_;
  }

  const T* operator->() const noexcept {
    return &*value_;
  }

private:
  void check() const {
    if (!ok())
      throw blocking::error{why_};
  }

  std::optional<T> value_;
  failure why_;
};

template <>
class [[nodiscard]] result<void> {
public:
  result() = default;

  result(failure why) : why_(std::move(why)) {
    // nop
  }

  bool ok() const noexcept {
    return why_.code == ec::none;
  }

  bool matches(ec code) const noexcept {
    return !ok() && why_.matches(code);
  }

  const failure& why() const noexcept {
    return why_;
  }

  /// Throws `error` if the call failed.
  void value() const {
    if (!ok())
      throw blocking::error{why_};
  }

private:
  failure why_;
};

/// Aliases that do not collide with CAF's names after `using namespace caf`.
using call_error = error;

template <class T>
using call_result = result<T>;

} // namespace leasehold::blocking
