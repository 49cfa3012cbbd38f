// SPDX-License-Identifier: Apache-2.0
//
// C++ work that ends as it is told: ending_holder WAY ENDING
// It prints the name of the code that its caller gets.
#include "leasehold/blocking.hpp"
#include "leasehold/leasehold.hpp"
#include "leasehold/transaction.hpp"

#include <soci/soci.h>
#include <soci/sqlite3/soci-sqlite3.h>

#include <cstdlib>
#include <fstream>
#include <iostream>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

using plain = caf::event_based_actor;

constexpr auto url = "sqlite:leases.db";

std::string ending;
std::stop_source stop;

bool is_stopped() {
  return ending == "completes" || ending == "outlasts" || ending == "read"
         || ending == "unread";
}

duration grace() {
  return ending == "outlasts" ? 100ms : ending == "child" ? 1s : 10min;
}

void run_script(const char* path) {
  // NOLINTNEXTLINE(cert-env33-c,*-mt-unsafe)
  if (std::system(path) != 0)
    std::_Exit(64);
}

/// Commits the checkpoint that the run has found, and rolls the next back.
void forget_commit(const token& tok) {
  soci::session sql{soci::sqlite3, "db=leases.db timeout=10"};
  checkpoint_in(sql, tok, "1");
  const soci::transaction never_committed{sql};
  checkpoint_in(sql, tok, "2");
}

/// Does what comes before the result, such as a stop or a loss. A second run
/// tells the test what it has found.
void begin(const token& tok, const prior& found) {
  static std::atomic<bool> has_run{false};
  if (has_run.exchange(true)) {
    std::ofstream{"found"} << to_string(found.exit) << ' '
                           << found.state.value_or("") << '\n';
    std::_Exit(0);
  }
  if (is_stopped())
    stop.request_stop();
  if (ending == "outlasts")
    run_script("./outlast");
  if (ending == "lost")
    run_script("./take-away");
  if (ending == "uncommitted")
    forget_commit(tok);
  if (ending == "throws")
    throw std::range_error{"as ordered"};
}

work_result result() {
  if (ending == "unstored")
    return succeeded(std::string(default_max_state_bytes + 1, 'x'));
  if (ending == "fails")
    return failed("as ordered");
  if (ending == "uncommitted")
    return completed("3");
  return ending == "completes" || ending == "outlasts" ? completed()
                                                       : succeeded();
}

work_result function(blocking::work_context& job) {
  begin(job.token(), job.found());
  if (ending == "read" || ending == "late")
    job.wait_for(10min);
  return result();
}

caf::behavior busy_child(plain* self) {
  post(self, 0).send(caf::actor{self});
  return {[self](int) { post(self, 0).send(caf::actor{self}); }};
}

caf::behavior actor(plain* self, const assignment& job) {
  begin(job.tok, job.found);
  if (ending == "silent")
    return {};
  if (ending == "child")
    spawn_worker_child(self, job, busy_child);
  if (!is_stopped() && ending != "late")
    finish(self, job, result());
  return exit_aware(
    self, [=](caf::exit_msg&) { finish(self, job, result()); }, [](int) {});
}

ec run_function(const std::string& way, duration limit) try {
  blocking::client leases{url, {.holder_id = "a"}};
  if (way == "function")
    return leases
      .run("w", function,
           {.stop = stop.get_token(),
            .grace = grace(),
            .time_limit = limit,
            .afresh = true})
      .why()
      .code;
  blocking::pool_options options;
  options.stop = stop.get_token();
  options.failures.time_limit = limit;
  options.afresh = true;
  options.grace = grace();
  return leases.run_pool({"w"}, function, options).why().code;

} catch (const std::range_error&) {

  return ec::work_threw;
}

template <class Stop, class Handle, class Call>
ec ask(caf::actor_system& sys, const Handle& whom, Call call) {
  const std::stop_callback on_stop{stop.get_token(),
                                   [whom] { post_anon(whom, Stop{}); }};
  caf::scoped_actor self{sys};
  auto code = ec::none;
  post(self, std::move(call))
    .request(whom, caf::infinite)
    .receive([](const run_result&) {},
             [&](const caf::error& why) { code = code_of(why); });
  return code;
}

ec run_actor(caf::actor_system& sys, const std::string& way, duration limit) {
  lease_options holder;
  holder.holder_id = "a";
  auto fill = [&](auto options) {
    options.lease = *open_lease(sys, url, holder);
    options.work = worker_from<caf::detached>(actor);
    options.grace = grace();
    return options;
  };
  if (way == "election")
    return ask<resign>(sys, *spawn_leader(sys, fill(leader_options{})),
                       elect{"w"});
  auto options = fill(runner_options{});
  options.time_limit = limit;
  options.afresh = true;
  return ask<stop_runs>(sys, *spawn_runner(sys, options), run_work{"w"});
}

} // namespace

int main(int argc, char** argv) try {
  if (argc != 3)
    throw std::invalid_argument{"Usage: see endings/holder.cpp"};
  const std::string way = argv[1];
  ending = argv[2];
  auto limit = ending == "late" ? 1s : 0s;
  lease_system sys;
  auto code = way.starts_with("function") ? run_function(way, limit)
                                          : run_actor(sys, way, limit);
  std::cout << to_string(code) << std::endl;
  std::_Exit(0);

} catch (const std::exception& error) {

  std::cerr << error.what() << '\n';
  return 64;
}
