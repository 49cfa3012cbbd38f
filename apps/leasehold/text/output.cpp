// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/output.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace leasehold::app {

namespace {

// The errno of the first failed write; 0 if none.
int output_error = 0;

std::vector<std::string>* held_messages = nullptr;

int (*sudden_failure_report)(std::string_view) = nullptr;

void flush_output() {
  if (std::fflush(stdout) != 0 && output_error == 0)
    output_error = errno;
}

} // namespace

void print(std::string_view text) {
  if (output_error == 0
      && std::fwrite(text.data(), 1, text.size(), stdout) != text.size())
    output_error = errno;
}

int finish_output(int code) {
  flush_output();
  if (output_error == 0)
    return code;
  print_diagnostic(formatted("cannot write to standard output: {}",
                             std::strerror(output_error)));
  return exit_code::io_failed;
}

void do_without_closed_streams() {
  const std::pair<int, int> wrong[]
    = {{STDIN_FILENO, O_WRONLY}, {STDOUT_FILENO, O_RDONLY}};
  for (auto [fd, mode] : wrong) {
    if ((fcntl(fd, F_GETFL) & O_ACCMODE) != mode)
      continue;
    auto nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    dup2(nothing, fd);
    close(nothing);
  }
}

void print_stderr(std::string_view text) {
  if (held_messages != nullptr)
    return held_messages->push_back(without_passwords(std::string{text}));
  // Flush standard output first, to keep the order when both streams go to the
  // same place.
  flush_output();
  // Messages may quote untrusted text, which must not control the terminal.
  auto line = visible(without_passwords(std::string{text})) + '\n';
  std::fwrite(line.data(), 1, line.size(), stderr);
}

void print_diagnostic(std::string_view text) {
  print_stderr(formatted("leasehold: {}", text));
}

void hold_messages(std::vector<std::string>* to) {
  held_messages = to;
}

void fail(int code, std::string_view text) {
  print_diagnostic(text);
  throw command_failed{code};
}

void fail_at_once(int code, std::string_view text) {
  if (sudden_failure_report != nullptr)
    code = sudden_failure_report(text);
  else
    print_diagnostic(text);
  std::_Exit(code);
}

void report_sudden_failures(int (*report)(std::string_view)) {
  sudden_failure_report = report;
}

void confirm(const globals& flags, std::string_view what) {
  if (flags.yes)
    return;
  if (isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0)
    fail(exit_code::usage,
         formatted("{}: this cannot be undone; pass --yes to confirm", what));
  std::fflush(stdout);
  auto question
    = formatted("{}; this cannot be undone. Continue? [y/N] ", what);
  std::fwrite(question.data(), 1, question.size(), stderr);
  std::string answer;
  for (int c = std::getchar(); c != EOF && c != '\n'; c = std::getchar())
    answer += static_cast<char>(c);
  if (answer != "y" && answer != "Y" && answer != "yes")
    fail(exit_code::no, "nothing was changed");
}

} // namespace leasehold::app
