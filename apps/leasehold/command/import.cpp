// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/random.hpp"
#include "leasehold/support/descriptor.hpp"
#include "leasehold/text/document.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/transfer/export_reader.hpp"
#include "leasehold/transfer/moving_store.hpp"

#include <CLI/CLI.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstring>
#include <future>

namespace leasehold::app {

namespace {

struct import_options {
  std::string file = "-";
  bool overwrites = false;
};

class importer {
public:
  importer(const backend::store_source& source, internal::table_transfer& to)
    : source_(source), to_(to) {
    // nop
  }

  /// Creates and seals the store. It takes an unfinished import over.
  void prepare(bool overwrites) {
    auto applied = source_.apply_schema();
    require_ok(source_, applied);
    if (applied.also == ec::schema_outdated)
      throw internal::session_error{ec::store_failed, applied.also,
                                    applied.detail};
    auto found = to_.seal();
    if (found == internal::moved_seal)
      refuse("it is the sealed source of a move; import into a new file, "
             "database or ?table=");
    if (found.starts_with(filling_seal)) {
      put_seal(filling_seal);
      return to_.clear();
    }
    // Before the seal, so that a wrong URL harms nobody, and under it.
    require_room(overwrites, found.empty());
    put_seal(merging_seal);
    replaces_ = require_room(overwrites, found.empty());
    if (!replaces_)
      put_seal(filling_seal);
  }

  /// Reads the next records while the store writes the last ones.
  void fill(export_reader& from, transfer_progress progress) {
    auto now_us = first_rows().now_us;
    std::future<void> written;
    for (auto has_more = true; has_more;) {
      std::vector<internal::named_record> batch;
      auto full = from.bytes() + batch_bytes;
      auto first_line = from.line() + 1;
      while (has_more && from.bytes() < full) {
        auto x = from.next();
        has_more = x.has_value();
        // The clock of the old store may have been ahead.
        if (x && !x->is_held && x->rec.is_held(now_us))
          x->rec.expires_us = now_us - 1000;
        if (x)
          batch.push_back(std::move(*x));
      }
      if (written.valid())
        written.get();
      written = std::async(std::launch::async | std::launch::deferred,
                           &importer::write, this, std::move(batch),
                           from.end().last_token, first_line);
      progress.show(from.end().records);
    }
    written.get();
    require_own_seal();
    to_.remove_seal();
    seal_.clear();
  }

  /// Empty unless it has left a seal.
  const std::string& seal() const noexcept {
    return seal_;
  }

private:
  static constexpr std::size_t batch_bytes = 1 << 20;

  [[noreturn]] static void refuse(const std::string& why) {
    throw internal::session_error{ec::store_failed, ec::none, why};
  }

  backend::listing first_rows() const {
    auto got = source_.open()->list({.limit = 1});
    require_ok(source_, got);
    return got;
  }

  /// Returns whether the store has records.
  bool require_room(bool overwrites, bool may_have_holders) const {
    auto rows = first_rows().rows;
    if (rows.empty())
      return false;
    if (!overwrites)
      refuse(fmt::format(
        "it has records already, such as {}; if an earlier import has brought "
        "them, the move is done; else name an empty store, or add --overwrite, "
        "which replaces even newer records of the same work ID",
        printable(rows.front().work_id)));
    if (auto held = may_have_holders ? find_held_leases(source_) : "";
        !held.empty())
      throw internal::session_error{ec::lease_held, ec::none,
                                    held + "; stop all its users first"};
    return true;
  }

  void put_seal(std::string_view kind) {
    auto word
      = std::string{kind} + internal::hex_digits(system_random()->next());
    to_.put_seal(word);
    seal_ = std::move(word);
  }

  void require_own_seal() {
    if (to_.seal() == seal_)
      return;
    seal_.clear();
    refuse("another `leasehold import` or `unseal` has taken it over, so this "
           "import ends");
  }

