// SPDX-License-Identifier: Apache-2.0
//
// Holds units in one way, until TERM: ordinary_holder WAY UNIT...
#include "ordinary/actor_ways.hpp"
#include "ordinary/targets.hpp"
#include "ordinary/thread_ways.hpp"

#include <csignal>
#include <iostream>
#include <map>

using namespace leasehold;
using namespace leasehold::ordinary;

namespace {

void hold(const std::string& way, const orders& todo) {
  auto function = internal::run_function(as_function);
  auto actor = worker_from(as_actor);
  const std::map<std::string, std::function<void(const orders&)>> ways{
    {"pool-function", [&](auto& x) { pools(x, function); }},
    {"pool-actor", [&](auto& x) { pools(x, actor); }},
    {"runner-function", [&](auto& x) { runners(x, function); }},
    {"runner-actor", [&](auto& x) { runners(x, actor); }},
    {"leader-function", [&](auto& x) { leaders(x, function); }},
    {"leader-actor", [&](auto& x) { leaders(x, actor); }},
    {"entity", entity_servers},
    {"singleton", singletons},
    {"named-lock", locks},
    {"semaphore",
     [&](auto& x) { runners(x, internal::run_function(as_place), 1); }},
    {"blocking-run", blocking_run},
    {"blocking-pool", blocking_pool},
    {"blocking-lease", blocking_lease},
    {"c", c_jobs},
    // The entries below are helper processes. Unlike those above, they are not
    // rows of the table of test cases in table.py.
    {"rival", [](auto& x) { runners(x, internal::run_function(as_rival)); }},
    {"caller", callers},
    {"counters", counters},
    {"counter-callers", counter_callers},
    {"crowd", crowd},
  };
  ways.at(way)(todo);
}

/// @pre There is no other thread yet.
std::stop_token stop_at_term() {
  sigset_t term;
  sigemptyset(&term);
  sigaddset(&term, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &term, nullptr);
  std::stop_source source;
  std::thread{[term, source]() mutable {
    auto number = 0;
    sigwait(&term, &number);
    source.request_stop();
  }}.detach();
  return source.get_token();
}

} // namespace

int main(int argc, char** argv) try {
  if (argc < 2)
    throw std::invalid_argument{"Usage: ordinary_holder WAY UNIT..."};
  orders todo{{argv + 2, argv + argc}, stop_at_term()};
  // The C library contains its own copy of leasehold, which this call would not
  // affect.
  if (std::string_view{argv[1]} != "c")
    enable_node_urls();
  hold(argv[1], todo);
  return 0;

} catch (const std::exception& error) {

  std::cerr << error.what() << '\n';
  return 1;
}
