// SPDX-License-Identifier: Apache-2.0
//
// Replaces CAF's middleman and TCP between simulated processes.
#pragma once

#include "leasehold/peers.hpp"

#include "simulation/environment.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::proof {

/// One process in the network. A connection keeps the order of its messages. It
/// stalls while either process is split off, and may break at any message, of
/// which its two ends learn at different times.
class simulated_peers : public peers {
public:
  /// The living processes, by contact address. A restarted process has the same
  /// address.
  using address_book = std::map<std::string, simulated_peers*>;

  simulated_peers(caf::actor_system& sys, environment& outside,
                  std::size_t place, dice luck, address_book& all);

  caf::expected<std::string> contact(const std::string&) const override;

  void connect(const std::string& contact, on_connect then) override;

  /// Call this when the process has died. It closes all connections, and drops
  /// the references to actors.
  void leave();

private:
  class socket;

  caf::actor_system& sys_;
  environment& outside_;
  std::size_t place_;
  dice luck_;
  address_book& all_;
  /// Null after `leave`.
  caf::actor directory_;
  std::map<std::string, std::shared_ptr<socket>> dialed_;
  std::vector<std::shared_ptr<socket>> sockets_;
};

} // namespace leasehold::proof
