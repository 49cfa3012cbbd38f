// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/keys.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/values.hpp"

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstring>
#include <utility>
#include <vector>

namespace leasehold::config::internal {

namespace {

/// Returns the one of `words` that `typed` means, ignoring case and accepting
/// synonyms such as "yes" for "true". Empty if there is none.
std::string match_choice(const std::vector<std::string>& words,
                         std::string_view typed) {
  constexpr std::pair<std::string_view, std::string_view> synonyms[] = {
    {"yes", "true"}, {"on", "true"},   {"no", "false"},     {"off", "false"},
    {"no", "off"},   {"false", "off"}, {"warn", "warning"}, {"err", "error"}};
  auto wanted = folded(typed);
  if (is_one_of(wanted, words))
    return wanted;
  for (auto& [synonym, word] : synonyms)
    if (wanted == synonym && is_one_of(word, words))
      return std::string{word};
  return {};
}

value to_choice(const option& decl, std::string_view text) {
  auto is_output = decl.kind == option_kind::output;
  if (is_output && text.contains('/'))
    return concat("file:", text);
  auto words = split(decl.bounds, ' ');
  if (auto word = match_choice(words, text); !word.empty())
    return word;
  return invalid{concat("expected one of ", join(words),
                        is_output ? ", or {file: PATH}" : "")};
}

/// Accepts "TERM", "SIGTERM", "term" and "15".
value to_signal(const option& decl, std::string_view text) {
  auto allowed = split(decl.bounds, ' ');
  auto wanted = folded(text);
  if (wanted.starts_with("sig"))
    wanted.erase(0, 3);
  for (auto number = 1; number < SIGRTMIN; ++number) {
    auto* name = sigabbrev_np(number);
    if (name != nullptr && is_one_of(name, allowed)
        && (wanted == folded(name) || wanted == std::to_string(number)))
      return static_cast<std::uint64_t>(number);
  }
  return invalid{"expected one of " + join(allowed)};
}

/// Parses `text`, and checks it against the option's declared bounds. `parse`
/// reads both the text and the bounds.
value to_bounded(const option& decl, std::string_view text, auto parse) {
  auto bounds = split(decl.bounds, ' ');
  auto range = bounds[0] == bounds[1] ? bounds[0]
                                      : concat("from ", join(bounds, " to "));
  auto number = parse(text);
  if (!number)
    return invalid{
      concat("expected ", words_for(decl.kind).expected, ", ", range)};
  if (number < parse(bounds[0]) || number > parse(bounds[1]))
    return invalid{"must be " + range};
  return *number;
}

value to_count(const option& decl, std::string_view text) {
  if (parse_decimal(trimmed(text)))
    return to_bounded(decl, trimmed(text), parse_decimal<>);
  // Suggest the plain form of "010", "1_000", "5.0" and "off".
  std::string digits{text.substr(0, text.find(".0"))};
  std::erase(digits, '_');
  digits.erase(0, skip(digits, "0"));
  if (decl.bounds.starts_with("0 ") && !match_choice({"off"}, text).empty())
    digits = "0";
  return invalid{
    "expected a whole number in plain decimal digits without leading zeros"
    + (parse_decimal(digits) ? "; write " + digits : "")};
}

/// Returns "0.20" for "20%". It moves the decimal point in the text, because a
/// division would round.
std::string plain_ratio(std::string text) {
  if (!text.ends_with('%'))
    return text;
  text = trimmed(std::string_view{text}.substr(0, text.size() - 1));
  auto whole = std::min(text.find('.'), text.size());
  if (whole < text.size())
    text.erase(whole, 1);
  text.insert(0, whole < 3 ? 3 - whole : 0, '0');
  return text.insert(std::max<std::size_t>(whole, 3) - 2, 1, '.');
}

value to_ratio(const std::string& text) {
  if (text.empty() || text == "." || skip(text, "0123456789.") < text.size()
      || std::ranges::count(text, '.') > 1)
    return invalid{concat("expected ", words_for(option_kind::ratio).expected)};
  auto ratio = parse_number<double>(text);
  if (!ratio || *ratio > 1 || text.size() > 20)
    return invalid{"must be from 0 to 1, with at most 20 digits"};
  return *ratio;
}

} // namespace

value parse_scalar(const option& decl, std::string text) {
  switch (decl.kind) {
    case option_kind::duration:
      if (parse_decimal(text) && !leasehold::internal::parse_duration(text))
        return invalid{"needs a unit, as in " + text + "s"};
      return to_bounded(decl, trimmed(text),
                        leasehold::internal::parse_duration);
    case option_kind::count:
      return to_count(decl, text);
    case option_kind::size:
      text = std::string{trimmed(text)};
      // As in a duration, a space may precede the unit.
      if (auto end = skip(text, "0123456789");
          text[end] == ' ' && leasehold::internal::is_letter(text[end + 1]))
        text.erase(end, 1);
      return to_bounded(decl, text, leasehold::internal::parse_size);
    case option_kind::ratio:
      return to_ratio(plain_ratio(std::move(text)));
    case option_kind::signal:
      return to_signal(decl, text);
    case option_kind::choice:
    case option_kind::output:
      return to_choice(decl, text);
    default:
      if (text.empty())
        return invalid{"must not be empty"};
      return text;
  }
}

} // namespace leasehold::config::internal
