// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/session/store_identity.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/transfer/export_line.hpp"
#include "leasehold/transfer/moving_store.hpp"
#include "leasehold/unit/ledger.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <thread>

namespace leasehold::app {

namespace {

struct export_options {
  bool moves = false;
  std::string wait = "0s";
};

class exporter {
public:
  exporter(const globals& flags, const backend::store_source& source,
           internal::table_transfer& from)
    : flags_(flags), source_(source), from_(from) {
    // nop
  }

  /// Seals the store so that it grants no more leases, unless `seal` shows that
  /// it is sealed already. Then waits up to `patience` for the held leases to
  /// end, and freezes the store.
  void close_store(const std::string& seal, duration patience) {
    if (seal.empty())
      from_.put_seal(std::string{internal::moved_seal});
    is_move_ = true;
    explain_interrupts("leasehold: the old store stays sealed; repeat the "
                       "command, or go back with `leasehold unseal`\n");
    auto end = internal::limit_clock::now() + patience;
    for (auto is_first = true;; is_first = false) {
      auto held = find_held_leases(source_);
      if (held.empty())
        return from_.freeze();
      if (internal::limit_clock::now() >= end)
        refuse_held(held);
      if (is_first && !flags_.quiet)
        print_diagnostic(source_, "it is sealed; waiting while " + held);
      std::this_thread::sleep_for(std::chrono::milliseconds{500});
    }
  }

  /// Returns the number of records.
  std::int64_t write_all() {
    transfer_progress progress{flags_, "exported"};
    // If the output is a pipe, a larger buffer saves context switches.
    ::fcntl(STDOUT_FILENO, F_SETPIPE_SZ, static_cast<int>(page_bytes));
    write_export_line(text_, export_head{.is_move = is_move_});
    for (std::size_t limit = 16;;) {
      auto before = bytes_;
      if (!write_page(limit))
        break;
      limit = bytes_ - before > page_bytes ? limit / 2 + 1
                                           : std::min(2 * limit, page_records);
      if (isatty(STDOUT_FILENO) == 0)
        progress.show(end_.records);
    }
    if (auto last = from_.last_token(); last < internal::implausible_token)
      end_.last_token = std::max(end_.last_token, last);
    auto seal = from_.seal();
    if (is_move_ && seal != internal::moved_seal)
      fail(exit_code::refused,
           "the store was unsealed during the move; repeat the command");
    if (!seal.empty() && seal != internal::moved_seal)
      refuse_store(explain_seal(seal));
    write_export_line(text_, end_);
    flush();
    return end_.records;
  }

  bool has_sealed() const noexcept {
    return is_move_;
  }

private:
  static constexpr std::size_t page_records = 2048;
  static constexpr std::size_t page_bytes = 1 << 20;

  [[noreturn]] void refuse_held(const std::string& held) const {
    print_diagnostic(source_,
                     held
                       + "; stop all its users, and repeat this with a --wait "
                         "in which the other leases lapse");
    throw command_failed{exit_code::not_acquired};
  }

  /// Exports the next `limit` records or so. Returns false if there are none
  /// left.
  bool write_page(std::size_t limit) {
    auto page = from_.read(last_id_, limit);
    for (auto& x : page.records) {
      if (x.rec.external_state_bytes != 0 && limit > 1)
        while (last_id_ < x.work_id && write_page(1))
          // A store that is in use may have gained records before this one, so
          // it can take several calls to reach it.
          ;
      else if (last_id_ < x.work_id)
        write_record(std::move(x), page.now_us);
    }
    flush();
    return !page.records.empty();
  }

  /// A copy keeps the other records safe, but a move could not be finished.
  void report_damaged_times() const {
    auto text = formatted("the list of due times of {} is damaged, so import "
                          "would refuse it; {}run `{}`, and export again",
                          internal::printable(last_id_),
                          is_move_ ? "unseal the store, " : "",
                          unit_command("reset", last_id_));
    if (is_move_)
      fail(exit_code::bad_data, text);
    print_diagnostic(text);
  }

  void write_record(internal::named_record x, std::int64_t now_us) try {
    last_id_ = x.work_id;
    // A copy is another store.
    if (x.work_id == internal::identity_work_id)
      return;
    auto is_held = x.rec.is_held(now_us);
    if (is_held && is_move_)
      refuse_held(internal::printable(x.rec.holder_id) + " holds "
                  + internal::printable(last_id_));
    if (internal::decode_ledger(x.rec.standing).is_damaged())
      report_damaged_times();
    ++end_.records;
    end_.last_token = std::max(end_.last_token, x.rec.number);
    write_export_line(text_, exported_record{std::move(x), is_held});

  } catch (const internal::invalid_input& e) {

    fail(exit_code::bad_data,
         formatted("the record of {} cannot be exported: {}; correct or "
                   "delete it in the database",
                   internal::printable(last_id_), e.what()));
  }

  void flush() {
    bytes_ += text_.size();
    if (auto code = process::write_all(STDOUT_FILENO, text_))
      fail(exit_code::io_failed,
           formatted("cannot write the export: {}", std::strerror(code)));
    text_.clear();
  }

  const globals& flags_;
  const backend::store_source& source_;
  internal::table_transfer& from_;
  bool is_move_ = false;
  std::string last_id_;
  std::string text_;
  std::uint64_t bytes_ = 0;
  export_end end_;
};

int export_store(const globals& flags, const export_options& options) {
  auto patience = duration_flag("--wait", options.wait, duration{0});
  if (options.moves && isatty(STDOUT_FILENO) != 0)
    fail(exit_code::usage, "--move would write the records to this terminal; "
                           "add `> FILE` or `| leasehold import -s URL`");
  if (options.moves)
    std::signal(SIGPIPE, SIG_IGN);
  auto source = choose_store(flags);
  return with_transfer(source, [&](internal::table_transfer& from) {
    auto first = first_record(source);
    auto seal = from.seal();
    if (!seal.empty() && seal != internal::moved_seal)
      refuse_store(explain_seal(seal));
    // Refuse to move a store without records: on Redis and etcd, a mistyped
    // table name in the URL causes no error, and looks like an empty table.
    if (options.moves && first.rows.empty())
      throw internal::session_error{
        ec::store_failed,
        "it has no records, so nothing was sealed or moved; check the URL",
        ec::not_a_store};
    exporter out{flags, source, from};
    try {
      if (options.moves)
        out.close_store(seal, patience);
      auto count = counted(out.write_all(), "record");
      if (!flags.quiet)
        print_stderr(formatted("{} exported from {}{}", count, source.display(),
                               options.moves ? ", which is now sealed" : ""));
    } catch (...) {
      if (out.has_sealed())
        print_diagnostic(source,
                         "it stays sealed; repeat the command, or go back with "
                         "`leasehold unseal`");
      throw;
    }
  });
}

} // namespace

void add_export(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand("export", "Print all records as JSON lines");
  cmd->footer(
    "Examples:\n"
    "  leasehold export > leases.jsonl\n"
    "  leasehold export --move -s sqlite:leases.db |\n"
    "    LEASEHOLD_STORE=$NEW leasehold import\n\n"
    "The output contains all checkpoints. Without --move, nothing is changed.");
  auto& options = set_action(*cmd, flags, run, export_store);
  auto* moves
    = cmd->add_flag("--move", options.moves,
                    "First seal the store, so that it grants no more leases");
  cmd
    ->add_option("--wait", options.wait,
                 "How long held leases may take to end (default 0s)")
    ->type_name("DURATION")
    ->needs(moves);
}

} // namespace leasehold::app
