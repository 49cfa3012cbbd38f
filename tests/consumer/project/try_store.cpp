// SPDX-License-Identifier: Apache-2.0
#include <leasehold/backend/open.hpp>

#include <cstdio>
#include <exception>

using namespace leasehold::backend;

namespace {

// The stores must be registered before `main` begins.
const auto early = store_source::parse("sqlite:early.db");

} // namespace

int try_store(const char* url) try {
  std::get<store_source>(early).apply_schema().or_throw();
  store_source source{url};
  source.apply_schema().or_throw();
  auto op = operation::acquire("w", "consumer", std::chrono::microseconds{1});
  auto got = source.open()->execute({&op, 1}).at(0);
  std::puts(got.ok() ? "granted" : got.detail.c_str());
  return got.ok() ? 0 : 1;

} catch (const std::exception& why) {

  std::puts(why.what());
  return 1;
}
