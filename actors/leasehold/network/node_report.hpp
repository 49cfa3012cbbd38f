// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf_extensions/network/basp.hpp"
#include "leasehold/network/options.hpp"
#include "leasehold/network/socket.hpp"

#include <set>
#include <string>
#include <vector>

namespace leasehold::network {

/// Reports what a node does to its callbacks and its observer.
class node_report {
public:
  /// What is kept of a request until it is answered.
  struct request {
    deadline began = limit_clock::now();
    std::vector<backend::op_kind> kinds;
    std::vector<backend::operation> fences;
  };

  /// `options` must outlive this object.
  explicit node_report(const node_options& options);

  static request of(const store_request* batch);

  void note_answer(const std::string& peer, const request& asked,
                   const caf::message& reply);

  void note_refusal(const std::string& peer, node_refusal kind,
                    const std::string& why);

  void note_connections(std::size_t count);

  /// Reports a problem to `on_refused` only, and at most once a second.
  void log(const std::string& peer, const std::string& why);

private:
  void note_outcomes(const std::string& peer, const request& asked,
                     const std::vector<backend::outcome>& all);

  void note_fence(const std::string& peer, const backend::operation& op);

  const node_options& options_;
  std::shared_ptr<node_observer> observer_;
  deadline next_log_ = deadline::min();
  /// The work IDs whose leases clients have recently revoked with a fence.
  std::set<std::string> broken_;
};

} // namespace leasehold::network
