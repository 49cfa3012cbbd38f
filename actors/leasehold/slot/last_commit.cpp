// SPDX-License-Identifier: Apache-2.0
//
// How a SLOT finds out whether the work has committed its last `checkpoint_in`.
// A success must not be recorded for work that was rolled back.
#include "leasehold/slot/slot.hpp"
#include "leasehold/state_trail.hpp"

namespace leasehold::internal {

void slot::check_last_commit() {
  auto& x = *run_;
  const auto& trail = token_access::trail_of(x.held.tok);
  if (!trail.ends_with_offer() || !did_not_fail(x.facts.work))
    return end_attempt();
  x.commit_read = make_repeats();
  auto is_awaited = [this, read = x.commit_read] {
    return run_ && run_->commit_read == read;
  };
  post(this, read_request{x.held.tok, x.commit_read})
    .request(options_->lease, caf::infinite)
    .then(
      [this, is_awaited, &trail](const prior& stored) {
        if (is_awaited())
          on_last_commit(
            trail.lacks_last_offer(run_->held.found.state, stored.state)
              ? ec::work_failed
              : ec::none);
      },
      [this, is_awaited](const caf::error& why) {
        if (is_awaited())
          on_last_commit(code_of(why));
      });
  limit_commit_wait();
}

void slot::on_last_commit(ec got) {
  alarms_.clear(slot_alarm::commit);
  run_->commit_read->is_given_up = true;
  run_->commit_read = nullptr;
  run_->facts.uncommitted = got;
  end_attempt();
}

void slot::limit_commit_wait() {
  if (state_.stop && run_ && run_->commit_read)
    set_alarm(slot_alarm::commit, answer_limit());
}

} // namespace leasehold::internal
