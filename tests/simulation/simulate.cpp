// SPDX-License-Identifier: Apache-2.0
//
// Runs the simulator over many seeds, on all cores.
#include "leasehold/backend/open.hpp"

#include "simulation/bugs.hpp"
#include "simulation/node.hpp"
#include "simulation/simulation.hpp"
#include "support/paths.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

using namespace leasehold;
using namespace leasehold::proof;

namespace {

constexpr const char* usage
  = "Usage: simulate [--seeds FIRST-LAST] [--store memory|sqlite] [--scene "
    "NAME]\n"
    "                [--jobs N] [--times N] [--save FILE] [--bug "
    "NAME|all|list]\n"
    "\n"
    "Runs one virtual hour for each seed and prints what was broken.\n"
    "\n"
    "  --scene NAME  leases: that hour (default)\n"
    "                load: backlogs, slow handlers, starved schedulers, units\n"
    "                      that share tokens, failovers that lose writes\n"
    "                fleet: minutes of shares, wishes and due times\n"
    "                rolling: a rolling restart of 3 members with 40 units\n"
    "                nights: 1,000 nights of three crons\n"
    "                crowd: 50 members with 10,000 units\n"
    "                entities: requests across a network that splits\n"
    "                due: 500 nights of failures, repairs and wrong clocks\n"
    "                calendar: every, missed and after, with kills and "
    "deploys;\n"
    "                          for a single seed, it prints each run\n"
    "                places: 50 contenders for a semaphore of 3\n"
    "                shares: readers and writers of a lock, with stale lists\n"
    "                waits: loops, crowds and waiters that die\n"
    "                service: pools with changing lists, killed at any step\n"
    "                check: edited lists, lost machines and missed nights\n"
    "                table: each way of holding a lease, with each ordinary\n"
    "                       event at each of its moments\n"
    "                ordinary: several ways and ordinary events at once\n"
    "  --only TEXT   of the table, only the runs whose name contains this\n"
    "  --store       sqlite: the real one, which has to do what memory does\n"
    "  --times N     run each seed so often, and compare what happened\n"
    "  --hashes FILE add a hash of each seed's store calls and their bytes, "
    "to\n"
    "                compare two builds\n"
    "  --save FILE   write the history of the last seed, for leasehold-check\n"
    "  --bug NAME    plant a mistake, and count the seeds until it is found\n"
    "\n"
    "Exit codes: 0 all is well (with --bug: it was found), 1 it is not\n";

struct settings {
  std::uint64_t first = 1;
  std::uint64_t last = 100;
  unsigned jobs = std::max(1u, std::thread::hardware_concurrency());
  int times = 1;
  bool sqlite = false;
  std::string scene = "leases";
  std::string only;
  std::string save;
  std::string hashes;
  std::string bug_name;
};

/// What the workers sum up.
struct totals {
  std::uint64_t seeds = 0;
  std::uint64_t calls = 0;
  std::uint64_t steps = 0;
  std::uint64_t faults = 0;
  std::uint64_t broken = 0;
};

/// A database in memory that is opened like a file.
std::string sqlite_path() {
  return "/dev/shm/leasehold-simulation-" + std::to_string(getpid());
}

void remove_sqlite() {
  for (auto* suffix : {"", "-wal", "-shm"})
    std::remove((sqlite_path() + suffix).c_str());
}

backend::store_ptr open_sqlite(const store_clock& clock) {
  remove_sqlite();
  backend::store_options options;
  options.clock = clock;
  auto source = std::get<backend::store_source>(backend::store_source::parse(
    "sqlite://" + sqlite_path() + "?tokens=counter", options));
  auto made = source.apply_schema();
  if (!made.ok()) {
    std::cerr << made.detail << '\n';
    std::exit(1);
  }
  return source.open();
}

run_options options_for(const settings& how, std::uint64_t seed) {
  run_options result;
  result.seed = seed;
  result.only = how.only;
  result.tells = how.first == how.last;
  result.scene = planted >= first_shares_bug     ? "shares"
                 : planted >= first_waits_bug    ? "waits"
                 : planted >= first_check_bug    ? "check"
                 : planted >= first_service_bug  ? "service"
                 : planted >= first_ordinary_bug ? "ordinary"
                 : planted >= first_places_bug   ? "places"
                 : planted >= first_calendar_bug ? "calendar"
                 : planted >= first_due_bug      ? "due"
                 : planted >= first_entity_bug   ? "entities"
                 : planted >= first_fleet_bug    ? "fleet"
                 : planted >= first_load_bug     ? "load"
                                                 : how.scene;
  if (how.sqlite)
    result.open = open_sqlite;
  return result;
}

/// Calls `run(worker, file)` in a process each, and adds up what they write.
template <class F>
totals on_all_cores(unsigned jobs, F run) {
  std::vector<int> ends;
  std::cout.flush();
  for (unsigned i = 0; i < jobs; ++i) {
    int fds[2];
    if (pipe(fds) != 0)
      std::exit(1);
    if (fork() == 0) {
      close(fds[0]);
      totals sum = run(i);
      remove_sqlite();
      std::cout.flush();
      auto sent = write(fds[1], &sum, sizeof(sum));
      _exit(sent == sizeof(sum) ? 0 : 1);
    }
    close(fds[1]);
    ends.push_back(fds[0]);
  }
  totals all;
  for (auto fd : ends) {
    totals sum;
    if (read(fd, &sum, sizeof(sum)) != sizeof(sum)) {
      std::cout << "a worker died\n";
      ++all.broken;
    }
    close(fd);
    all.seeds += sum.seeds;
    all.calls += sum.calls;
    all.steps += sum.steps;
    all.faults += sum.faults;
    all.broken += sum.broken;
  }
  while (wait(nullptr) > 0)
    ;
  return all;
}

std::string commit() {
  std::string result;
  auto command = "git -C '" + std::string{test_paths::sources}
                 + "' describe --always --dirty 2>/dev/null";
  if (auto* in = popen(command.c_str(), "r")) {
    char text[80] = {};
    if (fgets(text, sizeof(text), in) != nullptr)
      result = text;
    pclose(in);
  }
  while (!result.empty() && result.back() == '\n')
    result.pop_back();
  return result;
}

int run_seeds(const settings& how) {
  auto began = std::chrono::steady_clock::now();
  auto all = on_all_cores(how.jobs, [&](unsigned worker) {
    totals sum;
    for (auto seed = how.first + worker; seed <= how.last; seed += how.jobs) {
      auto options = options_for(how, seed);
      auto got = simulate(options);
      for (int i = 1; i < how.times; ++i) {
        if (simulate(options).hash != got.hash) {
          ++sum.broken;
          std::cout << "seed " << seed << " differs from itself\n"
                    << std::flush;
        }
      }
      if (how.sqlite) {
        auto in_memory = options;
        in_memory.open = nullptr;
        if (simulate(in_memory).hash != got.hash) {
          ++sum.broken;
          std::cout << "seed " << seed << " differs from the memory store\n"
                    << std::flush;
        }
      }
      std::cout << got.figures << std::flush;
      ++sum.seeds;
      sum.calls += got.story.calls.size();
      sum.steps += got.steps;
      sum.faults += got.faults.size();
      if (!got.violations.empty()) {
        ++sum.broken;
        // In one piece, since the workers share the terminal.
        std::cout << describe(options, got) + "at commit " + commit() + "\n"
                  << std::flush;
      }
      if (!how.hashes.empty())
        std::ofstream{how.hashes, std::ios::app} << how.scene << ' ' << seed
                                                 << ' ' << got.hash << '\n';
      if (!how.save.empty() && seed == how.last) {
        std::ofstream out{how.save};
        write(out, got.story);
      }
    }
    return sum;
  });
  std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  std::cout << all.seeds << " seeds in " << took.count() << " s: " << all.steps
            << " messages, " << all.calls << " calls, " << all.faults
            << " faults; " << all.broken << " seeds broke\n";
  return all.broken == 0 ? 0 : 1;
}

int run_bugs(const settings& how) {
  std::vector<const bug_info*> wanted;
  for (auto& x : all_bugs) {
    if (how.bug_name == "list")
      std::cout << x.name << ": " << x.what << '\n';
    else if (x.id == bug::renewal_needs_the_scheduler && !can_starve())
      continue;
    else if (how.bug_name == "all" || how.bug_name == x.name)
      wanted.push_back(&x);
  }
  if (how.bug_name == "list")
    return 0;
  if (wanted.empty()) {
    std::cerr << "there is no bug " << how.bug_name << "; try --bug list\n";
    return 1;
  }
  auto all = on_all_cores(how.jobs, [&](unsigned worker) {
    totals sum;
    for (std::size_t i = worker; i < wanted.size(); i += how.jobs) {
      planted = wanted[i]->id;
      std::string found;
      auto seed = how.first;
      for (; found.empty() && seed <= how.last; ++seed) {
        auto got = simulate(options_for(how, seed));
        if (!got.violations.empty())
          found = got.violations.front().rule + " "
                  + got.violations.front().work + ": "
                  + got.violations.front().text;
      }
      std::string name{wanted[i]->name};
      std::cout << (found.empty()
                      ? name + " was NOT found\n"
                      : name + " after " + std::to_string(seed - how.first)
                          + " seeds: " + found + "\n")
                << std::flush;
      ++sum.seeds;
      sum.broken += found.empty() ? 1 : 0;
    }
    return sum;
  });
  std::cout << all.seeds - all.broken << " of " << all.seeds
            << " planted bugs found\n";
  return all.broken == 0 ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  settings how;
  for (int i = 1; i < argc; i += 2) {
    std::string name = argv[i];
    std::string value = i + 1 < argc ? argv[i + 1] : "";
    if (name == "--seeds" && !value.empty()) {
      char* rest = nullptr;
      how.first = how.last = std::strtoull(value.c_str(), &rest, 10);
      if (*rest == '-')
        how.last = std::strtoull(rest + 1, nullptr, 10);
    } else if ((name == "--jobs" || name == "--times") && !value.empty()) {
      auto number = std::max(1, std::atoi(value.c_str()));
      if (name == "--jobs")
        how.jobs = static_cast<unsigned>(number);
      else
        how.times = number;
    } else if (name == "--store" && (value == "memory" || value == "sqlite")) {
      how.sqlite = value == "sqlite";
    } else if (name == "--scene"
               && (value == "leases" || value == "load" || value == "fleet"
                   || value == "rolling" || value == "nights"
                   || value == "crowd" || value == "entities" || value == "due"
                   || value == "places" || value == "service"
                   || value == "check" || value == "table"
                   || value == "ordinary" || value == "waits"
                   || value == "shares" || value == "calendar")) {
      how.scene = value;
    } else if (name == "--only" && !value.empty()) {
      how.only = value;
    } else if (name == "--save" && !value.empty()) {
      how.save = value;
    } else if (name == "--hashes" && !value.empty()) {
      how.hashes = value;
    } else if (name == "--bug" && !value.empty()) {
      how.bug_name = value;
    } else {
      std::cerr << usage;
      return name == "--help" ? 0 : 1;
    }
  }
  return how.bug_name.empty() ? run_seeds(how) : run_bugs(how);
}
