// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/backend/open.hpp"
#include "leasehold/duration.hpp"

#include <csignal>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

/// The configuration of the program: plain structs that hold checked values,
/// and one declaration of every option that a file may contain.
namespace leasehold::config {

/// No pool accepts a larger state.
inline constexpr std::size_t most_state_bytes = std::size_t{512} * 1024 * 1024;

struct retry_options {
  duration first = std::chrono::milliseconds{100};
  duration max = std::chrono::seconds{5};
  double jitter = 0.2;
};

struct stop_options {
  int signal = SIGTERM;
  duration grace = std::chrono::seconds{10};
  /// Ends what is no descendant of the command. `{work}` stands for the work
  /// ID, as in a command; empty: there is nothing of that kind.
  std::vector<std::string> command;
  /// How long running work may go on before it gets the signal.
  duration finish{0};
  /// The file gives `finish`.
  bool has_finish = false;
  /// The signal goes to the command alone, and not to its descendants.
  bool spares_children = false;
};

enum class output_mode : std::uint8_t { prefix, inherit, file, discard };

/// How a unit of work is run. `{work}` in a word, a file name or a value of
/// the environment stands for the work ID; the program replaces it.
struct command {
  std::vector<std::string> argv;
  /// Empty: the program's own.
  std::string user;
  std::string directory;
  std::vector<std::pair<std::string, std::string>> environment;
  /// Names of inherited variables that it gets in any case; `*` stands for any
  /// letters.
  std::vector<std::string> passed_variables;
  /// Those that the store's settings use, which it does not get otherwise.
  std::vector<std::string> store_variables;
  output_mode output = output_mode::prefix;
  std::string output_file;
  std::vector<int> retired_codes;
  std::vector<int> permanent_codes;
  /// A success, even after the stop signal.
  std::vector<int> completed_codes = {};
  /// Whether the history keeps the end of a failed run's standard error.
  bool keeps_stderr = false;
};

/// The file for the output of a unit of work. What a file name cannot hold of
/// an ID, and %, is percent-encoded, so that no two units share a file.
std::string output_file_of(const command& run, std::string_view work_id);

/// Where a pool's units of work come from; all are empty for a list.
struct work_source {
  std::string range;
  std::string file;
  /// Prints the units, one a line. Whoever runs the pool runs it: the pool has
  /// no work before that.
  std::vector<std::string> command;
  /// Pause before the command is run again; 0: only when it is asked for.
  duration every{0};
  /// Stands before each unit in its work ID.
  std::string prefix = {};

  bool operator==(const work_source&) const = default;
};

/// In the order of fleet::share_mode.
enum class share_mode : std::uint8_t { greedy, even, move };

/// In the order of fleet::missed_mode.
enum class missed_mode : std::uint8_t { once, skip, all };

struct schedule_options {
  /// Empty: there is no schedule.
  std::string cron;
  std::string timezone = "UTC";
  missed_mode missed = missed_mode::once;
  duration jitter{0};
  /// 0: there is none.
  duration deadline{0};

  bool operator==(const schedule_options&) const = default;
};

struct pool {
  std::string name;
  std::vector<std::string> work;
  work_source source;
  std::uint32_t max_held = 0;
  duration ttl = std::chrono::seconds{30};
  duration renew = std::chrono::seconds{15};
  duration margin = std::chrono::milliseconds{500};
  retry_options retry;
  duration idle = std::chrono::seconds{1};
  duration rerun = std::chrono::seconds{1};
  /// The file gives `rerun`.
  bool has_rerun = false;
  duration backoff = std::chrono::seconds{1};
  duration cleanup = std::chrono::minutes{1};
  stop_options stop;
  command run;
  std::uint64_t max_state_bytes = 16u * 1024 * 1024;
  /// Checkpoints of one run are at least so far apart.
  duration min_interval{0};
  /// Work without a checkpoint for so long is stuck; 0: never.
  duration progress_within{0};
  /// After so many failures in a row without new state the work is not run
  /// again; 0: never.
  std::uint32_t quarantine_after = 0;
  share_mode share = share_mode::greedy;
  /// 0: not set, which counts as 1.
  std::uint32_t weight = 0;
  schedule_options schedule = {};
  /// Published with each lease; empty: nothing is.
  std::string contact = {};
  /// `backoff` doubles up to this; 0: it is fixed.
  duration max_backoff{0};
  /// 0: no limit.
  std::uint32_t attempts = 0;
  duration timeout{0};
  /// Runs when a unit is given up; empty: nothing does.
  std::vector<std::string> on_failure = {};
  /// How many units run at once in all processes; 0: no limit.
  std::uint32_t places = 0;
  /// Empty: the name of the pool.
  std::string semaphore = {};
  /// Whether a run starts anew after a success, and for each due time.
  std::optional<bool> afresh = {};
  bool only_triggered = false;
  /// 0: it follows from the interval.
  duration late_after{0};
  /// The pool that this one runs after; empty: none.
  std::string after = {};

