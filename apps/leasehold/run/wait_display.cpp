// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/wait_display.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

namespace leasehold::app {

namespace {

// A terminal may go away at any time, which is no reason to stop waiting.
void put(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stderr);
}

} // namespace

std::string explain_outage(const std::string& detail) {
  return "the store is unavailable, retrying: " + detail;
}

wait_display::wait_display(bool quiet)
  : quiet_(quiet), terminal_(isatty(STDERR_FILENO) != 0) {
  // nop
}

void wait_display::begin(const std::string& work_id, const std::string& what) {
  std::lock_guard guard{mtx_};
  if (!std::exchange(waiting_, true))
    since_ = std::chrono::steady_clock::now();
  work_id_ = work_id;
  show(what);
}

bool wait_display::is_live() const {
  std::lock_guard guard{mtx_};
  return waiting_ && terminal_ && !quiet_;
}

void wait_display::update(const std::string& what) {
  std::lock_guard guard{mtx_};
  if (waiting_ && terminal_)
    show(what);
}

void wait_display::end() {
  std::lock_guard guard{mtx_};
  if (!waiting_)
    return;
  waiting_ = false;
  if (quiet_)
    return;
  auto took = std::chrono::steady_clock::now() - since_;
  if (terminal_)
    put("\r\x1b[K");
  else
    complain(
      fmt::format("waited {} for {}", elapsed(took), printable(work_id_)));
}

void wait_display::show(const std::string& what) const {
  if (quiet_)
    return;
  if (terminal_)
    put("\r\x1b[Kleasehold: waiting: " + what);
  else
    complain("waiting: " + what);
}

} // namespace leasehold::app
