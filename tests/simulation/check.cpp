// SPDX-License-Identifier: Apache-2.0
//
// leasehold-check: says whether a history keeps the promises of leasehold.
#include "leasehold/duration.hpp"

#include "simulation/checker.hpp"

#include <fstream>
#include <iostream>
#include <set>
#include <string>
#include <string_view>

namespace {

constexpr const char* usage
  = "Usage: leasehold-check [OPTION...] FILE...\n"
    "\n"
    "Reads what the users of one store did and saw, as JSON lines (see\n"
    "tests/simulation/recordings.md), from all files together; - is standard "
    "input.\n"
    "Prints each violation.\n"
    "\n"
    "  --slack TIME       how long a process may take to stop (100ms)\n"
    "  --client-clocks    the times in answers are those of each client\n"
    "\n"
    "Exit codes: 0 no violation, 1 violations, 64 usage error, 65 bad "
    "history\n";

int refuse(int code, const std::string& why) {
  std::cerr << "leasehold-check: " << why << '\n';
  return code;
}

} // namespace

int main(int argc, char** argv) {
  using namespace leasehold;
  proof::check_options options;
  proof::history_reader reader;
  auto files = 0;
  for (int i = 1; i < argc; ++i) {
    std::string arg = argv[i];
    if (arg == "--help" || arg == "-h") {
      std::cout << usage;
      return 0;
    }
    if (arg == "--slack") {
      auto value
        = i + 1 < argc ? internal::parse_duration(argv[++i]) : std::nullopt;
      if (!value)
        return refuse(64, "--slack needs a time such as 100ms");
      options.slack = value->count();
      continue;
    }
    if (arg == "--client-clocks") {
      options.client_clocks = true;
      continue;
    }
    if (arg.size() > 1 && arg.front() == '-')
      return refuse(64, "unknown option " + arg + "; try --help");
    ++files;
    std::ifstream file;
    if (arg != "-") {
      file.open(arg);
      if (!file)
        return refuse(65, arg + " cannot be read");
    }
    auto problem = reader.read(arg == "-" ? std::cin : file, arg);
    if (!problem.empty())
      return refuse(65, problem);
  }
  if (files == 0)
    return refuse(64, "no file given; try --help");
  auto what = reader.take();
  if (what.calls.empty())
    return refuse(65, "the history contains no calls");
  std::set<std::string_view> units;
  std::set<std::string_view> processes;
  for (auto& x : what.calls) {
    units.insert(x.work);
    processes.insert(x.by);
  }
  auto found = proof::check(what, options);
  for (auto& x : found)
    std::cout << x.rule << (x.work.empty() ? "" : " ") << x.work << ": "
              << x.text << '\n';
  std::cout << what.calls.size() << " calls and " << what.marks.size()
            << " marks of " << processes.size() << " processes on "
            << units.size() << " units of work: " << found.size()
            << " violations\n";
  return found.empty() ? 0 : 1;
}
