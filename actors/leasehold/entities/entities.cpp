// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities.hpp"

#include "leasehold/entities/delivery.hpp"
#include "leasehold/entities/host.hpp"
#include "leasehold/entities/region.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/log_events.hpp"
#include "leasehold/settings/overrides.hpp"

#include <algorithm>
#include <stdexcept>

namespace leasehold {

namespace {

using internal::entity_host;
using internal::region;

constexpr std::size_t max_type_bytes = 200;

std::string type_problem(const std::string& type) {
  if (auto problem = fleet::work_id_problem(type); !problem.empty())
    return std::string{problem};
  if (type.size() > max_type_bytes)
    return "is longer than " + std::to_string(max_type_bytes) + " bytes";
  if (type.find_first_of(":#") != type.npos || type.starts_with(entity_prefix))
    return "contains \":\" or \"#\", or begins with " + printable(entity_prefix)
           + ", which mark its records; choose another name";
  return {};
}

/// Applies the configuration to the options of a REGION, and returns their
/// first problem, other than with its name.
std::string configure_region(const caf::actor_system& sys, entity_options& x) {
  if (auto why = internal::apply_overrides(
        sys, {{"entity-timeout", &x.timeout}, {"entity-idle", &x.idle}}))
    return detail_of(why);
  auto range = [](const char* name, std::uint32_t value, std::uint32_t most) {
    return value >= 1 && value <= most
             ? std::string{}
             : std::string{name} + " = " + std::to_string(value)
                 + " is out of range; use 1 to " + std::to_string(most);
  };
  auto positive = [](const char* name, duration value) {
    return value > duration::zero()
             ? std::string{}
             : std::string{name} + " = " + format_duration(value)
                 + " is invalid; it must be positive";
  };
  if (!x.lease || fleet::facts_of(x.lease) == nullptr)
    return "it needs a lease actor of this process, from open_lease or "
           "spawn_lease";
  for (auto& problem :
       {range("shards", x.shards, max_shards),
        range("weight", x.weight, fleet::max_weight),
        range("max_pending", x.max_pending, UINT32_MAX),
        range("max_active", x.max_active, UINT32_MAX),
        positive("timeout", x.timeout), positive("idle", x.idle)})
    if (!problem.empty())
      return problem;
  return {};
}

entity_options with_entity_defaults(entity_options x) {
  x.timeout = std::min(x.timeout, max_duration);
  x.idle = std::min(x.idle, max_duration);
  if (!x.observer)
    x.observer = log_events();
  if (!x.random)
    x.random = system_random();
  return x;
}

} // namespace

spawned<region_actor> spawn_entities(caf::actor_system& sys,
                                     entity_options options) {
  auto subject = "entity type " + printable(options.type);
  if (auto problem = type_problem(options.type); !problem.empty())
    return fail(ec::config_invalid, subject + " " + problem);
  if (auto problem = configure_region(sys, options); !problem.empty())
    return fail(ec::config_invalid, subject + ": " + problem);
  if (auto& facts = *fleet::facts_of(options.lease);
      options.make && facts.peers && facts.contact.empty())
    return fail(ec::config_invalid,
                subject
                  + ": other processes could not reach its entities here; let "
                    "the peers of its lease listen, or leave out `make`");
  return region_actor{
    sys.spawn<region>(with_entity_defaults(std::move(options)))};
}

spawned<caf::actor> detail::singleton_handle(caf::actor_system& sys,
                                             const lease_actor& lease,
                                             std::string work_id,
                                             duration timeout) {
  auto subject = "singleton " + printable(work_id);
  if (auto problem = fleet::work_id_problem(work_id); !problem.empty())
    return fail(ec::config_invalid, subject + " " + std::string{problem});
  entity_options options{std::move(work_id), lease};
  options.timeout = timeout;
  if (auto problem = configure_region(sys, options); !problem.empty())
    return fail(ec::config_invalid, subject + ": " + problem);
  options.shards = 0;
  return entity_handle(
    region_actor{sys.spawn<region>(with_entity_defaults(std::move(options)))},
    {});
}

caf::actor detail::entity_handle(const region_actor& whom, std::string id) {
  if (!whom || internal::object_of<region>(whom) == nullptr)
    throw std::invalid_argument{"entity " + printable(id)
                                + " needs a region from spawn_entities"};
  return region::make_handle(whom->home_system(),
                             caf::actor_cast<caf::strong_actor_ptr>(whom),
                             std::move(id));
}

caf::actor detail::entity_handle(const assignment& job, std::string id) {
  auto* host = job.slot ? internal::object_of<entity_host>(job.slot) : nullptr;
  if (host == nullptr || !host->region)
    throw std::invalid_argument{printable(job.tok.work_id())
                                + " is no entity, so it needs a region from "
                                + "spawn_entities to reach " + printable(id)};
  return region::make_handle(
    host->home_system(), caf::actor_cast<caf::strong_actor_ptr>(host->region),
    std::move(id));
}

std::string entity_id(const assignment& job) {
  return std::string{fleet::entity_id_in(job.tok.work_id())};
}

worker_factory reachable(worker_factory work) {
  if (!work)
    return nullptr;
  return [work = std::move(work)](caf::actor_system& sys, assignment job) {
    entity_options options{job.tok.work_id(), job.lease, work, 0};
    return entity_host::serve(
      entity_host::spawn(sys, with_entity_defaults(std::move(options)), {}),
      std::move(job));
  };
}

} // namespace leasehold
