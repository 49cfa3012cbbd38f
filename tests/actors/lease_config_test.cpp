// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/actor_port.hpp"
#include "leasehold/leasehold.hpp"

#include "support/run_to_end.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <future>
#include <sstream>

namespace lease_config_test {

using namespace leasehold;
using namespace std::chrono_literals;

template <class Config = lease_config<>>
struct configured {
  configured(const std::vector<std::string>& arguments,
             const std::string& lines = "")
    : sys(parse(arguments, lines)) {
    // nop
  }

  Config& parse(const std::vector<std::string>& arguments,
                const std::string& lines) {
    std::istringstream file{"leasehold {\n" + lines + "\n}\n"};
    BOOST_TEST_REQUIRE(!cfg.parse(arguments, file));
    return cfg;
  }

  Config cfg;
  caf::actor_system sys;
};

BOOST_AUTO_TEST_SUITE(lease_config_suite)

// contract 365
BOOST_AUTO_TEST_CASE(the_command_line_overrides_the_file_and_that_the_code) {
  configured app{{"--leasehold.ttl=1m30s", "--leasehold.store=memory:"},
                 "ttl = 7s\nstore-timeout = 1500ms\nholder = 17"};
  auto lease = *open_lease(
    app.sys, "nowhere:", {.holder_id = "code", .contact = "kept"});
  const auto& facts = *fleet::facts_of(lease);
  BOOST_TEST((facts.ttl == 90s && facts.store_timeout == 1500ms));
  BOOST_TEST(facts.holder_id == "17");
  BOOST_TEST(facts.contact == "kept");
}

// contract 364, 365
BOOST_AUTO_TEST_CASE(pools_of_workers_with_threads_take_their_timing_from_it) {
  configured app{{"--leasehold.store=memory:", "--leasehold.backoff=1ms",
                  "--leasehold.entity-timeout=1ms"}};
  auto second_try = [](const assignment& job) {
    return job.found.state ? retired() : failed("not yet", "tried");
  };
  pool_options options;
  options.timing.backoff = 24h;
  options.work_ids = {"w"};
  for (const auto& work :
       {worker_from<caf::detached>([&](auto*self, const assignment&job) {
          if (self->getf(caf::abstract_actor::is_detached_flag))
            finish(self, job, second_try(job));
          else
            finish(self, job, failed_for_good("it has no thread"));
        }),
        worker_from([&](caf::blocking_actor*self, const assignment&job) {
          post(self, second_try(job)).send(job.slot);
        })}) {
    options.lease = *open_lease(app.sys);
    options.work = work;
    BOOST_TEST(test::run_to_end(app.sys, options).value().retired == 1u);
  }
  caf::scoped_actor self{app.sys};
  std::string why;
  post(self, 1)
    .request(*reach(app.sys, options.lease, "nobody"), caf::infinite)
    .receive([](int) {}, [&](const caf::error& x) { why = detail_of(x); });
  BOOST_TEST(why.find("after 1ms") != std::string::npos, why);
}

// contract 365
BOOST_AUTO_TEST_CASE(runners_leaders_and_entities_take_their_timing_from_it) {
  configured app{{"--leasehold.store=memory:", "--leasehold.grace=1ms",
                  "--leasehold.entity-idle=1ms"}};
  auto lease = *open_lease(app.sys);
  // The worker ignores a request to stop, and so uses up its whole grace
  // period.
  auto ends_soon = [](auto start, bool is_stopped) {
    auto began = std::make_shared<std::promise<void>>();
    auto ended = std::make_shared<std::promise<void>>();
    auto has_begun = began->get_future();
    auto has_ended = ended->get_future();
    auto owner
      = start(worker_from([=](caf::event_based_actor* self, const assignment&) {
          self->attach_functor([ended] { ended->set_value(); });
          began->set_value();
          return exit_aware(
            self,
            [=](caf::exit_msg& x) {
              if (!is_stopped)
                self->quit(x.reason);
            },
            [](int n) { return n; });
        }));
    has_begun.wait_for(20s);
    if (is_stopped)
      caf::anon_send_exit(owner, caf::exit_reason::user_shutdown);
    auto status = has_ended.wait_for(20s);
    caf::anon_send_exit(owner, caf::exit_reason::kill);
    return status == std::future_status::ready;
  };
  auto patient = [&](auto options, const worker_factory& work) {
    options.lease = lease;
    options.work = work;
    options.grace = 1h;
    return options;
  };
  auto runner = [&](const worker_factory& work) {
    auto x = *spawn_runner(app.sys, patient(runner_options{}, work));
    post_anon(x, run_work{"r"});
    return x;
  };
  auto leader = [&](const worker_factory& work) {
    auto x = *spawn_leader(app.sys, patient(leader_options{}, work));
    post_anon(x, elect{"l"});
    return x;
  };
  auto region = [&](const worker_factory& work) {
    entity_options options{"n", lease, work, 1};
    options.idle = 1h;
    auto x = *spawn_entities(app.sys, options);
    post_anon(entity(x, "e"), 1);
    return x;
  };
  BOOST_TEST(ends_soon(runner, true));
  BOOST_TEST(ends_soon(leader, true));
  BOOST_TEST(ends_soon(region, false));
  caf::anon_send_exit(lease, caf::exit_reason::user_shutdown);
}

// contract 365
BOOST_AUTO_TEST_CASE(a_mistake_in_the_file_is_named) {
  for (auto [line, text] :
       {std::pair{"tll = 5s", "did you mean leasehold.ttl?"},
        {"grace = 5", "grace = \"5\" is invalid; use a"},
        {"schema = \"yes\"", "use check, apply or off"},
        {"store = [1, 2]", "has several values"},
        {"ttl = 0s", "out of range"}}) {
    configured app{{}, line};
    auto why = open_lease(app.sys, "memory:", {.holder_id = "a"}).error();
    BOOST_TEST(matches(why, ec::config_invalid));
    BOOST_TEST(detail_of(why).find(text) != std::string::npos, render(why));
  }
}

BOOST_AUTO_TEST_CASE(another_configuration_keeps_the_group_to_itself) {
  configured<internal::config_base<caf::id_block::leasehold>> app{{},
                                                                  "ttl = 5"};
  BOOST_TEST(!!open_lease(app.sys, "memory:", {.holder_id = "a"}));
}

BOOST_AUTO_TEST_CASE(a_lease_system_shares_work_unless_the_user_has_chosen) {
  std::string root = internal::caf_version().starts_with("0.") ? "" : "caf.";
  auto shares_work = [&](const std::string& setting) {
    std::string name = "app";
    auto option = "--" + root + setting;
    std::array argv{name.data(), option.data()};
    lease_system sys{setting.empty() ? 1 : 2, argv.data()};
    auto* policy
      = caf::get_if(&sys.config().content, root + "scheduler.policy");
    return policy != nullptr && to_string(*policy).find("sharing") != name.npos;
  };
  BOOST_TEST(shares_work(""));
  BOOST_TEST(shares_work("scheduler.max-threads=3"));
  BOOST_TEST(!shares_work("scheduler.policy=stealing"));
  BOOST_TEST(!shares_work("work-stealing.moderate-poll-attempts=9"));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace lease_config_test
