// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/options.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <array>

namespace leasehold::config {

namespace {

using enum option_kind;

constexpr std::string_view any_duration = "0 36500d";
constexpr std::string_view positive_duration = "1ms 36500d";

/// For `option::restart`: a new value takes effect on HUP.
constexpr bool reloadable = false;

#define OF_FILE(name) +[](file& x) -> member { return &x.name; }
#define OF_POOL(name) +[](pool& x) -> member { return &x.name; }

// Each option is: path, kind, default, bounds; description; example, member.
// clang-format off

// The options under `defaults`, which each pool and election may override.
// `pauses` is `option::restart` of rerun and backoff.
#define LEASEHOLD_SHARED(prefix, pauses)                                       \
  option{prefix "ttl", duration, "30s", "1ms 36500d",                          \
    "How long a lease lasts without renewal, and so how long a crash can go "  \
    "unnoticed. Below 250ms, set renew as well.",                              \
    "20s", OF_POOL(ttl)},                                                      \
  option{prefix "renew", duration, "", positive_duration,                      \
    "Interval between renewals. The default is ttl / 2.",                      \
    "5s", OF_POOL(renew)},                                                     \
  option{prefix "margin", duration, "", any_duration,                          \
    "Taken off the lease window for clock drift. The default is the smaller "  \
    "of 500ms and ttl / 20.",                                                  \
    "100ms", OF_POOL(margin)},                                                 \
  option{prefix "retry.first", duration, "100ms", positive_duration,           \
    "Delay before retrying an unanswered renewal; it doubles each time.",      \
    "50ms", OF_POOL(retry.first)},                                             \
  option{prefix "retry.max", duration, "5s", positive_duration,                \
    "Longest delay between renewal retries.",                                  \
    "2s", OF_POOL(retry.max)},                                                 \
  option{prefix "retry.jitter", ratio, "0.2", "",                              \
    "Largest fraction added at random to a retry delay.",                      \
    "0.1", OF_POOL(retry.jitter)},                                             \
  option{prefix "idle", duration, "1s", positive_duration,                     \
    "Delay before trying again when another holder has the lease.",            \
    "500ms", OF_POOL(idle)},                                                   \
  option{prefix "rerun", duration, "1s", positive_duration,                    \
    "Delay after a success. In a pool it applies to all processes; in an "     \
    "election, to the last leader.",                                           \
    "1h", OF_POOL(rerun), pauses},                                             \
  option{prefix "backoff", duration, "1s", positive_duration,                  \
    "Delay after a failure; in a pool it applies to all members. A pool also " \
    "takes {first: 10s, max: 10m}, which doubles with each failure. With a "   \
    "schedule, that is the default, up to its interval.",                      \
    "30s", OF_POOL(backoff), pauses},                                          \
  option{prefix "cleanup", duration, "1m", positive_duration,                  \
    "How long a stop waits for an unavailable store to take a release, "       \
    "within the lease window.",                                                \
    "3s", OF_POOL(cleanup)},                                                   \
  option{prefix "contact", text, "", "",                                       \
    "This process's address, which `leasehold where` prints for its leases.",  \
    "http://node-a:8080", OF_POOL(contact)},                                   \
  option{prefix "stop.signal", signal, "TERM", "TERM INT HUP QUIT USR1 USR2",  \
    "The signal that asks a command to stop.",                                 \
    "INT", OF_POOL(stop.signal), reloadable},                                  \
  option{prefix "stop.spare-children", choice, "false", "true false",          \
    "Whether stop.signal goes to the command alone, which then stops its own " \
    "children, as nginx does. KILL still reaches all.",                        \
    "true", OF_POOL(stop.spares_children), reloadable},                        \
  option{prefix "stop.grace", duration, "10s", any_duration,                   \
    "How long a command has to stop before it is killed, within its lease.",   \
    "2s", OF_POOL(stop.grace)},                                                \
  option{prefix "stop.command", words, "", "",                                 \
    "Ends work outside the process tree of a stopped command, such as a "      \
    "container. It must exit with 0 once that work is gone. {work} is the "    \
    "work ID.",                                                                \
    "[docker, stop, \"job-{work}\"]", OF_POOL(stop.command), reloadable}

// The command of a pool or an election.
#define LEASEHOLD_RUN(prefix)                                                  \
  option{prefix "run.command", words, "", "",                                  \
    "The program and its arguments, without a shell. {work} is the work ID.",  \
    "[/bin/echo, \"{work}\"]", OF_POOL(run.argv), reloadable},                 \
  option{prefix "run.user", text, "", "",                                      \
    "The command's user, by name or number. It gets that user's groups and "   \
    "HOME, and inherits only a few variables. This needs root; for systemd, "  \
    "see docs/reference/deployment.md.",                                       \
    "nobody", OF_POOL(run.user), reloadable},                                  \
  option{prefix "run.directory", text, "", "",                                 \
    "Working directory of the command.",                                       \
    "/var/lib/shards", OF_POOL(run.directory), reloadable},                    \
  option{prefix "run.environment", variables, "", "",                          \
    "Variables to set for the command. Names that start with LEASEHOLD_ are "  \
    "reserved.",                                                               \
    "{MODE: batch}", OF_POOL(run.environment), reloadable},                    \
  option{prefix "run.pass-environment", words, "", "",                         \
    "Variables that the command inherits even if the store's settings use "    \
    "them or run.user is set. A * matches any characters. See "                \
    "docs/reference/security.md.",                                             \
    "[PGPASSWORD, \"AWS_*\"]", OF_POOL(run.passed_variables), reloadable},     \
  option{prefix "run.output", output, "prefix", "prefix inherit discard",      \
    "Where the command's output goes. In {file: PATH}, {work} is the work "    \
    "ID; several units need it.",                                              \
    "discard", {}, reloadable},                                                \
  option{prefix "run.exit-codes.retired", codes, "", "",                       \
    "Exit codes that mean the work is done for good.",                         \
    "[10]", OF_POOL(run.retired_codes), reloadable},                           \
  option{prefix "run.exit-codes.permanent", codes, "", "",                     \
    "Exit codes that mean the work failed and retrying will not help.",        \
    "[11, 12]", OF_POOL(run.permanent_codes), reloadable},                     \
  option{prefix "run.exit-codes.completed", codes, "", "0 255",                \
    "Exit codes that mean success even after the stop signal. Name 0 only if " \
    "unfinished work never exits with it.",                                    \
    "[0]", OF_POOL(run.completed_codes), reloadable},                          \
  option{prefix "run.keep-stderr", choice, "false", "true false",              \
    "Whether the history keeps the last 400 bytes or so of a failed "          \
    "command's standard error. All readers of the store or the status page "   \
    "see them, secrets included.",                                             \
    "true", OF_POOL(run.keeps_stderr), reloadable},                            \
  option{prefix "checkpoint.max-size", size, "16MiB", "1 512MiB",              \
    "Size limit for a checkpoint; larger ones are refused.",                   \
    "1MiB", OF_POOL(max_state_bytes)},                                         \
  option{prefix "checkpoint.min-interval", duration, "0", "0 15s",             \
    "Minimum time between the checkpoints of a run. An earlier one waits; if " \
    "several are waiting, only the latest is stored.",                         \
    "1s", OF_POOL(min_interval), reloadable},                                  \
  option{prefix "progress.within", duration, "", positive_duration,            \
    "A run that stores no checkpoint for this long is stopped, and has "       \
    "failed. Off by default.",                                                 \
    "10m", OF_POOL(progress_within), reloadable}

constexpr std::array options{
  option{"version", count, "", "1 1",
    "Version of the file format.",
    "1", {}},
  option{"node.holder", text, "", "",
    "This process's holder ID. The default is host:pid:random.",
    "node-a", OF_FILE(node_holder)},
  option{"store.url", secret, "", "",
    "Where leases are kept: postgresql://, mysql://, redis://, etcd://, "
    "kubernetes:, soci:, sqlite:/// (one machine, local disk), memory:, or "
    "leasehold:// for a node.",
    "sqlite:///var/lib/leasehold/leases.db", OF_FILE(store.url)},
  option{"store.url-file", text, "", "",
    "A file with the URL, for one that has a password. Its login is read again "
    "after a refused login and after HUP.",
    "/run/secrets/store-url", OF_FILE(store.url_file)},
  option{"store.password-file", text, "", "",
    "A file that contains only the password, not percent-encoded. It is read "
    "again after a refused login and after HUP.",
    "/run/secrets/store-password", OF_FILE(store.password_file)},
  option{"store.password-command", words, "", "",
    "A command that prints the password, for tokens that expire. It runs at "
    "startup, after a refused login and after HUP, and is killed after 10s.",
    "[gcloud, sql, generate-login-token]", OF_FILE(store.password_command)},
  option{"store.table", text, "leasehold_leases", "",
    "The table name, optionally qualified by a schema (PostgreSQL) or a "
    "database (MySQL).",
    "ops.leases", OF_FILE(store.table)},
  option{"store.schema", choice, "check", "check apply off",
    "Whether a start checks the table, also creates it (apply), or does "
    "neither (off).",
    "apply", OF_FILE(store.schema)},
  option{"store.sessions", count, "2", "1 64",
    "Number of sessions for ordinary requests. Renewals have their own.",
    "4", OF_FILE(store.sessions)},
  option{"store.timeout", duration, "3s", "100ms 10m",
    "Timeout for one request to the store. The default is 12s on Kubernetes, "
    "and is lowered to fit a short ttl.",
    "2s", OF_FILE(store.timeout)},
  LEASEHOLD_SHARED("defaults.", reloadable),
  option{"pools[].name", text, "", "",
    "The pool's name. Processes share the units of pools with the same name.",
    "shards", OF_POOL(name), reloadable},
  option{"pools[].work.list", words, "", "",
    "The units of work, as a list of work IDs.",
    "[eu, us]", OF_POOL(work), reloadable},
  option{"pools[].work.range", text, "", "",
    "The units of work, as a pattern with one numeric range. Leading zeros are "
    "kept.",
    "shard-{0..15}", OF_POOL(source.range), reloadable},
  option{"pools[].work.file", text, "", "",
    "A UTF-8 file with one work ID per line, read at startup, on HUP and at "
    "each due time. Surrounding spaces are ignored, and lines that start with "
    "# are comments. IDs may be quoted as in CSV.",
    "/etc/leasehold/tenants", OF_POOL(source.file), reloadable},
  option{"pools[].work.command", words, "", "",
    "A command that prints work IDs as in work.file. It runs at startup, on "
    "HUP, after work.every and at each due time. If it fails, the pool keeps "
    "its units, but starts none for a new due time. If it prints nothing "
    "twice, 10s apart, all units stop.",
    "[psql, -Atc, select id from tenants]", OF_POOL(source.command),
    reloadable},
  option{"pools[].work.every", duration, "", "1s 36500d",
    "Delay between runs of work.command. By default it runs again only on HUP "
    "and at due times.",
    "1m", OF_POOL(source.every), reloadable},
  option{"pools[].work.prefix", text, "", "",
    "Put before each listed name to make its work ID, so that pools can list "
    "the same names. LEASEHOLD_WORK_NAME has the plain name.",
    "invoices/", OF_POOL(source.prefix), reloadable},
  option{"pools[].max-held", count, "0", "0 1000000",
    "How many units this process works on at once; 0 means no limit.",
    "4", OF_POOL(max_held)},
  option{"pools[].share", choice, "", "greedy even move",
    "How processes divide the units. greedy: take all that are free, but leave "
    "some to processes that have none. even: take only a fair share. move: "
    "also hand running work over to restore the balance. The default is "
    "greedy, or even if weight is set.",
    "move", OF_POOL(share)},
  option{"pools[].weight", count, "", "1 1000",
    "This process's share, relative to the others. The default is 1.",
    "2", OF_POOL(weight)},
  option{"pools[].schedule.cron", text, "", "",
    "When each unit runs, as the five fields of a crontab line, or a list of "
    "such lines. A unit succeeds once for each due time. Replaces rerun.",
    "\"0 2 * * *\"", OF_POOL(schedule.cron), reloadable},
  option{"pools[].schedule.timezone", text, "", "",
    "The time zone of schedule.cron. It may be left out only if UTC and this "
    "machine's zone give the same times.",
    "Europe/Berlin", OF_POOL(schedule.timezone), reloadable},
  option{"pools[].schedule.missed", choice, "", "once skip all",
    "Whether one run makes up for missed due times (once, the default), the "
    "unit waits for the next (skip), or each gets a run, oldest first (all).",
    "skip", OF_POOL(schedule.missed), reloadable},
  option{"pools[].schedule.jitter", duration, "", any_duration,
    "Each unit starts up to this long after its due time, always with the same "
    "delay.",
    "5m", OF_POOL(schedule.jitter), reloadable},
  option{"pools[].schedule.deadline", duration, "", "1s 36500d",
    "How long after its due time a run may still begin or be retried. Off by "
    "default.",
    "4h", OF_POOL(schedule.deadline), reloadable},
  option{"pools[].after", text, "", "",
    "The name of another pool. A unit runs for a due time only once all units "
    "of that pool have succeeded for it, or have retired. Without "
    "schedule.cron, this pool takes the due times of the other.",
    "import", OF_POOL(after), reloadable},
  option{"pools[].only-triggered", choice, "false", "true false",
    "Whether a unit runs only after `leasehold trigger`. Replaces rerun. It "
    "then gets one attempt, unless attempts is set.",
    "true", OF_POOL(only_triggered), reloadable},
  option{"pools[].afresh", choice, "", "true false",
    "Whether a run drops the checkpoint of a success or of another due time. "
    "The default is true in a pool with due times. Otherwise a pool with rerun "
    "or only-triggered refuses such a run, and any other continues.",
    "true", OF_POOL(afresh)},
  option{"pools[].late-after", duration, "", "1s 36500d",
    "How long after its due time a unit without a success is late. By default, "
    "it must begin within a tenth of its interval, at most an hour.",
    "3h", OF_POOL(late_after), reloadable},
  option{"pools[].semaphore.places", count, "", "1 1000",
    "How many units run at once in all processes together. No limit by "
    "default.",
    "3", OF_POOL(places)},
  option{"pools[].semaphore.name", text, "", "",
    "Pools, run and lock share the places of one name. The default is the "
    "pool's name.",
    "database", OF_POOL(semaphore)},
  LEASEHOLD_SHARED("pools[].", reloadable),
  option{"pools[].stop.finish", duration, "", any_duration,
    "How long running work may go on before stop.signal, when the pool stops "
    "or drops its unit. Nothing new starts meanwhile. The default is "
    "stop.grace for a scheduled run without a checkpoint, and otherwise 0.",
    "10m", OF_POOL(stop.finish)},
  LEASEHOLD_RUN("pools[]."),
  option{"pools[].timeout", duration, "", positive_duration,
    "A run that lasts longer is stopped, and has failed. Off by default.",
    "2h", OF_POOL(timeout), reloadable},
  option{"pools[].attempts", count, "", "1 1000000",
    "How many runs may fail for one due time. The unit then shows as failed "
    "until its next. No limit by default.",
    "4", OF_POOL(attempts), reloadable},
  option{"pools[].quarantine.after", count, "0", "0 1000",
    "After this many failures, crashes or timeouts in a row without a new "
    "checkpoint, a unit waits for `leasehold trigger` or `leasehold reset`. 0 "
    "means never.",
    "5", OF_POOL(quarantine_after), reloadable},
  option{"pools[].on-failure", words, "", "",
    "Runs on one member, for up to 30s, when a unit has used up its attempts, "
    "is quarantined or fails permanently. {work} is replaced by the work ID; "
    "docs/reference/failures.md lists its variables.",
    "[/bin/echo, \"{work} has failed\"]", OF_POOL(on_failure), reloadable},
  option{"elections[].name", text, "", "",
    "The name of the election, and the work ID of its lease.",
    "scheduler", OF_POOL(name), reloadable},
  LEASEHOLD_SHARED("elections[].", !reloadable),
  LEASEHOLD_RUN("elections[]."),
  option{"sweep.older", duration, "", "1s 36500d",
    "Delete records of retired work that have not changed for this long. A "
    "deleted unit that comes back starts from scratch. Off by default.",
    "30d", OF_FILE(sweep.older)},
  option{"sweep.every", duration, "1h", "1s 36500d",
    "Delay between sweeps.",
    "10m", OF_FILE(sweep.every)},
  option{"sweep.include-expired", choice, "false", "true false",
    "Whether to also delete expired leases that nobody took over, along with "
    "their checkpoints.",
    "true", OF_FILE(sweep.include_expired)},
  option{"sweep.all-under", words, "", "",
    "Under these prefixes, old records and their checkpoints are deleted "
    "whatever their exit. A pool's unit stays until it is removed.",
    "[upload-, lock-]", OF_FILE(sweep.all_under)},
  option{"sweep.dry-run", choice, "false", "true false",
    "Whether to delete nothing, and only log how many records would go.",
    "true", OF_FILE(sweep.dry_run)},
  option{"network.listen", text, "", "",
    "The ADDRESS:PORT on which to serve the store to processes with a "
    "leasehold:// URL; port 0 picks a free port. Any address other than "
    "loopback needs TLS. Off by default.",
    "127.0.0.1:4800", OF_FILE(network.listen)},
  option{"network.tls.ca", text, "", "",
    "The PEM file of the authority that signs the certificates of clients.",
    "/etc/leasehold/ca.pem", OF_FILE(network.ca)},
  option{"network.tls.certificate", text, "", "",
    "The node's certificate in PEM format, for the names that clients use.",
    "/etc/leasehold/node.pem", OF_FILE(network.certificate)},
  option{"network.tls.key", text, "", "",
    "The node's private key in PEM format, without a passphrase.",
    "/etc/leasehold/node.key", OF_FILE(network.key)},
  option{"network.users", words, "", "",
    "Without TLS, the local users to serve besides the node's own and root: "
    "names, IDs, or \"*\" for all.",
    "[nobody, 1000]", OF_FILE(network.users)},
  option{"network.holder-prefix", text, "", "",
    "Clients can act only as holders whose ID starts with this.",
    "billing-", OF_FILE(network.holder_prefix)},
  option{"network.work-prefixes", words, "", "",
    "Clients can see and change only work whose ID starts with one of these.",
    "[billing/]", OF_FILE(network.work_prefixes)},
  option{"network.max-connections", count, "4096", "8 1000000",
    "How many connections the node serves. A client uses up to five.",
    "500", OF_FILE(network.max_connections)},
  option{"network.max-checkpoint-size", size, "16MiB", "1 512MiB",
    "Size limit for the checkpoints of clients.",
    "1MiB", OF_FILE(network.max_state_bytes)},
  option{"http.listen", text, "", "",
    "The ADDRESS:PORT for metrics, health checks and the status page; port 0 "
    "picks a free port. There is no authentication. Off by default.",
    "127.0.0.1:9470", OF_FILE(http.listen)},
  option{"http.hosts", words, "", "",
    "Names to accept in the Host header, besides IP addresses, names without a "
    "dot and this machine's name. That prevents DNS rebinding.",
    "[leases.example.com]", OF_FILE(http.hosts)},
  option{"http.page", choice, "true", "true false",
    "Whether to serve the status page as well as metrics and health checks.",
    "false", OF_FILE(http.page)},
  option{"log.level", choice, "info", "error warning info debug",
    "How much to log.",
    "debug", OF_FILE(log.level)},
  option{"log.format", choice, "auto", "auto text json",
    "The log format; auto is text on a terminal and json otherwise.",
    "json", OF_FILE(log.format)},
};
// clang-format on

#undef LEASEHOLD_SHARED
#undef LEASEHOLD_RUN
#undef OF_FILE
#undef OF_POOL

} // namespace

std::string output_file_of(const command& run, std::string_view work_id) {
  auto is_directory = work_id == "." || work_id == "..";
  std::string name;
  for (auto c : work_id) {
    auto byte = static_cast<unsigned char>(c);
    if (is_directory || c == '/' || c == '%' || byte < 0x20 || byte == 0x7F)
      name += leasehold::internal::percent_escape(c);
    else
      name += c;
  }
  return leasehold::internal::replace_all(run.output_file, "{work}", name);
}

kind_words words_for(option_kind kind) {
  // In the order of option_kind.
  constexpr kind_words all[]
    = {{"string"},
       {"string, never shown"},
       {"duration", leasehold::internal::duration_hint},
       {"whole number", "a whole number"},
       {"number from 0 to 1", "a number from 0 to 1, such as 0.2"},
       {"size", "a size such as 4096, 64KiB or 16MiB"},
       {"choice"},
       {"signal"},
       {"list of strings", "a list such as [one, two]"},
       {"list of exit codes", "a list of exit codes such as [10, 11]"},
       {"map of strings", "a map such as {MODE: batch}"},
       {"choice or {file: PATH}"}};
  return all[static_cast<std::size_t>(kind)];
}

std::span<const option> all_options() {
  return options;
}

const option* find_option(std::string_view path) {
  auto pos = std::find_if(options.begin(), options.end(),
                          [&](auto& x) { return x.path == path; });
  return pos == options.end() ? nullptr : &*pos;
}

} // namespace leasehold::config
