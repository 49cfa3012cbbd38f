// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/records.hpp"
#include "leasehold/transfer/moving_store.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <vector>

namespace leasehold::app {

namespace {

struct list_options {
  std::string prefix;
  /// Ends names with NUL.
  bool nul = false;
  bool with_reserved = false;
  std::vector<std::string> states;
  std::string holder;
  std::string sort = "work";
};

using unit_list = std::vector<fleet::unit_report>;

/// Prints units as they come, in any format.
class unit_printer {
public:
  unit_printer(const globals& flags, bool nul, const fleet::view& view)
    : flags_(flags), nul_(nul), view_(view),
      prints_names_(nul || flags.output == "name"),
      prints_document_(!prints_names_ && wants_document(flags)),
      document_(flags.output, "leases") {
    // nop
  }

  void add(fleet::unit_report&& x) {
    // Programs are promised leases.
    if (!x.record && (prints_names_ || prints_document_))
      return;
    if (prints_names_)
      return print(nul_ ? x.work_id + '\0' : as_name(x.work_id) + '\n');
    if (prints_document_)
      return document_.add(x, view_);
    if (lines_.size() == table_part_rows) {
      print_records(flags_, lines_, view_,
                    total_ == lines_.size() ? table_part::first
                                            : table_part::later);
      lines_.clear();
    }
    ++(x.record ? counts_[state_of(x, view_.now_us)] : awaited_);
    ++total_;
    lines_.push_back(std::move(x));
  }

  void finish() {
    if (prints_document_)
      document_.finish();
    if (prints_document_ || prints_names_)
      return;
    print_records(flags_, lines_, view_,
                  total_ == lines_.size() ? table_part::whole
                                          : table_part::later);
    if (flags_.quiet)
      return;
    std::string summary;
    for (auto& [state, n] : counts_)
      summary += formatted("{}{} {}", summary.empty() ? ": " : ", ", n, state);
    if (awaited_ > 0)
      summary += formatted("; {} {} not run yet", awaited_,
                           awaited_ == 1 ? "unit has" : "units have");
    print_stderr(counted(total_ - awaited_, "lease") + summary);
    // Paused work need not have a record.
    for (auto& wish : view_.wishes)
      print_stderr(wish_text(wish));
  }

  bool prints_table() const {
    return !prints_names_ && !prints_document_;
  }

  void break_off() const {
    document_.break_off();
  }

private:
  static constexpr std::size_t table_part_rows = 20'000;

