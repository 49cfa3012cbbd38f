// SPDX-License-Identifier: Apache-2.0
#include "leasehold/leasehold.hpp"
#include "leasehold/network/dialer.hpp"
#include "leasehold/network/local_users.hpp"
#include "leasehold/network/peers.hpp"
#include "leasehold/network/socket.hpp"

#include "support/printing.hpp"
#include "support/tcp_proxy.hpp"
#include "support/temporary_folder.hpp"

#include <boost/test/unit_test.hpp>
#include <poll.h>
#include <sys/fsuid.h>

#include <future>
#include <list>

namespace peers_test {

using namespace leasehold;
using namespace std::chrono_literals;

caf::behavior counter(caf::event_based_actor* self, const assignment& job) {
  auto sum = std::make_shared<int>(std::stoi(job.found.state.value_or("0")));
  return {
    [=](int n) {
      *sum += n;
      return store_then(self, job, std::to_string(*sum), *sum);
    },
    [](const std::string& text) { return text; },
    [self](const caf::actor& whom) { post(self, 42).send(whom); },
    [](bool) { return grant{}; },
  };
}

struct surroundings {
  test::temporary_folder folder;

  /// A certificate for 127.0.0.1 that is its own authority.
  tls_files certificate(const std::string& name) const {
    auto file = folder.path() + '/' + name;
    auto command = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=" + name
                   + " -addext subjectAltName=IP:127.0.0.1 -keyout '" + file
                   + ".key' -out '" + file + ".pem' 2>/dev/null";
    // NOLINTNEXTLINE(cert-env33-c, concurrency-mt-unsafe)
    BOOST_TEST_REQUIRE(std::system(command.c_str()) == 0);
    return {file + ".pem", file + ".pem", file + ".key"};
  }
};

/// An actor system that stands for a process. It shares only the SQLite file
/// and the network with the others.
struct process {
  process(const surroundings& all, std::string name, const peer_options& how,
          bool has_proxy = false) {
    lease_options me{.holder_id = std::move(name)};
    me.peers = network = *open_peers(sys, how);
    if (has_proxy) {
      proxy.emplace(network::parse_endpoint(*network->contact("")).port);
      me.contact = "127.0.0.1:" + std::to_string(proxy->port());
    }
    contact = *network->contact(me.contact);
    auto lease = *open_lease(sys, "sqlite:" + all.folder.path() + "/db", me);
    entity_options options{"n", lease, {}, 4, 60s};
    if (!how.listen.empty())
      options.make = worker_from(counter);
    counters = *spawn_entities(sys, options);
  }

  template <class Reply, class T>
  caf::expected<Reply> ask(const std::string& id, T what) {
    caf::expected<Reply> result{Reply{}};
    post(self, std::move(what))
      .request(entity(counters, id), caf::infinite)
      .receive([&](const Reply& x) { result = x; },
               [&](const caf::error& why) { result = why; });
    return result;
  }

  /// Connects to `to`. The result is the error, or empty on success.
  std::future<std::string> connect(const std::string& to) const {
    auto done = std::make_shared<std::promise<std::string>>();
    network->connect(to, [done](const caf::expected<caf::actor>& got) {
      done->set_value(got ? "" : detail_of(got.error()));
    });
    return done->get_future();
  }

  std::optional<test::tcp_proxy> proxy;
  std::string contact;
  peer_system<> sys;
  peers_ptr network;
  region_actor counters;
  caf::scoped_actor self{sys};
};

bool has(const std::string& text, std::string_view part) {
  BOOST_TEST_INFO(text);
  return text.find(part) != text.npos;
}

/// Occupies all threads of a scheduler for as long as it lives.
struct blockade {
  explicit blockade(caf::actor_system& sys) {
    auto until = end.get_future().share();
    for (unsigned i = 0; i < std::thread::hardware_concurrency() + 4; ++i)
      sys.spawn([until] { until.wait(); });
  }

