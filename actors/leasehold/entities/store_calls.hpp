// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/fleet/port.hpp"
#include "leasehold/random.hpp"

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

namespace leasehold::internal {

/// Lets a HOST read and write records directly in the store, bypassing the
/// LEASE actor. The operations of all parts of the HOST share batches. The
/// answers are also used to estimate the store's time.
class store_calls {
public:
  using on_outcome = std::function<void(backend::outcome&)>;

  struct settings {
    std::string type;
    std::string holder_id;
    duration ttl{0};
    random_source_ptr random;
  };

  /// `clock_ahead` is kept up to date with how far the store's clock is ahead
  /// of that of `port`.
  store_calls(fleet::port& port, settings given,
              std::atomic<duration>& clock_ahead);

  fleet::port& io;
  const settings how;

  /// An estimate of the store's time, which errs on the early side.
  std::int64_t now_us() const {
    return (io.now() + clock_ahead_.load()).count();
  }

  /// Takes the store's time from a grant, unless it is known already.
  void guess_time(const token& granted);

  /// Operations that are submitted in a row are applied in order, if they fit
  /// into one batch. `then` may be null.
  void submit(backend::operation op, on_outcome then = nullptr);

  /// Submits an acquire. `then` also gets the token, which is empty after a
  /// failure.
  void acquire(const std::string& work_id, duration ttl,
               std::function<void(const token&, backend::outcome&)> then);

  void list(backend::list_query query, fleet::port::on_listing then);

  void after(duration pause, std::function<void()> then);

  /// Sends the submitted operations. Call it after each message that the actor
  /// handles.
  void flush();

  void tick();

  bool is_idle() const {
    return queue_.empty() && batches_ == 0;
  }

  /// When an operation last succeeded.
  fleet::moment succeeded_at() const {
    return succeeded_at_;
  }

private:
  void note_time(std::int64_t store_us, fleet::moment sent);

  std::atomic<duration>& clock_ahead_;
  bool knows_time_ = false;
  std::deque<std::pair<backend::operation, on_outcome>> queue_;
  std::multimap<fleet::moment, std::function<void()>> timers_;
  int batches_ = 0;
  fleet::moment succeeded_at_ = fleet::long_ago;
};

} // namespace leasehold::internal
