// SPDX-License-Identifier: Apache-2.0
//
// Entities and singletons: workers that any actor reaches by name, in whichever
// process holds them.
//
//   auto customers = *spawn_entities(
//     sys, {.type = "customer", .lease = me, .make = worker_from(customer)});
//   post(self, deposit{10}).request(entity(customers, "17"), caf::infinite)
//
// Each request gets one answer: the entity's reply; not_delivered, after which
// it is safe to repeat; or unknown_outcome.
#pragma once

#include "leasehold/codec/work.hpp"
#include "leasehold/event_stream.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/random.hpp"
#include "leasehold/work.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

namespace leasehold {

namespace internal {

inline constexpr std::uint32_t max_shards = 4096;

inline constexpr duration default_entity_timeout = std::chrono::seconds{10};

} // namespace internal

/// The options of one type of entities in one process.
struct entity_options {
  /// The name of the type: at most 200 bytes, without `:` and `#`.
  std::string type{};

  /// The LEASE that supplies the store, the holder ID and the connections to
  /// other processes: see lease_options::peers.
  lease_actor lease{};

  /// Starts an entity; `job.found.state` is what it stored last. Leave it out
  /// in a process that only sends.
  worker_factory make{};

  /// The number of shards, up to 4096. A shard is a group of entities
  /// that one process holds. The number must be the same in all processes.
  std::uint32_t shards = 64;

  /// Each request is answered within this time. An entity that takes this long
  /// for one request is ended.
  duration timeout = internal::default_entity_timeout;

  /// An entity ends after this time without a request.
  duration idle = std::chrono::minutes{2};

  /// The maximum number of unanswered requests for one shard. The limit applies
  /// in the sending process, and again in the one that holds the shard. One
  /// entity may have half of them.
  std::uint32_t max_pending = 20'000;

  /// The most active entities in this process. At the limit, the one that has
  /// been idle longest makes room for another.
  std::uint32_t max_active = 250'000;

  /// The relative size of this process's share of the shards, up to 1000.
  std::uint32_t weight = 1;

  /// Gets the events of shards, each of which is reported like a job of a pool,
  /// and the events of entities that fail. Null means log_events().
  event_stream_ptr observer{};

  /// Null means the system's random source.
  random_source_ptr random{};

  /// The maximum number of entity alarms (see `set_entity_alarm`) that this
  /// process handles at once. Zero means up to 1,024, not counting alarms whose
  /// handlers wait for an answer.
  std::uint32_t max_alarms = 0;

