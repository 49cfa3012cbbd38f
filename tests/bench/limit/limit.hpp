// SPDX-License-Identifier: Apache-2.0
//
// What the programs here share. Each shows what a store can do at best: plain
// calls of its own client library, nothing else. Their table has the columns of
// a lease table, so that a row costs what it costs there.
#pragma once

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <numeric>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace limit {

using clock = std::chrono::steady_clock;

[[noreturn]] inline void fail(const std::string& what) {
  std::fprintf(stderr, "%s\n", what.c_str());
  std::exit(1);
}

inline std::string work_id(int i) {
  return "leasehold-bench/host.example:12345:abcd/" + std::to_string(i);
}

inline const std::string holder_id = "host.example:12345:abcd";

constexpr std::int64_t ttl_us = 60'000'000;

struct settings {
  std::string url;
  std::string operation;
  int connections = 1;
  int batch = 1;
  int rows = 1;
  double seconds = 1;
  int state_bytes = 0;
  /// Rows a second at most, all connections together; 0 = as many as can be.
  double rate = 0;
};

inline settings parse(int argc, char** argv) {
  if (argc < 7)
    fail(
      std::string{argv[0]}
      + " URL OPERATION CONNECTIONS BATCH ROWS SECONDS [STATE-BYTES [RATE]]");
  settings result;
  result.url = argv[1];
  result.operation = argv[2];
  result.connections = std::atoi(argv[3]);
  result.batch = std::atoi(argv[4]);
  result.rows = std::max(std::atoi(argv[5]), result.connections * result.batch);
  result.seconds = std::atof(argv[6]);
  if (argc > 7)
    result.state_bytes = std::atoi(argv[7]);
  if (argc > 8)
    result.rate = std::atof(argv[8]);
  return result;
}

/// Some of the rows of one connection, each in turn, in random company but in
/// order. Fair renewals keep their neighbours, as the two callers of `leasehold
/// bench` do, and so write fewer pages.
class picker {
public:
  picker(const settings& s, int connection)
    : batch_(s.batch), shuffles_(s.operation != "fair-renew") {
    for (int i = connection; i < s.rows; i += s.connections)
      rows_.push_back(i);
    if (!shuffles_)
      std::stable_partition(rows_.begin(), rows_.end(),
                            [](int i) { return i % 2 == 0; });
    at_ = rows_.size();
  }

  const std::vector<int>& next() {
    auto count = static_cast<std::size_t>(batch_);
    if (at_ + count > rows_.size()) {
      if (shuffles_)
        std::shuffle(rows_.begin(), rows_.end(), random_);
      at_ = 0;
    }
    auto first = rows_.begin() + static_cast<std::ptrdiff_t>(at_);
    picked_.assign(first, first + batch_);
    std::sort(picked_.begin(), picked_.end());
    at_ += count;
    return picked_;
  }

private:
  int batch_;
  bool shuffles_;
  std::vector<int> rows_;
  std::vector<int> picked_;
  std::size_t at_ = 0;
  std::minstd_rand random_;
};

/// Bytes that no database can compress, different each time.
class states {
public:
  explicit states(int size) : bytes_(static_cast<std::size_t>(size), '\0') {
    for (auto& c : bytes_)
      c = static_cast<char>(random_() >> 8);
  }

  const std::string& next() {
    for (std::size_t i = 0; i < std::min<std::size_t>(bytes_.size(), 8); ++i)
      bytes_[i] = static_cast<char>(random_() >> 8);
    return bytes_;
  }

private:
  std::minstd_rand random_;
  std::string bytes_;
};

/// One round of one connection.
using round = std::function<void()>;

/// Runs a round after the other on each connection, in a thread each, and
/// prints what came of it. `make` connects.
inline void run(const settings& s, const std::function<round(int)>& make) {
  std::vector<round> rounds;
  for (int i = 0; i < s.connections; ++i)
    rounds.push_back(make(i));
  std::vector<std::vector<double>> took(rounds.size());
  auto began = clock::now();
  auto end = began + std::chrono::duration<double>(s.seconds);
  auto pause = s.rate > 0 ? s.batch * s.connections / s.rate : 0;
  auto work = [&](std::size_t i) {
    while (took[i].empty() || clock::now() < end) {
      auto start = clock::now();
      rounds[i]();
      std::chrono::duration<double> x = clock::now() - start;
      took[i].push_back(x.count());
      if (pause > 0)
        std::this_thread::sleep_until(
          began
          + std::chrono::duration_cast<clock::duration>(
            std::chrono::duration<double>(
              pause * static_cast<double>(took[i].size()))));
    }
  };
  {
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < rounds.size(); ++i)
      threads.emplace_back(work, i);
  }
  auto seconds = std::chrono::duration<double>(clock::now() - began).count();
  std::vector<double> all;
  for (auto& x : took)
    all.insert(all.end(), x.begin(), x.end());
  std::sort(all.begin(), all.end());
  auto at = [&](double part) {
    return all[static_cast<std::size_t>(static_cast<double>(all.size() - 1)
                                        * part)];
  };
  rusage use{};
  getrusage(RUSAGE_SELF, &use);
  auto cpu
    = static_cast<double>(use.ru_utime.tv_sec + use.ru_stime.tv_sec)
      + static_cast<double>(use.ru_utime.tv_usec + use.ru_stime.tv_usec) / 1e6;
  std::printf("{\"per_second\": %.1f, \"p50_seconds\": %.6f, "
              "\"p99_seconds\": %.6f, \"cpu_seconds\": %.3f}\n",
              static_cast<double>(all.size()) * s.batch / seconds, at(0.5),
              at(0.99), cpu);
}

} // namespace limit
