// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/schema_report.hpp"

#include "leasehold/sql/details.hpp"
#include "leasehold/support/text.hpp"

#include <utility>

namespace leasehold::internal {

void schema_report::compare(const std::string& table,
                            std::span<const expected_column> expected,
                            const found_columns& found) {
  if (found.empty())
    return add_difference("table " + table + " does not exist");
  for (auto& wanted : expected) {
    auto label = "table " + table + ": column " + std::string{wanted.name};
    auto pos = found.find(wanted.name);
    if (pos == found.end()) {
      // Every version of the lease table has these columns, so a table that
      // lacks one belongs to another program.
      if (is_one_of(wanted.name,
                    {"work_id", "holder_id", "fencing_token", "expires_at"}))
        abort(
          {ec::store_failed, ec::not_a_store, foreign_table(options_.table)});
      add_difference(label + " is missing");
      continue;
    }
    auto& column = pos->second;
    if (column.type != wanted.type)
      add_difference(label + " is " + column.type + " instead of "
                     + std::string{wanted.type});
    if (!column.flaw.empty())
      add_difference(label + " " + std::string{column.flaw});
  }
}

void schema_report::compare_details(dialect kind, const found_columns& found,
                                    bool is_shared) {
  auto is_outdated = false;
  for (auto& column : later_columns(kind)) {
    if (found.contains(column.name)) {
      compare(options_.table.plain(), {&column, 1}, found);
      continue;
    }
    is_outdated = true;
    if (!is_shared)
      additions_.emplace_back(column.name).append(" ").append(column.type);
  }
  if (is_outdated)
    outdated_ = is_shared ? shared_table(options_) : outdated_table(options_);
  if (is_shared)
    outdated_.code = ec::none;
}

backend::failure
schema_report::not_upgraded(const backend::failure& why) const {
  return {why.code, is_outage(why.code) ? why.also : ec::schema_outdated,
          "table " + options_.table.plain()
            + " keeps the format of an earlier version: " + why.detail};
}

void schema_report::add_difference(std::string line, bool heals) {
  lines_.push_back(std::move(line));
  differs_ = true;
  heals_ = heals_ && heals;
}

void schema_report::add_denial(std::string line) {
  lines_.push_back(std::move(line));
  heals_ = false;
}

void schema_report::add_counter_behind(const std::string& counter,
                                       std::string_view highest) {
  auto token = parse_number<std::int64_t>(highest).value_or(0);
  if (token < implausible_token)
    options_.issued.note(token);
  add_difference(counter + " is behind the tokens in table "
                   + options_.table.plain() + ", where " + std::string{highest}
                   + " is taken",
                 token < implausible_token);
}

void schema_report::add_implausible_token(std::string_view number) {
  add_difference(
    "table " + options_.table.plain() + ": a lease has fencing_token "
    + std::string{number}
    + ", which is close to the maximum; correct it if it was set by accident");
}

void schema_report::abort(backend::failure why) {
  if (aborted_.ok())
    aborted_ = std::move(why);
}

backend::failure schema_report::summary() const {
  if (!aborted_.ok())
    return aborted_;
  if (lines_.empty())
    return outdated_;
  return {ec::store_failed, differs_ ? ec::schema_missing : ec::none,
          join(lines_, "\n"), heals_ && outdated_.ok()};
}

backend::failure schema_report::result() const {
  auto why = summary();
  if (differs_ && aborted_.ok())
    why.detail += (lines_.size() == 1 ? "; run " : "\nrun ")
                  + apply_command(options_.display);
  return why;
}

backend::failure schema_report::result_before_apply() const {
  auto why = result();
  if (why.heals)
    log_token_jump();
  return why;
}

backend::failure schema_report::result_after_apply() const {
  auto why = summary();
  if (differs_ && aborted_.ok()) {
    why.also = ec::not_a_store;
    why.detail
      += "\napplying the schema does not change what exists: alter table "
         + options_.table.plain()
         + ", or choose another with `table:`, or with ?table= in the URL";
  }
  return why;
}

} // namespace leasehold::internal
