// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/globals.hpp"
#include "leasehold/process/base64.hpp"
#include "leasehold/store/choice.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/text/table.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

namespace leasehold::app {

namespace {

struct list_options {
  std::string prefix;
  /// Ends names with NUL.
  bool nul = false;
  std::vector<std::string> states;
  std::string holder;
  std::string sort = "work";
};

// A NUL ends what may hold everything else.
void print_name(const backend::row& x, bool nul) {
  print(nul ? x.work_id + '\0' : as_name(x.work_id) + '\n');
}

/// Whether `--print0` goes with the output that was asked for.
bool fits(bool nul, const globals& flags) {
  if (!nul || flags.output == "table" || flags.output == "name"
      || is_exported("LEASEHOLD_OUTPUT", flags.output))
    return true;
  complain("--print0 prints names; it does not go with --output "
           + flags.output);
  return false;
}

void print_totals(const std::vector<backend::row>& rows, std::int64_t now_us) {
  std::map<std::string_view, int> counts;
  for (auto& x : rows)
    ++counts[state_of(x, now_us)];
  std::string summary;
  for (auto& [state, n] : counts)
    summary += fmt::format("{}{} {}", summary.empty() ? ": " : ", ", n, state);
  tell(fmt::format("{} lease{}{}", rows.size(), rows.size() == 1 ? "" : "s",
                   summary));
}

void print_rows(const std::vector<backend::row>& rows, std::int64_t now_us,
                const globals& flags, bool nul) {
  if (nul || flags.output == "name") {
    for (auto& x : rows)
      print_name(x, nul);
  } else if (flags.output == "ndjson") {
    for (auto& x : rows)
      print(to_document(to_json(x, now_us), flags.output));
  } else if (wants_document(flags)) {
    auto all = nlohmann::ordered_json::array();
    for (auto& x : rows)
      all.push_back(to_json(x, now_us));
    print(to_document({{"leases", std::move(all)}}, flags.output));
  } else {
    lease_table style;
    style.wide = flags.output == "wide";
    style.headers = !flags.no_headers;
    print(to_table(rows, now_us, style, canvas_of(flags)));
    if (!flags.quiet)
      print_totals(rows, now_us);
  }
}

void select(std::vector<backend::row>& rows, std::int64_t now_us,
            const list_options& options) {
  std::erase_if(rows, [&](const backend::row& x) {
    auto& states = options.states;
    auto wanted
      = states.empty()
        || std::find(states.begin(), states.end(), state_of(x, now_us))
             != states.end();
    return !wanted
           || (!options.holder.empty() && holder_of(x) != options.holder);
  });
}

// Rows come in the order of their work IDs, and equal ones stay in it.
void sort(std::vector<backend::row>& rows, const std::string& by) {
  using row = backend::row;
  auto order
    = [&rows](auto less) { std::stable_sort(rows.begin(), rows.end(), less); };
  if (by == "left")
    order([](const row& x, const row& y) {
      auto released = [](const row& z) { return z.exit != exit_mode::none; };
      return std::pair{released(x), x.expires_us}
             < std::pair{released(y), y.expires_us};
    });
  else if (by == "holder")
    order([](const row& x, const row& y) {
      return std::pair{holder_of(x).empty(), holder_of(x)}
             < std::pair{holder_of(y).empty(), holder_of(y)};
    });
  else if (by == "token")
    order([](const row& x, const row& y) { return x.number < y.number; });
  else if (by == "updated")
    order(
      [](const row& x, const row& y) { return x.updated_us < y.updated_us; });
}

void warn_of_replica(const globals& flags, const backend::store_source& source,
                     const backend::listing& got) {
  if (got.is_replica && !flags.quiet)
    complain(fmt::format("store {}: it is a replica, and what it shows may be "
                         "old; its primary knows",
                         source.display()));
  // Of a record that cannot be shown.
  if (!got.detail.empty() && !flags.quiet)
    complain(fmt::format("store {}: {}", source.display(), got.detail));
}

/// Where there is no table nobody has ever worked.
int print_nothing(const globals& flags, const backend::store_source& source,
                  bool nul) {
  if (wants_document(flags))
    print_rows({}, 0, flags, nul);
  else if (!flags.quiet)
    tell(fmt::format("store {}: no leases yet; its table is not there, which "
                     "leasehold schema apply{} makes",
                     source.display(), store_flags(flags)));
  return exit_code::ok;
}

int list(const globals& flags, const list_options& options) {
  if (!fits(options.nul, flags))
    return exit_code::usage;
  auto choice = choose_store(flags);
  if (!choice.source)
    return choice.exit_code;
  auto got = list_all(*choice.source->open(), options.prefix);
  if (got.also == ec::schema_missing)
    return print_nothing(flags, *choice.source, options.nul);
  if (got.code != ec::none)
    return report(*choice.source, got.code, got.also, got.detail);
  warn_of_replica(flags, *choice.source, got);
  select(got.rows, got.now_us, options);
  sort(got.rows, options.sort);
  print_rows(got.rows, got.now_us, flags, options.nul);
  return exit_code::ok;
}

void print_details(const backend::row& x, std::int64_t now_us, bool all,
                   const canvas& on) {
  auto line = [](std::string_view name, std::string_view value) {
    print(fmt::format("{:<17}{}\n", name, value));
  };
  auto ago = [&](std::int64_t when) {
    // A table of locks does not know.
    if (when == 0)
      return std::string{"-"};
    return fmt::format(
      "{} ({} ago)", rfc3339(when),
      approximate(duration{std::max<std::int64_t>(now_us - when, 0)}));
  };
  line("work", shown_id(x.work_id));
  line("state", to_text(state_cell(state_of(x, now_us), on), on));
  line(x.exit == exit_mode::none ? "holder" : "last holder",
       shown_id(x.holder_id));
  line("token", std::to_string(x.number));
  line("left", left_of(x, now_us));
  line("acquired", ago(x.acquired_us));
  line("updated", ago(x.updated_us));
  line("exit", x.exit == exit_mode::none ? "-" : to_string(x.exit));
  line("previous exit", to_text(exit_cell(x.previous_exit, on), on));
  line("previous holder",
       x.previous_holder_id.empty() ? "-" : shown_id(x.previous_holder_id));
  line("checkpoint", x.state_bytes ? fmt::format("{} bytes", *x.state_bytes)
                                   : std::string{"none"});
  if (x.state) {
    std::size_t shown = 200;
    auto text = std::string_view{*x.state};
    // Not in the midst of a character.
    while (shown < text.size() && shown > 196
           && (static_cast<unsigned char>(text[shown]) & 0xC0) == 0x80)
      --shown;
    auto cut = !all && text.size() > shown;
    print(fmt::format("\n{}{}\n",
                      on_one_line(cut ? text.substr(0, shown) : text),
                      cut ? " ... (--state shows all)" : ""));
  }
}

int show(const globals& flags, const std::string& work_id, bool all,
         bool hide) {
  auto found = find_lease(flags, work_id, !hide);
  if (found.exit_code != exit_code::ok)
    return found.exit_code;
  warn_of_replica(flags, found.source(), found.got);
  auto& x = found.lease();
  auto now = found.got.now_us;
  if (wants_document(flags)) {
    auto document = to_json(x, now);
    document["state_base64"]
      = x.state ? nlohmann::ordered_json(process::encode_base64(*x.state))
                : nlohmann::ordered_json(nullptr);
    print(to_document(document, flags.output));
  } else if (flags.output == "name") {
    print_name(x, false);
  } else {
    print_details(x, now, all, canvas_of(flags));
  }
  return exit_code::ok;
}

} // namespace

void add_list(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("list", "Show the leases of a store");
  cmd->group("Look");
  cmd->footer(
    "Examples:\n  leasehold list --store sqlite:///var/lib/l.db\n"
    "  leasehold list shard- --state held,lapsed --sort left\n"
    "  leasehold list shard- -o json -c leasehold.yaml | jq\n"
    "  leasehold list -0 -c leasehold.yaml | xargs -0 -n 1 echo\n\n"
    "held: somebody works on it. lapsed: the holder crashed or was "
    "cut off.\nfree: released. retired: done for good.\n\n"
    "LAST EXIT is how the last holder ended; where the lease is held, "
    "the one before it.\nOn a narrow terminal the columns of less "
    "weight are left out.");
  auto options = std::make_shared<list_options>();
  cmd->add_option("prefix", options->prefix, "Only work IDs that start so");
  cmd->add_flag("-0,--print0", options->nul,
                "Print work IDs as they are, each with a NUL behind it; with "
                "-o name those that a line cannot show are JSON strings");
  cmd
    ->add_option("--state", options->states,
                 "Only those in these states, with commas between them")
    ->delimiter(',')
    ->expected(1)
    ->take_all()
    ->check(CLI::IsMember({"held", "lapsed", "free", "retired"}));
  cmd->add_option("--holder", options->holder,
                  "Only what this holder has, or lost");
  cmd->add_option("--sort", options->sort, "In which order")
    ->check(CLI::IsMember({"work", "left", "holder", "token", "updated"}));
  cmd->callback([&flags, &run, options] {
    run = [&flags, options] { return list(flags, *options); };
  });
}

void add_show(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("show", "Show one lease in full");
  cmd->group("Look");
  cmd->footer("Example:\n  leasehold show shard-7 -c leasehold.yaml\n\n"
              "Prints the first 200 characters of the checkpoint, unless told "
              "otherwise.\nExits 1 if there is no such lease.");
  auto work_id = std::make_shared<std::string>();
  auto all = std::make_shared<bool>(false);
  auto hide = std::make_shared<bool>(false);
  cmd->add_option("work", *work_id, "The work ID")->required();
  auto* state = cmd->add_flag("--state", *all, "Print all of the checkpoint");
  cmd->add_flag("--hide-state", *hide, "Print nothing of the checkpoint")
    ->excludes(state);
  cmd->callback([&flags, &run, work_id, all, hide] {
    run = [&flags, work_id, all, hide] {
      return show(flags, *work_id, *all, *hide);
    };
  });
}

} // namespace leasehold::app
