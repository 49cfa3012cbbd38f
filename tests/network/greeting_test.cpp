// SPDX-License-Identifier: Apache-2.0
//
// A node and its client must have the same version.
#include "leasehold/backend/memory.hpp"
#include "leasehold/backend/open.hpp"
#include "leasehold/backend_actor.hpp"

#include "network/raw_client.hpp"
#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/io/all.hpp>

namespace greeting_test {

using namespace leasehold;
using namespace leasehold::network;
using namespace std::chrono_literals;

struct io_config : internal::config_base<caf::id_block::leasehold> {
  io_config() {
    // Registers the middleman's types, whichever test ran first.
    basp_session::prepare();
    load<caf::io::middleman>();
  }
};

struct fixture {
  std::unique_ptr<node> serve(node_options options = {}) {
    options.listen = "127.0.0.1:0";
    return std::make_unique<node>(sys, spawn_backend(sys, root.share()),
                                  options);
  }

  backend::outcome claim_at(const std::string& hosts) const {
    enable_node_urls();
    backend::store_options options;
    options.timeout = 60s;
    backend::store_source source{"leasehold://" + hosts, options};
    return source.open()->execute({&claim, 1}).at(0);
  }

  const backend::operation claim
    = backend::operation::acquire("job", "ann", 1h);
  backend::memory_store root;
  io_config cfg;
  caf::actor_system sys{cfg};
};

BOOST_FIXTURE_TEST_SUITE(greeting_suite, fixture)

BOOST_AUTO_TEST_CASE(a_node_greets_a_client_of_another_version_and_leaves_it) {
  auto logged_for = [this](const std::string& version) {
    std::string line;
    node_options options;
    options.on_refused = [&](auto&, const std::string& why) { line = why; };
    auto server = serve(options);
    raw_client peer{*server, version};
    BOOST_TEST(peer.session.is_ready());
    peer.write(peer.frame(store_request{{claim}}));
    BOOST_TEST(peer.next().empty());
    server.reset();
    return line;
  };
  BOOST_TEST(logged_for("9.9")
             == "it runs leasehold 9.9, but this node runs leasehold "
                  + our_version
                  + "; give each client a node of its own version");
  BOOST_TEST(logged_for("9\n9").starts_with("it runs leasehold 0.6 or"));
  BOOST_TEST(root.list({}).rows.empty());
}

BOOST_AUTO_TEST_CASE(a_client_uses_only_nodes_of_its_own_version) {
  // Up to version 0.6, a node greeted as a published actor does.
  auto store = spawn_backend(sys, root.share());
  auto port = sys.middleman().publish(store, 0, "127.0.0.1").value();
  auto other = "127.0.0.1:" + std::to_string(port);
  auto refused = claim_at(other);
  BOOST_TEST(refused.code == ec::store_failed);
  BOOST_TEST(refused.also == ec::config_invalid);
  BOOST_TEST(refused.detail
             == "node " + other
                  + ": it runs leasehold 0.6 or earlier, or another CAF "
                    "program, but this client runs leasehold "
                  + our_version
                  + "; give each client a node of its own version");
  BOOST_TEST(root.list({}).rows.empty());
  auto server = serve();
  BOOST_TEST(claim_at(other + "," + server->address()).ok());
  caf::anon_send_exit(store, caf::exit_reason::user_shutdown);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace greeting_test
