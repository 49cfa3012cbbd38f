// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/shell_script.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>

namespace leasehold::config::internal {

namespace {

std::string_view program_name(std::string_view word) {
  return word.substr(word.rfind('/') + 1);
}

/// Whether a word is -c, alone or among other letters as in -ec, or its long
/// form.
bool announces_script(const std::string& word) {
  return word.starts_with("--") ? word == "--command"
                                : word.starts_with('-') && word.contains('c');
}

} // namespace

bool names_shell(std::string_view word) {
  return leasehold::internal::is_one_of(
    program_name(word), {"sh", "bash", "dash", "zsh", "ksh", "ash", "fish"});
}

bool has_dollar_zero(const std::vector<std::string>& command) {
  return !std::ranges::contains(command, std::string_view{"fish"},
                                program_name);
}

const std::string* script_in(const std::vector<std::string>& command) {
  auto word = std::ranges::find_if(command, names_shell);
  auto has_script = false;
  while (word != command.end() && ++word != command.end()) {
    if (!word->starts_with('-') && !word->starts_with('+')) {
      if (has_script)
        return &*word;
      // The name was no shell with a script, as in sudo -u ash sh -c.
      word = std::find_if(word, command.end(), names_shell);
      continue;
    }
    has_script = has_script || announces_script(*word);
    // As in -o pipefail.
    if (word->ends_with('o') || word->ends_with('O'))
      ++word;
  }
  return nullptr;
}

} // namespace leasehold::config::internal
