// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/complaints.hpp"

#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

constexpr duration complaint_ttl = std::chrono::minutes{2};
constexpr duration complaint_interval = std::chrono::seconds{30};

} // namespace

shard_complaints::shard_complaints(fleet::port& io,
                                   const entity_options& options,
                                   std::string holder_id)
  : io_(io), type_(options.type), holder_id_(std::move(holder_id)),
    observer_(options.observer) {
  // nop
}

void shard_complaints::raise(std::uint32_t shard,
                             const fleet::shard_complaint& what) {
  using backend::operation;
  auto& x = all_[shard];
  if (io_.now() < x.repeat_at)
    return;
  x.repeat_at = io_.now() + complaint_interval;
  // The record of such a singleton would look like that of another type.
  auto has_record = type_.find_first_of(":#") == type_.npos;
  // `reach` takes no observer, so its user could not turn the log off.
  if (what.work_id != type_ || !has_record)
    observer_->on_entity_failed(what.work_id, ec::not_delivered, what.problem);
  if (!has_record)
    return;
  auto work_id = fleet::complaint_prefix(type_) + std::to_string(shard);
  std::vector<operation> ops;
  if (!x.tok.empty())
    ops.push_back(operation::forget(std::exchange(x.tok, {})));
  // It is refused while another process complains, which is enough.
  ops.push_back(operation::acquire(work_id, holder_id_, complaint_ttl));
  io_.execute(
    std::move(ops), [this, shard, work_id, state = encode(what)](auto& got) {
      if (!got.back().ok())
        return;
      auto tok = token_access::make(work_id, holder_id_, got.back().number, 0);
      auto is_withdrawn = !all_.contains(shard);
      all_[shard].tok = tok;
      if (is_withdrawn)
        withdraw(shard);
      else
        io_.execute({operation::checkpoint(tok, complaint_ttl, state)},
                    [](auto&) {});
    });
}

void shard_complaints::withdraw(std::uint32_t shard) {
  if (auto node = all_.extract(shard); node && !node.mapped().tok.empty())
    io_.execute({backend::operation::forget(node.mapped().tok)}, [](auto&) {});
}

} // namespace leasehold::internal
