// SPDX-License-Identifier: Apache-2.0
//
// What batches gain on a store: batch_gain URL [LEASES] [SECONDS] [TLS_URL]
//
// One session renews leases, one call for each and then 256 with a call, in
// turns. Prints both rates and fails if batches are not ten times as fast.
// TLS_URL is another way to the same table. Batches on both ways are compared
// instead, and it fails if TLS costs more than a fifth.
#include "leasehold/backend/open.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <variant>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;
using std::chrono::steady_clock;

namespace {

constexpr std::size_t batch = 256;
constexpr auto ttl = std::chrono::hours{1};

void require(bool good, const std::string& what) {
  if (good)
    return;
  std::fprintf(stderr, "%s\n", what.c_str());
  std::exit(2);
}

/// Renewals per second in calls of `size`.
double rate(store& st, std::span<const operation> ops, std::size_t size,
            std::chrono::duration<double> time) {
  std::size_t done = 0;
  auto began = steady_clock::now();
  auto end = began + time;
  for (std::size_t at = 0; steady_clock::now() < end; at += size) {
    if (at + size > ops.size())
      at = 0;
    for (auto& got : st.execute(ops.subspan(at, size)))
      require(got.ok(), got.detail);
    done += size;
  }
  std::chrono::duration<double> took = steady_clock::now() - began;
  return static_cast<double>(done) / took.count();
}

bool compare_sizes(store& st, const std::string& name,
                   std::span<const operation> ops, double seconds) {
  constexpr int rounds = 4;
  double single = 0;
  double batched = 0;
  std::chrono::duration<double> part{seconds / rounds / 2};
  for (int i = 0; i < rounds; ++i) {
    single += rate(st, ops, 1, part) / rounds;
    batched += rate(st, ops, batch, part) / rounds;
  }
  std::printf("%s: %.0f renewals/s one by one, %.0f/s in batches of %zu: "
              "%.1f times\n",
              name.c_str(), single, batched, batch, batched / single);
  return batched >= 10 * single;
}

bool compare_tls(store& plain, store& secure, std::span<const operation> ops,
                 double seconds) {
  constexpr int rounds = 50;
  double without = 0;
  double with = 0;
  std::chrono::duration<double> part{seconds / rounds / 2};
  for (int i = 0; i < rounds; ++i) {
    without += rate(plain, ops, batch, part) / rounds;
    with += rate(secure, ops, batch, part) / rounds;
  }
  std::printf(
    "%.0f renewals/s in batches of %zu, %.0f/s with TLS: %.2f times\n", without,
    batch, with, with / without);
  return with >= 0.8 * without;
}

} // namespace

int main(int argc, char** argv) {
  auto source = store_source::parse(argc > 1 ? argv[1] : "");
  if (auto why = std::get_if<failure>(&source))
    require(false, why->detail);
  auto& found = std::get<store_source>(source);
  auto ready = found.apply_schema();
  require(ready.ok(), ready.detail);
  auto count = std::max<std::size_t>(
    argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 10'000, batch);
  auto seconds = argc > 3 ? std::atof(argv[3]) : 10.0;
  auto st = found.open();
  std::vector<operation> ops;
  for (std::size_t i = 0; i < count; ++i)
    ops.push_back(operation::acquire("bench-" + std::to_string(i), "bench", ttl,
                                     static_cast<std::int64_t>(i) + 1));
  auto granted = st->execute(ops);
  for (std::size_t i = 0; i < count; ++i) {
    require(granted[i].ok(), granted[i].detail);
    ops[i] = operation::renew(leasehold::internal::token_access::make(
                                ops[i].work_id, "bench", granted[i].number, 0),
                              ttl);
  }
  auto is_met
    = argc > 4 ? compare_tls(*st, *store_source{argv[4]}.open(), ops, seconds)
               : compare_sizes(*st, found.display(), ops, seconds);
  for (auto& op : ops)
    op.kind = op_kind::forget;
  st->execute(ops);
  return is_met ? 0 : 1;
}
