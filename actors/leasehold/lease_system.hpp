// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/caf_extensions/scheduler_choice.hpp"
#include "leasehold/lease_config.hpp"

#include <string>
#include <vector>

namespace leasehold {

namespace detail {

// Holds the configuration of a lease_system. It is a base class, so that it is
// built before the actor system.
template <class... Blocks>
struct system_settings {
  system_settings(void (*prepare)(caf::actor_system_config&), int argc,
                  char** argv) {
    if (prepare != nullptr)
      prepare(own_config);
    if (argv != nullptr)
      own_arguments = parse_or_exit(own_config, argc, argv);
    pick_scheduler(own_config);
  }

  lease_config<Blocks...> own_config;
  std::vector<std::string> own_arguments;
};

// Ends the process with 1 if work that was given up still runs in `sys`.
void exit_if_work_is_stuck(const caf::actor_system& sys) noexcept;

} // namespace detail

/// An actor system that registers leasehold's message types, and the types in
/// your CAF type ID `Blocks`. To add options of your own, build a
/// caf::actor_system from a lease_config instead.
///
/// Its scheduler is CAF's `sharing`, unless the settings name another. The
/// threads of `stealing` poll for work, which delays each answer of a store.
template <class... Blocks>
class lease_system : private detail::system_settings<Blocks...>,
                     public caf::actor_system {
public:
  /// Reads no settings.
  lease_system() : lease_system(0, nullptr) {
    // nop
  }

  /// Reads CAF's configuration file and command line, with the options of a
  /// lease_config. Exits with 0 after `--help`, and with 1 after a mistake.
  lease_system(int argc, char** argv) : lease_system(nullptr, argc, argv) {
    // nop
  }

  lease_system(const lease_system&) = delete;
  lease_system& operator=(const lease_system&) = delete;

  /// Waits for all actors, as every actor system does. But work that was given
  /// up after its grace period gets only a second. If it still runs then, this
  /// says so, flushes the standard streams, and ends the process with 1, so
  /// that no further destructor runs.
  ~lease_system() { // NOLINT(*-use-override): not virtual in each CAF
    detail::exit_if_work_is_stuck(*this);
  }

  /// What followed the options on the command line.
  const std::vector<std::string>& arguments() const noexcept {
    return this->own_arguments;
  }

protected:
  lease_system(void (*prepare)(caf::actor_system_config&), int argc,
               char** argv)
    : detail::system_settings<Blocks...>(prepare, argc, argv),
      caf::actor_system(this->own_config) {
    // nop
  }
};

} // namespace leasehold
