// SPDX-License-Identifier: Apache-2.0
//
// How a client asks a node about the condition of its store.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/network/client.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/support/event_loop.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <vector>

namespace leasehold::network {

/// Sets the functions with which the `store_source` of a `leasehold://` URL
/// asks its node about the store's identity, schema, settings and used space,
/// and whether it is sealed (grants no leases). `parts.check_schema` must be
/// set.
void ask_node_about_store(internal::source_parts& parts,
                          const std::shared_ptr<node_list>& nodes);

/// Answers the questions of `ask_node_about_store` at the node, one at a time
/// and on a thread of its own. Only the node's thread calls this class.
class store_reporter {
public:
  using on_answer = std::function<void(store_report)>;

  /// `source` is the store to report on; if it is null, each report is
  /// empty. The mailbox `thread` must be closed before the reporter is
  /// destroyed.
  store_reporter(std::shared_ptr<const backend::store_source> source,
                 std::shared_ptr<internal::mailbox> thread);

  void ask(internal::store_question asked, on_answer then);

private:
  /// Clients that ask the same question before work on it has begun share one
  /// answer.
  struct question {
    internal::store_question asked;
    std::vector<on_answer> askers;
  };

  void answer_first();

  std::shared_ptr<const backend::store_source> source_;
  std::shared_ptr<internal::mailbox> thread_;
  /// The open questions. The first one is being answered.
  std::deque<question> questions_;
};

} // namespace leasehold::network
