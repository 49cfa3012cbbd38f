// SPDX-License-Identifier: Apache-2.0
#include "leasehold/token.hpp"

#include "leasehold/duration.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/state_trail.hpp"

namespace leasehold {

std::string to_string(const token& x) {
  if (x.empty())
    return "token(empty)";
  return "token(work_id=" + internal::printable(x.work_id())
         + ", holder_id=" + internal::printable(x.holder_id())
         + ", number=" + std::to_string(x.number())
         + ", expires=" + internal::rfc3339(x.expires_us()) + ")";
}

namespace internal {

struct token_access::shared_part : token::name_pair {
  shared_part(std::string work, std::string holder)
    : name_pair{std::move(work), std::move(holder)} {
    // nop
  }

  mutable state_trail trail;
};

token token_access::make(std::string work_id, std::string holder_id,
                         std::int64_t number, std::int64_t expires_us) {
  token result;
  result.names_
    = std::make_shared<shared_part>(std::move(work_id), std::move(holder_id));
  result.number_ = number;
  result.expires_us_ = expires_us;
  return result;
}

state_trail& token_access::trail_of(const token& tok) noexcept {
  return static_cast<const shared_part&>(*tok.names_).trail;
}

} // namespace internal

} // namespace leasehold
