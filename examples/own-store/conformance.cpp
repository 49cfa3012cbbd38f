// SPDX-License-Identifier: Apache-2.0
//
// Runs the tests that every store must pass on file_store.
#define BOOST_TEST_MODULE file_store
#include "leasehold/conformance/backend_fixture.hpp"

#include "file_store.hpp"

#include <cstdlib>

using namespace leasehold;
using namespace leasehold::conformance;

/// Gives each test an empty store, whose clock advances only through `pass`.
struct subject {
  static constexpr bool exact_time = true;

  subject() {
    BOOST_TEST_REQUIRE((::mkdtemp(folder.data()) != nullptr));
  }

  ~subject() {
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  }

  store_ptr open() {
    return std::make_unique<example::file_store>(folder,
                                                 [this] { return now_us; });
  }

  void pass(duration x) {
    now_us += x.count();
  }

  std::string folder = std::filesystem::temp_directory_path() / "store-XXXXXX";
  std::int64_t now_us = 1'700'000'000'000'000;
};

BOOST_FIXTURE_TEST_SUITE(file_store_suite, backend_fixture<subject>)

#include "leasehold/conformance/backend_suite.hpp"

BOOST_AUTO_TEST_SUITE_END()
