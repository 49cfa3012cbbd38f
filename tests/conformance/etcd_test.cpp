// SPDX-License-Identifier: Apache-2.0
#include "conformance/backend_fixture.hpp"
#include "support/etcd.hpp"

using namespace leasehold;
using namespace leasehold::conformance;

struct etcd_subject {
  static constexpr bool exact_time = false;

  store_ptr open() const {
    return table.source().open();
  }

  void pass(duration x) {
    std::vector<std::string> all;
    for (auto& row : open()->list({}).rows)
      all.push_back(row.work_id);
    table.pass(all, x);
  }

  test::etcd_table table;
};

BOOST_FIXTURE_TEST_SUITE(etcd_conformance_suite, backend_fixture<etcd_subject>)

#include "conformance/backend_suite.hpp"

BOOST_AUTO_TEST_CASE(mistakes_with_tls_name_the_parameter_that_mends_them) {
  auto url = test::etcd_url();
  auto plain = url.substr(0, url.find('?'));
  for (auto& [wrong, advice] :
       {std::pair{plain, "etcds://"},
        {"etcds" + plain.substr(plain.find(':')), "ssl-ca="},
        {url.substr(0, url.find('&')), "ssl-cert="},
        {url + "&ssl-name=other", "another name"}}) {
    auto said = world.table.source(wrong).check_schema().detail;
    BOOST_TEST(said.find(advice) != said.npos, said);
  }
}

BOOST_AUTO_TEST_SUITE_END()
