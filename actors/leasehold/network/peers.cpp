// SPDX-License-Identifier: Apache-2.0
//
// The thread that accepts and makes the connections between peers.
#include "leasehold/network/peers.hpp"

#include "leasehold/caf_extensions/network/middleman.hpp"
#include "leasehold/input/text_file.hpp"
#include "leasehold/network/dialer.hpp"
#include "leasehold/network/local_users.hpp"
#include "leasehold/network/tunnel.hpp"
#include "leasehold/settings/overrides.hpp"
#include "leasehold/support/immovable.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/support/transient_error.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>

#include <map>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace leasehold {

namespace network {

namespace {

using internal::event_loop;

// The time limit for making a connection with its handshakes, and for the peer
// to acknowledge bytes that were sent.
constexpr std::chrono::seconds peer_limit{5};

/// The most accepted connections that have not shown a certificate yet.
constexpr std::size_t max_unauthenticated = 256;

/// Turns on TCP keepalive. CAF's own heartbeats cannot be relied on: the
/// application configures them, and they are off on CAF 0.17.
void notice_dead_hosts(const descriptor& fd) {
  auto set = [&](int level, int option, std::int64_t value) {
    auto narrow = static_cast<int>(value);
    ::setsockopt(fd.get(), level, option, &narrow, sizeof narrow);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 2);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, peer_limit.count() * 1000);
}

std::string explain_silence() {
  return "it did not answer within " + internal::format_duration(peer_limit)
         + "; check that it runs, and that both sides or neither use TLS";
}

/// Throws if `fd` leads to another user's process on the loopback, which may
/// have taken the port of a peer that has ended.
void require_user(const local_users& users, const descriptor& fd,
                  deadline end) {
  internal::socket_address to;
  or_errno(::getpeername(fd.get(), to.get(), &to.size));
  if (!is_loopback({to.host()}))
    return;
  // A socket has a user once it is accepted, and a peer then speaks first.
  if (internal::wait_for_socket(fd.get(), POLLIN, end)
      != internal::readiness::ready)
    throw std::runtime_error{explain_silence()};
  if (char first = 0; ::recv(fd.get(), &first, 1, MSG_PEEK) <= 0)
    throw std::runtime_error{
      "it closed the connection; check that both sides or neither use TLS, and "
      "that its option leasehold.users admits the user of this process"};
  if (auto checked = users.check(fd.get(), "this process"); !checked)
    throw std::runtime_error{checked.error().detail};
}

/// Accepts and makes the connections to peers. It runs on the thread of `loop`.
class peer_connector : internal::immovable {
public:
  peer_connector(caf::actor_system& sys, peer_options options,
                 caf::actor directory)
    : options_(std::move(options)), middleman_(sys),
      directory_(std::move(directory)) {
    if (!options_.tls.empty())
      client_tls_.emplace(options_.tls, tls_role::client);
    else if (!options_.server_name.empty())
      throw std::runtime_error{
        "a server name needs TLS; set a CA, a certificate and a key"};
    if (!client_tls_ && !options_.trusted_network)
      users_.emplace(options_.users, "its option leasehold.users");
    else if (!options_.users.empty())
      throw std::runtime_error{"with TLS or trusted_network, the users of "
                               "peers are not checked; remove the users"};
    if (options_.listen.empty())
      return;
    if (users_)
      users_->require_support();
    if (client_tls_)
      server_tls_.emplace(options_.tls, tls_role::server);
    where = parse_endpoint(options_.listen, internal::default_peer_port);
    listener_ = listen_on(
      *where, server_tls_ || options_.trusted_network
                ? nullptr
                : "without TLS, anyone who can reach this address controls the "
                  "process; set a CA, a certificate and a key, or else "
                  "trusted_network");
    accepting_ = loop.add(listener_.get(), EPOLLIN, [this](auto) { accept(); });
    or_errno(accepting_ ? 0 : -1);
  }

  ~peer_connector() {
    loop.inbox()->close();
    internal::inbox::close(caf::actor_cast<caf::strong_actor_ptr>(directory_));
  }

  void connect(const std::string& contact, peers::on_connect then) {
    auto [pos, is_new] = peers_.try_emplace(contact);
    auto& x = pos->second;
    if (x.directory)
      return then(x.directory);
    x.callers.push_back(std::move(then));
    if (!is_new)
      return;
    x.end = limit_clock::now() + peer_limit;
    try_next_address(contact, x);
  }

  event_loop loop;
  /// The address at which this process listens, if it does. It never changes,
  /// so any thread may read it.
  std::optional<endpoint> where;

private:
  /// A process that this one connects to.
  struct remote {
    /// The ID of the current attempt. Each address gets one attempt, and all
    /// must be over by `end`.
    std::uint64_t attempt = 0;
    deadline end;
    dialer addresses;
    /// Why the earlier attempts have failed.
    std::string problems;
    /// The peer's directory: the actor that finds its entities and singletons.
    /// Null until the connection is made.
    caf::actor directory;
    std::vector<peers::on_connect> callers;
    event_loop::timer limit;
    /// A duplicate of the socket that CAF's middleman owns. Shutting it down
    /// ends the attempt.
    descriptor socket;
  };

