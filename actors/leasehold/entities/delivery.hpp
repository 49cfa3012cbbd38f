// SPDX-License-Identifier: Apache-2.0
//
// The limits and errors that are common to the actors which route requests to
// entities (ENTITY_ROUTER) and which run the entities (HOST).
#pragma once

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/entities.hpp"
#include "leasehold/entity_records/shards.hpp"

#include <cstddef>
#include <string>

namespace leasehold::internal {

/// Checks that one more request stays within entity_options::max_pending.
/// `of_shard` and `of_entity` count the unanswered requests.
inline fallible<> check_room(std::size_t of_shard, std::size_t of_entity,
                             std::size_t max_pending) {
  auto is_shard_full = of_shard >= max_pending;
  if (!is_shard_full && of_entity < (max_pending + 1) / 2)
    return {};
  return fail_with(
    ec::not_delivered,
    std::to_string(is_shard_full ? of_shard : of_entity) + " requests to "
      + (is_shard_full ? "its shard" : "it")
      + " are unanswered; send fewer at once, or raise max_pending");
}

/// Filters the code that accompanies not_delivered or unknown_outcome in an
/// error. It must be neither of these two, or one error would match both.
inline ec as_second_code(ec code) {
  return code == ec::not_delivered || code == ec::unknown_outcome ? ec::none
                                                                  : code;
}

inline caf::error undelivered(std::string_view name, const std::string& why,
                              ec also = ec::none) {
  return fail(ec::not_delivered,
              "a message to " + printable(name) + " was not delivered: " + why,
              as_second_code(also));
}

inline caf::error perhaps_handled(std::string_view name, const std::string& why,
                                  ec also = ec::none) {
  return fail(ec::unknown_outcome,
              printable(name) + " may have handled the message: " + why,
              as_second_code(also));
}

/// Ends the error for an entity that is alive, but has not answered in time.
inline constexpr const char* mutual_wait_hint
  = "; entities that ask each other wait like this";

/// The detail text of a leasehold error, or CAF's text for any other error.
inline std::string describe_error(const caf::error& x) {
  return error_as<ec>(x) ? detail_of(x) : caf::to_string(x);
}

/// The code of an error from a request to a LEASE. An error of CAF means that
/// the LEASE has ended for good, and becomes `cancelled`.
inline ec lease_code(const caf::error& why) {
  return why && !error_as<ec>(why) ? ec::cancelled : code_of(why);
}

/// Tells the observer that an entity, or a message to it, has failed.
inline void report_failure(event_stream& to, std::string_view work_id, ec code,
                           std::string_view detail) {
  to.on_event({.kind = event_kind::entity_failed,
               .work_id = work_id,
               .result = {.code = code, .detail = detail}});
}

/// The work ID of the entity `id`. With 0 shards, the type itself is the work
/// ID of a singleton.
inline std::string work_id_of(const entity_options& options,
                              std::string_view id) {
  return options.shards == 0 ? options.type
                             : fleet::entity_work_id(options.type, id);
}

/// The name of an entity for error messages, such as "customer:17": its work ID
/// without the library's prefix. Any other work ID is returned unchanged.
inline std::string_view entity_name(std::string_view work_id) {
  if (fleet::is_entity_record(work_id))
    work_id.remove_prefix(entity_prefix.size());
  return work_id;
}

} // namespace leasehold::internal
