// SPDX-License-Identifier: Apache-2.0
//
// Implements backend::store by sending requests to a node.
#include "leasehold/network/remote_store.hpp"

#include "leasehold/messages.hpp"
#include "leasehold/network/greeting.hpp"
#include "leasehold/network/rules.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/session/store_threads.hpp"

#include <algorithm>
#include <mutex>
#include <ranges>
#include <utility>

namespace leasehold::network {

namespace {

using backend::failure;
using internal::result_of;

/// If there is only one node address and a call through it fails, the call is
/// tried on a new connection, but only if the old one has reached this age.
constexpr std::chrono::seconds reconnect_pause{1};

/// The parts of a reply that have a code and a detail.
template <class Reply>
std::span<Reply> answers_in(Reply& x) {
  return {&x, 1};
}

std::span<backend::outcome> answers_in(store_reply& x) {
  return x.outcomes;
}

std::span<backend::listing> answers_in(changes& x) {
  return {&x.recent, 1};
}

class remote_store : public backend::store {
public:
  explicit remote_store(std::shared_ptr<node_list> nodes)
    : nodes_(std::move(nodes)), client_(nodes_) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    auto end = call_deadline();
    std::vector<backend::outcome> result;
    result.reserve(ops.size());
    failure outage;
    while (result.size() < ops.size()) {
      auto rest = ops.subspan(result.size());
      store_request request;
      std::vector<std::size_t> positions;
      for (auto& op : rest.first(batch_length(rest, message_allowance / 2))) {
        result.push_back(backend::check(op, nodes_->options.max_state_bytes));
        if (result.back().ok()) {
          positions.push_back(result.size() - 1);
          request.ops.push_back(op);
        }
      }
      if (positions.empty())
        continue;
      store_reply reply;
      auto why = outage.ok() ? call(std::move(request), reply, end) : outage;
      if (why.ok() && reply.outcomes.size() != positions.size())
        why = {ec::unknown_outcome, ec::none,
               "the node returned the wrong number of outcomes"};
      for (std::size_t i = 0; i < positions.size(); ++i)
        result[positions[i]]
          = why.ok() ? std::move(reply.outcomes[i]) : result_of(why);
      // After an outage, fail the remaining operations without sending them.
      // They must not overtake this request, which may still reach the store.
      if (is_outage(why.code))
        outage = {ec::unavailable, ec::none, why.detail};
    }
    return result;
  }

  backend::listing list(const backend::list_query& query) override {
    auto end = call_deadline();
    return mirror_.list(
      query, [&] { return list_whole(query, end); },
      [&](auto& x) { return list_changes(x, end); });
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return ask<backend::sweep_result>(sweep_request{query}, call_deadline());
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    return internal::start_listener(
      [nodes = nodes_, notify = std::move(tell)](internal::listener_stop stop) {
        client to{nodes, stop.fd};
        auto has_listened = false;
        try {
          to.connect(nodes->preferred,
                     limit_clock::now() + nodes->options.timeout);
          to.session().subscribe();
          while (auto got = to.wait(deadline::max()))
            if (auto* notice = content_as<freed>(got->content)) {
              has_listened = true;
              notify(notice->work_ids);
            }
        } catch (const std::exception&) {
          to.move_on();
        }
        return has_listened;
      });
  }

  store_report report(internal::store_question question) {
    return ask<store_report>(report_request{question}, call_deadline());
  }

private:
  /// As `call`, with a failure as the reply.
  template <class Reply, class Request>
  Reply ask(Request request, deadline end) {
    Reply reply;
    auto why = call(std::move(request), reply, end);
    return why.ok() ? std::move(reply) : result_of<Reply>(why);
  }

  deadline call_deadline() const {
    return limit_clock::now() + nodes_->options.timeout;
  }

