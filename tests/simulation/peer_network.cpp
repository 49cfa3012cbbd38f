// SPDX-License-Identifier: Apache-2.0
#include "simulation/peer_network.hpp"

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/messages.hpp"

#include <deque>
#include <utility>

namespace leasehold::proof {

/// One end of a connection.
class simulated_peers::socket : public std::enable_shared_from_this<socket> {
public:
  explicit socket(simulated_peers& owner)
    : sys_(owner.sys_), outside_(owner.outside_), place_(owner.place_),
      luck_(owner.luck_.split()) {
    // nop
  }

  /// Lets the other end send to `whom`, and monitor that actor.
  caf::actor_id offer(const caf::strong_actor_ptr& whom) {
    auto id = whom->id();
    if (offered_.emplace(id, whom).second)
      whom->get()->attach_functor([weak = weak_from_this(), id] {
        if (auto own = weak.lock())
          own->send([id](socket& to) { inbox::close(to.proxy(id)); });
      });
    return id;
  }

  /// Returns a local proxy for the actor `id` that the other end has offered.
  caf::strong_actor_ptr proxy(caf::actor_id id) {
    auto& known = proxies_[id];
    if (!known)
      known = inbox::make(sys_, [weak = weak_from_this(),
                                 id](inbox&, internal::envelope& what, auto*) {
        if (auto own = weak.lock(); own && own->is_open)
          own->forward(id, what);
      });
    return known;
  }

  /// Closes this end. Packets in flight to the other end may still arrive.
  void close() {
    if (!std::exchange(is_open, false))
      return;
    offered_.clear();
    for (auto& [id, x] : std::exchange(proxies_, {}))
      inbox::close(x, caf::exit_reason::remote_link_unreachable);
    auto notice = is_stalled() || luck_.chance(0.2) ? tcp_limit : millisecond;
    if (auto far = other.lock())
      outside_.after(luck_.between(0, notice), [far] { far->close(); });
  }

  bool is_stalled() const {
    auto far = other.lock();
    return outside_.is(fault_kind::split, place_)
           || (far && outside_.is(fault_kind::split, far->place_));
  }

  bool is_open = true;
  std::weak_ptr<socket> other;

private:
  using inbox = internal::inbox;
  using packet = std::function<void(socket& receiver)>;

  static constexpr ticks tcp_limit = 5 * second;

  void forward(caf::actor_id id, const internal::envelope& what) {
    send([id, from = what.sender->id(), content = what.content](socket& to) {
      deliver(
        to.offered_.at(id),
        internal::envelope{to.proxy(from), caf::make_message_id(), content});
    });
    offer(what.sender);
  }

  void send(packet what) {
    if (!is_open)
      return;
    queue_.emplace_back(outside_.now() + outside_.latency(place_),
                        std::move(what));
    if (queue_.size() == 1)
      transmit_at(queue_.front().first);
  }

  void transmit_at(ticks when) {
    outside_.after(std::max<ticks>(when - outside_.now(), 0),
                   [own = shared_from_this()] { own->transmit(); });
  }

  void transmit() {
    auto far = other.lock();
    if (is_stalled() && outside_.now() < queue_.front().first + tcp_limit)
      return transmit_at(outside_.now() + 200 * millisecond);
    if (is_stalled() || !far || !far->is_open
        || luck_.chance(outside_.rate(fault_kind::lose_requests, place_) / 10))
      return close();
    queue_.front().second(*far);
    queue_.pop_front();
    if (!queue_.empty())
      transmit_at(queue_.front().first);
  }

  caf::actor_system& sys_;
  environment& outside_;
  std::size_t place_;
  dice luck_;
  std::map<caf::actor_id, caf::strong_actor_ptr> offered_;
  std::map<caf::actor_id, caf::strong_actor_ptr> proxies_;
  /// The packets in flight, each with the time of its arrival.
  std::deque<std::pair<ticks, packet>> queue_;
};

simulated_peers::simulated_peers(caf::actor_system& sys, environment& outside,
                                 std::size_t place, dice luck,
                                 address_book& all)
  : sys_(sys), outside_(outside), place_(place), luck_(luck), all_(all),
    directory_(make_directory(sys)) {
  all_[std::to_string(place_)] = this;
}

caf::expected<std::string> simulated_peers::contact(const std::string&) const {
  return std::to_string(place_);
}

void simulated_peers::connect(const std::string& contact, on_connect then) {
  auto pos = all_.find(contact);
  if (!directory_ || pos == all_.end())
    return then(fail(ec::unavailable, "connection refused"));
  auto& server = *pos->second;
  auto& near = dialed_[contact];
  auto far = near ? near->other.lock() : nullptr;
  if (!far || !far->is_open || !near->is_open) {
    near = sockets_.emplace_back(std::make_shared<socket>(*this));
    far = server.sockets_.emplace_back(std::make_shared<socket>(server));
    near->other = far;
    far->other = near;
  }
  then(caf::actor_cast<caf::actor>(near->proxy(
    far->offer(caf::actor_cast<caf::strong_actor_ptr>(server.directory_)))));
}

void simulated_peers::leave() {
  all_.erase(std::to_string(place_));
  for (auto& x : std::exchange(sockets_, {}))
    x->close();
  dialed_.clear();
  directory_ = nullptr;
}

} // namespace leasehold::proof