  const globals& flags_;
  const bool nul_;
  const fleet::view& view_;
  const bool prints_names_;
  const bool prints_document_;
  list_printer document_;
  unit_list lines_;
  std::size_t total_ = 0;
  std::size_t awaited_ = 0;
  std::map<std::string_view, std::size_t> counts_;
};

/// Work that has not run is filtered and sorted like a free lease.
const backend::row& record_or_free(const fleet::unit_report& x) {
  static const auto blank = [] {
    backend::row result;
    result.exit = exit_mode::finished;
    return result;
  }();
  return x.record ? *x.record : blank;
}

/// Keeps what is shown: the last two runs, and the last that failed.
void drop_old_runs(std::vector<run_record>& runs) {
  if (runs.size() <= 2)
    return;
  auto failed
    = std::ranges::find(runs, run_ending::failed, &run_record::ending);
  auto end = runs.begin() + 2;
  if (failed >= end && failed != runs.end())
    std::iter_swap(end++, failed);
  runs.erase(end, runs.end());
  runs.shrink_to_fit();
}

/// A unit is found by its condition, and by the state of its record.
bool is_wanted(const fleet::unit_report& x, std::int64_t now_us,
               const list_options& options) {
  auto names = [&](std::string_view state) {
    return std::ranges::count(options.states, state) > 0;
  };
  return (options.states.empty() || names(state_of(x, now_us))
          || names(state_of(record_or_free(x), now_us))
          || names(to_string(x.condition)))
         && (options.holder.empty()
             || holder_of(record_or_free(x)) == options.holder);
}

// Rows arrive sorted by work ID, which breaks ties.
void sort(unit_list& units, const std::string& by) {
  using row = backend::row;
  auto order = [&units](auto key) {
    std::ranges::stable_sort(units, {}, [key](auto& x) {
      return std::invoke(key, record_or_free(x));
    });
  };
  if (by == "left")
    order([](const row& x) {
      return std::pair{x.exit != exit_mode::none, x.expires_us};
    });
  else if (by == "holder")
    order([](const row& x) {
      return std::pair{holder_of(x).empty(), holder_of(x)};
    });
  else if (by == "token")
    order(&row::number);
  else if (by == "updated")
    order(&row::updated_us);
}

/// A store without a table has no leases, which is not an error.
int print_nothing(const globals& flags, const backend::store_source& source,
                  bool nul) {
  if (wants_document(flags))
    unit_printer{flags, nul, {}}.finish();
  else if (!flags.quiet)
    print_stderr(formatted("store {}: no leases yet; create the table with: "
                           "leasehold schema apply{}",
                           source.display(), store_flags(flags)));
  return exit_code::ok;
}

int list(const globals& flags, const list_options& options) {
  if (options.nul && flags.output != "table" && flags.output != "name"
      && !is_exported("LEASEHOLD_OUTPUT", flags.output))
    fail(exit_code::usage,
         "--print0 prints names; it cannot be combined with --output "
           + flags.output);
  auto source = choose_store(flags);
  fleet::view view;
  unit_printer out{flags, options.nul, view};
  // Only another order than that of the store needs all units at once.
  auto sorts = options.sort != "work";
  unit_list units;
  auto take = [&](fleet::unit_report&& x) {
    if (!is_wanted(x, view.now_us, options))
      return;
    drop_old_runs(x.runs);
    if (!sorts)
      return out.add(std::move(x));
    units.push_back(std::move(x));
  };
  auto got
    = for_each_unit(source, options.prefix, options.with_reserved, view, take);
  warn_of_search_path(source, got);
  // The table may also have been dropped after some pages.
  if (got.also == ec::schema_missing && view.now_us == 0)
    return print_nothing(flags, source, options.nul);
  if (got.code != ec::none)
    out.break_off();
  require_ok(source, got);
  warn_about(flags, source, got);
  // It costs a connection, so scripts do without.
  if (auto why = !flags.quiet && out.prints_table() ? seal_warning(source) : "";
      !why.empty())
    print_diagnostic(source, why);
  sort(units, options.sort);
  for (auto& x : units)
    out.add(std::move(x));
  out.finish();
  return exit_code::ok;
}

} // namespace

void add_list(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("list", "List the leases in a store");
  cmd->footer(R"(Examples:
  leasehold list --store sqlite:///var/lib/l.db
  leasehold list shard- --state held,lapsed --sort left
  leasehold list shard- -o json -c leasehold.yaml | jq
  leasehold list -0 -c leasehold.yaml | xargs -0 -n 1 echo

held: in use. lapsed: the holder crashed or was cut off. free: released.
retired: permanently done. quarantined: given up by all pools after too many
failures. paused: kept from starting. late: overdue.

A HOLDER in parentheses has released the lease. LAST EXIT is how the last
run that is over ended, in the words of history. Narrow terminals omit the
less important columns first. PROGRESS and NOTE appear if there is any. Only
the table has the units of running pools that have not run yet.)");
  auto& options = set_action(*cmd, flags, run, list);
  cmd->add_option("prefix", options.prefix, "Only work IDs with this prefix");
  cmd->add_flag("--reserved", options.with_reserved,
                "Include the records of members and wishes (leasehold:...)");
  cmd->add_flag("-0,--print0", options.nul,
                "Print raw work IDs, each followed by a NUL (-o name prints "
                "unprintable IDs as JSON strings)");
  cmd
    ->add_option("--state", options.states,
                 "Only leases in these states (comma-separated)")
    ->delimiter(',')
    ->expected(1)
    ->take_all()
    ->check(
      CLI::IsMember({"held", "lapsed", "free", "retired", "quarantined",
                     "paused", "late", "failed", "failing", "uncovered"}));
  cmd->add_option("--holder", options.holder,
                  "Only this holder's held or lapsed leases");
  cmd->add_option("--sort", options.sort, "Sort order")
    ->check(CLI::IsMember({"work", "left", "holder", "token", "updated"}));
}

} // namespace leasehold::app
