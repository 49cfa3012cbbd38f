// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/greeting.hpp"

#include "leasehold/support/threads.hpp"

#include <future>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::network {

namespace {

store_report ask_identity(client& to, std::uint64_t expected, deadline end) {
  auto got = to.round_trip(
    report_request{internal::store_question::identity, expected}, end);
  auto* report = content_as<store_report>(got);
  if (report == nullptr)
    throw std::runtime_error{"it sent a reply of the wrong type"};
  return std::move(*report);
}

/// Greets each address of an endpoint. Returns the first node that answers with
/// another `identity`; empty if there is none.
std::string find_other_store(const std::shared_ptr<node_list>& nodes,
                             std::size_t endpoint, std::uint64_t identity,
                             deadline end) {
  client visitor{nodes};
  do {
    try {
      auto share = visitor.connect(endpoint, end);
      auto got = ask_identity(visitor, identity, share);
      if (got.code == ec::none && got.identity != identity)
        return visitor.addresses().describe();
    } catch (const std::runtime_error&) {
      // A node that does not answer now is greeted before it is used.
    }
  } while (visitor.addresses().has_more() && limit_clock::now() < end);
  return {};
}

/// As `find_other_store`, for several endpoints at the same time.
std::string find_other_store(const std::shared_ptr<node_list>& nodes,
                             std::span<const std::size_t> endpoints,
                             std::uint64_t identity, deadline end) {
  std::vector<std::future<std::string>> answers;
  for (auto endpoint : endpoints) {
    const internal::blocked_signals scope;
    answers.push_back(std::async(std::launch::async, [=] {
      return find_other_store(nodes, endpoint, identity, end);
    }));
  }
  for (auto& answer : answers)
    if (auto node = answer.get(); !node.empty())
      return node;
  return {};
}

} // namespace

internal::fallible<std::uint64_t> greet(client& to, const node_list& nodes,
                                        deadline end) {
  auto got = ask_identity(to, nodes.store.get(), end);
  if (got.code != ec::none)
    return std::unexpected{internal::to_failure(got)};
  return got.identity;
}

internal::fallible<> compare_nodes(client& to, std::uint64_t identity,
                                   const std::shared_ptr<node_list>& nodes,
                                   std::span<const std::size_t> others,
                                   deadline end) {
  if (nodes->store.get() != 0)
    return {};
  auto now = limit_clock::now();
  auto other = find_other_store(nodes, others, identity, now + (end - now) / 2);
  if (other.empty())
    return {};
  return internal::fail_with(
    ec::store_failed,
    "the nodes " + to.addresses().describe() + " and " + other
      + " serve different stores, so a lease could have two holders; give them "
        "the same database and table, or take one out of the URL",
    ec::config_invalid);
}

internal::fallible<> pin_store(client& to, std::uint64_t identity,
                               node_list& nodes) {
  if (!nodes.store.settle_on(identity))
    return internal::fail_with(
      ec::store_failed,
      "it serves another store than the one that this process uses; give all "
      "nodes the same database and table, or restart this process if the store "
      "was replaced",
      ec::config_invalid);
  // A store that takes no identity grants no leases. It is asked again with the
  // next call, since it may be unsealed by then.
  if (identity != 0)
    to.note_greeting();
  return {};
}

} // namespace leasehold::network
