// SPDX-License-Identifier: Apache-2.0
//
// The thread of a node: accepts connections and bounds their resources.
#include "leasehold/network/node.hpp"

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/network/connection.hpp"
#include "leasehold/network/handshake_queue.hpp"
#include "leasehold/network/local_users.hpp"
#include "leasehold/network/node_report.hpp"
#include "leasehold/network/request_filter.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/support/transient_error.hpp"

#include <sys/epoll.h>
#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <set>
#include <thread>
#include <utility>

namespace leasehold {

namespace network {

namespace {

constexpr std::chrono::seconds max_handshake_time{5};
constexpr std::chrono::milliseconds max_drain_time{300};

/// The most pending connections. A connection is pending until the node has
/// accepted one of its requests.
constexpr std::size_t max_pending = 512;

/// The memory limit for the buffers of all connections. Requests in flight have
/// a second budget of the same size.
constexpr std::size_t memory_budget = 256 * mebibyte;

using internal::event_loop;
using peer_id = std::uint64_t;

struct peer {
  peer(descriptor fd, std::optional<tls_session> tls, std::size_t max_bytes)
    : link(std::move(fd), std::move(tls), side::server, max_bytes) {
    // nop
  }

  connection link;
  event_loop::watch watch;
  std::string address;
  /// Whether the client's user is served.
  internal::fallible<> admission;
  deadline accepted = limit_clock::now();
  std::size_t outstanding = 0;
  /// The hash of the work ID of each outstanding operation that may return a
  /// state.
  std::unordered_multiset<std::size_t> states;
  /// This connection's part of server::buffered_.
  std::size_t buffered = 0;
  deadline last_request;
  /// The client has made a call with a token, so it probably holds a lease.
  bool is_holder = false;
  /// The connection waits in the handshake_queue, and is not read meanwhile.
  bool awaits_handshake = false;
  bool is_closed = false;
  /// The client's actor that has subscribed to notifications.
  caf::actor_id sink = 0;
};

std::size_t half_of_open_files() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur / 2;
}

bool has_token(const store_request* batch) {
  return batch != nullptr && std::ranges::any_of(batch->ops, [](auto& op) {
           return op.kind != backend::op_kind::acquire;
         });
}

bool is_greeting(caf::message& request) {
  auto* asked = content_as<report_request>(request);
  return asked != nullptr
         && asked->question == internal::store_question::identity;
}

} // namespace

class server {
public:
  server(caf::actor_system& sys, const backend_actor& store,
         node_options options)
    : options_(std::move(options)), where_(parse_endpoint(options_.listen)),
      filter_(sys, store, options_, loop_.inbox(),
              [this](const freed& x) { announce(x); }) {
    options_.max_connections = std::clamp<std::size_t>(options_.max_connections,
                                                       1, half_of_open_files());
    report_.note_connections(0);
    options_.max_state_bytes
      = std::min(options_.max_state_bytes, 512 * mebibyte);
    options_.max_silence
      = std::min(options_.max_silence, internal::max_duration);
    if (options_.tls.empty())
      users_.require_support();
    else if (options_.users.empty())
      tls_.emplace(options_.tls, tls_role::server);
    else
      throw std::runtime_error{"with TLS, certificates decide who is served; "
                               "remove the users"};
    basp_session::prepare();
    listener_ = listen_on(
      where_, tls_ ? nullptr
                   : "without TLS, anyone who can reach this address could "
                     "take and change leases; set a CA, a certificate and a "
                     "key, or listen on 127.0.0.1");
    accepting_ = watch(listener_, [this](auto) { accept_some(); });
    thread_ = internal::start_thread([this] { run(); });
  }

  ~server() {
    loop_.inbox()->post([this] { stop(); });
    thread_.join();
    loop_.inbox()->close();
  }

  const endpoint& where() const noexcept {
    return where_;
  }

private:
  event_loop::watch watch(const descriptor& fd, event_loop::handler on_event) {
    auto result
      = loop_.add(fd.get(), EPOLLIN | EPOLLRDHUP, std::move(on_event));
    or_errno(result ? 0 : -1);
    return result;
  }

  /// Wakes the loop after `delay`. The timer does nothing itself, so that `run`
  /// reads input before it checks timeouts.
  void wake_after(duration delay) {
    loop_.arm(timer_, loop_.now() + delay, [] {});
  }

  void run() {
    while (!is_stopping_ || (timer_.armed() && !filter_.is_idle())) {
      if (!timer_.armed()) {
        tick();
        wake_after(heartbeat_interval / 2);
      }
      enforce_memory_budget();
      loop_.run_round();
      continue_handshakes();
    }
  }

