// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/blocking.hpp"

#include "handles.hpp"
#include "leasehold.h"

namespace leasehold::c {

struct client_state {
  static constexpr std::uintptr_t tag = 1;
  static constexpr auto name = "the client";
  static constexpr auto if_gone = " is closed; open a new one";

  blocking::client leases;
  std::string table;
  std::size_t max_state_bytes;
  std::stop_source stop{};
};

using clients = handles<leasehold_client, client_state>;

} // namespace leasehold::c
