// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

namespace leasehold::app {

class logger;

/// The paths of the files that standard output and error are redirected to.
class log_files {
public:
  /// Records the paths. @pre Log rotation has not renamed the files yet.
  log_files();

  /// Opens a new file at each path whose file was moved, as by logrotate.
  void reopen(logger& log) const;

private:
  std::map<int, std::string> paths_;
};

} // namespace leasehold::app