  void try_next_address(const std::string& contact, remote& x) {
    x.attempt = ++last_id_;
    limit_attempt(contact, x, x.end);
    try {
      auto to = std::exchange(x.addresses, dialer{});
      if (!to.has_more())
        to = dialer{parse_endpoint(contact, internal::default_peer_port)};
      dial_in_background(contact, x.attempt, to, x.end);
    } catch (const std::runtime_error& error) {
      refuse(contact, x.attempt, error.what());
    }
  }

  void limit_attempt(const std::string& contact, remote& x, deadline end) {
    loop.arm(x.limit, loop.now() + (end - limit_clock::now()),
             [this, contact, id = x.attempt] {
               refuse(contact, id, explain_silence());
             });
  }

  /// Resolves and connects on a thread of its own, which may outlive this
  /// object.
  void dial_in_background(const std::string& contact, std::uint64_t id,
                          dialer to, deadline end) {
    internal::start_thread([=, this, users = users_,
                            home = loop.inbox()]() mutable {
      try {
        auto fd = std::make_shared<descriptor>(to.dial(end, -1));
        if (users)
          require_user(*users, *fd, end);
        home->post(
          [=, this] { on_dialed(contact, id, to, end, std::move(*fd)); });
      } catch (const std::runtime_error& error) {
        home->post([=, this, why = std::string{error.what()}] {
          if (auto* x = find(contact, id))
            x->addresses = to;
          refuse(contact, id, why);
        });
      }
    }).detach();
  }

  remote* find(const std::string& contact, std::uint64_t id) {
    auto pos = peers_.find(contact);
    return pos != peers_.end() && pos->second.attempt == id ? &pos->second
                                                            : nullptr;
  }

  void on_dialed(const std::string& contact, std::uint64_t id,
                 const dialer& addresses, deadline end, descriptor fd) {
    auto* x = find(contact, id);
    if (x == nullptr)
      return;
    auto& to = addresses.name();
    x->addresses = addresses;
    limit_attempt(contact, *x, end);
    notice_dead_hosts(fd);
    x->socket.reset(::fcntl(fd.get(), F_DUPFD_CLOEXEC, 3));
    auto join = [this, contact, id, port = to.port](descriptor plain) {
      middleman_.join(std::move(plain), port,
                      [=, this, home = loop.inbox()](auto got) {
                        home->post([=, this] { on_joined(contact, id, got); });
                      });
    };
    if (!client_tls_)
      return join(std::move(fd));
    auto on_end = [this, contact, id](const std::string& why) {
      refuse(contact, id,
             why.empty() ? "it closed the connection; check that it uses TLS"
                         : why);
      tunnels_.erase(id);
    };
    try {
      auto& name = options_.server_name;
      tunnels_.try_emplace(
        id, loop, std::move(fd),
        tls_session{client_tls_->current(), name.empty() ? to.host : name},
        tunnel::events{join, on_end});
    } catch (const std::runtime_error& error) {
      refuse(contact, id, error.what());
    }
  }

  void on_joined(const std::string& contact, std::uint64_t id,
                 const caf::expected<caf::actor>& got) {
    auto* x = find(contact, id);
    if (x == nullptr)
      return;
    if (!got)
      return refuse(contact, id, detail_of(got.error()));
    x->directory = *got;
    x->addresses.note_success();
    x->limit.reset();
    x->socket.reset();
    x->directory->attach_functor([this, contact, id, home = loop.inbox()] {
      home->post([=, this] {
        if (find(contact, id) != nullptr)
          peers_.erase(contact);
      });
    });
    for (auto& then : std::exchange(x->callers, {}))
      then(*got);
  }

  /// Fails an attempt unless it is over, and tries the next address if there is
  /// one.
  void refuse(const std::string& contact, std::uint64_t id,
              const std::string& why) {
    auto* x = find(contact, id);
    if (x == nullptr || x->directory)
      return;
    if (x->socket)
      ::shutdown(x->socket.get(), SHUT_RDWR);
    x->addresses.note_failure();
    if (!x->problems.contains(why))
      x->problems += (x->problems.empty() ? "" : "; ") + why;
    if (x->addresses.has_more())
      return try_next_address(contact, *x);
    auto error = fail(ec::unavailable,
                      internal::printable(contact) + ": " + x->problems);
    auto callers = std::move(x->callers);
    peers_.erase(contact);
    for (auto& then : callers)
      then(error);
  }

