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

task<backend::listing> record_calls::list(backend::list_query query,
                                          patience how) {
  outage<window_time> so_far;
  for (;;) {
    auto sent = options.clock->now();
    auto got = co_await list_once(query);
    if (!so_far.calls_for_repeat(to_failure(got), how, sent,
                                 options.clock->now()))
      co_return got;
    co_await pause();
  }
}

task<record_calls::answer>
record_calls::execute(std::vector<backend::operation> ops, patience how) {
  outage<window_time> so_far;
  for (auto is_repeat = false;; is_repeat = true) {
    auto sent = options.clock->now();
    auto got = co_await execute_once(ops);
    auto bad = std::ranges::find_if(got, is_outage, &backend::outcome::code);
    if (bad == got.end()
        || !so_far.calls_for_repeat(to_failure(*bad), how, sent,
                                    options.clock->now()))
      co_return {std::move(got), sent, is_repeat};
    co_await pause();
  }
}

task<record_calls::answer> record_calls::execute(backend::operation op,
                                                 patience how) {
  return execute(std::vector{std::move(op)}, how);
}

void record_calls::drop(const token& tok) {
  outbox_.submit(backend::operation::forget(tok), [](auto&, auto&) {});
}

awaited<backend::listing>
record_calls::list_once(const backend::list_query& query) {
  awaited<backend::listing> result;
  io_.list(query, [then = result.callback()](backend::listing& got) {
    tell_from_timeout(got);
    then(std::move(got));
  });
  return result;
}

awaited<std::vector<backend::outcome>>
record_calls::execute_once(const std::vector<backend::operation>& ops) {
  awaited<std::vector<backend::outcome>> result;
  auto all = std::make_shared<std::vector<backend::outcome>>(ops.size());
  auto open = std::make_shared<std::size_t>(ops.size());
  auto then = result.callback();
  for (std::size_t i = 0; i < ops.size(); ++i)
    outbox_.submit(ops[i], [=](backend::outcome& got, const send_time&) {
      tell_from_timeout(got);
      (*all)[i] = std::move(got);
      if (--*open == 0)
        then(std::move(*all));
    });
  return result;
}

awaited<> record_calls::pause() {
  using namespace std::chrono_literals;
  // The pauses differ, because on etcd readers also fail by racing each other.
  auto length = 100ms + 300ms * options.random->fraction();
  awaited<> result;
  paused_.emplace(++last_pause_, result.callback());
  alarms_.set(last_pause_,
              self_->clock().now() + std::chrono::ceil<duration>(length));
  alarms_.arm(self_, lease_impl{self_});
  return result;
}

void record_calls::on_wake() {
  io_.on_wake();
  while (auto id = alarms_.pop_due(self_->clock().now()))
    paused_.extract(*id).mapped()();
  alarms_.arm(self_, lease_impl{self_});
}

void record_calls::close() {
  is_closed_ = true;
  tasks_.close();
  io_.close();
  alarms_.clear();
  paused_.clear();
}

} // namespace leasehold::internal
