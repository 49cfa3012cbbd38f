// SPDX-License-Identifier: Apache-2.0
//
// The entry point of every test executable.
#define BOOST_TEST_MODULE leasehold
#define BOOST_TEST_DYN_LINK
#include <boost/test/tree/observer.hpp>
#include <boost/test/unit_test.hpp>

#include <cstdlib>
#include <iostream>

namespace {

/// Says where a test was that came to no end, in fewer words than the log of
/// Boost.Test: failures should not drown in it.
struct case_names : boost::unit_test::test_observer {
  case_names() {
    boost::unit_test::framework::register_observer(*this);
  }

  /// After those of Boost.Test, which has to see the start first.
  int priority() override {
    return 5;
  }

  void test_unit_start(const boost::unit_test::test_unit& unit) override {
    if (unit.p_type == boost::unit_test::TUT_CASE)
      std::cout << unit.p_name << std::endl;
  }
} names;

/// A broken invariant of the actors fails the test, also in its child
/// processes.
[[maybe_unused]] const int strict = setenv("LEASEHOLD_INVARIANTS", "abort", 1);

} // namespace
