// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"

namespace leasehold::app {

void add_commands(CLI::App& app, globals& flags, chosen& run) {
  auto add_group
    = [&](const char* name, std::initializer_list<command_adder*> commands) {
        // A command inherits the group of its parent.
        app.group(name);
        for (auto* add : commands)
          add(app, flags, run);
      };
  add_group("Work", {add_run, add_each, add_lock, add_lead, add_pool, add_node,
                     add_detach, add_checkpoint});
  add_group("Look", {add_top, add_list, add_show, add_history, add_check,
                     add_where, add_members, add_status, add_watch});
  add_group("Act", {add_trigger, add_cancel, add_reset, add_handover, add_pause,
                    add_resume, add_verify, add_break, add_remove, add_forget,
                    add_sweep});
  add_group("Set up",
            {add_schema, add_config, add_export, add_import, add_unseal,
             add_after_restore, add_bench, add_completion, add_version});
}

void add_commands_for(std::string_view first_word, CLI::App& app,
                      globals& flags, chosen& run) {
  const std::pair<std::string_view, command_adder*> short_ones[]
    = {{"run", add_run},
       {"lock", add_lock},
       {"lead", add_lead},
       {"checkpoint", add_checkpoint}};
  for (auto [name, add] : short_ones)
    if (name == first_word)
      return add(app, flags, run);
  add_commands(app, flags, run);
}

} // namespace leasehold::app
