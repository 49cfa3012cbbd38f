// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/wait_display.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/store/first_contact.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/records.hpp"

#include <unistd.h>

#include <cstdio>
#include <utility>

namespace leasehold::app {

namespace {

// Writes to standard error and ignores failures: a terminal may go away at any
// time, which is no reason to stop waiting.
void put(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stderr);
}

} // namespace

wait_display::wait_display(std::string work_id, bool quiet)
  : work_id_(std::move(work_id)), quiet_(quiet),
    terminal_(isatty(STDERR_FILENO) != 0) {
  // nop
}

void wait_display::on_wait(ec cause, const std::string& detail) {
  std::lock_guard guard{mtx_};
  if (cause_ == ec::none)
    since_ = std::chrono::steady_clock::now();
  text_ = is_outage(cause) ? explain_outage(detail) : detail;
  cause = is_outage(cause) ? ec::unavailable : cause;
  if (std::exchange(cause_, cause) != cause || terminal_)
    show();
}

bool wait_display::shows_record() const {
  std::lock_guard guard{mtx_};
  return cause_ == ec::lease_held && terminal_ && !quiet_;
}

void wait_display::update(const backend::listing& record) {
  std::lock_guard guard{mtx_};
  if (cause_ != ec::lease_held || record.rows.empty())
    return;
  text_ = formatted("{} is {}", internal::printable(work_id_),
                    describe_lease(record.rows.front(), record.now_us));
  show();
}

std::optional<std::string> wait_display::holder_text() const {
  std::lock_guard guard{mtx_};
  return cause_ == ec::lease_held ? std::optional{text_} : std::nullopt;
}

void wait_display::end() {
  std::lock_guard guard{mtx_};
  if (std::exchange(cause_, ec::none) == ec::none || quiet_)
    return;
  auto took = std::chrono::steady_clock::now() - since_;
  if (terminal_)
    put("\r\x1b[K");
  else
    print_diagnostic(formatted("waited {} for {}", elapsed(took),
                               internal::printable(work_id_)));
}

void wait_display::show() const {
  if (quiet_)
    return;
  if (terminal_)
    put("\r\x1b[Kleasehold: waiting: " + text_);
  else
    print_diagnostic("waiting: " + text_);
}

} // namespace leasehold::app
