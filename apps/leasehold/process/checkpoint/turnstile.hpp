// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace leasehold::process {

/// Lets in by turns who hands in much at once, so that nobody fills the memory
/// of the process or keeps the others waiting. Belongs to one thread.
class turnstile {
public:
  /// One place, inside or in the queue; it is free again with the object.
  class pass {
  public:
    pass() noexcept = default;
    pass(pass&& other) noexcept;
    pass& operator=(pass&& other) noexcept;
    ~pass();

    explicit operator bool() const noexcept {
      return gate_ != nullptr;
    }

    bool is_inside() const;

    void reset() noexcept;

  private:
    friend class turnstile;
    turnstile* gate_ = nullptr;
    std::uint64_t key_ = 0;
  };

  /// What all who have passed keep in memory, until it is gone.
  class load {
  public:
    explicit load(turnstile& gate) noexcept : gate_(gate) {
      // nop
    }

    load(const load&) = delete;
    load& operator=(const load&) = delete;

    ~load() {
      set(0);
    }

    void set(std::size_t bytes);

  private:
    turnstile& gate_;
    std::size_t bytes_ = 0;
  };

  /// Takes a place. `on_turn` is called, once and not before this returns, if
  /// one has to wait for it. Of several owners the one whose last turn is the
  /// longest ago comes first.
  /// @param limit Nobody is let in while the load is larger.
  pass enter(const void* owner, std::size_t limit,
             std::function<void()> on_turn);

  /// Whether somebody waits who has no place at all, as there is no memory.
  bool is_full() const;

private:
  struct visitor {
    const void* owner;
    std::size_t limit;
    std::function<void()> on_turn;
  };

  bool has_inside(const void* owner) const;
  bool may_enter(const void* owner, std::size_t limit) const;
  void let_in();
  void leave(std::uint64_t key) noexcept;

  std::uint64_t last_key_ = 0;
  std::map<std::uint64_t, const void*> inside_;
  std::map<std::uint64_t, visitor> waiting_;
  /// When an owner had its last turn, while it has anything here.
  std::map<const void*, std::uint64_t> last_turns_;
  std::size_t bytes_ = 0;
};

} // namespace leasehold::process
