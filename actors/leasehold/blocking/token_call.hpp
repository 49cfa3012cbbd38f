// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/blocking/host.hpp"
#include "leasehold/blocking/open_job.hpp"

namespace leasehold::blocking {

/// The failure of a job whose lease has ended for the reason `code`, or whose
/// client is closed. No failure otherwise.
inline failure end_of_lease(const host& owner, const token& tok, ec code) {
  if (code == ec::none && !owner.closed())
    return {};
  return {owner.closed() ? ec::lease_expired : code, ec::none,
          leasehold::internal::printable(tok.work_id()) + " with token "
            + std::to_string(tok.number()) + ": "
            + (owner.closed()
                 ? "its client was closed, so nothing renews it; stop working"
                 : std::string{explain(code)})};
}

inline failure not_granted_yet() {
  return {ec::invalid_argument, ec::none,
          "the job has no lease; wait for its grant first"};
}

/// A read, renewal or checkpoint of a job.
class token_call : public open_call {
public:
  template <class Request>
  token_call(const open_job& job, host& owner, Request request) : job_(job) {
    job.check().value();
    request.tok = job.token();
    request.repeats = repeats_;
    answer_ = owner.send(std::move(request), answered_);
  }

  ~token_call() override {
    repeats_->is_given_up = true;
  }

  std::optional<answer> wait_for(duration limit) override {
    if (answer_.wait_for(limit) != std::future_status::ready)
      return std::nullopt;
    const auto& got = answer_.get();
    if (got.ok())
      return got;
    // The loss of the lease explains more than the error of a request.
    auto held = job_.check();
    return answer{held.ok() ? got.why() : held.why()};
  }

  std::stop_token answered() const override {
    return answered_.get_token();
  }

  void give_up() override {
    repeats_->is_given_up = true;
  }

private:
  const open_job& job_;
  leasehold::internal::repeats_ptr repeats_
    = leasehold::internal::make_repeats();
  std::stop_source answered_;
  host::later answer_;
};

} // namespace leasehold::blocking
