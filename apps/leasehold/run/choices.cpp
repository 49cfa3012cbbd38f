// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/choices.hpp"

#include "leasehold/schedule/due_text.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/escape.hpp"

#include <unistd.h>

namespace leasehold::app {

std::string command_with(const run_settings& settings,
                         const internal::state_choice& choice) {
  auto name = ' ' + shell_word(as_name(settings.work_id));
  auto has_dash = settings.work_id.starts_with('-');
  auto line = "leasehold run" + (has_dash ? "" : name) + settings.store_flags
              + settings.other_flags;
  line += choice.state.is_afresh()     ? " --afresh"
          : choice.state.resumes_any() ? " --no-afresh"
                                       : "";
  line += choice.is_daily ? " --every day"
          : choice.due
            ? " --due " + internal::due_text(internal::to_us(*choice.due))
            : settings.time_flags;
  line += choice.state.discards ? " --discard --" : " --";
  line += has_dash ? name + " --" : "";
  for (const auto& word : settings.argv) {
    auto is_flag
      = word.starts_with("--") && word.find('=') == std::string::npos;
    if (&word != &settings.argv.front() && !is_flag
        && access(word.c_str(), F_OK) != 0)
      return line + " <ARGUMENTS>";
    line += ' ' + shell_word(word);
  }
  return line;
}

} // namespace leasehold::app