  backend::listing list_whole(const backend::list_query& query, deadline end) {
    backend::listing result;
    list_request request{query};
    for (std::size_t left = query.limit == 0 ? SIZE_MAX : query.limit;;) {
      // States can be large, and the node holds a whole page in memory.
      auto size = std::min<std::size_t>(
        left, query.with_state && !query.only_small_states ? 256 : max_batch);
      request.query.limit = static_cast<std::uint32_t>(size);
      auto page = ask<backend::listing>(request, end);
      if (page.code != ec::none)
        return page;
      result.now_us = page.now_us;
      if (!page.detail.empty())
        result.detail = std::move(page.detail);
      result.rows.append_range(page.rows | std::views::as_rvalue);
      left -= size;
      if (page.rows.size() < size || left == 0)
        return result;
      request.query.after = result.rows.back().work_id;
    }
  }

  changes list_changes(const internal::change_query& query, deadline end) {
    changes result;
    if (auto why = call(changes_request{query}, result, end); !why.ok())
      return {result_of<backend::listing>(why)};
    return result;
  }

  /// Sends a request. After a failure it tries the other nodes, once each,
  /// unless the request may have taken effect.
  template <class Request, class Reply>
  failure call(Request request, Reply& reply, deadline end) {
    constexpr auto writes = one_of<Request, store_request, sweep_request>;
    std::lock_guard lock{mtx_};
    client_.keep_alive();
    outgoing message{std::move(request)};
    if (client_.should_spread())
      spread(end);
    auto first = client_.choose();
    auto count = nodes_->endpoints.size();
    // Behind a load balancer, a new connection may reach another node.
    if (client_.is_connected() && client_.has_one_address()
        && client_.age() >= reconnect_pause)
      ++count;
    failure result{ec::store_failed, ec::none, {}};
    auto note = [&](std::string_view problem) {
      result.detail.append(result.detail.empty() ? "" : "; ")
        .append(node_name())
        .append(problem);
    };
    auto has_reply = false;
    // What a node has last answered to a greeting instead of an identity.
    failure refusal;
    // The endpoint at which a certificate, the version or the store was
    // refused. The call reports that error even if nothing listens on the
    // endpoint's other addresses.
    auto distrusted = count;
    auto& addresses = client_.addresses();
    for (std::size_t i = 0; i < count; i += addresses.has_more() ? 0 : 1) {
      auto now = limit_clock::now();
      if (now >= end) {
        result.code = ec::unavailable;
        break;
      }
      auto is_last = [&] { return i + 1 == count && !addresses.has_more(); };
      auto is_unanswered = false;
      try {
        auto share = now + (end - now) / static_cast<int>(count - i);
        // Before a read on a new connection, send a probe with a shorter
        // deadline. It reveals a hanging database while there is still time to
        // try the next node. The first greeting of a process does that too.
        auto probes
          = !writes && !client_.is_connected() && nodes_->store.get() != 0;
        if (!client_.is_connected())
          share = connect(first + i, share, i + 1 == count);
        if (!client_.is_greeted()) {
          auto identity = greet(client_, *nodes_, is_last() ? end : share);
          if (!identity) {
            refusal = result_of<failure>(identity.error());
            refusal.detail.insert(0, node_name());
            if (is_last())
              break;
            client_.move_on();
            continue;
          }
          if (auto agreed = compare_nodes(client_, *identity, nodes_,
                                          other_endpoints(first, i), end);
              !agreed)
            return result_of<failure>(agreed.error());
          if (auto pinned = pin_store(client_, *identity, *nodes_); !pinned) {
            note(pinned.error().detail);
            distrusted = i;
            result.also = pinned.error().also;
            client_.move_on();
            client_.close_previous_link();
            continue;
          }
        }
        if (probes && !is_last())
          client_.round_trip(list_request{probe_query()}, share);
        if constexpr (requires { request.not_after; })
          content_as<Request>(message)->not_after = within(
            std::chrono::duration_cast<duration>(end - limit_clock::now()));
        is_unanswered = true;
        caf::message got = client_.round_trip(message, end);
        if (auto* refused = content_as<backend::outcome>(got);
            refused != nullptr && !refused->ok())
          return result_of<failure>(*refused);
        if (!got.match_elements<Reply>())
          throw std::runtime_error{"it sent a reply of the wrong type"};
        reply = std::move(*content_as<Reply>(got));
        has_reply = true;
        if (is_final(answers_in(reply), is_last()))
          return {};
        is_unanswered = false;
      } catch (const certificate_error& error) {
        note(error.what());
        distrusted = i;
        // Certificates that have worked may be in the middle of a renewal.
        if (nodes_->store.get() != 0)
          result.code = ec::unavailable;
      } catch (const version_mismatch& error) {
        note(error.what());
        distrusted = i;
        result.also = ec::config_invalid;
      } catch (const std::exception& error) {
        note(error.what());
        if (distrusted != i || client_.is_connected())
          result.code = ec::unavailable;
      }
      client_.move_on();
      if (writes && is_unanswered && client_.has_sent())
        return {ec::unknown_outcome, ec::none, result.detail};
    }
    if (result.code == ec::unavailable)
      result.also = ec::none;
    if (result.detail.empty())
      result.detail = internal::too_late;
    return has_reply ? failure{} : refusal.ok() ? result : refusal;
  }