  std::promise<void> end;
};

/// Ten peers come and go, and ten come and stay, while the server is blocked.
void change_peers(const surroundings& all, process& server) {
  std::list<process> newcomers;
  {
    const blockade busy{server.sys};
    for (int i = 0; i < 10; ++i) {
      BOOST_TEST(process(all, "guest", {}).connect(server.contact).get() == "");
      auto& x = newcomers.emplace_back(all, "newcomer", peer_options{});
      BOOST_TEST(x.connect(server.contact).get() == "");
    }
  }
  for (auto& x : newcomers)
    BOOST_TEST_REQUIRE(x.ask<std::string>("x", std::string{"?"}).value()
                       == "?");
}

/// The sockets that `make` opens or accepts belong to the user nobody.
template <class F>
network::descriptor as_nobody(F make) {
  ::setfsuid(65534);
  auto result = make();
  ::setfsuid(0);
  return result;
}

network::deadline soon() {
  return network::limit_clock::now() + 30s;
}

internal::descriptor dial(const network::endpoint& to) {
  auto end = soon();
  return network::dialer{to}.dial(end, -1);
}

network::descriptor accept_next(const network::descriptor& listener) {
  network::endpoint from;
  internal::wait_for_socket(listener.get(), POLLIN, soon());
  return network::accept_from(listener.get(), from);
}

bool is_root(boost::unit_test::test_unit_id) {
  return ::geteuid() == 0;
}

BOOST_FIXTURE_TEST_SUITE(peers_suite, surroundings)

// contract 549
BOOST_AUTO_TEST_CASE(a_peer_greets_another_user_only_if_told_so,
                     *boost::unit_test::precondition(is_root)) {
  auto greets = [&](peer_options how) {
    how.listen = "127.0.0.1:0";
    const process server{*this, "server", how};
    auto fd = as_nobody(
      [&] { return dial(network::parse_endpoint(server.contact)); });
    internal::wait_for_socket(fd.get(), POLLIN, soon());
    char first = 0;
    return ::recv(fd.get(), &first, 1, 0) == 1;
  };
  BOOST_TEST(!greets({}));
  BOOST_TEST(!greets({.users = {"daemon"}}));
  BOOST_TEST(greets({.users = {"daemon", "nobody"}}));
  BOOST_TEST(greets({.trusted_network = true}));
}

// contract 549
BOOST_AUTO_TEST_CASE(a_port_that_another_user_has_taken_is_no_peer,
                     *boost::unit_test::precondition(is_root)) {
  network::endpoint where{"127.0.0.1", 0};
  auto listener = network::listen_on(where);
  const process client{*this, "client", {}};
  auto answer = client.connect(to_string(where));
  auto fd = as_nobody([&] { return accept_next(listener); });
  BOOST_TEST(internal::send_all(fd.get(), "hello", soon()));
  BOOST_TEST(has(answer.get(), "not to the user \"nobody\"; add that user to "
                               "its option leasehold.users"));
}

BOOST_AUTO_TEST_CASE(a_socket_that_was_closed_is_not_taken_for_root) {
  network::endpoint where{"127.0.0.1", 0};
  auto listener = network::listen_on(where);
  auto theirs = dial(where);
  auto ours = accept_next(listener);
  const network::local_users users{{}, "users"};
  BOOST_TEST(users.check(ours.get(), "we").has_value());
  theirs.reset();
  auto checked = users.check(ours.get(), "we");
  BOOST_TEST_REQUIRE(!checked.has_value());
  BOOST_TEST(has(checked.error().detail, "no process"));
}

// contract 360
BOOST_AUTO_TEST_CASE(messages_and_handles_cross_with_and_without_tls) {
  auto count = 0;
  for (const auto& tls : {tls_files{}, certificate("ours")}) {
    process server{*this, "server", {"127.0.0.1:0", tls}};
    process client{*this, "client", {"", tls}};
    BOOST_TEST(client.ask<int>("x", 1).value() == ++count);
    const std::string large(3'000'000, 'x');
    BOOST_TEST((client.ask<std::string>("x", large).value() == large));
    post_anon(entity(client.counters, "x"), caf::actor{client.self});
    client.self->receive([](int n) { BOOST_TEST(n == 42); });
    // A grant cannot be serialized.
    BOOST_TEST(code_of(client.ask<int>("x", grant{}).error())
               == ec::not_delivered);
    BOOST_TEST(code_of(client.ask<int>("x", true).error())
               == ec::unknown_outcome);
    BOOST_TEST(client.ask<int>("x", 0).value() == count);
  }
}

// contract 354, 356
BOOST_AUTO_TEST_CASE(a_process_that_exits_fails_no_request) {
  const peer_options how{"127.0.0.1:0"};
  std::optional<process> first{std::in_place, *this, "first", how};
  process client{*this, "client", {}};
  BOOST_TEST(client.ask<int>("x", 1).value() == 1);
  const process second{*this, "second", how};
  std::atomic<bool> is_over{false};
  auto sender = std::async(std::launch::async, [&] {
    caf::scoped_actor self{client.sys};
    auto faults = 0;
    for (int n = 2, more = 20; !is_over || more-- > 0; ++n)
      post(self, 1)
        .request(entity(client.counters, "x"), caf::infinite)
        .receive([&](int sum) { faults += sum == n ? 0 : 1; },
                 [&](const caf::error&) { ++faults; });
    return faults;
  });
  first.reset();
  is_over = true;
  BOOST_TEST(sender.get() == 0);
}

BOOST_AUTO_TEST_CASE(two_processes_may_connect_to_each_other_at_once) {
  process a{*this, "a", {"127.0.0.1:0"}};
  process b{*this, "b", {"127.0.0.1:0"}};
  auto add_up = [](process* from) {
    auto sum = 0;
    for (int i = 0; i < 20; ++i)
      if (auto got = from->ask<int>(std::to_string(i), 1))
        sum += *got;
    return sum;
  };
  auto other = std::async(std::launch::async, add_up, &b);
  BOOST_TEST(add_up(&a) + other.get() == 20 * (1 + 2));
}

// contract 422
BOOST_AUTO_TEST_CASE(a_peer_that_leaves_cuts_no_newcomer_off) {
  process server{*this, "server", {"127.0.0.1:0"}};
  change_peers(*this, server);
}

// contract 422
BOOST_AUTO_TEST_CASE(a_peer_may_return_before_its_old_connection_is_cleared) {
  process server{*this, "server", {"127.0.0.1:0"}, true};
  process client{*this, "client", {}};
  BOOST_TEST(client.ask<int>("x", 1).value() == 1);
  {
    const blockade busy{server.sys};
    // The guest's first message waits for the blocked scheduler, and so delays
    // the cleanup of closed connections.
    const process guest{*this, "guest", {}};
    BOOST_TEST(guest.connect(server.contact).get() == "");
    auto before = server.proxy->accepted();
    server.proxy->cut();
    while (server.proxy->accepted() == before)
      client.connect(server.contact).wait();
  }
  BOOST_TEST(client.ask<int>("x", 1).value() == 2);
}

// contract 357, 362
BOOST_AUTO_TEST_CASE(strangers_and_silent_peers_keep_nobody_out) {
  auto ours = certificate("ours");
  auto theirs = certificate("theirs");
  const process server{*this, "server", {"127.0.0.1:0", ours}};
  auto address = server.network->contact("").value();
  auto end = network::limit_clock::now() + 60s;
  auto silent_client
    = network::dialer{network::parse_endpoint(address)}.dial(end, -1);
  network::endpoint silent{"127.0.0.1", 0};
  auto silent_server = network::listen_on(silent);
  process client{*this, "client", {"", ours}};
  auto stuck = client.connect(to_string(silent));
  BOOST_TEST(client.connect(address).get() == "");
  BOOST_TEST((stuck.wait_for(0s) == std::future_status::timeout));
  for (auto& [how, text] : std::vector<std::pair<peer_options, std::string>>{
         {{}, "use TLS"},
         {{"", theirs}, "not accepted"},
         {{"", {ours.ca, theirs.certificate, theirs.key}}, "our certificate"},
         {{"", ours, "other"}, "another name"}}) {
    const process stranger{*this, "stranger", how};
    BOOST_TEST(has(stranger.connect(address).get(), text));
  }
  BOOST_TEST(has(stuck.get(), "did not answer within 5s"));
}

// contract 362
BOOST_AUTO_TEST_CASE(an_open_address_must_be_asked_for) {
  peer_system sys;
  BOOST_TEST(
    has(detail_of(open_peers(sys, {"0.0.0.0:0"}).error()), "trusted_network"));
  lease_options me{.holder_id = "a"};
  me.peers = *open_peers(sys, {.listen = "0.0.0.0:0", .tls = certificate("a")});
  BOOST_TEST(has(detail_of(check(me)), "set the contact"));
  me.contact = "node-a";
  BOOST_TEST(internal::filled_in(me).contact.starts_with("node-a:"));
  lease_system plain;
  BOOST_TEST(has(detail_of(open_peers(plain).error()), "peer_system"));
}

BOOST_AUTO_TEST_SUITE_END()

using boost::unit_test::disabled;
using boost::unit_test::label;

BOOST_AUTO_TEST_CASE(three_hundred_peers_leave_and_cut_no_newcomer_off,
                     *label("long") * disabled()) {
  // In one process, CAF 0.17 gives each 256th actor system the same node ID.
  for (int k = 0; k < 3; ++k) {
    const surroundings own;
    process server{own, "server", {"127.0.0.1:0"}};
    for (int i = 0; i < 10; ++i)
      change_peers(own, server);
  }
}

// These cases need tests/support/private_network.

BOOST_FIXTURE_TEST_CASE(a_silent_address_of_a_contact_is_left_for_the_next,
                        surroundings, *label("names") * disabled()) {
  auto both = internal::resolve_host("pair", 0).addresses;
  for (const auto& tls : {tls_files{}, certificate("ours")}) {
    network::endpoint silent{both.at(0).host(), 0};
    auto silent_server = network::listen_on(silent);
    auto port = ':' + std::to_string(silent.port);
    const process server{*this, "server", {both.at(1).host() + port, tls}};
    const process client{
      *this, "client", {"", tls, tls.empty() ? "" : "127.0.0.1"}};
    BOOST_TEST(client.connect("pair" + port).get() == "");
  }
}

BOOST_FIXTURE_TEST_CASE(an_address_that_is_not_up_counts_as_unavailable,
                        surroundings, *label("names") * disabled()) {
  peer_system sys;
  auto got
    = open_peers(sys, {.listen = "192.0.2.1:0", .trusted_network = true});
  BOOST_TEST(code_of(got.error()) == ec::config_invalid);
  BOOST_TEST(also_of(got.error()) == ec::unavailable);
}

} // namespace peers_test
