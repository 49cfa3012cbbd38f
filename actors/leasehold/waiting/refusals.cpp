// SPDX-License-Identifier: Apache-2.0
#include "leasehold/waiting/refusals.hpp"

#include "leasehold/backend/catalogue.hpp"

#include <algorithm>

namespace leasehold::internal {

std::string describe_holder(const std::string& work_id,
                            const backend::outcome& got) {
  // A store cannot name a rival whose acquire is not committed yet.
  if (got.holder_id.empty())
    return printable(work_id) + " is being acquired by someone else";
  auto left = duration{got.expires_us - got.now_us};
  return printable(work_id) + " is held by "
         + fleet::holder_in_words(got.holder_id) + " (token "
         + std::to_string(got.number) + ") for another "
         + approximate(std::max(left, duration::zero()))
         + ", or longer if it is renewed";
}

caf::error ended_error() {
  return fail(ec::cancelled, "the lease actor ended");
}

caf::error cancelled_acquire(const std::string& work_id) {
  return fail(ec::cancelled,
              "the acquisition of " + printable(work_id) + " was cancelled");
}

caf::error own_lock_refusal(const std::string& name) {
  return fail(ec::lease_held,
              printable(name)
                + " is held by this thread, task or a command around it, which "
                  "could wait for itself; leave out the inner lease or give it "
                  "another name. For the outer one, Python has current_job()",
              ec::already_locked);
}

std::string describe_waiter(const std::string& name, const std::string& first) {
  return printable(name) + " is held or promised: " + printable(first)
         + " waits for it";
}

failure refusal_by_line(const line_claim& claim, const line_view& seen) {
  if (claim.reads)
    return {.code = ec::lease_held,
            .detail = describe_waiter(claim.name, seen.first_holder)};
  auto text = "semaphore " + printable(claim.name) + " has no free place";
  if (seen.waiters != 0)
    text += ", and a queue of " + std::to_string(seen.waiters);
  return {.code = ec::lease_held, .detail = std::move(text)};
}

caf::error timeout_of_claim(const line_claim& claim, duration timeout) {
  auto name = printable(claim.name);
  return fail(ec::deadline_exceeded,
              (claim.reads ? name + " was not open to readers"
                           : (claim.places != 0 ? "a place of " : "") + name
                               + " was not free")
                + " within " + approximate(timeout));
}

} // namespace leasehold::internal
