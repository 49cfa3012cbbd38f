// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/fleet_mirror.hpp"
#include "leasehold/caf_extensions/network/basp.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/network/fleet_screen.hpp"
#include "leasehold/network/rules.hpp"
#include "leasehold/network/store_report.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/support/event_loop.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace leasehold::network {

/// Stands between a node's clients and its backend_actor: checks each request,
/// forwards the allowed ones, and filters the replies. Used by one thread.
class request_filter {
public:
  using on_reply = std::function<void(outgoing)>;

  /// The store's messages are handled as tasks in the mailbox `thread`, which
  /// must be closed before the filter is destroyed.
  request_filter(caf::actor_system& sys, const backend_actor& store,
                 const node_options& options,
                 const std::shared_ptr<internal::mailbox>& thread,
                 std::function<void(const freed&)> announce);

  /// Calls `reply` exactly once, at once or when the store has answered.
  void handle(packet request, const on_reply& reply);

  /// The reply that fails all of `request`, whatever its type.
  static outgoing refusal(caf::message& request, ec code,
                          const std::string& detail);

  /// Asks the store for release notifications, once.
  void watch_releases();

  bool is_idle() const noexcept {
    return unanswered_ == 0;
  }

private:
  struct partial_list;

  void on_freed(freed notice);

  /// Sends a request to the store. `then` gets the answer on this thread, or
  /// `fallback` if the store has shut down.
  template <class Request, class Reply, class F>
  void ask(Request request, Reply fallback, F then);

  void execute(store_request request, const on_reply& reply);

  void list(list_request request, const on_reply& reply);

  void list_changes(const internal::change_query& wanted, actor_time not_after,
                    const on_reply& reply);

  void list_next(const std::shared_ptr<partial_list>& job);

  /// Answers a client's greeting with the identity of the store.
  void tell_identity(std::uint64_t expected, const on_reply& reply);

  void search_identity(const std::shared_ptr<internal::identity_search>& search,
                       internal::identity_search::step next);

  /// Tells `on_store_` whether the store has failed. Also prefixes the detail
  /// of each fault of the store, so that the client does not blame the node.
  template <class Answer>
  void note_health(std::span<Answer> answers);

  access_rules rules_;
  /// Set only if the node has work prefixes.
  std::optional<fleet_screen> screen_;
  std::size_t max_state_bytes_;
  decltype(node_options::on_store) on_store_;
  std::function<void(const freed&)> announce_;
  backend_actor store_;
  std::shared_ptr<internal::mailbox> thread_;
  store_reporter reporter_;
  freed_sink sink_;
  /// The name that the store had last. It gets that name back if it is emptied,
  /// so that its clients go on.
  std::string identity_;
  /// The greetings that wait for the search in progress.
  std::vector<on_reply> greetings_;
  std::size_t unanswered_ = 0;
  bool is_watching_ = false;
  bool store_announces_ = false;
};

} // namespace leasehold::network
