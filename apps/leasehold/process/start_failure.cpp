// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/start_failure.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/support/format.hpp"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

namespace leasehold::process {

namespace {

/// The first bytes of a file; empty if it cannot be read.
std::string beginning_of(const std::string& path) {
  descriptor fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  std::array<char, 256> bytes{};
  auto n = fd ? ::read(fd.get(), bytes.data(), bytes.size()) : 0;
  return {bytes.data(), static_cast<std::size_t>(std::max<ssize_t>(n, 0))};
}

/// Explains why exec has failed for a file that exists. errno is misleading
/// then: "No such file" refers to the file's interpreter.
std::string explain_execution(int code, const std::string& path) {
  auto text = beginning_of(path);
  auto is_script = text.starts_with("#!");
  if (struct statvfs disk{}; code == EACCES
                             && ::statvfs(path.c_str(), &disk) == 0
                             && (disk.f_flag & ST_NOEXEC) != 0)
    return "its file system is mounted with noexec; move it to another";
  if (code == EACCES && ::access(path.c_str(), X_OK) != 0)
    return formatted("{}; chmod +x makes it executable", std::strerror(code));
  if (code == ENOEXEC && !is_script && !text.starts_with("\177ELF"))
    return "it has no #! line; add one, such as #!/bin/sh";
  if (code != ENOENT || text.empty())
    return std::strerror(code);
  if (!is_script)
    return "its dynamic loader is missing; was it built for another system?";
  auto line = text.substr(2, text.find('\n') - 2);
  auto begin = std::min(line.find_first_not_of(" \t"), line.size());
  auto name = line.substr(begin, line.find_first_of(" \t\r", begin) - begin);
  return formatted(
    "its interpreter {}, named on its first line, was not found{}",
    internal::printable(name),
    line.ends_with('\r') ? ": the file has Windows line ends (CRLF); convert "
                           "it with sed -i 's/\\r$//'"
                         : "");
}

/// A hint for a name that is not a program; empty if there is none.
std::string explain_name(const std::string& name,
                         const std::string& directory) {
  constexpr std::string_view shell_words[]
    = {".",    "alias",  "cd",    "eval",  "exec",  "exit",  "export", "for",
       "if",   "fg",     "local", "read",  "set",   "shift", "source", "trap",
       "type", "ulimit", "umask", "unset", "until", "wait",  "while",  "{"};
  if (name.find(' ') != std::string::npos)
    return "; a shell command line needs --shell, or sh -c";
  if (internal::is_one_of(name, shell_words))
    return "; it is a shell builtin or keyword and needs --shell, or sh -c";
  if (auto equals = name.find('=');
      equals != std::string::npos && equals > 0 && equals < name.find('/'))
    return "; to set a variable, write env in front of it";
  auto here = (directory.empty() ? "." : directory) + '/' + name;
  if (name.find('/') == std::string::npos && S_ISREG(status_of(here).st_mode))
    return formatted("; to run the file in {}, write ./{}",
                     directory.empty() ? "the current directory" : directory,
                     name);
  return {};
}

std::string explain_execution(int code, const launch_plan& plan) {
  for (auto& program : plan.programs) {
    auto path = program.starts_with('/') || plan.directory.empty()
                  ? program
                  : plan.directory + '/' + program;
    auto info = status_of(path);
    if (S_ISREG(info.st_mode))
      return explain_execution(code, path);
    if (S_ISDIR(info.st_mode) && program == plan.arguments.front())
      return "it is a directory; name a program in it";
  }
  return std::strerror(code)
         + explain_name(plan.arguments.front(), plan.directory);
}

} // namespace

bool is_bare_script(const std::string& name) {
  for (auto& path : find_program(name, merge_environment({}, {})))
    if (S_ISREG(status_of(path).st_mode) && ::access(path.c_str(), X_OK) == 0) {
      auto text = beginning_of(path);
      return !text.empty() && !text.starts_with("#!")
             && text.find('\0') == text.npos;
    }
  return false;
}

std::string explain_start_failure(const launch_message& failure,
                                  const launch_plan& plan) {
  auto& program = plan.arguments.front();
  if (failure.step == start_step::execute)
    return formatted("cannot execute '{}': {}", program,
                     explain_execution(failure.error, plan));
  auto reason = explain_shortage(failure.error);
  if (failure.step == start_step::identity && plan.user)
    return formatted("cannot become user '{}': {}", plan.user->name, reason);
  if (failure.step == start_step::directory)
    return formatted("cannot enter directory '{}': {}", plan.directory, reason);
  return formatted("cannot start '{}': {}", program, reason);
}

} // namespace leasehold::process
