// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/dialer.hpp"

#include "leasehold/random.hpp"
#include "leasehold/support/no_fork.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <system_error>
#include <utility>

namespace leasehold::network {

namespace {

std::string address_text(internal::socket_address x) {
  return to_string({x.host(), x.port()});
}

/// Remembers which addresses have worked or failed in this process.
/// Thread-safe.
class address_ranks {
public:
  static address_ranks& instance() {
    // Never destroyed, because threads may use it after the end of main.
    static auto& result = *new address_ranks;
    return result;
  }

  void note(const std::string& address, bool works) {
    internal::no_fork scope;
    constexpr std::size_t most = 4096;
    std::lock_guard lock{mtx_};
    if (ranks_.size() >= most)
      ranks_.clear();
    ranks_[address] = works ? -1 : ++failures_;
  }

  bool has_failed(const std::string& address) {
    internal::no_fork scope;
    std::lock_guard lock{mtx_};
    return rank_of(address) > 0;
  }

  void sort(std::vector<internal::socket_address>& all) {
    internal::no_fork scope;
    std::lock_guard lock{mtx_};
    std::ranges::stable_sort(
      all, {}, [this](auto& x) { return rank_of(address_text(x)); });
  }

private:
  std::int64_t rank_of(const std::string& address) const {
    auto pos = ranks_.find(address);
    return pos == ranks_.end() ? 0 : pos->second;
  }

  std::mutex mtx_;
  std::map<std::string, std::int64_t> ranks_;
  std::int64_t failures_ = 0;
};

} // namespace

dialer::dialer(endpoint name, bool is_random)
  : name_(std::move(name)), is_random_(is_random) {
  // nop
}

descriptor dialer::dial(deadline& end, int stop) {
  if (!has_more()) {
    addresses_ = resolve(name_, end);
    if (is_random_)
      std::rotate(addresses_.begin(),
                  addresses_.begin()
                    + static_cast<std::ptrdiff_t>(
                      internal::system_random()->next() % addresses_.size()),
                  addresses_.end());
    else
      address_ranks::instance().sort(addresses_);
    tried_ = 0;
  }
  for (;;) {
    auto now = limit_clock::now();
    auto part
      = now + (end - now) / static_cast<int>(addresses_.size() - tried_);
    auto& next = addresses_[tried_++];
    current_address_ = address_text(next);
    try {
      auto fd = open_connection(next, part, stop);
      end = part;
      return fd;
    } catch (const std::system_error&) {
      note_failure();
      if (!has_more())
        throw;
    }
  }
}

void dialer::rewind() {
  if (tried_ > 1)
    std::swap(addresses_.front(), addresses_[std::exchange(tried_, 1) - 1]);
}

void dialer::note_success() const {
  address_ranks::instance().note(current_address_, true);
}

void dialer::note_failure() const {
  address_ranks::instance().note(current_address_, false);
}

bool dialer::has_failed() const {
  return address_ranks::instance().has_failed(current_address_);
}

std::string dialer::describe() const {
  return to_string(name_) + (has_several() ? " at " + current_address_ : "");
}

} // namespace leasehold::network
