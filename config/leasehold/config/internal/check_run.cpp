// SPDX-License-Identifier: Apache-2.0
#include "leasehold/config/internal/check.hpp"
#include "leasehold/config/internal/plain_text.hpp"
#include "leasehold/config/internal/shell_script.hpp"
#include "leasehold/failure.hpp"
#include "leasehold/identifier.hpp"

#include <pwd.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <set>
#include <system_error>

namespace leasehold::config::internal {

namespace {

using leasehold::internal::fail_with;
using leasehold::internal::fallible;

/// The longest file name that common file systems allow.
constexpr std::size_t max_file_name_bytes = 255;

std::string_view file_name(std::string_view path) {
  return path.substr(path.rfind('/') + 1);
}

/// Returns an argument that only a shell would understand, such as "|", if the
/// command runs no shell. Otherwise the result is empty.
std::string stray_shell_syntax(const std::vector<std::string>& argv) {
  if (std::ranges::any_of(argv, names_shell))
    return {};
  for (auto word = argv.begin() + 1; word != argv.end(); ++word) {
    if (word->starts_with("$LEASEHOLD_"))
      return "$LEASEHOLD_..."; // The rest may be an expanded secret.
    if (is_one_of(*word, {"|", "||", "&&", ">", ">>", "2>&1"}))
      return *word;
  }
  return {};
}

/// Fails if it is already known that the program cannot be started.
fallible<> check_startable(const std::string& program,
                           const std::string& directory,
                           const environment& env) {
  if (program.contains("{work}"))
    return {};
  if (!program.contains('/')) {
    auto path = env("PATH").value_or("/usr/bin:/bin");
    for (auto& each : leasehold::internal::split_list(path, ':'))
      if (access((std::filesystem::path{each} / program).c_str(), X_OK) == 0)
        return {};
    return fail_with(ec::config_invalid,
                     printable(program) + " is not in the PATH");
  }
  auto path = (std::filesystem::path{directory} / program).string();
  if (access(path.c_str(), F_OK) != 0) {
    auto why = errno == ENOENT ? " does not exist"
                               : ": " + std::generic_category().message(errno);
    return fail_with(ec::config_invalid, printable(path) + why);
  }
  if (is_directory(path))
    return fail_with(ec::config_invalid, printable(path) + " is a directory");
  if (struct statvfs disk{};
      statvfs(path.c_str(), &disk) == 0 && (disk.f_flag & ST_NOEXEC) != 0)
    return fail_with(
      ec::config_invalid,
      printable(path)
        + " is on a file system mounted with noexec; move it to another");
  if (access(path.c_str(), X_OK) != 0)
    return fail_with(ec::config_invalid,
                     printable(path)
                       + " is not executable; chmod +x fixes that");
  return {};
}

void check_user(const scope& options, const std::string& name) {
  constexpr auto no_user = static_cast<uid_t>(-1);
  // In containers, a numeric user often has no passwd entry.
  auto* account = getpwnam(name.c_str());
  auto user = account != nullptr ? account->pw_uid
                                 : parse_number<uid_t>(name).value_or(no_user);
  if (user == no_user)
    options.error(
      "run.user", "run.user: there is no user ", printable(name),
      name.contains(':') ? "; omit the group, the user's own is used" : "");
  else if (geteuid() != 0 && user != geteuid())
    options.error("run.user", "run.user ", printable(name),
                  ": only root may run commands as another user");
}

/// Checks that every unit has an output file of its own, and reports only the
/// first that does not.
void check_output_files(const scope& options, const pool& x) {
  auto reject = [&](const auto&... parts) {
    options.error("run.output", "run.output: ", parts...);
  };
  auto reject_shared = [&](const std::string& who, const std::string& path) {
    reject(who, " would share the file ", printable(path),
           "; put {work} in its name");
  };
  if (!x.source.command.empty() && !x.run.output_file.contains("{work}"))
    return reject_shared("all units of work", x.run.output_file);
  for (auto& id : x.work) {
    auto path = output_file_of(x.run, id);
    auto name_size = file_name(path).size();
    auto directory = path.substr(0, path.size() - name_size);
    if (name_size > max_file_name_bytes)
      return reject("the file name for work ", printable(id), " is ",
                    counted(name_size, "byte"),
                    " long; file systems allow at most ", max_file_name_bytes);
    if (!is_directory(directory))
      return reject("directory ", printable(directory),
                    " does not exist; create it first");
    if (is_directory(path))
      return reject(printable(path), " is a directory; name a file, such as ",
                    printable(path + "/{work}.log"));
    if (std::error_code ignored; std::filesystem::is_other(path, ignored))
      // Several units may share a device or a FIFO.
      continue;
    auto [owner, is_new] = options.context.output_owners.emplace(path, id);
    if (!is_new)
      return reject_shared(
        concat("work ", printable(owner->second), " and ", printable(id)),
        path);
  }
}

void check_output(const scope& options, pool& x) {
  constexpr std::string_view file_tag = "file:";
  auto output = options.get<std::string>("run.output", "prefix");
  if (output == "inherit") {
    x.run.output = output_mode::inherit;
  } else if (output == "discard") {
    x.run.output = output_mode::discard;
  } else if (output.starts_with(file_tag)) {
    x.run.output = output_mode::file;
    x.run.output_file = options.context.resolve(output.substr(file_tag.size()));
    check_output_files(options, x);
  }
}

} // namespace

void check_command(const scope& options, std::string_view key,
                   std::vector<std::string>& argv,
                   const std::string& directory) {
  if (argv.empty() || argv.front().empty())
    return options.error(key, key, " is empty");
  auto& program = argv.front();
  if (program.contains('/') && directory.empty())
    program = options.context.resolve(program);
  auto checked = check_startable(program, directory, options.context.env);
  if (!checked)
    options.error(key, key, ": ", checked.error().detail,
                  program.contains(' ')
                    ? "; write a shell command as [sh, -c, \"...\"]"
                    : "");
  else if (const auto* script = script_in(argv);
           script != nullptr && script->contains("{work}"))
    options.error(key, key,
                  ": {work} stands in the script of a shell, which would run a "
                  "work ID as code; pass it behind the script, as in: "
                  "[sh, -c, 'gzip \"$$1\"', sh, \"{work}\"]");
  else if (auto word = stray_shell_syntax(argv); !word.empty())
    options.warning(
      key, key, ": ", printable(word),
      " is passed literally because no shell is involved; write {work} for the "
      "work ID, or [sh, -c, \"...\"] to use a shell");
}

void check_run(const scope& options, pool& x) {
  auto& run = x.run;
  auto& variables = options.context.doc.store_variables;
  run.store_variables.assign(variables.begin(), variables.end());
  if (options.has("run.user"))
    check_user(options, run.user);
  if (options.has("run.directory")) {
    run.directory = options.context.resolve(run.directory);
    if (!is_directory(run.directory))
      options.error("run.directory", "run.directory ", printable(run.directory),
                    " is not a directory");
  }
  check_output(options, x);
  for (auto code : std::set(run.retired_codes.begin(), run.retired_codes.end()))
    if (is_one_of(code, run.permanent_codes))
      options.error("run.exit-codes.permanent", "exit code ", code,
                    " cannot be both retired and permanent");
  for (auto code :
       std::set(run.completed_codes.begin(), run.completed_codes.end()))
    if (is_one_of(code, run.permanent_codes)
        || is_one_of(code, run.retired_codes))
      options.error("run.exit-codes.completed", "exit code ", code,
                    " has another meaning already; keep one");
  if (!x.on_failure.empty())
    check_command(options, "on-failure", x.on_failure, run.directory);
  if (options.has("run.command"))
    check_command(options, "run.command", run.argv, run.directory);
  else if (options.is_missing("run.command"))
    options.error("run.command", options.title, " has no run.command");
  // An empty `stop.command` is valid: a pool uses it to switch off the command
  // that it would inherit from the `defaults` section.
  if (!x.stop.command.empty())
    check_command(options, "stop.command", x.stop.command, run.directory);
}

} // namespace leasehold::config::internal
