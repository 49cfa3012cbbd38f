// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/command/run_store.hpp"
#include "leasehold/command/run_words.hpp"
#include "leasehold/each/each_program.hpp"
#include "leasehold/each/lines.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <memory>
#include <system_error>

namespace leasehold::app {

namespace {

constexpr std::uint32_t most_jobs = 1000;

struct each_words {
  std::uint32_t jobs = 1;
  bool allows_empty = false;
};

std::vector<std::string> read_standard_input(const std::string& name) {
  // Under cron, a forgotten pipe would be a batch that succeeds each night.
  if (struct stat input{};
      fstat(STDIN_FILENO, &input) != 0 || S_ISCHR(input.st_mode))
    fail(exit_code::usage,
         "each reads its lines from a pipe or a file on standard input, as in: "
         "ls | leasehold each NAME --once -- COMMAND {}");
  try {
    return work_ids_in(name, internal::line_reader{STDIN_FILENO});
  } catch (const internal::bad_text& why) {
    fail(exit_code::bad_data,
         "standard input: " + why.sentence() + "; no line has run");
  } catch (const std::system_error& why) {
    fail(exit_code::io_failed, "standard input: " + why.code().message());
  }
}

int run_each(const globals& flags, const run_words& words,
             const each_words& own) {
  auto passed = process::take_inherited();
  auto settings = check(flags, words);
  if (!settings.spec.is_job())
    fail(exit_code::usage,
         "each needs to know when a line that has succeeded runs again; add "
         "--once for never, or a period such as --every day");
  if (auto checked = check_command(settings.argv); !checked)
    fail(exit_code::usage, checked.error().detail);
  auto work_ids = read_standard_input(settings.work_id);
  if (work_ids.empty() && !own.allows_empty)
    fail(exit_code::bad_data,
         "standard input has no lines, as after a command that has failed; if "
         "that means that there is no work, add --allow-empty");
  auto store = open_run_store(flags, settings, false);
  auto log = logger_for(flags);
  return run_lines({std::move(settings), std::move(work_ids), own.jobs},
                   store.source, log, std::move(passed));
}

} // namespace

void add_each(CLI::App& app, globals& flags, chosen& run) {
  auto& cmd = *app.add_subcommand(
    "each", "Run a command for each line of input that is not done");
  cmd.footer(R"(Examples:
  ls *.png | leasehold each thumbs --once -j 8 -- convert {} small/{}
  leasehold each invoices --every day -- ./bill.sh {} <customers.txt
  leasehold each pack --once -- sh -c 'gzip <"$1" >"$1.gz"' sh {} <files.txt

{} stands for the line, unchanged; without {}, the line is the last argument.
Each line is a unit of work named NAME/LINE. Empty lines are left out, and equal
lines run once. Several machines share the lines if they use the same store.

A line that fails is listed, and the next start tries it again. Exits with 0 if
all lines are done, with 1 if some are not, and with 126 or 127 if the command
cannot be started. After TERM, running commands have --grace to finish, and are
then stopped. Ctrl-C stops them at once. A line that was stopped runs again.

With --every, each first finishes an earlier batch of the same lines that was
just cut short. With --missed all, the lines run for each time that is not done.
A command finds its time in LEASEHOLD_DATE and LEASEHOLD_DUE.

The unit NAME/ stands for the batch in check, and has its progress. To start a
batch over: leasehold sweep --prefix NAME/ --all --older 1s)");
  auto own = std::make_shared<each_words>();
  auto& words = add_shared_options(
    cmd, flags, run,
    [own](auto& given, auto& all) { return run_each(given, all, *own); },
    "name", "The name of the batch");
  add_period_options(cmd, words);
  add_exclusions(cmd);
  cmd.add_option("-j,--jobs", own->jobs, "How many commands run at once")
    ->check(CLI::Range(1u, most_jobs))
    ->capture_default_str();
  cmd.add_flag("--allow-empty", own->allows_empty,
               "Succeed if the input has no lines");
  cmd.add_option("--time-limit", words.time_limit,
                 "Stop a line's command after this long, as a failure");
  cmd
    .add_option("--grace", words.grace,
                "Time to finish after TERM, and then from the stop to KILL")
    ->capture_default_str();
}

} // namespace leasehold::app