  /// Whether it has a schedule, or may get one from the pool in `after`.
  bool may_have_times() const {
    return !schedule.cron.empty() || !after.empty();
  }

  /// Whether its list of units is read again while it runs, and without HUP.
  bool follows_list() const {
    return !source.command.empty()
           || (!source.file.empty() && may_have_times());
  }
};

using backend::schema_policy;

struct store_options {
  std::string url;
  /// What the URL was read from; empty if it stands in the file.
  std::string url_file;
  std::string table = "leasehold_leases";
  schema_policy schema = schema_policy::check;
  std::uint32_t sessions = 2;
  duration timeout = std::chrono::seconds{3};
  /// At most one of these two is set.
  std::string password_file = {};
  std::vector<std::string> password_command = {};
  /// These two are no options, but come from an outer `leasehold`: where the
  /// password command runs, and the digest of the store's identity, or 0.
  std::string password_directory = {};
  std::uint64_t identity = 0;
  /// The user has set `timeout`. Otherwise it may depend on the store.
  bool has_timeout = false;
};

enum class log_level : std::uint8_t { error, warning, info, debug };

enum class log_format : std::uint8_t { automatic, text, json };

struct log_options {
  log_level level = log_level::info;
  log_format format = log_format::automatic;
};

/// Deletes old records of work that is done for good.
struct sweep_options {
  /// Only what did not change for so long; 0: nothing is deleted.
  duration older{0};
  duration every = std::chrono::hours{1};
  /// Also what lapsed and nobody took.
  bool include_expired = false;
  /// Under these prefixes, also what has ended in any other way.
  std::vector<std::string> all_under = {};
  bool dry_run = false;
};

struct http_options {
  /// "127.0.0.1:9470"; empty: off.
  std::string listen;
  /// Names of this machine, beside those that it has for itself.
  std::vector<std::string> hosts;
  /// Whether there is a status page.
  bool page = true;
};

/// Serves the store to processes that have no access to it.
struct network_options {
  /// "127.0.0.1:4800"; empty: off.
  std::string listen;
  /// The files for mutual TLS: all three, or none.
  std::string ca;
  std::string certificate;
  std::string key;
  std::string holder_prefix;
  std::vector<std::string> work_prefixes;
  std::uint32_t max_connections = 4096;
  std::uint64_t max_state_bytes = 16u * 1024 * 1024;
  /// Whom it serves without TLS, besides its own user and root.
  std::vector<std::string> users;
};

/// A whole file, checked.
struct file {
  /// Empty: the program makes one of host, process and chance.
  std::string node_holder;
  store_options store;
  std::vector<pool> pools;
  /// Each is a pool of one unit of work, which has its name.
  std::vector<pool> elections;
  sweep_options sweep;
  log_options log;
  http_options http;
  network_options network = {};
};

/// What an option's value looks like.
enum class option_kind : std::uint8_t {
  text,
  /// As text, but never shown.
  secret,
  duration,
  count,
  /// A number from 0 to 1.
  ratio,
  size,
  choice,
  signal,
  /// A list of texts.
  words,
  /// A list of exit codes.
  codes,
  /// A map of names to texts.
  variables,
  /// One of a choice, or `file: PATH`.
  output,
};

struct kind_words {
  /// For the reference, as in "whole number".
  std::string_view name;
  /// For a message about a wrong value, as in "a whole number".
  std::string_view expected = "a string";
};

kind_words words_for(option_kind kind);

/// Where a struct keeps an option. The enumerators of a choice are in the order
/// of its words.
using member
  = std::variant<std::string*, duration*, std::uint32_t*, std::uint64_t*, int*,
                 double*, bool*, std::optional<bool>*,
                 std::vector<std::string>*, std::vector<int>*,
                 decltype(command::environment)*, share_mode*, missed_mode*,
                 schema_policy*, log_level*, log_format*>;

/// Finds the member of an option in a `file` or a `pool`.
template <class Struct>
using member_of = member (*)(Struct&);

/// One option, declared once: validation, defaults, suggestions and help all
/// come from here.
struct option {
  /// `[]` stands for an element of a list: "pools[].run.command".
  std::string_view path;
  option_kind kind;
  /// As it would stand in a file; empty if there is none.
  std::string_view standard;
  /// Smallest and greatest value of durations, counts and sizes; for a choice,
  /// the words it is made of, separated by blanks.
  std::string_view bounds;
  /// One sentence.
  std::string_view help;
  /// A value that is valid.
  std::string_view example;

  /// Empty unless exactly one member holds the value.
  std::variant<std::monostate, member_of<file>, member_of<pool>> field;
  /// Whether a running process goes on with the old value until it is started
  /// anew.
  bool restart = true;
};

/// All options, in the order of a well-arranged file. Options under `defaults`
/// are declared once more under `pools[]` and `elections[]`, where they
/// override.
std::span<const option> all_options();

/// The declaration of a path, or null.
const option* find_option(std::string_view path);

} // namespace leasehold::config
