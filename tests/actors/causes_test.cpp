// SPDX-License-Identifier: Apache-2.0
//
// The cause of a failure reaches the result and the log.
#include "leasehold/test_kit.hpp"

#include "support/printing.hpp"

#include <boost/test/unit_test.hpp>
#include <sys/mman.h>
#include <unistd.h>

namespace causes_test {

using namespace leasehold;
using namespace std::chrono_literals;

using plain = caf::event_based_actor;

std::string standard_error_of(const std::function<void()>& steps) {
  auto file = memfd_create("stderr", 0);
  auto real = dup(STDERR_FILENO);
  dup2(file, STDERR_FILENO);
  steps();
  dup2(real, STDERR_FILENO);
  std::string text(static_cast<std::size_t>(lseek(file, 0, SEEK_END)), ' ');
  BOOST_TEST(pread(file, text.data(), text.size(), 0) == std::ssize(text));
  close(real);
  close(file);
  return text;
}

caf::behavior idle(const assignment&) {
  return {[](int) {}};
}

void give_up(plain* self, const assignment& job) {
  finish(self, job, failed("disk full"));
}

struct sealed final : plain {
  sealed(caf::actor_config& cfg, const assignment&) : plain(cfg) {
    // nop
  }
};

BOOST_AUTO_TEST_SUITE(causes_suite)

BOOST_AUTO_TEST_CASE(the_text_of_an_error_or_exception_reaches_the_result) {
  const std::string text = "disk full";
  auto throws = [&](const assignment&) { throw std::runtime_error{text}; };
  auto quits = [&](plain* self, const assignment&) {
    self->quit(caf::make_error(caf::sec::runtime_error, text));
  };
  auto has_child = [&](plain* self, const assignment& job) {
    spawn_worker_child<caf::linked>(self, job, throws, job);
    return idle(job);
  };
  for (const auto& [work, code] :
       {std::pair{worker_from(throws), ec::work_threw},
        {worker_from(quits), ec::work_failed},
        {worker_from(has_child), ec::work_threw}}) {
    test_kit kit;
    const auto& run = kit.start("w", work);
    kit.await(run);
    BOOST_TEST(code_of(run.error) == code);
    BOOST_TEST(detail_of(run.error).ends_with(text));
  }
}

// contract 166
BOOST_AUTO_TEST_CASE(the_log_names_a_failed_term_but_not_a_resignation) {
  std::string log;
  test_kit kit;
  leader_options options;
  options.lease = kit.lease();
  options.observer
    = log_events({.write = [&](bool, const std::string& x) { log += x; }});
  for (const auto& work : {worker_from(idle), worker_from(give_up)}) {
    options.work = work;
    auto leader = kit.track(*spawn_leader(kit.sys, options));
    post_anon(leader, elect{"w"});
    kit.advance(5s);
    post_anon(leader, resign{});
    kit.run();
  }
  BOOST_TEST(log == "\"w\" failed: work_failed: disk full");
}

BOOST_AUTO_TEST_CASE(an_orderly_stop_reads_as_one) {
  test_kit kit;
  BOOST_TEST(render(internal::stop_for(ec::paused, "by ann"))
             == "asked to stop (paused: by ann)");
  const auto& run = kit.start("w", worker_from(idle));
  kit.stop(run);
  BOOST_TEST(detail_of(run.error) == "the worker was asked to stop");
}

// contract 132
BOOST_AUTO_TEST_CASE(a_failure_after_the_window_matches_both_codes) {
  test_kit kit;
  const auto& run
    = kit.start("w", worker_from([](plain* self, const assignment& job) {
                  job.window->lose(ec::lease_window_exhausted);
                  give_up(self, job);
                }));
  kit.await(run);
  BOOST_TEST(code_of(run.error) == ec::work_failed);
  BOOST_TEST(matches(run.error, ec::lease_window_exhausted));
}

BOOST_AUTO_TEST_CASE(a_result_from_another_actor_is_named) {
  auto log = standard_error_of([] {
    test_kit kit;
    kit.start("w", worker_from([](plain* self, const assignment& job) {
                spawn_worker_child(self, job, idle, job);
                self->spawn(give_up, job);
                return idle(job);
              }));
    kit.run();
  });
  BOOST_TEST(log.find("\"w\" (\"disk full\") is ignored") != log.npos, log);
}

BOOST_AUTO_TEST_CASE(a_class_without_a_gate_is_named_once) {
  auto run = [] { test_kit{}.start("w", worker_of<sealed>()); };
  BOOST_TEST(standard_error_of(run).find("::sealed") != std::string::npos);
  BOOST_TEST(standard_error_of(run).empty());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace causes_test
