// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/node_report.hpp"

#include "leasehold/network/rules.hpp"

#include <algorithm>

namespace leasehold::network {

namespace {

template <class Answer>
bool is_not_allowed(const Answer& x) {
  return x.code == ec::store_failed && x.also == not_allowed;
}

} // namespace

node_report::node_report(const node_options& options)
  : options_(options),
    observer_(options.observer ? options.observer
                               : std::make_shared<node_observer>()) {
  // nop
}

node_report::request node_report::of(const store_request* batch) {
  request result;
  if (batch == nullptr)
    return result;
  result.kinds.reserve(batch->ops.size());
  for (auto& op : batch->ops)
    if (result.kinds.emplace_back(op.kind) == backend::op_kind::fence)
      result.fences.push_back(op);
  return result;
}

void node_report::note_answer(const std::string& peer, const request& asked,
                              const caf::message& reply) {
  auto took
    = std::chrono::duration_cast<duration>(limit_clock::now() - asked.began);
  auto note = [&](const char* operation, const auto& got) {
    observer_->on_request(operation, took);
    observer_->on_operations(operation, got.code, 1);
    if (is_not_allowed(got))
      note_refusal(peer, node_refusal::not_allowed, got.detail);
  };
  if (reply.match_elements<backend::listing>()) {
    note("list", reply.get_as<backend::listing>(0));
  } else if (reply.match_elements<internal::changes>()) {
    note("list", reply.get_as<internal::changes>(0).recent);
  } else if (reply.match_elements<internal::store_report>()) {
    note("list", reply.get_as<internal::store_report>(0));
  } else if (reply.match_elements<backend::sweep_result>()) {
    note("sweep", reply.get_as<backend::sweep_result>(0));
  } else if (!reply.match_elements<store_reply>()) {
    note_refusal(peer, node_refusal::connection,
                 reply.get_as<backend::outcome>(0).detail);
  } else if (!asked.kinds.empty()) {
    observer_->on_request(to_string(asked.kinds.front()), took);
    note_outcomes(peer, asked, reply.get_as<store_reply>(0).outcomes);
  }
}

void node_report::note_outcomes(const std::string& peer, const request& asked,
                                const std::vector<backend::outcome>& all) {
  auto& kinds = asked.kinds;
  auto fence = asked.fences.begin();
  for (std::size_t i = 0, first = 0; i < all.size(); ++i) {
    if (kinds.at(i) == backend::op_kind::fence)
      if (auto& op = *fence++; all[i].ok() && options_.on_break)
        note_fence(peer, op);
    if (i + 1 < all.size() && kinds.at(i + 1) == kinds[i]
        && all[i + 1].code == all[i].code)
      continue;
    observer_->on_operations(to_string(kinds[i]), all[i].code, i + 1 - first);
    first = i + 1;
  }
  if (auto pos = std::ranges::find_if(all, is_not_allowed<backend::outcome>);
      pos != all.end())
    note_refusal(peer, node_refusal::not_allowed, pos->detail);
}

void node_report::note_fence(const std::string& peer,
                             const backend::operation& op) {
  constexpr std::size_t most = 1024;
  // `leasehold break` revokes a lease with a fence, and may send a second fence
  // without a `note` (the user and the reason) to shorten its wait. Do not
  // report the same revocation twice.
  if (broken_.erase(op.work_id) > 0 && op.note.empty())
    return;
  if (broken_.size() == most)
    broken_.clear();
  if (!op.note.empty())
    broken_.insert(op.work_id);
  options_.on_break(
    peer, internal::token_access::make(op.work_id, op.holder_id, op.number, 0),
    internal::decode_note(op.note));
}

void node_report::note_refusal(const std::string& peer, node_refusal kind,
                               const std::string& why) {
  observer_->on_refusal(kind);
  log(peer, why);
}

void node_report::note_connections(std::size_t count) {
  observer_->on_connections(count, options_.max_connections);
}

void node_report::log(const std::string& peer, const std::string& why) {
  if (!options_.on_refused || limit_clock::now() < next_log_)
    return;
  next_log_ = limit_clock::now() + std::chrono::seconds{1};
  options_.on_refused(peer, why);
}

} // namespace leasehold::network
