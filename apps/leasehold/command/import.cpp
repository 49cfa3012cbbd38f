// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/support/descriptor.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/transfer/importer.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

namespace leasehold::app {

namespace {

struct import_options {
  std::string file = "-";
  bool overwrites = false;
  bool replaces = false;
  bool rehearses = false;

  importer::mode mode() const noexcept {
    return replaces     ? importer::mode::replace
           : overwrites ? importer::mode::overwrite
                        : importer::mode::refuse;
  }
};

/// Validates a whole file before the import, so that a damaged one does not
/// replace half of the records. Skips a pipe, which can be read only once.
void check_whole_file(int fd, std::optional<export_reader>& from) {
  auto start = ::lseek(fd, 0, SEEK_CUR);
  if (start < 0)
    return;
  auto& trial = from.emplace(fd);
  for (trial.read_head(); trial.next();)
    // The reader throws at the first error in the file.
    ;
  ::lseek(fd, start, SEEK_SET);
}

/// Copies a pipe into a private, unnamed file, which then replaces `fd`. The
/// export must be complete before the store is cleared, because it may be
/// damaged or come from that very store.
void spool_pipe(int fd) {
  if (::lseek(fd, 0, SEEK_CUR) >= 0)
    return;
  auto folder = std::filesystem::temp_directory_path();
  auto name = (folder / "leasehold-import.XXXXXX").string();
  const internal::descriptor copy{::mkostemp(name.data(), O_CLOEXEC)};
  auto require = [&](bool is_done) {
    if (!is_done)
      throw std::system_error{errno, std::generic_category(),
                              "--replace keeps a copy in " + folder.string()};
  };
  require(copy && ::unlink(name.c_str()) == 0);
  std::vector<char> buffer(std::size_t{1} << 16);
  while (auto size = ::read(fd, buffer.data(), buffer.size())) {
    require(size > 0 || errno == EINTR);
    auto count = static_cast<std::size_t>(std::max<ssize_t>(size, 0));
    errno = process::write_all(copy.get(), {buffer.data(), count});
    require(errno == 0);
  }
  require(::lseek(copy.get(), 0, SEEK_SET) == 0
          && ::dup3(copy.get(), fd, O_CLOEXEC) >= 0);
}

void tell_imported(const globals& flags, const backend::store_source& source,
                   bool is_move, std::int64_t records,
                   const import_report& report) {
  print_result(flags,
               {{"imported", records},
                {"moved", is_move},
                {"jumped_by", report.jumped_by},
                {"left_over", report.left_over.count},
                {"deleted", report.deleted.count},
                {"replaced_newer", report.newer.count}},
               formatted("{} imported into {}", counted(records, "record"),
                         source.display()));
  if (!is_move && !flags.quiet)
    print_diagnostic(formatted(
      "this export was made without --move, so tokens jump by {}, and its "
      "store may grant the same leases; use only one of the two",
      report.jumped_by));
  if (report.deleted.latest_us > report.latest_us)
    print_diagnostic(source,
                     "the export is older than what it has replaced, which was "
                       + report.deleted.text());
  if (report.newer.count != 0)
    print_diagnostic(source, "the export has replaced newer versions of "
                               + report.newer.text());
  if (report.left_over.count != 0)
    print_diagnostic(source,
                     "what the export lacks stays in force, which is "
                       + report.left_over.text()
                       + "; if an earlier import has left that, repeat this "
                         "one with --replace");
}

int import_store(const globals& flags, const import_options& options) {
  auto is_input = options.file == "-";
  auto name = is_input ? "standard input" : internal::printable(options.file);
  if (is_input && isatty(STDIN_FILENO) != 0)
    fail(exit_code::usage, "no export given; name its file, or pipe `leasehold "
                           "export` into this command");
  const internal::descriptor file{
    is_input ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3)
             : ::open(options.file.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!file)
    fail(
      exit_code::io_failed,
      formatted(
        "cannot read {}: {}; name a file that `leasehold export` has written",
        name, std::strerror(errno)));
  auto source = choose_store(flags);
  std::optional<export_reader> reader;
  std::optional<importer> in;
  auto code = exit_code::bad_data;
  try {
    code = with_transfer(source, [&](internal::table_transfer& to) {
      if (options.replaces)
        spool_pipe(file.get());
      if (options.mode() != importer::mode::refuse)
        check_whole_file(file.get(), reader);
      auto& from = reader.emplace(file.get());
      auto head = from.read_head();
      auto& target = in.emplace(source, to);
      target.prepare(flags, options.mode());
      explain_interrupts("leasehold: the import is not finished, so its store "
                         "grants no leases; repeat the command\n");
      target.fill(from, {flags, "imported"});
      if (options.rehearses)
        target.clear();
      else if (!head.is_move)
        target.jump_tokens(from.end().last_token);
      else
        target.keep_tokens_ahead(from.end().last_token);
      target.unseal();
      auto records = from.end().records;
      if (options.rehearses)
        print_result(
          flags,
          {{"imported", 0}, {"moved", head.is_move}, {"rehearsed", records}},
          formatted("store {}: it has taken {}, and is empty again",
                    source.display(), counted(records, "record")));
      else
        tell_imported(flags, source, head.is_move, records, target.report());
    });
  } catch (const damaged_record& e) {
    print_diagnostic(formatted("{}, line {}: {}", name,
                               reader ? reader->line() : 0, e.what()));
  } catch (const internal::invalid_input& e) {
    print_diagnostic(formatted(
      "{}, line {}: {}; import needs the whole output of `leasehold export`",
      name, reader ? reader->line() : 0, e.what()));
  } catch (const std::system_error& e) {
    print_diagnostic(formatted("cannot read {}: {}", name, e.what()));
    code = exit_code::io_failed;
  }
  if (in && !in->seal().empty())
    print_diagnostic(source, explain_seal(in->seal()));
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
  auto* overwrites = cmd->add_flag(
    "--overwrite", options.overwrites,
    "Accept a store with records, and replace those of the same work ID");
  cmd
    ->add_flag("--replace", options.replaces,
               "Accept a store with records, and delete them all first")
    ->excludes(overwrites);
  cmd
    ->add_flag("--rehearse", options.rehearses,
               "Test the store: write the records, and delete them again")
    ->excludes(overwrites);
}

} // namespace leasehold::app