  void stop() {
    is_stopping_ = true;
    accepting_.reset();
    listener_.reset();
    wake_after(max_drain_time);
  }

  /// Runs `action` unless the connection is gone, and sends what it produced.
  template <class F>
  void with_peer(peer_id id, F action) {
    auto pos = peers_.find(id);
    if (pos == peers_.end() || pos->second.is_closed)
      return;
    auto& x = pos->second;
    try {
      action(x);
      x.link.flush();
      x.watch.change(EPOLLRDHUP
                     | (x.awaits_handshake           ? 0
                        : x.link.unsent_bytes() != 0 ? EPOLLIN | EPOLLOUT
                                                     : +EPOLLIN));
    } catch (const connection_closed&) {
      close(id, {});
    } catch (const std::exception& error) {
      close(id, error.what());
    }
    buffered_ -= std::exchange(x.buffered, x.link.buffered_bytes());
    buffered_ += x.buffered;
  }

  /// Marks a connection as closed. Callers may still refer to the peer, so
  /// `reap` destroys it later.
  void close(peer_id id, const std::string& why,
             node_refusal kind = node_refusal::connection) {
    auto& x = peers_.at(id);
    if (std::exchange(x.is_closed, true))
      return;
    closed_.push_back(id);
    if (!pending_.contains(id))
      report_.note_connections(--established_);
    if (!why.empty())
      report_.note_refusal(x.address, kind, why);
  }

  void reap() {
    for (auto id : std::exchange(closed_, {})) {
      buffered_ -= peers_.at(id).buffered;
      handshakes_.remove(id);
      for (auto* group : {&silent_, &pending_, &subscribers_})
        group->erase(id);
      peers_.erase(id);
    }
  }

  // Accepts only a few connections at a time, so that a flood of new ones
  // cannot starve the established ones.
  void accept_some() {
    for (int i = 0; i < 16; ++i) {
      endpoint from;
      auto fd = accept_from(listener_.get(), from);
      if (fd.get() < 0) {
        // If the process is out of descriptors or memory, stop accepting
        // connections until the next `tick`.
        if (errno != EAGAIN && errno != ECONNABORTED)
          accepting_.change(0);
        return;
      }
      try {
        make_room();
        admit(std::move(fd), from);
      } catch (const std::exception& error) {
        report_.note_refusal(to_string(from), node_refusal::connection,
                             error.what());
      }
    }
  }

  /// Drops the oldest pending connection if need be, preferably one that sent
  /// nothing.
  void make_room() {
    reap();
    if (pending_.size() < max_pending_)
      return;
    // A real client also sends nothing for a moment after it connects. So drop
    // a silent connection first only if most pending connections are silent.
    auto& group = silent_.size() > pending_.size() / 2 ? silent_ : pending_;
    close(*group.begin(), "it sent no request while others were waiting");
  }

  void admit(descriptor fd, const endpoint& from) {
    std::optional<tls_session> tls;
    if (tls_) {
      refresh_certificates();
      tls.emplace(*tls_, "");
    }
    auto admission
      = tls_ ? internal::fallible<>{} : users_.check(fd.get(), "this node");
    auto id = ++last_peer_;
    auto reading = watch(fd, [this, id](auto events) { on_event(id, events); });
    auto& x
      = peers_
          .try_emplace(id, std::move(fd), std::move(tls), max_message_bytes())
          .first->second;
    x.watch = std::move(reading);
    x.address = to_string(from);
    x.admission = std::move(admission);
    silent_.insert(id);
    pending_.insert(id);
  }

  void refresh_certificates() {
    if (limit_clock::now() < next_refresh_)
      return;
    try {
      tls_->refresh();
    } catch (const certificate_error& error) {
      next_refresh_ = limit_clock::now() + std::chrono::seconds{1};
      report_.log("-",
                  error.what() + std::string{"; the old files stay in use"});
    }
  }

  std::size_t max_message_bytes() const noexcept {
    return options_.max_state_bytes + message_allowance;
  }

  void on_event(peer_id id, std::uint32_t events) {
    auto& x = peers_.at(id);
    if (x.link.session().is_ready())
      return read_from(id);
    auto has_begun = !silent_.contains(id);
    // Skip the handshake of a client that has hung up. After a stall of the
    // node, most waiting clients have given up.
    if (!has_begun && tls_ && (events & EPOLLRDHUP) != 0)
      return close(id, {});
    handshakes_.add(id, has_begun);
    with_peer(id, [](peer& waiting) { waiting.awaits_handshake = true; });
  }

