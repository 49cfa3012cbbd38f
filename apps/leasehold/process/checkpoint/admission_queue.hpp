// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

namespace leasehold::process {

/// Admits large requests a few at a time, so that no command exhausts the
/// memory of the process or starves the others. Each request has an owner, the
/// checkpoint server that receives it, and the owners take turns. Belongs to
/// one thread.
class admission_queue {
public:
  struct releaser {
    std::uint64_t key;

    void operator()(admission_queue* queue) const noexcept;
  };

  /// A request's place in the queue, whether admitted or waiting. Destroying
  /// the ticket frees the place.
  using ticket = std::unique_ptr<admission_queue, releaser>;

  /// Counts the buffers of one connection toward the memory in use.
  class load {
  public:
    explicit load(admission_queue& queue) noexcept : queue_(queue) {
      // nop
    }

    load(const load&) = delete;
    load& operator=(const load&) = delete;

    ~load() {
      set(0);
    }

    void set(std::size_t bytes);

  private:
    admission_queue& queue_;
    std::size_t bytes_ = 0;
  };

  /// Queues a request. If it has to wait, `on_admitted` is called once, after
  /// `enter` has returned. The owner admitted least recently comes first.
  /// @param limit The request waits while more memory than this is in use.
  ticket enter(const void* owner, std::size_t limit,
               std::function<void()> on_admitted);

  bool is_admitted(const ticket& x) const {
    return x && admitted_.contains(x.get_deleter().key);
  }

  /// Whether memory is exhausted: an owner has to wait although none of its
  /// requests is admitted.
  bool is_full() const;

private:
  struct request {
    const void* owner;
    std::size_t limit;
    std::function<void()> on_admitted;
  };

  bool has_admitted(const void* owner) const;
  bool may_enter(const void* owner, std::size_t limit) const;
  void admit_waiting();

  std::uint64_t last_key_ = 0;
  std::map<std::uint64_t, const void*> admitted_;
  std::map<std::uint64_t, request> waiting_;
  /// For each owner, the value of `last_key_` when it last had a request
  /// admitted. The owner with the lowest value is next. Cleared when no request
  /// waits.
  std::map<const void*, std::uint64_t> last_turns_;
  std::size_t bytes_ = 0;
};

} // namespace leasehold::process
