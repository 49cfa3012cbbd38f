// SPDX-License-Identifier: Apache-2.0
#include "leasehold/protocol/node_messages.hpp"

#include "leasehold/support/enum_names.hpp"

namespace leasehold::internal {

namespace {

constexpr enum_names<5> store_questions{
  "store_question", {"schema", "settings", "seal", "space", "identity"}};

} // namespace

std::string to_string(store_question x) {
  return store_questions.to_string(x);
}

bool from_string(std::string_view name, store_question& x) {
  return store_questions.from_string(name, x);
}

bool from_integer(std::uint8_t raw, store_question& x) {
  return store_questions.from_integer(raw, x);
}

} // namespace leasehold::internal
