// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/shard_table.hpp"

#include "leasehold/entities/directory.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

using namespace std::chrono_literals;

constexpr duration report_interval = 2s;

} // namespace

shard_table::shard_table(host_context& host)
  : host_(host), all_(std::max(host.options.shards, 1u)) {
  for (std::uint32_t i = 0; i < all_.size(); ++i)
    all_[i].index = i;
}

shard_table::~shard_table() {
  for (auto& x : all_)
    if (x.session)
      end_session(x, {}, fail(ec::work_threw, "its host actor failed"));
}

hosted_shard& shard_table::of_entity(std::string_view id) {
  return all_[fleet::shard_of(id, static_cast<std::uint32_t>(all_.size()))];
}

hosted_shard* shard_table::of_work(const std::string& work_id) {
  auto index = host_.is_singleton()
                 ? 0
                 : fleet::shard_index_in(work_id, host_.options.type)
                     .value_or(max_shards);
  return index < all_.size() ? &all_[index] : nullptr;
}

hosted_shard* shard_table::of_session(std::uint64_t id) {
  auto pos = sessions_.find(id);
  return pos != sessions_.end() ? pos->second : nullptr;
}

void shard_table::open(hosted_shard& x, shard_offer& offer) {
  x.session = std::make_unique<shard_session>();
  auto& now = *x.session;
  now.job = std::move(offer.job);
  now.worker = std::exchange(offer.worker, nullptr);
  sessions_.emplace(now.worker->id(), &x);
  auto host = host_.self->address();
  directory::add(host_.self->system(), now.job.tok, host);
  if (host_.is_singleton())
    return;
  now.job.hold->attach_functor(
    [host, id = now.worker->id()](const caf::error& why) {
      if (why)
        tell_host(host, shard_stopped{id, why});
    });
  now.counts.number = now.job.tok.number();
  // Store the shard's report at once, since only that tells viewers that the
  // record is a shard.
  report(x, 0s);
}

void shard_table::close(hosted_shard& x) {
  if (!std::exchange(x.session->is_open, false))
    return;
  ++draining_;
  directory::remove(host_.self->system(), x.session->job.tok);
}

void shard_table::end_session(hosted_shard& x,
                              std::optional<work_result> result,
                              caf::error reason) {
  close(x);
  --draining_;
  auto over = std::exchange(x.session, nullptr);
  sessions_.erase(over->worker->id());
  if (result)
    post_as(over->worker, over->job.slot, std::move(*result));
  inbox::close(over->worker, std::move(reason));
}

void shard_table::end_if_drained(hosted_shard& x) {
  if (!x.session || x.session->ends_at == fleet::not_planned)
    return;
  if (!x.entities.empty() && host_.io.now() < x.session->ends_at)
    return host_.io.wake_at(x.session->ends_at);
  work_result result;
  result.reason = x.session->job.control->stop_reason();
  end_session(x, std::move(result));
}

void shard_table::plan_report() {
  if (report_at_ == fleet::not_planned && !host_.is_singleton())
    host_.io.wake_at(report_at_ = host_.io.now() + report_interval);
}

void shard_table::report(hosted_shard& x, duration period) {
  auto& now = *x.session;
  auto& counts = now.counts;
  auto before = counts;
  counts.entities = x.entities.size();
  counts.recent = now.requests - std::exchange(counts.requests, now.requests);
  counts.period = counts.recent == 0 ? 0s : period;
  if (std::exchange(now.is_reported, true) && counts == before)
    return;
  plan_report();
  post(host_.self, checkpoint_request{now.job.tok, encode(counts)})
    .request(host_.options.lease, caf::infinite)
    .then([](const confirmation&) {},
          [this, &x](const caf::error&) {
            if (x.session)
              x.session->is_reported = false;
            plan_report();
          });
}

void shard_table::tick() {
  if (auto now = host_.io.now(); now >= report_at_) {
    auto period
      = now - std::exchange(report_at_, fleet::not_planned) + report_interval;
    for (auto& x : all_)
      if (x.is_open())
        report(x, period);
  }
  if (draining_ > 0)
    for (auto& x : all_)
      end_if_drained(x);
  host_.io.wake_at(report_at_);
}

} // namespace leasehold::internal
