// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/records.hpp"

namespace leasehold::app {

namespace {

struct forget_options {
  std::string work_id;
  std::int64_t number = 0;
};

int forget(const globals& flags, const forget_options& options) {
  auto& [work_id, number] = options;
  auto found = find_lease(flags, work_id);
  auto& x = found.lease();
  auto now = found.got.now_us;
  require_token(flags, found, number);
  if (state_of(x, now) == "held" && x.work_id != work_id)
    fail(exit_code::not_acquired,
         formatted("the entity {} is {}; try again once it has ended as "
                   "idle, or let it call delete_entity",
                   internal::printable(work_id), describe_lease(x, now)));
  if (state_of(x, now) == "held")
    fail(exit_code::not_acquired,
         formatted("{} is {}; stop the holder or, if it is dead, run: "
                   "leasehold break {} --expect-token {} --reason WHY{}",
                   internal::printable(work_id), describe_lease(x, now),
                   shell_word(as_name(work_id)), number, store_flags(flags)));
  confirm(flags, formatted("{} in {} is {}; forgetting it deletes its record "
                           "and its checkpoint ({})",
                           internal::printable(work_id), found.source.display(),
                           describe_lease(x, now),
                           short_size(x.state_bytes.value_or(0))));
  // Read the entity's alarm before its record is deleted. If a successor sets a
  // new alarm, that has another token and is not deleted below.
  auto alarm = list_alarm(*found.session, x.work_id);
  require_ok(found.source, alarm);
  execute(found, backend::operation::forget(found.tok()));
  // A failure to delete the alarm is harmless: an alarm whose entity is gone is
  // dropped when it comes due.
  for (auto& row : alarm.rows) {
    auto marker = fleet::decode_alarm(row.state).marker;
    auto op = backend::operation::forget(fleet::token_of_row(row));
    if (found.session->execute({&op, 1}).front().ok() && !marker.empty())
      found.session->execute(std::vector{backend::operation::forget(marker)});
  }
  print_result(flags, {{"forgotten", to_json(x, now)}},
               formatted("{} was deleted from {}", internal::printable(work_id),
                         found.source.display()));
  return exit_code::ok;
}

} // namespace

void add_forget(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "forget", "Delete the record and checkpoint of one lease");
  cmd->footer(R"(Example:
  leasehold forget shard-7 --expect-token 412 --yes

Use this for work that must start over or no longer exists. Exits 75 if the
lease is held, 77 if the token does not match. TYPE:ID deletes that entity and
its alarm, unless a unit has this work ID.)");
  auto& options = set_action(*cmd, flags, run, forget);
  cmd->add_option("work", options.work_id, "The work ID")->required();
  cmd
    ->add_option("--expect-token", options.number,
                 "Its current fencing token, from `leasehold show`")
    ->required();
}

} // namespace leasehold::app