  void continue_handshakes() {
    handshakes_.take_turn([this](peer_id id) {
      peers_.at(id).awaits_handshake = false;
      read_from(id);
    });
    // Post an empty task, so that the next round of the loop does not block.
    if (!handshakes_.empty())
      loop_.inbox()->post([] {});
  }

  void read_from(peer_id id) {
    if (!pending_.contains(id))
      handshakes_.note_other_work();
    with_peer(id, [&](peer& x) {
      if (x.link.receive())
        silent_.erase(id);
      while (auto request = x.link.next())
        serve(id, x, std::move(*request));
    });
  }

  /// Makes a pending connection established. Returns false if the node is full.
  /// For a call with a token, it closes an idle connection to make room.
  bool establish(peer_id id, bool is_holder) {
    if (!pending_.contains(id))
      return true;
    if (established_ >= options_.max_connections) {
      auto idle = is_holder ? eviction_candidate() : 0;
      if (idle == 0)
        return false;
      close(idle, "it was idle, and " + connection_limit_text(),
            node_refusal::full);
    }
    pending_.erase(id);
    report_.note_connections(++established_);
    return true;
  }

  /// The idle connection to close first: one without calls with a token if
  /// possible, and the least recently used. 0 if all established ones are busy.
  peer_id eviction_candidate() const {
    peer_id result = 0;
    std::pair lowest{true, deadline::max()};
    for (auto& [id, x] : peers_)
      if (std::pair rank{x.is_holder, x.last_request};
          rank < lowest && !x.is_closed && x.outstanding == 0
          && x.link.buffered_bytes() == 0 && !pending_.contains(id)) {
        lowest = rank;
        result = id;
      }
    return result;
  }

  std::string connection_limit_text() const {
    return "the node has reached its limit of "
           + std::to_string(options_.max_connections)
           + " connections; raise max-connections, or add nodes";
  }

  /// Tells a client why its user is not served, and closes the connection.
  void turn_away(peer_id id, peer& x, packet& request) {
    if (!request.content.match_elements<watch_freed>())
      x.link.session().send(
        request.sender, request.id.response_id(),
        request_filter::refusal(request.content, ec::store_failed,
                                x.admission.error().detail));
    close(id, x.admission.error().detail, node_refusal::not_allowed);
  }

  void serve(peer_id id, peer& x, packet request) {
    if (!x.admission)
      return turn_away(id, x, request);
    auto* batch = content_as<store_request>(request.content);
    auto is_holder = has_token(batch);
    x.is_holder = x.is_holder || is_holder;
    x.last_request = limit_clock::now();
    // A holder greets before it calls, so a greeting needs no room.
    auto greets = is_greeting(request.content);
    auto has_room = greets || establish(id, is_holder);
    if (x.link.unsent_bytes() > max_message_bytes())
      throw std::runtime_error{"it sends requests but reads no replies"};
    if (request.content.match_elements<watch_freed>())
      return has_room ? subscribe(id, x, request.sender)
                      : close(id, connection_limit_text(), node_refusal::full);
    // Estimate the memory that the request takes until it is answered. Each
    // operation takes more than its bytes on the wire.
    auto weight
      = request.bytes + 512 * (batch != nullptr ? batch->ops.size() + 1 : 128);
    std::vector<std::size_t> states;
    auto is_over_limit = x.outstanding >= max_outstanding;
    if (batch != nullptr)
      for (auto& op : batch->ops)
        if (may_return_state(op) && !is_over_limit
            && states.size() < max_batch) {
          states.push_back(std::hash<std::string>{}(op.work_id));
          x.states.insert(states.back());
          is_over_limit = x.outstanding > 0
                          && x.states.count(states.back()) > max_state_copies;
        }
    // The last quarter of the budget is reserved for calls with a token, so
    // that holders can keep their leases under overload.
    auto budget = is_holder || greets ? memory_budget : memory_budget / 4 * 3;
    auto refusal = is_stopping_ ? "the node is shutting down"
                   : !has_room  ? connection_limit_text()
                   : is_over_limit
                     ? "too many requests of this client are unanswered"
                   : in_flight_ > budget ? "the node is overloaded"
                                         : "";
    ++x.outstanding;
    in_flight_ += weight;
    auto reply = [this, id, weight, states, to = request.sender,
                  answer = request.id.response_id(), from = x.address,
                  asked = node_report::of(batch)](const caf::message& what) {
      in_flight_ -= weight;
      handshakes_.note_other_work();
      report_.note_answer(from, asked, what);
      with_peer(id, [&](peer& requester) {
        --requester.outstanding;
        for (auto hash : states)
          requester.states.erase(requester.states.find(hash));
        requester.link.session().send(to, answer, what);
      });
    };
    if (refusal.empty())
      return filter_.handle(std::move(request), reply);
    if (!is_stopping_)
      report_.note_refusal(
        x.address, has_room ? node_refusal::overloaded : node_refusal::full,
        refusal);
    reply(request_filter::refusal(request.content, ec::unavailable, refusal));
  }

