// SPDX-License-Identifier: Apache-2.0
//
// The store contract, through `connect`, a socket and a node.
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend_actor.hpp"
#include "leasehold/lock.hpp"
#include "leasehold/network/connect.hpp"
#include "leasehold/network/node.hpp"
#include "leasehold/session/store_identity.hpp"

#include "conformance/backend_fixture.hpp"

#include <atomic>
#include <future>

using namespace leasehold;
using namespace leasehold::conformance;

namespace {

class store_of_actor : public store {
public:
  store_of_actor(caf::actor_system& sys, backend_actor actor)
    : self_(sys), actor_(std::move(actor)) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    return ask<store_reply>(store_request{{ops.begin(), ops.end()}}).outcomes;
  }

  /// Leaves out the identity, since the suite expects only its own records.
  backend::listing list(const backend::list_query& query) override {
    auto more = query;
    more.limit += query.limit != 0 ? 1 : 0;
    auto result = ask<backend::listing>(list_request{more});
    std::erase_if(result.rows, [](const backend::row& x) {
      return x.work_id == internal::identity_work_id;
    });
    if (query.limit != 0 && result.rows.size() > query.limit)
      result.rows.pop_back();
    return result;
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return ask<backend::sweep_result>(sweep_request{query});
  }

private:
  template <class Reply, class Request>
  Reply ask(Request request) {
    Reply result;
    post(self_, std::move(request))
      .request(actor_, caf::infinite)
      .receive([&](Reply& x) { result = std::move(x); },
               [](const caf::error& why) { BOOST_ERROR(render(why)); });
    return result;
  }

  caf::scoped_actor self_;
  backend_actor actor_;
};

struct sharing_config : internal::config_base<caf::id_block::leasehold> {
  sharing_config() {
    BOOST_REQUIRE(!apply({"caf.scheduler.policy=sharing"}));
  }
};

struct node_subject {
  static constexpr bool exact_time = true;

  store_ptr open() {
    return std::make_unique<store_of_actor>(
      sys, *connect(sys, {server.address()}, {.timeout = 60s}));
  }

  void pass(duration x) {
    now_us += x.count();
  }

  std::atomic<std::int64_t> now_us = 1'700'000'000'000'000;
  backend::memory_store root{[this] { return now_us.load(); }};
  sharing_config cfg;
  caf::actor_system sys{cfg};
  node server{sys, spawn_backend(sys, root.share()), {.listen = "127.0.0.1:0"}};
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(node_conformance_suite, backend_fixture<node_subject>)

#include "conformance/backend_suite.hpp"
#include "conformance/lock_suite.hpp"

BOOST_AUTO_TEST_CASE(batches_and_lists_may_be_longer_than_one_message) {
  take_many(10'000);
  auto all = ids({});
  BOOST_TEST(std::set(all.begin(), all.end()).size() == 10'000u);
  BOOST_TEST(all.size() == 10'000u);
  BOOST_TEST(std::is_sorted(all.begin(), all.end()));
}

BOOST_AUTO_TEST_SUITE_END()
