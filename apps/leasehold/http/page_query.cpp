// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/page_query.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/text/runs.hpp"

#include <algorithm>
#include <charconv>

namespace leasehold::app::http {

namespace {

template <class Query, class F>
void each_query_text(Query& x, F&& f) {
  f("id", x.id);
  f("q", x.text);
  f("condition", x.condition);
  f("holder", x.holder);
  f("failure", x.failure);
}

} // namespace

page_query page_query::parse(std::string_view query) {
  page_query result;
  for (auto& item : internal::split(query, '&')) {
    auto key = item.substr(0, item.find('='));
    // Browsers send a space in a form field as a plus.
    auto value = internal::percent_decode(internal::replace_all(
      item.substr(std::min(key.size() + 1, item.size())), "+", " "));
    each_query_text(result, [&](std::string_view name, std::string& field) {
      if (name == key)
        field = value;
    });
    if (key == "span")
      result.span = internal::parse_duration(value).value_or(duration{0});
    if (key == "page")
      std::from_chars(value.data(), value.data() + value.size(), result.page);
    result.is_searching = result.is_searching || key == "find";
  }
  result.text.erase(result.text.find_last_not_of(' ') + 1);
  result.text.erase(0, result.text.find_first_not_of(' '));
  result.page = std::max<std::size_t>(result.page, 1);
  return result;
}

std::string page_query::link() const {
  std::string result = id.empty() ? "./" : "unit";
  auto add = [&](std::string_view key, const std::string& value) {
    if (!value.empty())
      result.append(result.find('?') == result.npos ? "?" : "&")
        .append(key)
        .append("=")
        .append(internal::percent_encode(value));
  };
  each_query_text(*this, add);
  add("span", span.count() == 0 ? "" : internal::format_duration(span));
  add("page", page == 1 ? "" : std::to_string(page));
  add("find", is_searching ? "1" : "");
  return result;
}

bool page_query::selects(const fleet::unit_report& x,
                         std::int64_t now_us) const {
  auto* run = past_failure(x, now_us);
  return (condition.empty() || condition == to_string(x.condition))
         && (holder.empty() || holder == x.holder_id
             || (run != nullptr && holder == run->holder_id
                 && run->ending == run_ending::crashed))
         && (failure.empty()
             || (run != nullptr && failure == to_string(run->ending)));
}

} // namespace leasehold::app::http
