// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/caf.hpp"
#include "leasehold/config/options.hpp"
#include "leasehold/messages.hpp"

#include <memory>

namespace leasehold::app {

class logger;
class monitor;

/// Tells the world what a monitor knows: over HTTP, if `http.listen` is set,
/// and to the service manager, if there is one. Looks at the store now and
/// then, so that nobody who asks has to wait for it.
class service {
public:
  /// @throws std::runtime_error if it cannot listen.
  service(monitor& watch, caf::actor_system& sys, backend_actor store,
          const backend::store_source& source, const config::file& settings,
          logger& log);

  service(const service&) = delete;
  service& operator=(const service&) = delete;

  /// @pre The actor system is still there.
  ~service();

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

} // namespace leasehold::app
