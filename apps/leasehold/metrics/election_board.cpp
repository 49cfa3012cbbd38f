// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/election_board.hpp"

#include "leasehold/protocol/run_end.hpp"

#include <utility>

namespace leasehold::app {

using std::chrono::steady_clock;

election_board::election_board(std::string name) {
  status_.name = std::move(name);
  status_.since = steady_clock::now();
}

election_status election_board::status() const {
  std::lock_guard guard{mtx_};
  return status_;
}

void election_board::read(const event_view& x) {
  std::lock_guard guard{mtx_};
  switch (x.kind) {
    case event_kind::acquire:
      status_.led_elsewhere = x.result.code == ec::lease_held;
      // Also if no event has reported the end of our own term.
      if (status_.led_elsewhere)
        status_.number = 0;
      return;
    case event_kind::release:
      if (internal::is_released(x.result.code))
        end_term(x.tok);
      return;
    case event_kind::lost:
      return end_term(x.tok);
    case event_kind::elected:
      status_.number = x.tok.number();
      status_.since = steady_clock::now();
      status_.prior_exit = x.found.exit;
      status_.prior_holder = x.found.holder_id;
      ++status_.elected;
      return;
    case event_kind::leader_lost:
      ++status_.lost;
      return;
    case event_kind::relinquished:
      status_.over = x.exit == exit_mode::retired;
      ++status_.relinquished;
      return;
    default:
      return;
  }
}

void election_board::end_term(const token& tok) {
  if (status_.number != tok.number())
    return;
  status_.number = 0;
  status_.since = steady_clock::now();
}

} // namespace leasehold::app
