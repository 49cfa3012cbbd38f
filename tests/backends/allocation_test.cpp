// SPDX-License-Identifier: Apache-2.0
// What a store does when memory runs out: the first, the second, the n-th
// allocation of a call fails, until the call goes through untouched.
#include "leasehold/backend/open.hpp"

#include "support/temporary_folder.hpp"
#include "support/write_samples.hpp"

#include <sqlite3.h>

#include <cstdlib>
#include <map>
#include <new>
#include <string>
#include <variant>
#include <vector>

using namespace leasehold;
using namespace leasehold::backend;

namespace {

/// Which of this thread's next allocations fails; 0 = none.
thread_local int failing = 0;

void* allocate(std::size_t size) {
  auto fails = failing > 0 && --failing == 0;
  if (auto result = fails ? nullptr : std::malloc(size))
    return result;
  throw std::bad_alloc{};
}

class sweep {
public:
  explicit sweep(const std::string& url)
    : source_(std::get<store_source>(store_source::parse(url))) {
    BOOST_TEST_REQUIRE(source_.apply_schema().detail == "");
    watch_ = source_.open();
  }

  std::vector<test::write_sample> samples(int n) {
    return test::write_samples(*watch_, std::to_string(n) + "/");
  }

  /// Runs a call whose n-th allocation fails. Returns whether it had fewer.
  bool run(const test::write_sample& x, int n, bool is_open) {
    auto& st = sessions_[x.name];
    if (!st || !is_open)
      st = source_.open();
    if (is_open)
      BOOST_TEST_REQUIRE((st->list({}).code == ec::none));
    auto code = ec::unknown_outcome; // as a BACKEND says of an exception
    failing = n;
    try {
      code = st->execute({&x.op, 1}).front().code;
    } catch (const std::bad_alloc&) {
      // nop
    }
    auto untouched = failing > 0;
    failing = 0;
    BOOST_TEST_CONTEXT(x.name << ", allocation " << n) {
      auto applied = x.applied();
      if (untouched || code == ec::none)
        BOOST_TEST((code == ec::none && applied));
      else if (code != ec::unknown_outcome)
        BOOST_TEST(!applied, to_string(code));
      // The same store goes on, and so do others.
      auto again = backend::operation::repeat_of(x.op);
      auto got = st->execute({&again, 1}).front();
      BOOST_TEST((got.code == (applied ? x.repeated : ec::none)), got.detail);
      BOOST_TEST(x.applied());
    }
    return untouched;
  }

private:
  store_source source_;
  store_ptr watch_;
  /// One for each kind of call, so that its statements are prepared.
  std::map<std::string, store_ptr> sessions_;
};

} // namespace

void* operator new(std::size_t size) {
  return allocate(size);
}

void operator delete(void* ptr) noexcept {
  std::free(ptr);
}

void operator delete(void* ptr, std::size_t) noexcept {
  std::free(ptr);
}

BOOST_AUTO_TEST_SUITE(allocation_suite)

BOOST_AUTO_TEST_CASE(a_call_without_memory_is_undone_or_unknown) {
  test::temporary_folder folder;
  // By request on a server: run this through a wrapper in tests/support.
  auto url = "sqlite://" + folder.path() + "/leases.db";
  for (auto name : {"LEASEHOLD_TEST_POSTGRES", "LEASEHOLD_TEST_MYSQL",
                    "LEASEHOLD_TEST_REDIS"})
    if (auto found = std::getenv(name))
      url = found;
  sweep each{url};
  std::size_t untouched = 0;
  for (int n = 1; untouched < 7; ++n) {
    untouched = 0;
    for (auto& x : each.samples(n))
      untouched += each.run(x, n, true) ? 1 : 0;
  }
  // Opening the file takes thousands: some of them.
  for (int n = 1; !each.run(each.samples(-n).front(), n, false);)
    n += 1 + n / 8;
}

BOOST_AUTO_TEST_CASE(sqlite_claims_and_sweeps_in_little_memory) {
  using namespace std::chrono_literals;
  test::temporary_folder folder;
  auto source = std::get<store_source>(
    store_source::parse("sqlite://" + folder.path() + "/leases.db"));
  BOOST_TEST_REQUIRE(source.apply_schema().detail == "");
  auto st = source.open();
  auto peak_of = [](auto call) {
    auto before = sqlite3_memory_used();
    sqlite3_memory_highwater(1);
    call();
    return sqlite3_memory_highwater(0) - before;
  };
  auto take = [&](const std::string& id) {
    auto got = st->execute(std::vector{operation::acquire(id, "ann", 60s)});
    return internal::token_access::make(id, "ann", got.front().number, 0);
  };
  take("first");
  BOOST_TEST(peak_of([&] { take("second"); }) < 64'000);
  for (int i = 0; i < 40; ++i) {
    auto tok = take(std::to_string(i));
    st->execute(
      std::vector{operation::checkpoint(tok, 60s, std::string(500'000, 'x')),
                  operation::release(tok, exit_mode::retired)});
  }
  auto peak = peak_of([&] {
    BOOST_TEST(st->sweep({1us, false}).deleted >= 39u);
  });
  BOOST_TEST(peak < 5'000'000);
}

BOOST_AUTO_TEST_SUITE_END()
