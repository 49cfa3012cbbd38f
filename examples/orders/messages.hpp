// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/leasehold.hpp"

#include <string>

/// A request to an order. An order answers all its requests with its status.
struct place_order {
  std::string item;
  int count = 0;
};

struct pay_order {};

/// Asks an order for its status, or a stock for its number of reserved items.
struct get_status {};

/// The stock's reply once it has stored the booking with this number.
struct booked {
  int number = 0;
};

/// Asks a stock to reserve `count` items. A negative count gives items back.
/// Each order numbers its bookings from 1.
struct booking {
  std::string order;
  int number = 0;
  int count = 0;
};

template <class Inspector>
auto inspect(Inspector& f, place_order& x) {
  return leasehold::fields(f, x, leasehold::field("item", x.item),
                           leasehold::field("count", x.count));
}

template <class Inspector>
auto inspect(Inspector& f, pay_order& x) {
  return leasehold::fields(f, x);
}

template <class Inspector>
auto inspect(Inspector& f, get_status& x) {
  return leasehold::fields(f, x);
}

template <class Inspector>
auto inspect(Inspector& f, booked& x) {
  return leasehold::fields(f, x, leasehold::field("number", x.number));
}

template <class Inspector>
auto inspect(Inspector& f, booking& x) {
  return leasehold::fields(f, x, leasehold::field("order", x.order),
                           leasehold::field("number", x.number),
                           leasehold::field("count", x.count));
}

CAF_BEGIN_TYPE_ID_BLOCK(shop, caf::first_custom_type_id)
  CAF_ADD_TYPE_ID(shop, (place_order))
  CAF_ADD_TYPE_ID(shop, (pay_order))
  CAF_ADD_TYPE_ID(shop, (get_status))
  CAF_ADD_TYPE_ID(shop, (booked))
  CAF_ADD_TYPE_ID(shop, (booking))
CAF_END_TYPE_ID_BLOCK(shop)
