// SPDX-License-Identifier: Apache-2.0
//
// Classifies the errors of Redis, and adds advice for the user to them.
#pragma once

#include "leasehold/redis/redis_wire.hpp"

#include <stdexcept>

namespace leasehold::internal {

/// Ends the refusal of a URL for Sentinel or a cluster that lacks `replicas=`.
inline constexpr const char* replica_choices
  = "add replicas=1 to the URL, which needs two replicas to work through a "
    "failure, or replicas=0, which accepts that a failover can give a lease "
    "two holders";

/// Thrown when no session can be opened with a server.
struct redis_connect_error : std::runtime_error {
  /// The causes, from the least to the most worth reporting.
  enum class kind : std::uint8_t {
    /// The server has not answered in time.
    silence,
    /// A temporary failure.
    outage,
    /// A mistake in the URL or in the files that it names. It counts as
    /// temporary if a session has worked before.
    setup,
    /// A permanent failure, which somebody must correct.
    unfit,
  };

  redis_connect_error(kind its_cause, const std::string& text,
                      ec its_also = ec::none)
    : runtime_error(text), cause(its_cause), also(its_also) {
    // nop
  }

  /// The error for a command that failed while a session was being set up.
  static redis_connect_error of(const redis_answer& got);

  static redis_connect_error mistake(const std::string& text) {
    return {kind::setup, text, ec::config_invalid};
  }

  bool is_permanent(bool has_worked) const noexcept {
    return cause == kind::unfit || (cause == kind::setup && !has_worked);
  }

  kind cause;
  ec also;
  /// The server has answered that its cluster is down.
  bool is_cluster_down = false;
};

backend::failure explain(const redis_answer& got, bool is_write);

/// As `explain`, for an error that a script has caught and returned as text.
backend::failure explain_error(std::string_view error);

/// Whether the error says that the keys are being migrated to another node of a
/// cluster.
bool is_moving(const redis_answer& got);

/// Whether the error says that our Redis user lacks permission for the command
/// or its keys.
bool is_denial(const redis_answer& got);

bool is_refused_login(const redis_answer& got);

} // namespace leasehold::internal
