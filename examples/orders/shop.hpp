// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/codec/json.hpp"

#include "messages.hpp"

using namespace leasehold;
using namespace std::chrono_literals;

struct order_state {
  std::string status = "new";
  std::string item;
  int count = 0;
  std::int64_t expires_us = 0;
  std::vector<int> outbox; ///< The item count of each unconfirmed booking.
  int number = 1;          ///< The booking number of the outbox's first entry.
};

struct stock_state {
  int reserved = 0;
  /// The number of the last booking of each order, to recognize repeats.
  std::map<std::string, int> last_number;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(order_state, status, item, count, expires_us,
                                   outbox, number)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(stock_state, reserved, last_number)

/// Throws if the state is unreadable, which ends the entity.
template <class State>
std::shared_ptr<State> stored_state(const assignment& job) {
  auto found = restore<State>(job.found, codec::json{});
  if (!found)
    throw std::runtime_error{render(found.error())};
  return std::make_shared<State>(std::move(*found));
}

inline caf::behavior order(caf::event_based_actor* self,
                           const assignment& job) {
  auto x = stored_state<order_state>(job);
  auto now = [job] { return entity_now(job).time_since_epoch(); };
  auto left = [=] { return duration{x->expires_us} - now(); };
  auto save = [=](duration send_in) {
    if (!x->outbox.empty())
      set_entity_alarm(job, send_in);
    else if (x->status == "open")
      set_entity_alarm(job, left());
    else
      cancel_entity_alarm(job);
    return store_then(self, job, *x, codec::json{}, x->status);
  };
  // The order does not wait for the stock's reply. It forwards the reply to
  // itself, so that the reply waits its turn among the order's requests.
  auto send = [=] {
    post(self, booking{entity_id(job), x->number, x->outbox.front()})
      .request(entity(job, "stock", x->item), caf::infinite)
      .then(
        [job](booked done) { post_anon(entity(job, entity_id(job)), done); },
        [](const caf::error&) { /* The next alarm resends the booking. */ });
  };
  return {
    [=](const place_order& what) {
      if (x->status == "new")
        *x
          = {"open", what.item, what.count, (now() + 3s).count(), {what.count}};
      return save(0s);
    },
    [=](pay_order) {
      if (x->status == "open" && left() > 0s)
        x->status = "paid";
      return save(0s);
    },
    [=](entity_alarm) {
      auto is_sending = !x->outbox.empty();
      if (is_sending)
        send(); // Send before changing the state: only stored bookings may go.
      if (x->status == "open" && left() <= 0s) {
        x->status = "expired";
        x->outbox.push_back(-x->count);
      }
      return save(is_sending ? 5s : 0s);
    },
    [=](booked done) {
      if (done.number == x->number) {
        x->outbox.erase(x->outbox.begin());
        ++x->number;
      }
      return save(0s);
    },
    [=](get_status) { return x->outbox.empty() ? x->status : "booking"; },
  };
}

inline caf::behavior stock(caf::event_based_actor* self,
                           const assignment& job) {
  auto x = stored_state<stock_state>(job);
  return {[=](const booking& what) {
            if (auto& last = x->last_number[what.order]; what.number > last) {
              last = what.number;
              x->reserved += what.count;
            }
            return store_then(self, job, *x, codec::json{},
                              booked{what.number});
          },
          [=](get_status) { return x->reserved; }};
}
