// SPDX-License-Identifier: Apache-2.0
//
// What a node tells its clients about its store itself. A question travels as
// the list of a work ID that no record has, so an older node answers that it
// has found nothing. The answer comes back in the detail of the listing.
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/support/event_loop.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::network {

/// Makes the parts of a `leasehold://` source ask the node. `parts.open` and
/// `parts.check_briefly` must be set.
void ask_node_about_store(internal::source_parts& parts);

/// Answers those questions, one at a time and on a thread of its own. Used by
/// the node's thread.
class store_reporter {
public:
  using on_answer = std::function<void(backend::listing)>;

  /// Without a `source`, it answers nothing. `thread` must be closed before the
  /// reporter is destroyed.
  store_reporter(std::shared_ptr<const backend::store_source> source,
                 std::shared_ptr<internal::mailbox> thread);

  bool answers(const backend::list_query& query) const;

  void ask(const backend::list_query& query, on_answer then);

private:
  /// Those who ask the same before the answer is begun share it.
  struct question {
    std::string work_id;
    std::vector<on_answer> askers;
  };

  void answer_first();

  std::shared_ptr<const backend::store_source> source_;
  std::shared_ptr<internal::mailbox> thread_;
  /// The first is being answered.
  std::deque<question> questions_;
};

} // namespace leasehold::network
