// SPDX-License-Identifier: Apache-2.0
#include "leasehold/exit_code.hpp"

#include "leasehold/support/transient_error.hpp"

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

namespace leasehold::app {

int exit_code_of(ec code, ec also) noexcept {
  if (also == ec::schema_missing || also == ec::not_a_store
      || also == ec::schema_outdated)
    return exit_code::bad_data;
  if (also == ec::unavailable)
    return exit_code::store_unavailable;
  if (matches(code, ec::config_invalid) || also == ec::config_invalid)
    return exit_code::bad_config;
  switch (code) {
    case ec::none:
    case ec::not_due:
      return exit_code::ok;
    case ec::paused:
      return exit_code::paused;
    case ec::handover:
      return exit_code::handed_over;
    case ec::fenced:
    case ec::lease_expired:
    case ec::lease_window_exhausted:
      return exit_code::lost;
    case ec::lease_held:
      return exit_code::not_acquired;
    case ec::unavailable:
    case ec::unknown_outcome:
    case ec::deadline_exceeded:
      return exit_code::store_unavailable;
    case ec::store_failed:
      return exit_code::refused;
    case ec::invalid_argument:
      return exit_code::usage;
    case ec::state_too_large:
    case ec::state_unreadable:
    case ec::schema_missing:
    case ec::not_a_store:
      return exit_code::bad_data;
    default:
      return exit_code::no;
  }
}

int exit_code_of(const std::exception& x) noexcept {
  return internal::is_transient_error(x) ? exit_code::shortage
                                         : exit_code::bad_config;
}

void end_process(int code) noexcept {
  if (code >= 0)
    std::_Exit(code);
  sigset_t own;
  ::sigemptyset(&own);
  ::sigaddset(&own, -code);
  std::signal(-code, SIG_DFL);
  ::pthread_sigmask(SIG_UNBLOCK, &own, nullptr);
  std::raise(-code);
  // The kernel drops the signal for process 1.
  std::_Exit(128 - code);
}

void end_soon(int code, std::string folder) {
  constexpr std::chrono::milliseconds moment{500};
  auto end = [=, folder = std::move(folder)] {
    std::this_thread::sleep_for(moment);
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
    end_process(code);
  };
  try {
    std::thread{end}.detach();
  } catch (const std::system_error&) {
    // An actor system would wait forever for a thread that it did not get.
    end();
  }
}

} // namespace leasehold::app
