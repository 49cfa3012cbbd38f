// SPDX-License-Identifier: Apache-2.0
//
// Two ways to observe leases. An observer is called for each lease operation of
// this client, for logs and metrics. The history in the store tells any process
// how the last runs ended.
#include "leasehold/blocking.hpp"

#include <iostream>

using namespace leasehold;

namespace {

// These methods run on the client's threads, before the caller gets its result.
// They must return quickly, and must neither throw nor call the client.
class printer : public lease_observer {
public:
  void on_acquire(std::string_view work_id, const token&, const prior& found,
                  const result_info& info) override {
    std::cout << "acquire " << work_id << " after exit "
              << to_string(found.exit) << outcome(info);
  }

  void on_checkpoint(const token& tok, std::size_t state_bytes,
                     const result_info& info) override {
    std::cout << "checkpoint " << tok.work_id() << " with " << state_bytes
              << " bytes" << outcome(info);
  }

  void on_release(const token& tok, exit_mode mode,
                  const result_info& info) override {
    std::cout << "release " << tok.work_id() << " as " << to_string(mode)
              << outcome(info);
  }

private:
  static std::string outcome(const result_info& info) {
    return ": " + (info.code == ec::none ? "ok" : to_string(info.code)) + '\n';
  }
};

} // namespace

int main(int argc, char** argv) try {
  blocking::client leases{argc > 1 ? argv[1] : "sqlite:leases.db",
                          {.holder_id = "node-a",
                           .schema = backend::schema_policy::apply,
                           .observer = std::make_shared<printer>()}};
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