  void accept() {
    endpoint from;
    auto fd = accept_from(listener_.get(), from);
    if (!fd) {
      // The process is out of descriptors or memory. Pause, because the
      // listener would be ready again at once.
      if (errno != EAGAIN && errno != ECONNABORTED) {
        accepting_.change(0);
        loop.arm(pause_, loop.now() + std::chrono::milliseconds{100},
                 [this] { accepting_.change(EPOLLIN); });
      }
      return;
    }
    if (!is_from_our_user(fd))
      return;
    notice_dead_hosts(fd);
    if (!server_tls_)
      return middleman_.serve(std::move(fd), where->port, directory_);
    if (unauthenticated_.size() >= max_unauthenticated)
      drop_incoming(unauthenticated_.begin()->first);
    auto id = ++last_id_;
    loop.arm(unauthenticated_[id], loop.now() + peer_limit,
             [this, id] { drop_incoming(id); });
    auto on_open = [this, id](descriptor plain) {
      unauthenticated_.erase(id);
      middleman_.serve(std::move(plain), where->port, directory_);
    };
    try {
      tunnels_.try_emplace(
        id, loop, std::move(fd), tls_session{server_tls_->current(), ""},
        tunnel::events{on_open, [this, id](auto&) { drop_incoming(id); }});
    } catch (const std::runtime_error&) {
      drop_incoming(id);
    }
  }

  bool is_from_our_user(const descriptor& fd) const {
    try {
      return !users_ || users_->check(fd.get(), {}).has_value();
    } catch (const std::runtime_error&) {
      return false;
    }
  }

  void drop_incoming(std::uint64_t id) {
    unauthenticated_.erase(id);
    tunnels_.erase(id);
  }

  peer_options options_;
  middleman middleman_;
  caf::actor directory_;
  /// Unset with TLS or `trusted_network`.
  std::optional<local_users> users_;
  std::optional<tls_context> client_tls_;
  std::optional<tls_context> server_tls_;
  descriptor listener_;
  event_loop::watch accepting_;
  event_loop::timer pause_;
  std::uint64_t last_id_ = 0;
  /// The outgoing connections, by the contact of the peer.
  std::map<std::string, remote> peers_;
  std::map<std::uint64_t, tunnel> tunnels_;
  /// The accepted tunnels whose TLS handshake is not complete, each with the
  /// timer that closes it.
  std::map<std::uint64_t, event_loop::timer> unauthenticated_;
};

class socket_peers final : public peers {
public:
  socket_peers(caf::actor_system& sys, peer_options options)
    : connector_(std::make_shared<peer_connector>(sys, std::move(options),
                                                  make_directory(sys))),
      thread_(internal::start_thread(
        [connector = connector_] { connector->loop.run(); })) {
    // nop
  }

  ~socket_peers() override {
    connector_->loop.inbox()->post(
      [connector = connector_.get()] { connector->loop.stop(); });
    // A callback of `connect` may have dropped the last reference on the thread
    // itself, which cannot join itself.
    if (thread_.get_id() == std::this_thread::get_id())
      thread_.detach();
    else
      thread_.join();
  }

  caf::expected<std::string> contact(const std::string& wanted) const override {
    auto& where = connector_->where;
    if (!where)
      return wanted;
    try {
      if (!wanted.empty())
        return to_string(parse_endpoint(wanted, where->port));
    } catch (const std::runtime_error& error) {
      return fail(ec::config_invalid,
                  std::string{"the contact is the address of the peers, but "}
                    + error.what());
    }
    if (where->host == "0.0.0.0" || where->host == "::")
      return fail(ec::config_invalid,
                  "the peers listen on all addresses, " + to_string(*where)
                    + "; set the contact to the one that others must use");
    return to_string(*where);
  }

  void connect(const std::string& contact, on_connect then) override {
    connector_->loop.inbox()->post(
      [connector = connector_.get(), contact, fn = std::move(then)] {
        connector->connect(contact, fn);
      });
  }

private:
  std::shared_ptr<peer_connector> connector_;
  std::thread thread_;
};

} // namespace

} // namespace network

spawned<peers_ptr> open_peers(caf::actor_system& sys, peer_options options) {
  if (!sys.has_middleman())
    return fail(ec::config_invalid,
                "peers need CAF's middleman; use a peer_system, or call "
                "load_middleman with your configuration");
  auto users = internal::join(options.users, ",");
  if (auto why = internal::apply_overrides(
        sys, {{"listen", &options.listen},
              {"tls-ca", &options.tls.ca},
              {"tls-certificate", &options.tls.certificate},
              {"tls-key", &options.tls.key},
              {"server-name", &options.server_name},
              {"trusted-network", &options.trusted_network},
              {"users", &users}}))
    return why;
  options.users = internal::split_list(users, ',');
  for (auto& name : options.users)
    name = std::string{internal::trimmed(name)};
  auto start = options.listen.empty()
                 ? std::string{"cannot connect to peers: "}
                 : "cannot listen for peers on "
                     + internal::printable(options.listen) + ": ";
  try {
    return peers_ptr{
      std::make_shared<network::socket_peers>(sys, std::move(options))};
  } catch (const std::runtime_error& error) {
    return fail(ec::config_invalid, start + error.what(),
                internal::is_transient_error(error) ? ec::unavailable
                                                    : ec::none);
  }
}

} // namespace leasehold
