// SPDX-License-Identifier: Apache-2.0
//
// A record as a Lease of Kubernetes: its name, its labels and its JSON.
#pragma once

#include "leasehold/backend/rules.hpp"

#include <vector>

namespace leasehold::internal::kubernetes {

/// What the store keeps in a Lease, and what it must send back with a write.
struct lease_object {
  std::string work_id{};
  backend::record rec{};

  /// The record has drawn a token, but does not have it yet. `rec.number` is
  /// then the token before it, or 0.
  bool awaits_token = false;
  /// Differs for each operation that writes, and stays through edits by others.
  std::uint64_t write_id = 0;
  /// For how long after that write the holder may rely on the lease; negative
  /// if it may not.
  std::int64_t lasts_us = -1;
  /// When that time ends, by the later of the writer's two wall clocks.
  std::int64_t ends_us = 0;

  std::string name{};
  /// Empty if the Lease does not exist.
  std::string uid{};
  std::int64_t version = 0;
  /// The JSON of the metadata that others have added, such as annotations.
  std::string foreign{};
  /// Why the Lease cannot be used; empty if it can.
  std::string damage{};
};

/// The name of a work ID's Lease, such as "leasehold-leases.nightly".
std::string name_of(std::string_view table, std::string_view work_id);

/// The label selector for the fewest Leases that include those of the prefix.
std::string selector_of(std::string_view table, std::string_view prefix);

std::string to_json(std::string_view table, const lease_object& x);

/// The body of a deletion that fails if the Lease has changed.
std::string deletion_of(const lease_object& x);

/// What the API server has answered: a Lease, a list of them, or a Status.
struct api_answer {
  /// The answer is one of these three.
  bool is_known = false;
  std::vector<lease_object> leases{};
  /// Where the next page of a list begins; empty after the last.
  std::string next_page{};
  /// The text and the reason of a Status, and whether it is about a Lease.
  std::string message{};
  std::string reason{};
  bool names_lease = false;
};

api_answer read_answer(std::string_view body);

} // namespace leasehold::internal::kubernetes
