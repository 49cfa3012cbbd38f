// SPDX-License-Identifier: Apache-2.0
//
// Two ways to observe leases. An observer is called for each lease operation of
// this client, for logs and metrics. The history in the store tells any process
// how the last runs ended.
#include "leasehold/blocking.hpp"
#include "leasehold/event_stream.hpp"

#include <iostream>

using namespace leasehold;

namespace {

// This runs on the client's threads, before the caller gets its result. It must
// return quickly, and must neither throw nor call the client.
void print_event(const event_view& x) {
  if (x.kind == event_kind::acquire)
    std::cout << "acquire " << x.work_id << " after exit "
              << to_string(x.found.exit);
  else if (x.kind == event_kind::checkpoint)
    std::cout << "checkpoint " << x.work_id << " with " << x.state_bytes
              << " bytes";
  else if (x.kind == event_kind::release)
    std::cout << "release " << x.work_id << " as " << to_string(x.exit);
  else
    return;
  auto code = x.result.code;
  std::cout << ": " << (code == ec::none ? "ok" : to_string(code)) << '\n';
}

} // namespace

int main(int argc, char** argv) try {
  blocking::client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                          {.holder_id = "node-a",
                           .schema = backend::schema_policy::apply,
                           .observer = stream_events_to({print_event})}};
  auto jam = [](auto&) { return blocking::failed("out of paper", "page 7"); };
  if (auto got = leases.run("report", jam); !got.matches(ec::work_failed))
    got.value(); // throws if something else went wrong
  auto print = [](auto&) { return blocking::succeeded("page 12"); };
  leases.run("report", print).value();

  std::cout << "history, newest first:\n";
  auto history = leases.read_history("report").value();
  for (const auto& run : history) {
    std::cout << "  " << run.holder_id << ' ' << to_string(run.ending);
    if (is_failure(run.ending))
      std::cout << ": " << run.note.detail;
    std::cout << '\n';
  }

} catch (const std::exception& e) {

  std::cerr << e.what() << '\n';
  return 1;
}
