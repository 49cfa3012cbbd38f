// SPDX-License-Identifier: Apache-2.0
//
// The convenience functions: open_lease, stop tokens and scoped leases. They
// are tested on real threads, and the cases wait for events, never for a time
// to pass.
#include "leasehold/blocking.hpp"
#include "leasehold/leasehold.hpp"

#include "support/run_to_end.hpp"
#include "support/temporary_folder.hpp"

#include <boost/test/unit_test.hpp>

#include <condition_variable>
#include <filesystem>
#include <mutex>

namespace embedding_test {

using namespace leasehold;
using namespace std::chrono_literals;

bool is_triggered_soon(const std::stop_token& stop) {
  std::mutex mtx;
  std::unique_lock lock{mtx};
  std::condition_variable_any{}.wait_for(lock, stop, 20s, [] { return false; });
  return stop.stop_requested();
}

struct fixture {
  void fence(const token& tok) const {
    auto op = backend::operation::fence(tok);
    BOOST_TEST(source.open()->execute({&op, 1}).at(0).ok());
  }

  exit_mode exit_of(const std::string& work_id) const {
    return source.open()->list({.work_id = work_id}).rows.at(0).exit;
  }

  backend::store_source source{"memory:"};
  blocking::client leases{source, {.holder_id = "a", .ttl = 1h, .renew = 20ms}};
};

void count_to_5(caf::event_based_actor* self, assignment job) {
  auto done = std::stoi(job.found.state.value_or("0"));
  if (done == 5)
    return finish(self, job, retired());
  job.found.state = std::to_string(done + 1);
  checkpoint(self, job, job.found.state).then([=](const confirmation&) {
    count_to_5(self, job);
  });
}

BOOST_FIXTURE_TEST_SUITE(embedding_suite, fixture)

BOOST_AUTO_TEST_CASE(one_call_gives_a_lease_and_nothing_needs_an_exit_message) {
  test::temporary_folder folder;
  auto url = "sqlite:" + folder.path() + "/leases.db";
  {
    lease_system sys;
    pool_options options;
    options.lease = *open_lease(sys, url, {.holder_id = "a"});
    options.work_ids = {"eu", "us"};
    options.work = worker_from(count_to_5);
    BOOST_TEST(test::run_to_end(sys, options)->retired == 2u);
  }
  auto stored = backend::store_source{url}.open()->list(
    {.work_id = "us", .with_state = true});
  BOOST_TEST((stored.rows.at(0).state == "5"));
}

BOOST_AUTO_TEST_CASE(a_mistake_is_an_error_and_creates_no_file) {
  test::temporary_folder folder;
  auto url = "sqlite:" + folder.path() + "/leases.db";
  lease_system sys;
  BOOST_TEST(matches(open_lease(sys, url, {.holder_id = ""}).error(),
                     ec::holder_invalid));
  BOOST_TEST(matches(open_lease(sys, "x:", {.holder_id = "a"}).error(),
                     ec::config_invalid));
  lease_options who;
  who.holder_id = "a";
  auto unprepared = open_lease(sys, url, who, backend::schema_policy::check);
  BOOST_TEST(matches(unprepared.error(), ec::schema_missing));
  BOOST_CHECK_THROW(*unprepared, std::runtime_error);
  BOOST_TEST(std::filesystem::is_empty(folder.path()));
}

BOOST_AUTO_TEST_CASE(a_main_fails_if_any_unit_is_given_up) {
  lease_system sys;
  auto work = internal::run_function([](internal::work_context& job) {
    return job.tok.work_id() == "bad" ? failed_for_good("no") : retired();
  });
  auto status_of = [&](std::vector<std::string> units) {
    return pool_main(sys, open_lease(sys, "memory:", {.holder_id = "a"}),
                     std::move(units), work);
  };
  BOOST_TEST(status_of({"good"}) == 0);
  BOOST_TEST(status_of({"good", "bad"}) == 1);
  BOOST_TEST(status_of({}) == 1);
}

BOOST_AUTO_TEST_CASE(a_loss_triggers_the_stop_token_of_the_work) {
  auto got = leases.run("w", [&](blocking::work_context& job) {
    BOOST_TEST(!job.stop_token().stop_requested());
    fence(job.token());
    BOOST_TEST(is_triggered_soon(job.stop_token()));
    return blocking::stopped();
  });
  BOOST_TEST(got.matches(ec::fenced));
}

BOOST_AUTO_TEST_CASE(a_stop_triggers_the_stop_token_of_the_work) {
  std::stop_source stop;
  auto work = [&](blocking::work_context& job) {
    stop.request_stop();
    BOOST_TEST(is_triggered_soon(job.stop_token()));
    return blocking::stopped("half");
  };
  BOOST_TEST(!leases.run("w", work, {.stop = stop.get_token()}).ok());
  BOOST_TEST((exit_of("w") == exit_mode::abandoned));
}

BOOST_AUTO_TEST_CASE(every_end_of_a_lease_triggers_its_stop_token) {
  std::stop_source stop;
  std::vector<std::function<void(blocking::held_lease&)>> ends{
    [&](auto& x) { fence(x.token()); },
    [](auto& x) { x.release(exit_mode::finished).value(); },
    [](auto& x) { x.forget().value(); },
    [](auto& x) { x.stop_renewal(); },
    [](auto& x) { x = {}; },
    [&](auto&) { stop.request_stop(); }};
  std::string work_id;
  for (auto& end : ends) {
    auto lease
      = leases.acquire(work_id += 'w', {.stop = stop.get_token()}).value();
    auto seen = lease.stop_token();
    BOOST_TEST(!seen.stop_requested());
    end(lease);
    BOOST_TEST(is_triggered_soon(seen), work_id);
  }
  BOOST_TEST(blocking::held_lease{}.stop_token().stop_requested());
}

BOOST_AUTO_TEST_CASE(a_scoped_lease_says_how_its_scope_ended) {
  using blocking::scoped_lease;
  { scoped_lease lease{leases.acquire("done").value()}; }
  BOOST_TEST((exit_of("done") == exit_mode::finished));
  auto throws = [&] {
    scoped_lease lease{leases.acquire("thrown").value()};
    throw std::logic_error{"on purpose"};
  };
  BOOST_CHECK_THROW(throws(), std::logic_error);
  BOOST_TEST((exit_of("thrown") == exit_mode::abandoned));
  {
    std::stop_source stop;
    scoped_lease lease{
      leases.acquire("stopped", {.stop = stop.get_token()}).value()};
    stop.request_stop();
  }
  BOOST_TEST((exit_of("stopped") == exit_mode::abandoned));
  scoped_lease{leases.acquire("retired").value()}
    .release(exit_mode::retired)
    .value();
  BOOST_TEST((exit_of("retired") == exit_mode::retired));
}

BOOST_AUTO_TEST_CASE(a_scoped_lease_moves_and_spares_a_successor) {
  blocking::scoped_lease kept{leases.acquire("first").value()};
  kept = blocking::scoped_lease{leases.acquire("second").value()};
  BOOST_TEST((exit_of("first") == exit_mode::finished));
  BOOST_TEST((leases.holder_of("second").value() == "a"));
  fence(kept.token());
  blocking::client other{source, {.holder_id = "b"}};
  auto next = other.acquire("second", {.wait = true, .poll = 10ms}).value();
  kept = blocking::scoped_lease{blocking::held_lease{}};
  BOOST_TEST((leases.holder_of("second").value() == "b"));
}

BOOST_AUTO_TEST_CASE(clients_name_the_holder_and_the_leader) {
  blocking::client other{source, {.holder_id = "b", .contact = "host:2"}};
  auto lead = [&](blocking::work_context&) {
    BOOST_TEST((leases.holder_of("boss").value() == "b"));
    BOOST_TEST(leases.leader("boss").value().contact == "host:2");
    return blocking::succeeded();
  };
  BOOST_TEST(other.elect("boss", lead, {.backoff = 0s}).ok());
  BOOST_TEST(!leases.holder_of("boss").value().has_value());
  BOOST_TEST(!leases.leader("boss").value().held());
  BOOST_TEST(leases.holder_of("").matches(ec::invalid_argument));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace embedding_test
