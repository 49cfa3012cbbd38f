// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"

namespace leasehold::app {

namespace {

// Words with : and = in them are one word to us, but several to bash.
constexpr std::string_view bash_script = R"sh(# bash completion for leasehold
_leasehold() {
  local line=${COMP_LINE:0:COMP_POINT} current=${COMP_WORDS[COMP_CWORD]}
  local words value rest before
  read -ra words <<<"$line"
  [[ $line == *' ' ]] && words+=('')
  [[ $current == [:=] ]] && current=
  before=${words[-1]%"$current"}
  COMPREPLY=()
  while IFS=$'\t' read -r value rest; do
    value=${value#"$before"}
    COMPREPLY+=("$(printf %q "$value")")
  done < <("${words[0]}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _leasehold leasehold
)sh";

constexpr std::string_view zsh_script = R"sh(#compdef leasehold
_leasehold() {
  local -a found
  local value text
  while IFS=$'\t' read -r value text; do
    found+=("${value//:/\\:}:$text")
  done < <("${words[1]}" __complete "${(@Q)words[2,CURRENT]}" 2>/dev/null)
  if (( $#found )); then
    _describe leasehold found
  else
    _files
  fi
}
if [ "${funcstack[1]}" = _leasehold ]; then
  _leasehold "$@"
else
  compdef _leasehold leasehold
fi
)sh";

constexpr std::string_view fish_script = R"sh(# fish completion for leasehold
function __leasehold_complete
  set -l words (commandline -opc)
  $words[1] __complete $words[2..-1] (commandline -ct) 2>/dev/null
end
complete -c leasehold -f -a '(__leasehold_complete)'
complete -c leasehold -s c -l config -r -F
)sh";

int print_script(const globals&, const std::string& shell) {
  print(shell == "bash"  ? bash_script
        : shell == "zsh" ? zsh_script
                         : fish_script);
  return exit_code::ok;
}

} // namespace

void add_completion(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("completion", "Print a completion script for a shell");
  cmd->footer(R"(Examples:
  source <(leasehold completion bash)
  leasehold completion fish | source

Work IDs are completed from the store given on the command line or in the
environment.)");
  auto& shell = set_action(*cmd, flags, run, print_script);
  cmd->add_option("shell", shell, "The shell")
    ->required()
    ->check(CLI::IsMember({"bash", "zsh", "fish"}));
}

} // namespace leasehold::app
