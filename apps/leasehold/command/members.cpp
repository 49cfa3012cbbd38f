// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/fleet/wishes.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/table.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace leasehold::app {

namespace {

/// Whether the operator's request `wish` asks a holder to give up its work (a
/// drain), but no drained member has that holder ID. Usually the holder is not
/// running anymore.
bool has_no_member(const fleet::view& all, const fleet::wish& wish) {
  return wish.kind == fleet::wish_kind::drain
         && std::ranges::none_of(all.members, [&](const fleet::member& x) {
              return x.drained && x.holder_id == wish.subject;
            });
}

void print_members(const globals& flags, const fleet::view& all) {
  std::vector<std::vector<cell>> lines;
  if (!flags.no_headers)
    lines.push_back({{"POOL"},
                     {"HOLDER"},
                     {"STATE"},
                     {"HELD"},
                     {"UNITS"},
                     {"WEIGHT"},
                     {"MAX-HELD"},
                     {"UP"},
                     {"VERSION"},
                     {"CONTACT"}});
  auto or_dash
    = [](const std::string& x) { return cell{x.empty() ? "-" : shown_id(x)}; };
  for (auto& x : all.members)
    lines.push_back(
      {or_dash(x.pool),
       or_dash(x.holder_id),
       x.stopping            ? cell{"stopping", tone::attention}
       : x.drained           ? cell{"drained", tone::attention}
       : x.own_failures != 0 ? cell{"failing", tone::bad}
       : !x.problems.empty() ? cell{"troubled", tone::attention}
                             : cell{"active"},
       {std::to_string(x.held)},
       {std::to_string(x.units)},
       {std::to_string(x.weight)},
       {x.max_held == 0 ? "-" : std::to_string(x.max_held)},
       {internal::approximate(duration{all.now_us - x.started_us})},
       or_dash(x.version),
       or_dash(x.contact)});
  print(to_table(lines, {8, 6, 7, 9}, {}, canvas_of(flags)));
  for (auto& [pool, text] : schedule_conflicts(all))
    print_diagnostic(text);
  for (auto& [pool, text] : failing_members(all))
    print_diagnostic(text);
  for (auto& x : internal::unit_reporter{all}.problems())
    print_diagnostic(on_one_line(x.text));
  if (flags.quiet)
    return;
  std::set<std::string> waits;
  for (auto& x : all.members)
    if (!x.waiting.empty() && x.problems.empty())
      waits.insert("pool " + internal::printable(x.pool) + ' ' + x.waiting);
  for (const auto& text : waits)
    print_stderr(on_one_line(text));
  for (auto& wish : all.wishes)
    if (!has_no_member(all, wish))
      print_stderr(wish_text(wish));
}

int list_members(const globals& flags) {
  auto source = choose_lease_store(flags, "members");
  auto all = require_value(source, fleet::read_view(*source.open()));
  fleet::drop_spent_drains(all);
  std::ranges::stable_sort(all.members, {}, [](const fleet::member& x) {
    return std::tie(x.pool, x.holder_id);
  });
  if (flags.output == "name") {
    std::set<std::string> seen;
    for (auto& x : all.members)
      if (seen.insert(x.holder_id).second)
        print(as_name(x.holder_id) + '\n');
  } else if (wants_document(flags)) {
    print_document(flags, {{"members", to_json(all.members)},
                           {"wishes", to_json(all.wishes)}});
  } else {
    print_members(flags, all);
  }
  return exit_code::ok;
}

} // namespace

void add_members(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("members", "List the running pools of all processes");
  cmd->footer(R"(Example:
  leasehold members -c leasehold.yaml

Each pool reports its counts once a second; a slow store delays them. A process
that has crashed is listed until its membership lapses. Single runs and
elections are not listed.)");
  set_action(*cmd, flags, run, list_members);
}

} // namespace leasehold::app