  /// Judges from a node's answers whether it works, and makes the client prefer
  /// or leave it. Returns false if the next node should be asked.
  template <class Answer>
  bool is_final(std::span<Answer> answers, bool is_last) {
    auto works = false;
    auto may_have_acted = false;
    for (auto& x : answers) {
      if (is_store_fault(x.code, x.also))
        x.detail.insert(0, node_name());
      else
        works = true;
      may_have_acted = may_have_acted || x.code == ec::unknown_outcome;
    }
    if (works)
      client_.recommend();
    else if (may_have_acted && !(is_last && client_.has_one_address()))
      client_.move_on();
    return works || may_have_acted || is_last;
  }

  std::string node_name() const {
    return "node " + client_.addresses().describe() + ": ";
  }

  /// The endpoints from `first` on that may have nodes which this call has not
  /// met, if it is now at the endpoint `first + tried`.
  std::vector<std::size_t> other_endpoints(std::size_t first,
                                           std::size_t tried) const {
    std::vector<std::size_t> result;
    for (auto i = tried + (client_.addresses().has_several() ? 0 : 1);
         i < nodes_->endpoints.size(); ++i)
      result.push_back(first + i);
    return result;
  }

  /// Changes to a random node, if that node answers within a third of the time
  /// until `end`.
  void spread(deadline end) {
    auto now = limit_clock::now();
    auto until = now + (end - now) / 3;
    try {
      client_.spread(until);
      auto got = client_.round_trip(list_request{probe_query()}, until);
      if (auto* page = content_as<backend::listing>(got);
          page != nullptr && page->code == ec::none)
        return client_.close_previous_link();
    } catch (const std::exception&) {
      // The random node has failed. The code below returns to the old
      // connection.
    }
    if (!client_.restore_previous_link())
      client_.move_on();
  }

  deadline connect(std::size_t which, deadline end, bool is_last) {
    auto share = end;
    try {
      share = client_.connect(which, end);
    } catch (const std::runtime_error&) {
      if (!is_last || client_.addresses().has_more()
          || limit_clock::now() >= end || !client_.restore_previous_link())
        throw;
    }
    client_.close_previous_link();
    // Start a thread that sends and checks heartbeats between calls.
    if (!heartbeats_)
      heartbeats_ = internal::start_listener([this](internal::listener_stop) {
        if (std::unique_lock lock{mtx_, std::try_to_lock})
          client_.keep_alive();
        return false;
      });
    return share;
  }

  std::shared_ptr<node_list> nodes_;
  std::mutex mtx_;
  client client_;
  internal::fleet_mirror mirror_;
  std::unique_ptr<backend::listener> heartbeats_;
};

} // namespace

backend::store_ptr open_remote_store(std::shared_ptr<node_list> nodes) {
  return std::make_unique<remote_store>(std::move(nodes));
}

store_report ask_for_report(std::shared_ptr<node_list> nodes,
                            internal::store_question question) {
  return remote_store{std::move(nodes)}.report(question);
}

} // namespace leasehold::network
