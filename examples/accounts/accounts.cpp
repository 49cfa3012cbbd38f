// SPDX-License-Identifier: Apache-2.0
//
// Bank accounts as typed entities. One program in two roles, started, drained,
// killed and frozen by demo.py:
//
//   accounts serve URL NAME    holds a share of the accounts until TERM or INT
//   accounts move URL NAME     moves money until standard input ends
#include "leasehold/codec/json.hpp"
#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"

#include <poll.h>

#include <cstdint>
#include <cstdio>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <string>

using namespace leasehold;
using namespace std::chrono_literals;

/// Adds `amount`, which may be negative. `client` and `number` are the request
/// ID. A client numbers its bookings upwards, and sends them one at a time.
struct booking {
  std::string client;
  std::int64_t number = 0;
  std::int64_t amount = 0;
};

struct get_balance {};

struct receipt {
  std::int64_t balance = 0;
  bool is_repeat = false;
  /// The process that answered.
  std::string server;
};

template <class Inspector>
auto inspect(Inspector& f, booking& x) {
  return fields(f, x, field("client", x.client), field("number", x.number),
                field("amount", x.amount));
}

template <class Inspector>
auto inspect(Inspector& f, get_balance& x) {
  return fields(f, x);
}

template <class Inspector>
auto inspect(Inspector& f, receipt& x) {
  return fields(f, x, field("balance", x.balance),
                field("is_repeat", x.is_repeat), field("server", x.server));
}

CAF_BEGIN_TYPE_ID_BLOCK(bank, caf::first_custom_type_id)
  CAF_ADD_TYPE_ID(bank, (booking))
  CAF_ADD_TYPE_ID(bank, (get_balance))
  CAF_ADD_TYPE_ID(bank, (receipt))
CAF_END_TYPE_ID_BLOCK(bank)

namespace {

using account_actor = actor_with<caf::result<receipt>(booking),
                                 caf::result<receipt>(get_balance)>;

// The request IDs are stored with the balance, so both change atomically.
struct account_state {
  std::int64_t balance = 0;
  /// The number of the last booking of each client, to recognize repeats.
  std::map<std::string, std::int64_t> last_number;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(account_state, balance, last_number)

account_actor::behavior_type account(account_actor::pointer self,
                                     const assignment& job) {
  auto found = restore<account_state>(job.found, codec::json{});
  if (!found) {
    self->quit(found.error());
    return account_actor::behavior_type::make_empty_behavior();
  }
  auto state = std::make_shared<account_state>(std::move(*found));
  auto server = job.tok.holder_id();
  return {[=](const booking& x) -> caf::result<receipt> {
            auto& last = state->last_number[x.client];
            if (x.number <= last)
              return receipt{state->balance, true, server};
            last = x.number;
            state->balance += x.amount;
            return store_then(self, job, *state, codec::json{},
                              receipt{state->balance, false, server});
          },
          [=](get_balance) {
            return receipt{state->balance, false, server};
          }};
}

/// Repeats the request until a receipt comes. A repeat is always safe after
/// not_delivered. After unknown_outcome, the request ID makes it safe.
template <class Request>
receipt ask(const region_actor& accounts, int id, const Request& what) {
  caf::scoped_actor self{accounts->home_system()};
  auto whom = entity<account_actor>(accounts, std::to_string(id));
  std::optional<receipt> got;
  while (!got)
    post(self, what)
      .request(whom, caf::infinite)
      .receive([&](const receipt& x) { got = x; },
               [](const caf::error& why) {
                 if (!matches(why, ec::not_delivered)
                     && !matches(why, ec::unknown_outcome))
                   throw std::runtime_error{render(why)};
                 std::cout << "asking again after " << render(why) << '\n';
               });
  return *got;
}

bool input_ends_within(int milliseconds) {
  pollfd input{0, POLLIN, 0};
  return ::poll(&input, 1, milliseconds) > 0;
}

// A transfer is two bookings. A client that must survive its own crash between
// them would store its progress, for example by being an entity itself.
void move_money(const region_actor& accounts, const std::string& client) {
  constexpr int count = 12;
  constexpr int opening_balance = 1000;
  std::int64_t number = 0;
  auto book = [&](int id, int amount) {
    auto got = ask(accounts, id, booking{client, ++number, amount});
    std::cout << "booked " << amount << " to account " << id << " on "
              << got.server << ": " << got.balance << '\n';
    if (got.is_repeat)
      std::cout << "request " << number << " was booked before\n";
  };
  for (int id = 0; id < count; ++id)
    book(id, opening_balance);

  std::minstd_rand random{std::random_device{}()};
  std::uniform_int_distribution any_account{0, count - 1};
  std::uniform_int_distribution any_amount{1, 20};
  while (!input_ends_within(5)) {
    auto amount = any_amount(random);
    book(any_account(random), -amount);
    book(any_account(random), amount);
  }

  // Repeat the first request. The account recognizes its ID, even if the
  // account has since moved to another server.
  auto again = ask(accounts, 0, booking{client, 1, opening_balance});
  std::cout << "request 1, sent once more, is "
            << (again.is_repeat ? "ignored" : "booked twice") << '\n';
  for (int id = 0; id < count; ++id) {
    auto got = ask(accounts, id, get_balance{});
    std::cout << "account " << id << " has " << got.balance << '\n';
  }
}

} // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::string role = argc == 4 ? argv[1] : "";
  if (role != "serve" && role != "move")
    throw std::runtime_error{"usage: accounts serve|move URL NAME"};
  std::string name = argv[3];

  peer_system<caf::id_block::bank> sys;
  lease_options me{.holder_id = name, .ttl = 2s};
  me.peers = *open_peers(sys, {.listen = role == "serve" ? "127.0.0.1:0" : ""});
  lease_service service{sys, {.url = argv[2], .lease = me}};
  entity_options options{"account"};
  // With so few shards, each shard has some of the 12 accounts. A program with
  // many entities should keep the default.
  options.shards = 3;
  if (role == "serve")
    options.make = worker_from(account);
  auto accounts = service.add_entities(options);
  if (role == "serve" || !accounts)
    return service.run();
  move_money(accounts, name);

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
