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

void election_board::on_acquire(std::string_view, const token&, const prior&,
                                const result_info& info) {
  std::lock_guard guard{mtx_};
  status_.led_elsewhere = info.code == ec::lease_held;
  // Also if nobody has told us how our own term ended.
  if (status_.led_elsewhere)
    status_.number = 0;
}

void election_board::on_release(const token& tok, exit_mode,
                                const result_info& info) {
  if (internal::is_released(info.code))
    end_term(tok);
}

void election_board::on_lost(const token& tok, const loss_report&) {
  end_term(tok);
}

void election_board::on_elected(const token& tok, const prior& found) {
  std::lock_guard guard{mtx_};
  status_.number = tok.number();
  status_.since = steady_clock::now();
  status_.prior_exit = found.exit;
  status_.prior_holder = found.holder_id;
  ++status_.elected;
}

void election_board::on_lost(const token&, ec, std::string_view) {
  std::lock_guard guard{mtx_};
  ++status_.lost;
}

void election_board::on_relinquished(const token&, exit_mode mode) {
  std::lock_guard guard{mtx_};
  status_.over = mode == exit_mode::retired;
  ++status_.relinquished;
}

void election_board::end_term(const token& tok) {
  std::lock_guard guard{mtx_};
  if (status_.number != tok.number())
    return;
  status_.number = 0;
  status_.since = steady_clock::now();
}

} // namespace leasehold::app
