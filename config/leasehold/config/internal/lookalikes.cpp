// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/lookalikes.hpp"

#include "leasehold/config/internal/strings.hpp"

#include <cstddef>

namespace leasehold::config::internal {

namespace {

constexpr std::size_t quote_size = std::string_view{"“"}.size();

bool is_curly_quote(std::string_view text, std::size_t at) {
  return is_one_of(text.substr(at, quote_size),
                   {"“", "”", "„", "‟", "‘", "’", "‚"});
}

/// Whether a curly quote stands where a value would start. In straight quotes,
/// another one must also stand where that value would end.
bool has_curly_quotes(std::string_view text, bool is_plain) {
  auto is_open = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (!is_curly_quote(text, at))
      continue;
    auto after = skip(text, " ", at + quote_size);
    if (is_open && after < text.size()
        && std::string_view{"]},:#"}.contains(text[after]))
      return true;
    auto before = text.substr(0, at).find_last_not_of(' ');
    is_open |= before == npos
                 ? is_plain
                 : std::string_view{before + 1 == at ? "[{" : "[{,:-"}.contains(
                   text[before]);
  }
  return is_open && is_plain;
}

} // namespace

std::string_view lookalike_problem(std::string_view scalar, bool is_plain) {
  auto text = concat(" ", scalar);
  if (has_curly_quotes(text, is_plain))
    return "has curly quotes, which are no quotes in YAML; use straight ones, "
           "or put a name that has them in straight ones";
  if (is_plain && (text.contains(" \u00a0") || text.contains(":\u00a0")))
    return "has a no-break space, which is no space in YAML; use a plain one";
  if (is_plain && (text.contains(" ```") || text.contains(" ~~~")))
    return "has a Markdown fence; remove it";
  return {};
}

std::string_view passed_on_problem(std::string_view scalar, bool is_plain) {
  if (!is_plain || !is_curly_quote(scalar, 0))
    return {};
  // In brackets, a comma ends the scalar before the closing quote.
  auto last = scalar.size() - quote_size;
  while (!is_curly_quote(scalar, last))
    --last;
  if (last != 0 && last + quote_size != scalar.size())
    return {};
  return "is in curly quotes, which are no quotes in YAML; use straight ones, "
         "or put straight ones around them to pass them on";
}

} // namespace leasehold::config::internal