  void subscribe(peer_id id, peer& x, caf::actor_id sink) {
    x.sink = sink;
    subscribers_.insert(id);
    filter_.watch_releases();
    // The subscriber has missed all earlier releases. An empty `freed` tells it
    // that any lease may be free.
    x.link.session().send(sink, {}, outgoing{freed{}});
  }

  void announce(const freed& notice) {
    outgoing what{notice};
    for (auto id : subscribers_)
      with_peer(id, [&](peer& x) {
        // Skip a client with a large backlog. Notifications are only hints, so
        // it works without them.
        if (x.link.unsent_bytes() < mebibyte)
          x.link.session().send(x.sink, {}, what);
      });
  }

  /// Sends heartbeats, and closes connections that have timed out.
  void tick() {
    accepting_.change(EPOLLIN);
    // Load changed TLS files now, so that a valid version is kept even if the
    // files are damaged before the next client connects.
    if (tls_)
      tls_->current();
    auto now = limit_clock::now();
    for (auto& entry : peers_) {
      // Read before judging the silence: if this process was suspended,
      // heartbeats may be waiting unread.
      if (now - entry.second.link.last_heard() > options_.max_silence
          && !entry.second.awaits_handshake)
        read_from(entry.first);
      with_peer(entry.first, [&](peer& x) {
        if (!x.link.session().is_ready()
            && now - x.accepted > max_handshake_time)
          throw std::runtime_error{"it did not complete the handshake in time"};
        if (now - x.link.last_heard() > options_.max_silence)
          throw std::runtime_error{
            "it sent no heartbeat for "
            + internal::format_duration(options_.max_silence)};
      });
    }
  }

  /// Closes the connections with the largest buffers until the rest fit into
  /// the budget. The largest buffer does not count, so that any one reply can
  /// be sent.
  void enforce_memory_budget() {
    while (reap(), buffered_ > memory_budget) {
      auto largest = std::ranges::max_element(
        peers_, {}, [](auto& x) { return x.second.buffered; });
      if (buffered_ - largest->second.buffered <= memory_budget)
        return;
      close(largest->first, "it used the most memory when the node ran short");
    }
  }

  node_options options_;
  node_report report_{options_};
  local_users users_{
    options_.users,
    "network.users in the node's configuration, and restart it"};
  endpoint where_;
  event_loop loop_;
  event_loop::timer timer_;
  request_filter filter_;
  std::optional<tls_context> tls_;
  descriptor listener_;
  event_loop::watch accepting_;
  std::map<peer_id, peer> peers_;
  peer_id last_peer_ = 0;
  std::set<peer_id> silent_;
  std::set<peer_id> pending_;
  std::size_t max_pending_
    = std::clamp<std::size_t>(half_of_open_files() / 2, 1, max_pending);
  std::size_t established_ = 0;
  handshake_queue handshakes_;
  std::set<peer_id> subscribers_;
  std::vector<peer_id> closed_;
  std::size_t buffered_ = 0;
  std::size_t in_flight_ = 0;
  deadline next_refresh_ = deadline::min();
  bool is_stopping_ = false;
  std::thread thread_;
};

} // namespace network

class node::impl : public network::server {
  using server::server;
};

node::node(caf::actor_system& sys, backend_actor store, node_options options) {
  auto start
    = "cannot serve leases on " + internal::printable(options.listen) + ": ";
  try {
    impl_ = std::make_unique<impl>(sys, store, std::move(options));
  } catch (const std::runtime_error& error) {
    if (internal::is_transient_error(error))
      throw internal::transient_error{start + error.what()};
    throw std::runtime_error{start + error.what()};
  }
}

node::~node() = default;

std::string node::address() const {
  return to_string(impl_->where());
}

std::uint16_t node::port() const noexcept {
  return impl_->where().port;
}

} // namespace leasehold
