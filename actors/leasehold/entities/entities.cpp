// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities.hpp"

#include "leasehold/backend/actor_port.hpp"
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/entities/delivery.hpp"
#include "leasehold/entities/host.hpp"
#include "leasehold/entities/region.hpp"
#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/log_events.hpp"
#include "leasehold/settings/overrides.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/worker/entity_link.hpp"

#include <algorithm>
#include <stdexcept>

namespace leasehold {

namespace {

using internal::entity_host;
using internal::region;

constexpr std::size_t max_type_bytes = 200;

internal::fallible<> check_type(const std::string& type) {
  if (auto problem = fleet::work_id_problem(type); !problem.empty())
    return internal::fail_with(ec::config_invalid, std::string{problem});
  if (type.size() > max_type_bytes)
    return internal::fail_with(ec::config_invalid,
                               "is longer than "
                                 + std::to_string(max_type_bytes) + " bytes");
  if (type.find_first_of(":#") != type.npos || fleet::is_entity_record(type))
    return internal::fail_with(
      ec::config_invalid, "contains \":\" or \"#\", or begins with "
                            + internal::printable(internal::entity_prefix)
                            + ", which mark its records; choose another name");
  return {};
}

/// Applies the configuration of `sys` to the options `x` of an entity type, and
/// checks them. The type's name is not checked here.
internal::fallible<> configure_region(const caf::actor_system& sys,
                                      entity_options& x) {
  if (auto why = internal::apply_overrides(
        sys, {{"entity-timeout", &x.timeout}, {"entity-idle", &x.idle}}))
    return internal::fail_with(ec::config_invalid, detail_of(why));
  auto range = [](const char* name, std::uint32_t value,
                  std::uint32_t most) -> internal::fallible<> {
    if (value >= 1 && value <= most)
      return {};
    return internal::fail_with(
      ec::config_invalid,
      formatted("{} = {} is out of range; use 1 to {}", name, value, most));
  };
  auto positive = [](const char* name, duration value) -> internal::fallible<> {
    if (value > duration::zero())
      return {};
    return internal::fail_with(
      ec::config_invalid, formatted("{} = {} is invalid; it must be positive",
                                    name, internal::format_duration(value)));
  };
  if (!x.lease || fleet::facts_of(x.lease) == nullptr)
    return internal::fail_with(
      ec::config_invalid,
      "it needs a lease actor of this process, from open_lease or "
      "spawn_lease");
  for (auto& checked :
       {range("shards", x.shards, internal::max_shards),
        range("weight", x.weight, internal::max_weight),
        range("max_pending", x.max_pending, UINT32_MAX),
        range("max_active", x.max_active, UINT32_MAX),
        positive("timeout", x.timeout), positive("idle", x.idle)})
    if (!checked)
      return checked;
  return {};
}

entity_options with_entity_defaults(entity_options x) {
  x.timeout = std::min(x.timeout, internal::max_duration);
  x.idle = std::min(x.idle, internal::max_duration);
  if (!x.observer)
    x.observer = log_events();
  if (!x.random)
    x.random = internal::system_random();
  return x;
}

/// The data that the HOST actor which runs `job` shares with its entities. Null
/// unless the job is that of an entity or a singleton.
internal::host_facts* host_of(const assignment& job) {
  return job.slot ? internal::shared_by<internal::host_facts>(job.slot)
                  : nullptr;
}

internal::host_facts& require_entity(const assignment& job) {
  auto* host = host_of(job);
  if (host == nullptr || !host->region)
    throw std::invalid_argument{
      internal::printable(job.tok.work_id())
      + " is no entity; only the workers of spawn_entities have alarms and can "
        "be deleted"};
  return *host;
}

/// The length of the type and the ID of an entity.
std::size_t name_bytes(const assignment& job) {
  return internal::entity_name(job.tok.work_id()).size() - 1;
}

void ask_alarm(const assignment& job, std::int64_t at_us) {
  if (auto& link = *job.control->link; link.ask_alarm(at_us))
    internal::tell_host(job.slot.address(), internal::alarm_asked{link.serial});
}

} // namespace

spawned<region_actor> spawn_entities(caf::actor_system& sys,
                                     entity_options options) {
  auto subject = "entity type " + internal::printable(options.type);
  if (auto checked = check_type(options.type); !checked)
    return fail(ec::config_invalid, subject + " " + checked.error().detail);
  if (auto configured = configure_region(sys, options); !configured)
    return fail(ec::config_invalid, subject + ": " + configured.error().detail);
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
  auto subject = "singleton " + internal::printable(work_id);
  if (auto problem = fleet::work_id_problem(work_id); !problem.empty())
    return fail(ec::config_invalid, subject + " " + std::string{problem});
  entity_options options{std::move(work_id), lease};
  options.timeout = timeout;
  if (auto configured = configure_region(sys, options); !configured)
    return fail(ec::config_invalid, subject + ": " + configured.error().detail);
  options.shards = 0;
  return entity_handle(
    region_actor{sys.spawn<region>(with_entity_defaults(std::move(options)))},
    {}, {});
}

caf::actor detail::entity_handle(const region_actor& whom, std::string id,
                                 duration timeout) {
  if (!whom
      || internal::shared_by<const internal::region_facts>(whom) == nullptr)
    throw std::invalid_argument{"entity " + internal::printable(id)
                                + " needs a region from spawn_entities"};
  return region::make_handle(whom->home_system(),
                             caf::actor_cast<caf::strong_actor_ptr>(whom),
                             std::move(id), timeout);
}

caf::actor detail::entity_handle(const assignment& job, std::string id,
                                 duration timeout) {
  auto* host = host_of(job);
  if (host == nullptr || !host->region)
    throw std::invalid_argument{internal::printable(job.tok.work_id())
                                + " is no entity, so it needs a region from "
                                + "spawn_entities to reach "
                                + internal::printable(id)};
  return region::make_handle(
    job.slot->home_system(),
    caf::actor_cast<caf::strong_actor_ptr>(host->region), std::move(id),
    timeout);
}

caf::actor detail::entity_handle(const assignment& job, const std::string& type,
                                 std::string id, duration timeout) {
  if (auto checked = check_type(type); !checked)
    throw std::invalid_argument{"entity type " + internal::printable(type) + " "
                                + checked.error().detail};
  auto* host = host_of(job);
  if (host == nullptr || fleet::facts_of(job.lease) == nullptr
      || job.tok.work_id().starts_with(fleet::entity_work_id(type, "")))
    return entity_handle(job, std::move(id), timeout);
  auto& sys = job.slot->home_system();
  region_actor via;
  if (std::lock_guard guard{host->mtx}; host->options.lease) {
    auto& known = host->other_types[type];
    if (!known) {
      auto options = host->options;
      options.type = type;
      options.shards = entity_options{}.shards;
      known = region_actor{sys.spawn<region>(std::move(options), true)};
    }
    via = known;
  }
  return region::make_handle(sys, caf::actor_cast<caf::strong_actor_ptr>(via),
                             std::move(id), timeout);
}

entity_time entity_now(const assignment& job) {
  auto ahead = require_entity(job).clock_ahead.load();
  auto now = job.slot->home_system().clock().now().time_since_epoch();
  return entity_time{std::chrono::floor<duration>(now) + ahead};
}

entity_time set_entity_alarm(const assignment& job, entity_time when) {
  when = std::min(std::max(when, entity_now(job)),
                  entity_time{duration{fleet::latest_alarm_us}});
  if (auto bytes = name_bytes(job); bytes > fleet::max_alarm_name_bytes)
    throw std::invalid_argument{
      internal::printable(internal::entity_name(job.tok.work_id()))
      + " cannot have an alarm, because its type and ID have "
      + std::to_string(bytes) + " bytes; use at most "
      + std::to_string(fleet::max_alarm_name_bytes)};
  ask_alarm(job, when.time_since_epoch().count());
  return when;
}

entity_time set_entity_alarm(const assignment& job, duration delay) {
  return set_entity_alarm(
    job, entity_now(job)
           + std::clamp(delay, duration::zero(), internal::max_duration));
}

std::optional<entity_time> next_entity_alarm(const assignment& job) {
  auto& host = require_entity(job);
  if (std::lock_guard guard{host.mtx};
      !host.options.reads_alarms && host.options.lease)
    throw std::invalid_argument{
      internal::printable(internal::entity_name(job.tok.work_id()))
      + " does not know its alarm; set reads_alarms in the options of its "
        "type"};
  auto at_us = job.control->link->next_alarm();
  if (at_us == detail::entity_link::no_alarm)
    return std::nullopt;
  return entity_time{duration{at_us}};
}

void cancel_entity_alarm(const assignment& job) {
  require_entity(job);
  if (name_bytes(job) <= fleet::max_alarm_name_bytes)
    ask_alarm(job, detail::entity_link::no_alarm);
}

void detail::mark_deleted(const assignment& job) {
  require_entity(job);
  job.control->link->is_deleted = true;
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
      sys.spawn<entity_host>(with_entity_defaults(std::move(options)),
                             caf::actor_addr{}),
      std::move(job));
  };
}

} // namespace leasehold
