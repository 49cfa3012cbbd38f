// SPDX-License-Identifier: Apache-2.0
//
// What the errors of Redis mean to us, and the next step for each.
#pragma once

#include "leasehold/redis/redis_wire.hpp"

#include <stdexcept>

namespace leasehold::internal {

/// Why a server gives us no session.
struct redis_obstacle : std::runtime_error {
  /// In the order in which they are worth reporting.
  enum class kind : std::uint8_t {
    /// No answer yet.
    silence,
    /// It passes by itself.
    outage,
    /// A mistake in the URL or its files, unless they have worked before.
    setup,
    /// Somebody must act.
    unfit,
  };

  redis_obstacle(kind its_cause, const std::string& text,
                 ec its_also = ec::none)
    : runtime_error(text), cause(its_cause), also(its_also) {
    // nop
  }

  /// Of a command that failed while a session was being set up.
  static redis_obstacle of(const redis_answer& got);

  static redis_obstacle mistake(const std::string& text) {
    return {kind::setup, text, ec::config_invalid};
  }

  bool lasts(bool has_worked) const noexcept {
    return cause == kind::unfit || (cause == kind::setup && !has_worked);
  }

  kind cause;
  ec also;
  /// The server has answered that its cluster is down.
  bool is_cluster_down = false;
};

failure explain(const redis_answer& got, bool is_write);

/// The same for an error that a script caught.
failure explain_error(std::string_view error);

/// Whether the keys are on their way to another node of a cluster.
bool is_moving(const redis_answer& got);

/// Whether the user lacks a right to the command or its keys.
bool is_denial(const redis_answer& got);

bool is_refused_login(const redis_answer& got);

} // namespace leasehold::internal
