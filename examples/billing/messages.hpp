// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/leasehold.hpp"

#include <cstdio>

using namespace leasehold;
using namespace std::chrono_literals;

struct invoice {
  std::string region;
  int number = 0;
};

template <class Inspector>
auto inspect(Inspector& f, invoice& x) {
  return fields(f, x, field("region", x.region), field("number", x.number));
}

CAF_BEGIN_TYPE_ID_BLOCK(billing, caf::first_custom_type_id)
  CAF_ADD_TYPE_ID(billing, (invoice))
CAF_END_TYPE_ID_BLOCK(billing)

inline void send_invoice(const invoice& x) {
  std::fprintf(stderr, "%s: invoice %d\n", x.region.c_str(), x.number);
}
