// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/callbacks.hpp"

#include "support/lease_world.hpp"

#include <boost/test/unit_test.hpp>

namespace callbacks_test {

using namespace leasehold;

BOOST_FIXTURE_TEST_SUITE(callbacks_suite, test::lease_world)

BOOST_AUTO_TEST_CASE(only_the_first_answer_reaches_the_callback) {
  auto twice = caf::actor_cast<lease_actor>(internal::inbox::make(
    sys, [](internal::inbox&, internal::envelope& x, internal::executor*) {
      for (auto code : {ec::fenced, ec::cancelled})
        internal::deliver(x.sender, {nullptr, x.id.response_id(),
                                     caf::make_message(caf::make_error(code))});
    }));
  std::vector<ec> answers;
  internal::ask_then<confirmation>(twice, release_request{},
                                   [&](const caf::expected<confirmation>& got) {
                                     answers.push_back(code_of(got.error()));
                                   });
  BOOST_TEST((answers == std::vector{ec::fenced}));
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace callbacks_test
