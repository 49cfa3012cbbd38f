// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/source_parts.hpp"

#include "support/server.hpp"
#include "support/temporary_folder.hpp"

#include <boost/test/unit_test.hpp>

using namespace leasehold;

BOOST_AUTO_TEST_SUITE(transfer_fence_suite)

BOOST_AUTO_TEST_CASE(an_import_that_was_taken_over_changes_nothing) {
  const test::temporary_folder folder;
  std::vector urls{"sqlite:" + folder.path() + "/a.db",
                   "soci:sqlite3://db=" + folder.path() + "/b.db"};
  for (std::string kind : {"POSTGRES", "MYSQL", "REDIS", "ETCD"})
    urls.push_back(test::environment(("LEASEHOLD_TEST_" + kind).c_str()));
  auto held_by = [](const char* holder) {
    std::vector<internal::named_record> all{{"job"}};
    all[0].rec.holder_id = holder;
    all[0].rec.number = 1;
    return all;
  };
  for (auto& url : urls) {
    BOOST_TEST_INFO_SCOPE(url);
    const backend::store_source source{url,
                                       {.timeout = std::chrono::minutes{1}}};
    source.apply_schema().or_throw();
    auto stalled = source.parts().open_transfer();
    auto next = source.parts().open_transfer();
    stalled->put_seal("first");
    BOOST_TEST(next->seal() == "first");
    next->put_seal("second");
    next->write(held_by("new"), false);
    for (auto is_sealed : {true, false}) {
      BOOST_CHECK_THROW(stalled->write(held_by("old"), true),
                        internal::session_error);
      BOOST_CHECK_THROW(stalled->clear(), internal::session_error);
      BOOST_CHECK_THROW(stalled->remove_seal(), internal::session_error);
      BOOST_CHECK_THROW(stalled->put_seal("again"), internal::session_error);
      BOOST_TEST(next->read("", 1).records.at(0).rec.holder_id == "new");
      if (is_sealed)
        next->remove_seal();
    }
    BOOST_TEST(next->seal() == "");
  }
}

BOOST_AUTO_TEST_SUITE_END()
