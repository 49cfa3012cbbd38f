// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/catalogue.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/support/format.hpp"

namespace leasehold::app {

namespace {

int print_contact(const globals& flags, const std::string& work_id) {
  require_work_id(work_id);
  auto source = choose_lease_store(flags, "where");
  auto session = source.open();
  auto got = list_work_or_entity(*session, fleet::holder_query(work_id));
  require_ok(source, got);
  auto x = fleet::to_holder(work_id, got);
  if (wants_document(flags)) {
    using nlohmann::ordered_json;
    ordered_json document;
    document["work_id"] = work_id;
    document["holder_id"] = text_or_null(x.holder_id);
    document["contact"] = text_or_null(x.contact);
    document["token"] = x.held() ? ordered_json(x.number) : nullptr;
    document["left_seconds"]
      = x.held() ? ordered_json(to_seconds(x.left)) : nullptr;
    print_document(flags, document);
  } else if (!x.contact.empty()) {
    print(as_name(x.contact) + '\n');
  } else if (!flags.quiet) {
    auto work = internal::printable(work_id);
    print_diagnostic(
      x.held() ? formatted("{} is held by {}, which has published no "
                           "address; start it with --contact",
                           work, fleet::holder_in_words(x.holder_id))
               : formatted("nobody holds {} in {}", work, source.display()));
  }
  return x.contact.empty() ? exit_code::no : exit_code::ok;
}

} // namespace

void add_where(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd
    = app.add_subcommand("where", "Print the address of a lease's holder");
  cmd->footer(R"(Example:
  leasehold lead api --contact http://node-a:8080 -- ./api &
  url=$(leasehold where api) && curl "$url/jobs"

Exits 1 if nobody holds the lease, or if its holder has published no address.
The address of an earlier holder is never printed.)");
  auto& work_id = set_action(*cmd, flags, run, print_contact);
  cmd->add_option("work", work_id, "The work ID")->required();
}

} // namespace leasehold::app
