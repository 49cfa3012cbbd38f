// SPDX-License-Identifier: Apache-2.0
//
// Our actors, published with CAF's own middleman.
#define LEASEHOLD_WITH_IO
#include "leasehold/backend/memory.hpp"
#include "leasehold/leasehold.hpp"
#include "leasehold/lock_actor.hpp"

#include <boost/test/unit_test.hpp>

namespace middleman_test {

using namespace leasehold;
using namespace std::chrono_literals;

struct process {
  struct config : internal::config_base<caf::id_block::leasehold> {
    config() {
      load<caf::io::middleman>();
    }
  } cfg;

  caf::actor_system sys{cfg};
};

struct fixture {
  ~fixture() {
    for (auto& x : published)
      caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  }

  template <class Handle>
  Handle from_afar(const Handle& local) {
    published.push_back(local.address());
    auto port = server.sys.middleman().publish(local, 0, "127.0.0.1").value();
    return client.sys.middleman()
      .remote_actor<Handle>("127.0.0.1", port)
      .value();
  }

  template <class Answer, class Handle, class Request>
  caf::expected<Answer> ask(const Handle& to, Request what) {
    caf::expected<Answer> result{Answer{}};
    post(self, std::move(what))
      .request(to, 30s)
      .receive([&](Answer& x) { result = std::move(x); },
               [&](caf::error& err) { result = std::move(err); });
    return result;
  }

  backend::memory_store data;
  process server;
  process client;
  caf::scoped_actor self{client.sys};
  backend_actor store = spawn_backend(server.sys, data.share());
  std::vector<caf::actor_addr> published;
};

BOOST_FIXTURE_TEST_SUITE(middleman_suite, fixture)

// contract 351
BOOST_AUTO_TEST_CASE(a_pause_is_carried_out_as_it_was_sent) {
  auto control = from_afar(*spawn_fleet(server.sys, store));
  auto report = ask<fleet::pause_report>(
    control, fleet::pause_request{.prefix = "eu-", .by = "ann", .period = 1h});
  BOOST_TEST(report.value().written.subject == "eu-");
  auto wishes = ask<fleet::view>(control, fleet::get_view{}).value().wishes;
  BOOST_TEST_REQUIRE(wishes.size() == 1u);
  BOOST_TEST(wishes[0].subject == "eu-");
  BOOST_TEST(wishes[0].by == "ann");
  BOOST_TEST(wishes[0].until_us > wishes[0].since_us);
  auto resumed
    = ask<fleet::resume_report>(control, fleet::resume_request{"eu-"});
  BOOST_TEST(resumed.value().withdrawn.size() == 1u);
}

// contract 351
BOOST_AUTO_TEST_CASE(nothing_is_acquired_for_another_process) {
  lease_options who;
  who.holder_id = "a";
  auto lease = *spawn_lease(server.sys, store, who);
  auto lock = *spawn_lock(server.sys, lease, "w", {});
  for (const auto& why :
       {ask<grant>(from_afar(lease), acquire_request{"w"}).error(),
        ask<lock_grant>(from_afar(lock), lock_request{}).error()})
    BOOST_TEST(
      render(why).starts_with(
        "invalid_argument: \"w\" cannot be acquired for another process"),
      render(why));
  BOOST_TEST(data.list({}).rows.empty());
}

BOOST_AUTO_TEST_CASE(another_process_learns_why_a_lease_was_released) {
  using backend::operation;
  auto afar = from_afar(store);
  auto run = [&](const operation& op) {
    return ask<store_reply>(afar, store_request{{op}}).value().outcomes.at(0);
  };
  auto first = run(operation::acquire("w", "a", 1h));
  run(operation::release(
    internal::token_access::make("w", "a", first.number, 0),
    exit_mode::abandoned, {.reason = release_reason::handover}));
  BOOST_TEST((run(operation::acquire("w", "b", 1h)).previous.reason
              == release_reason::handover));
}

BOOST_AUTO_TEST_CASE(a_deadline_on_the_clock_of_another_process_is_ignored) {
  auto sessions = internal::spawn_backends(
    server.sys, [this] { return data.share(); }, 2);
  for (auto units = 0; const auto& each : {store, sessions}) {
    store_request request{{}, 1};
    while (request.ops.size() < 16)
      request.ops.push_back(
        backend::operation::acquire(std::to_string(++units), "a", 1s));
    auto reply = ask<store_reply>(from_afar(each), request);
    BOOST_TEST(
      std::ranges::all_of(reply.value().outcomes, &backend::outcome::ok));
  }
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace middleman_test
