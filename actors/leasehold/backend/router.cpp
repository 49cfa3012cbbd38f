// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/router.hpp"

#include "leasehold/backend/catalogue.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace leasehold::internal {

namespace {

// Collects the replies to a request that was split over several BACKENDs.
struct gathering {
  caf::typed_response_promise<store_reply> promise;
  store_reply reply;
  std::size_t missing = 0;
};

} // namespace

router::router(caf::actor_config& cfg, std::vector<backend_actor> sessions)
  : backend_actor::base(cfg), shares<const session_map>{{sessions.size() - 2}},
    shares<const store_facts>{*shared_by<const store_facts>(sessions.back())},
    sessions_(std::move(sessions)) {
  // nop
}

const char* router::name() const {
  return "leasehold.router";
}

router::behavior_type router::make_behavior() {
  return {
    [this](store_request& request) -> caf::result<store_reply> {
      auto& ops = request.ops;
      if (ops.empty())
        return store_reply{};
      if (auto parts = shared.parts_of(ops); !parts.empty())
        return split(request, parts);
      auto& to = sessions_[shared.destination(ops.front())];
      return post(this, std::move(request)).delegate(to);
    },
    [this](list_request& request) -> caf::result<backend::listing> {
      // A listing of the library's own records includes operators' requests,
      // such as pauses, and no work starts until those are read. So it must not
      // queue behind a slow cleanup of old records. Nor must the line of a
      // name, which is a step of an acquire.
      auto& to = request.query.prefix.starts_with(reserved_prefix)
                     || fleet::is_line_query(request.query)
                   ? sessions_.front()
                   : sessions_.back();
      return post(this, std::move(request)).delegate(to);
    },
    [this](sweep_request& request) -> caf::result<backend::sweep_result> {
      return post(this, request).delegate(sessions_.back());
    },
    [this](const watch_freed& request) {
      post(this, request).send(sessions_.back());
    },
  };
}

void router::on_exit() {
  // The exit messages have no sender: an actor that ends because nobody refers
  // to it any more has no execution context left to send from.
  for (auto& session : std::exchange(sessions_, {}))
    caf::anon_send_exit(session, caf::exit_reason::user_shutdown);
}

std::size_t session_map::destination(const backend::operation& op) const {
  // A renewal with a request ID is a step of entering a stake, and no reason to
  // open the connection for renewals.
  if (op.kind == backend::op_kind::renew && op.request == 0)
    return sessions;
  return sessions == 1 ? 0 : std::hash<std::string>{}(op.work_id) % sessions;
}

session_map::partition
session_map::parts_of(const std::vector<backend::operation>& ops) const {
  partition parts;
  if (std::all_of(ops.begin() + 1, ops.end(),
                  [&, first = destination(ops.front())](auto& op) {
                    return destination(op) == first;
                  }))
    return parts;
  // Operations on one work ID must keep their order. So a renewal goes to the
  // BACKEND of the other operations on its work ID, if there are any.
  std::unordered_map<std::string_view, std::size_t> chosen;
  if (std::ranges::contains(ops, backend::op_kind::renew,
                            &backend::operation::kind))
    for (auto& op : ops)
      if (op.kind != backend::op_kind::renew)
        chosen.emplace(op.work_id, destination(op));
  for (std::size_t i = 0; i < ops.size(); ++i) {
    auto pos = chosen.find(ops[i].work_id);
    parts[pos != chosen.end() ? pos->second : destination(ops[i])].push_back(i);
  }
  return parts;
}

caf::result<store_reply> router::split(store_request& request,
                                       const session_map::partition& parts) {
  auto whole = std::make_shared<gathering>();
  whole->reply.outcomes.resize(request.ops.size());
  whole->missing = parts.size();
  // This actor is the sender of the parts, so their deadline must be on the
  // clock of this process.
  auto not_after = limit_here(this, request.not_after);
  // Make the response promise only after `limit_here` has read the sender,
  // because that takes the sender out of the current message.
  whole->promise = make_response_promise<store_reply>();
  for (auto& [index, indexes] : parts) {
    store_request part;
    part.not_after = not_after;
    part.ops.reserve(indexes.size());
    for (auto i : indexes)
      part.ops.push_back(std::move(request.ops[i]));
    auto gather = [whole, members = indexes](store_reply& reply) {
      for (std::size_t i = 0; i < members.size(); ++i)
        whole->reply.outcomes[members[i]] = std::move(reply.outcomes[i]);
      if (--whole->missing == 0)
        whole->promise.deliver(std::move(whole->reply));
    };
    post(this, std::move(part))
      .request(sessions_[index], caf::infinite)
      .then(gather, [gather, count = indexes.size()](caf::error&) {
        auto none = failed_reply(count, ec::unknown_outcome,
                                 "the store session is gone");
        gather(none);
      });
  }
  return whole->promise;
}

} // namespace leasehold::internal
