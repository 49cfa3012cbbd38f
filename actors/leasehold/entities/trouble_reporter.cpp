// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities/trouble_reporter.hpp"

#include "leasehold/entities/delivery.hpp"

#include <utility>
#include <vector>

namespace leasehold::internal {

namespace {

constexpr duration trouble_report_ttl = std::chrono::minutes{2};
constexpr duration trouble_report_interval = std::chrono::seconds{30};

} // namespace

trouble_reporter::trouble_reporter(fleet::port& io,
                                   const entity_options& options,
                                   std::string holder_id)
  : io_(io), type_(options.type), holder_id_(std::move(holder_id)),
    observer_(options.observer) {
  // nop
}

void trouble_reporter::report(std::uint32_t shard,
                              const fleet::trouble_report& what) {
  using backend::operation;
  auto& x = all_[shard];
  if (io_.now() < x.repeat_at)
    return;
  x.repeat_at = io_.now() + trouble_report_interval;
  // No trouble record is stored for a singleton with ":" or "#" in its work ID,
  // because the record's name would seem to belong to another type.
  auto has_record = type_.find_first_of(":#") == type_.npos;
  // A singleton's trouble is logged only if it cannot be stored in a record.
  // The log is avoided because `reach` takes no observer, so the user could not
  // turn it off.
  if (what.work_id != type_ || !has_record)
    report_failure(*observer_, what.work_id, ec::not_delivered, what.problem);
  if (!has_record)
    return;
  auto work_id = fleet::trouble_report_prefix(type_) + std::to_string(shard);
  std::vector<operation> ops;
  if (!x.tok.empty())
    ops.push_back(operation::forget(std::exchange(x.tok, {})));
  // The acquire fails while another process has a report on this shard. One
  // report is enough.
  ops.push_back(operation::acquire(work_id, holder_id_, trouble_report_ttl));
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
        io_.execute({operation::checkpoint(tok, trouble_report_ttl, state)},
                    [](auto&) {});
    });
}

void trouble_reporter::withdraw(std::uint32_t shard) {
  if (auto node = all_.extract(shard); node && !node.mapped().tok.empty())
    io_.execute({backend::operation::forget(node.mapped().tok)}, [](auto&) {});
}

} // namespace leasehold::internal
