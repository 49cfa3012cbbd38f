// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/html.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"

#include <utility>

namespace leasehold::app::http {

std::string html::escape(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> entities[]
    = {{"&", "&amp;"},
       {"<", "&lt;"},
       {">", "&gt;"},
       {"\"", "&quot;"},
       {"'", "&#39;"}};
  auto result = on_one_line(text);
  for (auto [character, entity] : entities)
    result = internal::replace_all(result, character, entity);
  return result;
}

} // namespace leasehold::app::http
