// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease/refusals.hpp"

#include "leasehold/backend/catalogue.hpp"

namespace leasehold::internal {

std::string describe_due(const std::string& work_id,
                         const backend::due_rule& rule,
                         const backend::outcome& got) {
  if (got.also == ec::retire)
    return printable(work_id) + " is retired";
  auto text = printable(work_id) + " is not due";
  if (got.expires_us == 0)
    return text;
  duration left{got.expires_us - got.now_us};
  text += " for another " + approximate(left);
  if (rule == backend::due_rule{.since_begin = rule.since_begin}
      && left <= rule.since_begin)
    text += ": its last successful run began "
            + approximate(rule.since_begin - left) + " ago";
  return text;
}

caf::error check_work_id(std::string_view work_id) {
  if (auto problem = fleet::work_id_problem(work_id); !problem.empty())
    return fail(ec::invalid_argument,
                "work ID " + printable(work_id) + " " + std::string{problem});
  return {};
}

} // namespace leasehold::internal