  /// If true, each start of an entity first reads its alarm, which
  /// `next_entity_alarm` needs.
  bool reads_alarms = false;
};

/// Spawns the REGION of a type: the actor through which this process reaches
/// and runs its entities. It competes for shards if `options.make` is set.
/// Fails with config_invalid.
spawned<region_actor> spawn_entities(caf::actor_system& sys,
                                     entity_options options);

namespace detail {

caf::actor entity_handle(const region_actor& region, std::string id,
                         duration timeout);

caf::actor entity_handle(const assignment& job, std::string id,
                         duration timeout);

caf::actor entity_handle(const assignment& job, const std::string& type,
                         std::string id, duration timeout);

spawned<caf::actor> singleton_handle(caf::actor_system& sys,
                                     const lease_actor& lease,
                                     std::string work_id, duration timeout);

template <class... Ts>
inline constexpr bool is_one_or_none = sizeof...(Ts) <= 1;

void store_then_reply(caf::local_actor* self, const assignment& job,
                      std::optional<std::string> state, caf::message reply);

/// Returns an actor that stores `state`, and then answers the request that is
/// delegated to it with `reply`.
caf::actor store_then_receiver(caf::local_actor* self, const assignment& job,
                               std::optional<std::string> state,
                               caf::message reply);

void mark_deleted(const assignment& job);

/// Converts `x` to a `duration`, and clamps it instead of overflowing, since
/// `max()` often stands for "never".
template <class Rep, class Period>
duration saturated(std::chrono::duration<Rep, Period> x) {
  auto seconds = std::chrono::duration<double>{x}.count();
  if (seconds <= 0 || seconds > 1e12)
    return seconds <= 0 ? duration::zero() : duration::max();
  auto result = std::chrono::floor<duration>(x);
  return result < x ? result + duration{1} : result;
}

template <class T>
concept response_promise = requires(T x) {
  x.pending();
  x.deliver(caf::error{});
};

} // namespace detail

/// A handle to the entity `id`, valid wherever and whenever the entity runs. It
/// is cheap to make, and keeps the REGION alive. Send other processes the ID,
/// not the handle.
///
/// Requests to the handle are answered within `timeout`; zero means
/// entity_options::timeout. If an entity sends the request while it handles
/// another, the timeout is shortened so that it can still answer in time.
/// @throws std::invalid_argument if `region` is null.
template <class Handle = caf::actor>
Handle entity(const region_actor& region, std::string id, duration timeout) {
  return caf::actor_cast<Handle>(
    detail::entity_handle(region, std::move(id), timeout));
}

/// A handle to the entity `id`, whose requests use entity_options::timeout.
template <class Handle = caf::actor>
Handle entity(const region_actor& region, std::string id) {
  return entity<Handle>(region, std::move(id), duration{0});
}

/// In an entity: a handle to another one of its type.
/// @throws std::invalid_argument if `job` is not that of an entity.
template <class Handle = caf::actor>
Handle entity(const assignment& job, std::string id, duration timeout) {
  return caf::actor_cast<Handle>(
    detail::entity_handle(job, std::move(id), timeout));
}

/// In an entity: a handle to another one of its type, whose requests use
/// entity_options::timeout.
template <class Handle = caf::actor>
Handle entity(const assignment& job, std::string id) {
  return entity<Handle>(job, std::move(id), duration{0});
}

/// In an entity or a singleton: a handle to an entity of any type in the same
/// store. This process needs no REGION of that type.
/// @throws std::invalid_argument in other workers, or if `type` is invalid.
template <class Handle = caf::actor>
Handle entity(const assignment& job, const std::string& type, std::string id,
              duration timeout = {}) {
  return caf::actor_cast<Handle>(
    detail::entity_handle(job, type, std::move(id), timeout));
}

/// In an entity: its own ID. Empty in other workers.
std::string entity_id(const assignment& job);

/// In an entity: the time on the store's clock, which decides when alarms are
/// due.
/// @throws std::invalid_argument if `job` is not that of an entity.
entity_time entity_now(const assignment& job);

/// In an entity: sets its one alarm, or moves it. A time that has passed means
/// now. Returns the time of the alarm.
///
/// The alarm is stored before the next checkpoint, and before the reply to the
/// current request. From that reply on, the entity gets an entity_alarm at
/// least once and not early, in whichever process holds it by then.
/// @throws std::invalid_argument if `job` is not that of an entity, or if its
///         type and ID together are longer than 450 bytes.
entity_time set_entity_alarm(const assignment& job, entity_time when);

/// Sets the alarm to a time of another precision.
template <class Duration>
entity_time set_entity_alarm(const assignment& job,
                             std::chrono::sys_time<Duration> when) {
  return set_entity_alarm(
    job, entity_time{detail::saturated(when.time_since_epoch())});
}

/// Sets the alarm to `delay` from now.
entity_time set_entity_alarm(const assignment& job, duration delay);

/// Sets the alarm to a delay of another precision.
template <class Rep, class Period>
entity_time set_entity_alarm(const assignment& job,
                             std::chrono::duration<Rep, Period> delay) {
  return set_entity_alarm(job, detail::saturated(delay));
}

/// In an entity: returns the time of its alarm, if it has one. While an alarm
/// is being handled, it returns the time of that alarm.
/// @throws std::invalid_argument if `job` is not that of an entity, or if its
///         type lacks entity_options::reads_alarms.
std::optional<entity_time> next_entity_alarm(const assignment& job);

/// In an entity: removes its alarm, if it has one.
/// @throws std::invalid_argument if `job` is not that of an entity.
void cancel_entity_alarm(const assignment& job);

/// Wraps the worker factory of a pool, a runner or a leader, so that any
/// process can send to its workers through `reach`. Such workers are called
/// singletons. A stop waits, within the grace period, for the request that a
/// worker is handling.
worker_factory reachable(worker_factory work);

/// A handle to the worker of `work_id`, whichever process runs it. Requests
/// wait up to `timeout` for such a worker to exist. Fails with config_invalid.
template <class Handle = caf::actor>
spawned<Handle> reach(caf::actor_system& sys, const lease_actor& lease,
                      std::string work_id,
                      duration timeout = internal::default_entity_timeout) {
  auto got = detail::singleton_handle(sys, lease, std::move(work_id), timeout);
  if (!got)
    return got.error();
  return caf::actor_cast<Handle>(*got);
}

/// Stores `state`, and only then answers the current request with `reply`, or
/// with nothing. Return its result from the handler.
///
/// If that fails, the worker ends, because its memory is ahead of the store.
/// The request then fails with unknown_outcome, or with the store's refusal.
template <class Self, class... Reply,
          class = std::enable_if_t<detail::is_one_or_none<Reply...>>>
[[nodiscard]] auto store_then(Self* self, const assignment& job,
                              std::optional<std::string> state,
                              Reply... reply) {
  detail::store_then_reply(self, job, std::move(state),
                           caf::make_message(std::move(reply)...));
  if constexpr (sizeof...(Reply) == 0)
    return caf::result<void>{caf::delegated<void>{}};
  else
    return caf::result<Reply...>{caf::delegated<Reply...>{}};
}

/// Stores a value that `codec` encodes, and then answers the current request.
/// If the codec fails, the worker ends and the request fails with that error.
template <class Self, class T, codec_for<T> Codec, class... Reply>
[[nodiscard]] auto store_then(Self* self, const assignment& job, const T& value,
                              const Codec& codec, Reply... reply)
  -> decltype(store_then(self, job, std::nullopt, reply...)) {
  auto bytes = encode(value, codec);
  if (bytes)
    return store_then(self, job, std::optional{std::move(*bytes)},
                      std::move(reply)...);
  auto why = internal::as_caf_error(bytes.error());
  self->quit(why);
  return why;
}

/// This overload is for a callback that runs after the handler has returned
/// `promise`. It stores `state`, and only then delivers `reply` to `promise`.
/// It fails as the overloads above do.
template <class Self, detail::response_promise Promise, class... Reply,
          class = std::enable_if_t<detail::is_one_or_none<Reply...>>>
void store_then(Self* self, const assignment& job, Promise promise,
                std::optional<std::string> state, Reply... reply) {
  static_assert(
    ((std::is_same_v<
        Promise,
        caf::
          response_promise> || std::is_same_v<Reply, caf::error> || std::is_same_v<Promise, caf::typed_response_promise<Reply>>)&&...),
    "the reply of store_then must have the type of its promise");
  auto receiver = detail::store_then_receiver(
    self, job, std::move(state), caf::make_message(std::move(reply)...));
  if (promise.pending())
    promise.delegate(receiver, true);
  else
    post_anon(receiver, true);
}

/// Like the overload above, but stores a value that `codec` encodes.
template <class Self, detail::response_promise Promise, class T,
          codec_for<T> Codec, class... Reply>
void store_then(Self* self, const assignment& job, Promise promise,
                const T& value, const Codec& codec, Reply... reply) {
  auto bytes = encode(value, codec);
  if (bytes)
    return store_then(self, job, std::move(promise),
                      std::optional{std::move(*bytes)}, std::move(reply)...);
  auto why = internal::as_caf_error(bytes.error());
  self->quit(why);
  promise.deliver(why);
}

/// In an entity: ends it, deletes its state, its alarm and its record, and only
/// then answers with `reply`. Return its result from the handler. A later
/// message starts a new entity.
/// @throws std::invalid_argument if `job` is not that of an entity.
template <class Self, class... Reply>
[[nodiscard]] auto delete_entity(Self* self, const assignment& job,
                                 Reply... reply) {
  detail::mark_deleted(job);
  auto result = store_then(self, job, std::nullopt, std::move(reply)...);
  self->quit();
  return result;
}

/// This overload is for a callback that runs after the handler has returned
/// `promise`. It deletes the entity, and then delivers `reply` to `promise`.
template <class Self, detail::response_promise Promise, class... Reply>
void delete_entity(Self* self, const assignment& job, Promise promise,
                   Reply... reply) {
  detail::mark_deleted(job);
  store_then(self, job, std::move(promise), std::nullopt, std::move(reply)...);
  self->quit();
}

} // namespace leasehold