  void write(const std::vector<internal::named_record>& batch,
             std::int64_t last_token, std::int64_t first_line) {
    require_own_seal();
    try {
      if (std::exchange(last_token_, last_token) < last_token)
        to_.raise_tokens(last_token);
      to_.write(batch, replaces_);
    } catch (const internal::session_error& e) {
      if (!is_outage(e.code))
        require_own_seal();
      throw internal::session_error{
        e.code, e.also,
        fmt::format("lines {} to {}: {}", first_line,
                    first_line + std::ssize(batch) - 1, e.what())};
    }
  }

  const backend::store_source& source_;
  internal::table_transfer& to_;
  std::string seal_;
  bool replaces_ = false;
  std::int64_t last_token_ = 0;
};

/// A damaged file must not replace half of the records. A pipe can be read only
/// once.
void check_whole_file(int fd, std::optional<export_reader>& from) {
  auto start = ::lseek(fd, 0, SEEK_CUR);
  if (start < 0)
    return;
  auto& trial = from.emplace(fd);
  for (trial.read_head(); trial.next();)
    ; // it throws at the first fault
  ::lseek(fd, start, SEEK_SET);
}

void tell_imported(const globals& flags, const backend::store_source& source,
                   const export_head& head, const export_end& end) {
  if (wants_document(flags))
    print_document(flags, {{"imported", end.records}, {"moved", head.is_move}});
  else if (!flags.quiet)
    tell(fmt::format("{} imported into {}", count_of_records(end.records),
                     source.display()));
  if (!head.is_move && !flags.quiet)
    complain("this export was made without --move, so its store may grant the "
             "same leases and tokens; use only one of the two");
}

int import_store(const globals& flags, const import_options& options) {
  auto is_input = options.file == "-";
  auto name = is_input ? "standard input" : printable(options.file);
  if (is_input && isatty(STDIN_FILENO) != 0)
    fail(exit_code::usage, "no export given; name its file, or pipe `leasehold "
                           "export` into this command");
  const internal::descriptor file{
    is_input ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3)
             : ::open(options.file.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!file)
    fail(
      exit_code::io_failed,
      fmt::format(
        "cannot read {}: {}; name a file that `leasehold export` has written",
        name, std::strerror(errno)));
  auto source = choose_store(flags);
  std::optional<export_reader> reader;
  std::optional<importer> in;
  auto code = exit_code::bad_data;
  try {
    code = with_transfer(source, [&](internal::table_transfer& to) {
      if (options.overwrites)
        check_whole_file(file.get(), reader);
      auto& from = reader.emplace(file.get());
      auto head = from.read_head();
      auto& target = in.emplace(source, to);
      target.prepare(options.overwrites);
      explain_interrupts("leasehold: the import is not finished, so its store "
                         "grants no leases; repeat the command\n");
      target.fill(from, {flags, "imported"});
      tell_imported(flags, source, head, from.end());
    });
  } catch (const bad_line& e) {
    complain(fmt::format(
      "{}, line {}: {}; import needs the whole output of `leasehold export`",
      name, reader ? reader->line() : 0, e.what()));
  } catch (const std::system_error& e) {
    complain(fmt::format("cannot read {}: {}", name, e.what()));
    code = exit_code::io_failed;
  }
  if (in && !in->seal().empty())
    complain(source, explain_seal(in->seal()));
  return code;
}

} // namespace

void add_import(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("import", "Fill a store from an export");
  cmd->footer("Example:\n"
              "  leasehold import leases.jsonl -s "
              "postgresql://owner@db.internal/leases\n\n"
              "It creates the tables. The store grants no leases until all "
              "records are there.\n"
              "If it is interrupted, run it again.");
  auto& options = set_action(*cmd, flags, run, import_store);
  cmd->add_option("FILE", options.file, "The export (default: standard input)")
    ->type_name("");
  cmd->add_flag(
    "--overwrite", options.overwrites,
    "Accept a store with records, and replace those of the same work ID");
}

} // namespace leasehold::app
