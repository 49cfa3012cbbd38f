// SPDX-License-Identifier: Apache-2.0
#include "leasehold/outbox/record_calls.hpp"

#include "leasehold/outbox/outage_wait.hpp"

namespace leasehold::internal {

record_calls::record_calls(lease_impl::base* self, outbox& out,
                           const lease_options& lease_settings)
  : options(lease_settings), self_(self), outbox_(out),
    io_(self, out.store(), lease_settings.store_timeout.value()) {
  // nop
}

void record_calls::list(const backend::list_query& query,
                        const patience& repeats,
                        const std::function<void(backend::listing&)>& then) {
  io_.list(query, [=, this](backend::listing& got) {
    tell_from_timeout(got);
    if (is_outage(got.code) && repeats(fail(got.code, got.detail, got.also)))
      after_pause([=, this] { list(query, repeats, then); });
    else
      then(got);
  });
}

void record_calls::execute(
  const std::vector<backend::operation>& ops, const patience& repeats,
  const std::function<void(outcomes&, window_time)>& then) {
  auto conclude = [=, this, sent = options.clock->now()](outcomes& all) {
    auto bad = std::ranges::find_if(all, is_outage, &backend::outcome::code);
    if (bad != all.end() && repeats(to_error(*bad)))
      after_pause([=, this] { execute(ops, repeats, then); });
    else
      then(all, sent);
  };
  auto all = std::make_shared<outcomes>(ops.size());
  auto open = std::make_shared<std::size_t>(ops.size());
  for (std::size_t i = 0; i < ops.size(); ++i)
    outbox_.submit(ops[i], [=, this](backend::outcome& got, const send_time&) {
      tell_from_timeout(got);
      (*all)[i] = std::move(got);
      if (--*open == 0 && !is_closed_)
        conclude(*all);
    });
}

void record_calls::drop(const token& tok) {
  outbox_.submit(backend::operation::forget(tok), [](auto&, auto&) {});
}

void record_calls::after_pause(std::function<void()> retry) {
  using namespace std::chrono_literals;
  // The pauses differ, because on etcd readers also fail by racing each other.
  auto pause = 100ms + 300ms * options.random->fraction();
  retries_.emplace(++last_retry_, std::move(retry));
  alarms_.set(last_retry_,
              self_->clock().now() + std::chrono::ceil<duration>(pause));
  alarms_.arm(self_, lease_impl{self_});
}

void record_calls::on_wake() {
  io_.on_wake();
  while (auto id = alarms_.pop_due(self_->clock().now()))
    retries_.extract(*id).mapped()();
  alarms_.arm(self_, lease_impl{self_});
}

void record_calls::close() {
  is_closed_ = true;
  io_.close();
  alarms_.clear();
  retries_.clear();
}

} // namespace leasehold::internal
