// SPDX-License-Identifier: Apache-2.0
//
// What `run` and pools have in common in the way in which they take signals.
#pragma once

#include <string>
#include <vector>

namespace leasehold::app {

/// What would end this process at once, its work with it, while the lease
/// stays: all such signals but those that mean a mistake in it, and those that
/// have a meaning of their own for each command.
std::vector<int> deadly_signals();

/// TERM, or RTMIN+3.
std::string signal_name(int number);

/// Output that nobody reads, or that is too long for `ulimit -f`, is an error
/// of write(), not a death.
void ignore_failed_writes();

/// The terminal that this process was started on, if there is one.
class hangup_watch {
public:
  hangup_watch();

  /// After a HUP, which may come a moment before the terminal goes. False if
  /// there was none, or if HUP was to be ignored (nohup).
  bool is_gone() const;

private:
  bool is_watched_;
};

} // namespace leasehold::app
