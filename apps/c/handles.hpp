// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/no_fork.hpp"

#include "calls.hpp"
#include "leasehold.h"

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

namespace leasehold::c {

/// The table of the objects behind one type of handle. A handle is a number
/// that is never reused or dereferenced, so a caller can safely pass any value.
/// Handles are odd, so none is the address of an object, and their low four
/// bits are `T::tag`, which tells the types apart.
template <class Handle, class T>
class handles {
public:
  static Handle* add(std::shared_ptr<T> object) {
    internal::no_fork scope;
    std::lock_guard guard{all_->mtx};
    all_->objects.emplace(all_->last += step, std::move(object));
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    return reinterpret_cast<Handle*>(all_->last);
  }

  static std::shared_ptr<T> get(Handle* handle) {
    internal::no_fork scope;
    std::lock_guard guard{all_->mtx};
    return find(handle)->second;
  }

  static std::shared_ptr<T> take(Handle* handle) {
    internal::no_fork scope;
    std::lock_guard guard{all_->mtx};
    return all_->objects.extract(find(handle)).mapped();
  }

  /// Returns the objects that this process has created, without those that it
  /// has inherited through a fork.
  static auto own() {
    internal::no_fork scope;
    std::lock_guard guard{all_->mtx};
    std::vector<std::shared_ptr<T>> result;
    for (auto& [id, object] : all_->objects)
      if (id > all_->inherited)
        result.push_back(object);
    return result;
  }

  /// Removes an object from the table, if it is still there.
  static void remove(const std::shared_ptr<T>& object) {
    internal::no_fork scope;
    std::lock_guard guard{all_->mtx};
    std::erase_if(all_->objects, [&](auto& x) { return x.second == object; });
  }

private:
  static constexpr std::uintptr_t step = 16;
  static constexpr std::uintptr_t origin = 0x1EA5'E000 + T::tag;

  struct table {
    std::mutex mtx;
    std::map<std::uintptr_t, std::shared_ptr<T>> objects;
    std::uintptr_t last = origin;
    /// Handles up to this one were inherited through a fork. Their objects are
    /// never touched, because their threads exist only in the parent.
    std::uintptr_t inherited = origin;
  };

  static auto find(Handle* handle) {
    auto id = reinterpret_cast<std::uintptr_t>(handle);
    auto the = [](const char* why) { return std::string{T::name} + why; };
    if (id <= origin || id > all_->last || id % step != T::tag)
      refuse(the(" is NULL or no such handle; pass the one that you got"));
    if (id <= all_->inherited)
      refuse(the(" belongs to the parent of this forked process; open a new "
                 "client after the fork"),
             ec::closed);
    auto pos = all_->objects.find(id);
    if (pos == all_->objects.end())
      refuse(the(T::if_gone), ec::closed);
    return pos;
  }

  static table* make_table() {
    internal::no_fork::enforce();
    ::pthread_atfork(nullptr, nullptr, [] { all_->inherited = all_->last; });
    return new table;
  }

  /// Never destroyed: other threads may still work while the process exits.
  static inline table* const all_ = make_table();
};

using clients = handles<leasehold_client, client_state>;

} // namespace leasehold::c
